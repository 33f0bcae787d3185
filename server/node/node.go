// Package node is the live runtime. It runs the processes of any protocol over real disks, networks and clocks, and
// enforces the rules of package process.
//
// A Node is one member of a cluster. It has one write-ahead log (package wal), one transport (package transport) and
// any number of replicas, which are of two kinds. A Group is a replica of a replicated state machine: a process.Process
// and the process.Machine that it feeds. A LeaderlessReplica runs a process.Store, which has no common log.
//
// # Event loop
//
// Every input of a process goes through one inbox. The event loop takes the whole inbox, steps the process with each
// input and carries out the effects. One WAL flush then covers the whole batch, while the next inbox fills. Messages
// that depend on a save wait in a walGate until that save is durable. Committed entries go to the group's applier, a
// goroutine of its own that runs the machine.
//
// # Guarantees
//
// A request that succeeded is durable on a quorum and applied on this member. Any member accepts requests, and a
// follower forwards them to the leader. A write is retried until it is applied, its context ends or the node closes,
// and it takes effect at most once (package session). If its context ends first, its outcome is unknown.
//
// A protocol that Loses (package process) may roll back acknowledged writes. A member that learns of this logs it, with
// the affected keys if the machine is a process.Toucher, and calls Hooks.Undone.
package node

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"time"

	"althing/process"
	"althing/server/node/stall"
	"althing/server/node/transport"
	"althing/server/node/wal"
)

// ErrLogGone is returned by Open if the WAL of a member that has run before is empty.
var ErrLogGone = errors.New("node: the write-ahead log of this member is missing, and with it the record of its votes")

// Errors of a request. After some of them, the request may still take effect.
var (
	ErrClosed   = errors.New("node: closed")                      // may take effect
	ErrBusy     = errors.New("node: too many requests in flight") // not done
	ErrNoLeader = errors.New("node: no leader")                   // not done
	ErrLost     = errors.New("node: outcome unknown")             // may take effect
)

// A RefusedError means that the protocol rejected a request, which had no effect.
type RefusedError struct {
	Why    process.Reason
	Leader process.ID // 0: unknown
	Text   string     // a human-readable explanation, if the protocol gives one
}

func (e *RefusedError) Error() string {
	if e.Text != "" {
		return "node: refused: " + e.Text
	}
	return "node: refused: " + e.Why.String()
}

