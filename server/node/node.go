// Package node is the live host: it runs processes of any protocol over real
// disks, wires and clocks, and keeps the rules of package process.
//
// A Node is one member of a cluster. It has one log (package wal), one
// transport (package link) and any number of groups. A Group is one replica of
// one replicated application: a process.Process, the process.Machine that it
// feeds, and two goroutines. The loop steps the process and carries its
// effects out; the applier runs the machine. All that happens to a process
// comes in through one inbox: messages, timers, requests, and how far the disk
// is. What the loop finds there it steps in one go, and one flush of the log
// serves all of it, while the next inbox fills.
//
// # What a group promises
//
// A request that was done is durable on a quorum and applied here. Requests
// may be given to any member: one that does not lead forwards them. A write is
// retried until it is applied, its context ends or the node closes, and takes
// effect once at most (package session): when its context ends first, nobody
// knows whether it will. A protocol that Loses (package process) may undo what was
// done; a member that comes to know of it says so in its log, with the names that a
// machine gives its commands if it is a process.Toucher, and to Hooks.Undone.
package node

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"time"

	"althing/process"
	"althing/server/node/transport"
	"althing/server/node/wal"
)

// ErrLogGone is Open's answer when the log of a member that has run is empty.
var ErrLogGone = errors.New("node: the log of this member is missing, and with it its promises to the other members")

// What may become of a request that was not done. A request that failed with
// one of these may yet take effect only where it says so.
var (
	ErrClosed   = errors.New("node: closed")                      // may take effect
	ErrBusy     = errors.New("node: too many requests in flight") // not done
	ErrNoLeader = errors.New("node: no leader")                   // not done
	ErrLost     = errors.New("node: outcome unknown")             // may take effect
)

// A RefusedError is a protocol's own answer: nothing was done.
type RefusedError struct {
	Why    process.Reason
	Leader process.ID // 0: unknown
	Text   string     // for people, if the protocol says more
}

func (e *RefusedError) Error() string {
	if e.Text != "" {
		return "node: refused: " + e.Text
	}
	return "node: refused: " + e.Why.String()
}

// Options are what a node is and where it lives.
type Options struct {
	Self    process.ID
	Cluster uint64 // all members have the same; others are not talked to
	Dir     string // of the log; made if it is not there
	// Started says that this member has run before. Then its log must be there:
	// without it, it could vote a second time where it has voted.
	Started bool

	// Incarnation and Meet keep out a member that lost its data; see transport.Config. What
	// Meet learns must outlive a crash before it returns.
	Incarnation      uint64
	CheckIncarnation func(id process.ID, incarnation uint64) error
	// Heard is told, about once a second, how far another member's log has grown, and
	// Recall returns what is known of that and of its life: so a member that comes back
	// with an older copy of its data is found out. Both may be nil.
	Heard  func(id process.ID, data transport.DiskState)
	Recall func(id process.ID) transport.DiskState
	// First are the addresses of members that a new one tries to reach before it takes
	// part, for two seconds at most. If one says that this member has lost its data, Open
	// fails with transport.ErrLost.
	First map[process.ID]string

	// Introduce tells whoever wants to join about the cluster; see transport.Config.
	Introduce func(ctx context.Context) ([]byte, error)

	// WireVersion is that of the release; see transport.Config.
	WireVersion uint8

	// News returns what this member tells each other member when it connects to
	// it, and OnNews takes what another told. Both may be nil. Members of earlier
	// releases tell nothing, and ignore it.
	News   func() []byte
	OnNews func(from process.ID, news []byte)

	// ForceNewCluster has this member go on as the only one of each group: see
	// process.Survivor, which the processes must be. Former are the numbers of the
	// clusters that were left behind so.
	ForceNewCluster bool
	Former          []uint64
	// Refused is told when another member refuses this one for good; see transport.Config.
	Refused func(by process.ID, why error)

	Protocol process.Protocol
	Config   process.Config // Self is filled in

	// Keys returns the keys for a group; nil where members trust each other. With keys, a member
	// takes nothing from another but signed messages of the protocol, which sees to each request
	// until it is done.
	Keys func(group uint32) Keys

	Listener net.Listener   // where other members reach this one; the node closes it
	TLS      *tls.Config    // nil: in the clear
	Dial     transport.Dial // makes connections to other members; nil: a net.Dialer
	// Disk returns what the log is written to, given its directory; nil: that directory.
	Disk func(wal.FS) wal.FS
	// Sealer finds the proofs of work, for a node with one group. By default each group runs a miner thread.
	Sealer Sealer
	// WallClock is the source of the dates that processes see. Timers do not use it. The default is time.Now.
	WallClock func() time.Time
	// Verify decides whether the certificates of a connection are those of a
	// member; see transport.Config.
	Verify func(id process.ID, s tls.ConnectionState) error

	// Groups are the applications, by group number. A machine that has never
	// run must hold the founding State, or the zero State to join a group that
	// runs elsewhere.
	Groups map[uint32]process.Machine
	// DynamicGroups are the groups that were added and not removed: see Node.Add. Their numbers begin at FirstGuest. If that
	// is not 0, the log drops what it has of other groups with such numbers.
	DynamicGroups     map[uint32]DynamicGroup
	FirstDynamicGroup uint32
	// OnNote takes what another member has sent with Node.Note. It must be quick. An error ends the connection.
	OnNote func(from process.ID, note []byte) error
	// Leaderless are processes that are the data themselves, by numbers that no group has.
	Leaderless map[uint32]LeaderlessOptions

	Log   *slog.Logger // nil: nowhere
	Hooks Hooks
	Limits
}