// Options configure a Node.
type Options struct {
	Self    process.ID
	Cluster uint64 // the same on all members; other clusters are refused
	Dir     string // holds the WAL; created if it does not exist
	// Started says that this member has run before. Its WAL must then exist, or it could vote twice in one term.
	Started bool

	// Incarnation and CheckIncarnation keep out a member that lost its data; see transport.Config. CheckIncarnation
	// must make what it learns durable before it returns.
	Incarnation      uint64
	CheckIncarnation func(id process.ID, incarnation uint64) error
	// Heard is called about once a second with the durable end of another member's WAL. Recall returns the last such
	// position and the member's incarnation. Together they detect a member that restarts from an older copy of its
	// data. Both may be nil.
	Heard  func(id process.ID, data transport.DiskState)
	Recall func(id process.ID) transport.DiskState
	// First are the addresses of members that a new member tries to reach, for at most two seconds, before it
	// participates. If one of them reports that this member has lost its data, Open fails with transport.ErrLost.
	First map[process.ID]string

	// Introduce describes the cluster to a node that wants to join; see transport.Config.
	Introduce func(ctx context.Context) ([]byte, error)

	// WireVersion is the wire version of this release; see transport.Config.
	WireVersion uint8

	// News returns the payload that this member sends to each peer on connecting, and OnNews receives that of a peer.
	// Both may be nil. Members of earlier releases neither send nor read it.
	News   func() []byte
	OnNews func(from process.ID, news []byte)
	// MayUseLeases reports whether a peer may run with Config.Lease although this member does not. Such a peer is not
	// reported to the processes of Groups when it seems to be down. Nil means that all have the same setting.
	MayUseLeases func(id process.ID) bool
	// OnStallReport receives what a peer sent with Node.BroadcastStallReport. It may be nil, and must not block.
	OnStallReport func(from process.ID, r stall.Report)

	// ForceNewCluster makes this member the only one of each group. The processes must implement process.Survivor.
	// Former are the IDs of the clusters that were abandoned in this way.
	ForceNewCluster bool
	Former          []uint64
	// AcceptLoss is asked before ForceNewCluster cuts a damaged log off at its first gap. An error stops the node. If
	// it is nil, the node stops too.
	AcceptLoss func(group uint32, d process.Damage) error
	// Refused is called when another member refuses this one permanently; see transport.Config.
	Refused func(by process.ID, why error)

	// Refill, if set, lets each of Groups whose machine is empty although it has a log fetch a snapshot from its peers.
	// It is called with the reason while no snapshot can be had, and with "" at the end.
	Refill func(why string)
	// LastFounder is the highest replica ID of the first era, or 0 if that is unknown.
	LastFounder process.ID

	Protocol process.Protocol
	Config   process.Config // Self is filled in

	// Keys returns the signing keys of a group, and is nil unless members may be Byzantine. With keys, a member accepts
	// only signed protocol messages from its peers, and the protocol itself retries each request.
	Keys func(group uint32) Keys

	// Overlay, if set, carries all messages in place of connections between members. The node then has one group.
	Overlay Overlay

	Listener net.Listener   // where other members reach this one; the node closes it
	TLS      *tls.Config    // nil: plaintext
	Dial     transport.Dial // makes connections to other members; nil: a net.Dialer
	// OpenDir returns Dir or a directory in it. The default is wal.Dir.
	OpenDir func(path string) wal.FS
	// Disk wraps or replaces the file system of the WAL. By default, the WAL uses its directory directly.
	Disk func(wal.FS) wal.FS
	// Sealer finds the proofs of work, for a node with one group. By default each group runs a miner thread.
	Sealer Sealer
	// Stopwatch is the monotonic clock of the processes' timers and leases. The default is the time since Open.
	Stopwatch func() time.Duration
	// WallClock is the source of the dates that processes see. Timers do not use it. The default is time.Now.
	WallClock func() time.Time
	// Verify decides whether the certificates of a connection are those of a
	// member; see transport.Config.
	Verify func(id process.ID, s tls.ConnectionState) error

	// Groups are the state machines, by group number. A machine that has never run must hold the bootstrap State, or
	// the zero State to join an existing group.
	Groups map[uint32]process.Machine
	// DynamicGroups are the groups that were added and not removed; see Node.Add. Their numbers start at
	// FirstDynamicGroup. If that is not 0, the WAL drops the records of all other groups with such numbers.
	DynamicGroups     map[uint32]DynamicGroup
	FirstDynamicGroup uint32
	// OnNote receives what another member sent with Node.Note. It must not block. An error closes the connection.
	OnNote func(from process.ID, note []byte) error
	// Leaderless are the leaderless stores, by numbers that no group uses.
	Leaderless map[uint32]LeaderlessOptions

	Log   *slog.Logger // nil: discard
	Hooks Hooks
	Limits
}

// Limits bound the load that a node accepts. Zero selects the default, which follows the semicolon.
type Limits struct {
	Pending      int    // requests of this member not yet done, for each group; 8192
	PendingBytes int64  // of their commands: beyond it, new ones are refused; 128 MiB
	CompactEvery uint64 // applied entries between two checkpoints; 100,000
	SegmentBytes int64  // of the log; see wal.Options
	// MemoryShift halves, so many times, the default of PendingBytes and the commands between two checkpoints.
	MemoryShift uint
	// SealShare is the fraction of one CPU that the default miner of each group uses, from 0 to 1; 1.
	SealShare float64
}

// Hooks report events, for metrics and logging. Any may be nil. They are called synchronously, so they must return
// quickly and must not call the node.
type Hooks struct {
	Status  func(group uint32, was, is process.Status)                           // role, epoch or leader changed
	Done    func(group uint32, kind process.Kind, took time.Duration, err error) // of each request of this member
	Applied func(group uint32, entries int, index uint64, took time.Duration)
	Written func(took time.Duration)            // a write to the log, before it is synced
	Synced  func(took time.Duration, bytes int) // the sync
	// Late is called when a timer of the leader fires more than a heartbeat interval late, a sign of overload.
	Late  func(group uint32, by time.Duration)
	Peer  func(id process.ID, up bool)                              // a connection to another member came or went
	State func(group uint32, to process.ID, bytes int64, err error) // a snapshot was sent
	// Undone counts the commands that this member applied and that were rolled back. The possible ones are those for
	// which a restart erased whether they had been applied.
	Undone func(group uint32, certain, possible int)
	// UndoneUnlisted is called when applied entries were rolled back that are pruned, and so cannot be counted.
	UndoneUnlisted func(group uint32)
	// LogRepaired is called for each repair of the WAL that needed no peer. By default, the repair is logged.
	LogRepaired func(detail string)
}

// Open recovers the node from its directory and starts it.
func Open(o Options) (*Node, error) { return open(o) }

// Group returns a group, nil if the node does not have it.
func (n *Node) Group(id uint32) *Group {
	if g := n.groups[id]; g != nil {
		return g
	}
	return n.loadDynamicGroups()[id]
}

// SetPeer sets or changes the address of another member.
func (n *Node) SetPeer(id process.ID, address string) { n.transport.Add(id, address) }

// Connected reports whether there is a connection to another member.
func (n *Node) Connected(id process.ID) bool { return n.transport.Connected(id) }

// WireVersion returns the wire version of another member as of the last connection, or -1 if it is unknown.
func (n *Node) WireVersion(id process.ID) int { return n.transport.WireVersion(id) }

// TellNews sends the current Options.News to all connected members.
func (n *Node) TellNews() {
	for _, p := range n.transport.Peers() {
		n.transport.Send(p.ID, frameNews, 0, news(n.o.News()))
	}
}

// RemovePeer forgets a member and closes its connections.
func (n *Node) RemovePeer(id process.ID) { n.transport.Remove(id) }

// Failed is closed after a disk failure or a broken invariant, and Err then returns the cause. The program should exit,
// because the node's state can no longer be trusted.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Submit submits a request and calls done once, from a goroutine of the group, with the machine's result or an error.
// ctx bounds the retries.
//
// The kinds are Command, Members and Transfer. A Transfer succeeds when the leader has accepted it. A Members request
// is tried once and only at the leader, because it is based on the configuration that its caller saw. Other members
// return a RefusedError. See also SubmitChange.
func (g *Group) Submit(ctx context.Context, kind process.Kind, cmd []byte, done func(result any, err error)) {
	g.submit(&call{ctx: ctx, kind: kind, cmd: cmd, done: done})
}

// Do is like Submit, but waits for the result.
func (g *Group) Do(ctx context.Context, kind process.Kind, cmd []byte) (any, error) {
	return g.do(&call{ctx: ctx, kind: kind, cmd: cmd})
}

func (g *Group) do(c *call) (any, error) {
	type outcome struct {
		result any
		err    error
	}
	finished := make(chan outcome, 1)
	c.done = func(r any, err error) { finished <- outcome{r, err} }
	g.submit(c)
	o := <-finished
	return o.result, o.err
}

// Barrier waits until this member's machine has applied everything that was acknowledged anywhere in the group before
// the call, so that a following read of the machine is linearizable. It returns the read index.
func (g *Group) Barrier(ctx context.Context) (uint64, error) { return g.barrier(ctx) }

// SharedBarrier is one Barrier on behalf of n reads. On success, it reports each of them to Hooks.Done. On failure, the
// caller should retry each read with its own Barrier.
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

// Status returns the current status of the process, and a channel that is closed when its role, epoch or leader
// changes.
func (g *Group) Status() (process.Status, <-chan struct{}) { return g.status() }

// Progress returns the leader's view of its followers as of the last heartbeat. It is empty on other members.
func (g *Group) Progress() []process.Progress { return g.progress() }

// Accusations returns the equivocation evidence found since the start, in order; see process.Accuser. New evidence
// appears within a second.
func (g *Group) Accusations() []process.Proof { return g.accusations() }

// Explain says what the next commit waits for; see process.Explainer. It is empty if nothing waits, or the
// protocol cannot tell.
func (g *Group) Explain(ctx context.Context) (string, error) { return g.requestExplanation(ctx) }

// Applied returns the index of the last entry that the machine holds.
func (g *Group) Applied() uint64 { return g.applied.Load() }

// Checkpointed returns the index up to which the machine's last checkpoint has let the log be truncated. It is 0 before
// the first one since the start.
func (g *Group) Checkpointed() uint64 { return g.checkpoint.Load() }

// RecoveredIndex returns the index of the last entry that this member had applied before it restarted. Once Applied
// reaches it, reads no longer go back in time. It is 0 if the index is unknown, and then only Barrier gives that
// guarantee.
func (g *Group) RecoveredIndex() uint64 { return g.recalled }

// ReplayIndex returns the index up to which this member replays entries from its own WAL after a start, without
// contacting other members.
func (g *Group) ReplayIndex() uint64 { return g.replays }

// Pending returns the number of requests of this member that are not yet done.
func (g *Group) Pending() int { return int(g.pending.Load()) }