// Limits bound what a node takes on. Zeros stand for the defaults.
type Limits struct {
	Pending      int    // requests of this member not yet done, for each group; 8192
	PendingBytes int64  // of their commands: beyond it, new ones are refused; 128 MiB
	CompactEvery uint64 // applied entries between two checkpoints; 100,000
	SegmentBytes int64  // of the log; see wal.Options
	// SealShare is the part of one processor with which each group seals blocks, if its protocol does: from 0 to 1; 1.
	SealShare float64
}

// Hooks tell the surroundings what happens. Any may be nil. They are called
// where it happens: they must be quick and must not call the node.
type Hooks struct {
	Status  func(group uint32, was, is process.Status)                           // role, epoch or leader changed
	Done    func(group uint32, kind process.Kind, took time.Duration, err error) // of each request of this member
	Applied func(group uint32, entries int, index uint64, took time.Duration)
	Written func(took time.Duration)            // a write to the log, before it is synced
	Synced  func(took time.Duration, bytes int) // the sync
	// Late is told when a timer of the leader went off late, by more than the time between two
	// heartbeats: the member has too much to do.
	Late  func(group uint32, by time.Duration)
	Peer  func(id process.ID, up bool)                              // a connection to another member came or went
	State func(group uint32, to process.ID, bytes int64, err error) // an application state was sent
	// Undone counts commands that were done here and have no effect any more:
	// certainly, and possibly, for a restart forgot whether they were done.
	Undone func(group uint32, certain, possible int)
}

// Open recovers what the directory holds and begins to take part.
func Open(o Options) (*Node, error) { return open(o) }

// Group returns a group, nil if the node does not have it.
func (n *Node) Group(id uint32) *Group {
	if g := n.groups[id]; g != nil {
		return g
	}
	return n.loadDynamicGroups()[id]
}

// SetPeer tells where another member is reached, anew if need be.
func (n *Node) SetPeer(id process.ID, address string) { n.transport.Add(id, address) }

// Connected reports whether another member can be sent something.
func (n *Node) Connected(id process.ID) bool { return n.transport.Connected(id) }

// WireVersion returns the Options.Level of another member, as of the last connection with it; -1 if it is not known.
func (n *Node) WireVersion(id process.ID) int { return n.transport.WireVersion(id) }

// TellNews tells all members that are connected what Options.News returns now.
func (n *Node) TellNews() {
	for _, p := range n.transport.Peers() {
		n.transport.Send(p.ID, frameNews, 0, news(n.o.News()))
	}
}

// RemovePeer forgets a member and closes its connections.
func (n *Node) RemovePeer(id process.ID) { n.transport.Remove(id) }

// Failed is closed when the node can go on no longer: its disk failed, or a
// rule that must hold did not. Err then tells why. The process should end:
// what it would do next could not be trusted.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Submit has one request done: done is called once, from a goroutine of the
// group, with the machine's result or an error. ctx bounds how long it is
// tried. Kinds are Command, Members and Transfer; a Transfer is done when the
// leader has taken it on. A Members is for the leader alone and is tried once,
// for it is made of the group that its maker knew: others get a RefusedError.
func (g *Group) Submit(ctx context.Context, kind process.Kind, cmd []byte, done func(result any, err error)) {
	g.submit(ctx, kind, cmd, done)
}

// Do is Submit, waiting.
func (g *Group) Do(ctx context.Context, kind process.Kind, cmd []byte) (any, error) {
	type outcome struct {
		result any
		err    error
	}
	c := make(chan outcome, 1)
	g.submit(ctx, kind, cmd, func(r any, err error) { c <- outcome{r, err} })
	o := <-c
	return o.result, o.err
}

// Barrier returns once this member's machine holds everything that had been
// done anywhere in the group when Barrier was called: a read of the machine
// after it is linearizable. It returns the index that it waited for.
func (g *Group) Barrier(ctx context.Context) (uint64, error) { return g.barrier(ctx) }

// SharedBarrier is Barrier on behalf of n reads. Hooks.Done is told of each of them, unless it fails: the caller is to
// try each read again with a Barrier of its own then.
func (g *Group) SharedBarrier(ctx context.Context, n int) error {
	began := g.n.clock()
	err := g.awaitReadIndex(ctx).err
	if hook := g.n.o.Hooks.Done; hook != nil && err == nil {
		took := g.n.clock() - began
		for range n {
			hook(g.id, process.Read, took, nil)
		}
	}
	return err
}

// Status returns the process as it is now, and a channel that is closed when
// its role, epoch or leader changes.
func (g *Group) Status() (process.Status, <-chan struct{}) { return g.status() }

// Progress returns, on a leader, what it knows of the others; else nothing.
// It is as of the last heartbeat.
func (g *Group) Progress() []process.Progress { return g.progress() }

// Accusations returns the proofs that other members lied, in the order found since the start; see
// process.Accuser. A new one is there after a second at most.
func (g *Group) Accusations() []process.Proof { return g.accusations() }

// Explain says what the next commit waits for; see process.Explainer. It is empty if nothing waits, or the
// protocol cannot tell.
func (g *Group) Explain(ctx context.Context) (string, error) { return g.requestExplanation(ctx) }

// Applied returns the index of the last entry that the machine holds.
func (g *Group) Applied() uint64 { return g.applied.Load() }

// Recalled returns the index of the last entry that this member had applied in earlier
// lives: when Applied has come there, the machine shows no older state than it has shown.
// It is 0 if the member does not remember: then nobody can tell before Barrier returns.
func (g *Group) Recalled() uint64 { return g.recalled }

// Replays returns the index up to which entries are applied again from this member's own
// log, since it started, without asking anybody.
func (g *Group) Replays() uint64 { return g.replays }

// Pending returns the number of requests of this member that are not yet done.
func (g *Group) Pending() int { return int(g.pending.Load()) }
