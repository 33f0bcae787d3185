package core

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"althing/internal/tlsconfig"
	"althing/process"
	"althing/server/node"
)

// WireVersion is the version of the messages between members. It grows with each release whose messages an earlier
// release would not understand: release 0.1 has version 0, and 0.2 has version 5.
const WireVersion = 11

// A Record is an entry of the member list.
type Record struct {
	Replica  process.ID
	ID       uint64
	Name     string // for messages
	PeerURLs []string
}

// Membership is the replicated member list, as far as this member has applied it.
type Membership interface {
	// Members returns the records. There are none until a new member has received its first snapshot.
	Members() []Record
	// LastReplica returns the highest replica ID that was ever assigned.
	LastReplica() process.ID
	// ClusterVersion returns the version that the members have agreed on, and the lowest wire version that a peer
	// needs for it. Both are 0 if there is no such version yet.
	ClusterVersion() (version, minWireVersion int)
}

// An AddressTable has the peer addresses of all members, including this one. It is a part of the identity, because
// the members must find each other before there is a leader, and until then the store may be behind the log.
type AddressTable struct {
	// Peers are hosts and ports, by replica.
	Peers map[process.ID]string `json:"peers,omitempty"`
	// PeersAt is the log index at which Peers was read. Of two tables, the one with the higher index is newer.
	PeersAt uint64 `json:"peersAt,omitempty"`
}

func tableOf(index uint64, members []Record) AddressTable {
	t := AddressTable{Peers: make(map[process.ID]string), PeersAt: index}
	for _, r := range members {
		if address := HostOf(r.PeerURLs...); address != "" {
			t.Peers[r.Replica] = address
		}
	}
	return t
}

// PeersOptions configure a peer directory.
type PeersOptions struct {
	Env
	Self       *Self
	Membership Membership
	URLs       []string // the peer URLs that this member was started with
	TLS        *tlsconfig.Files
	Log        *slog.Logger

	// DistrustAddresses ignores the address tables of the peers. A Byzantine one could otherwise redirect this member.
	DistrustAddresses bool

	// LowDisk reports whether this member's disk is nearly full. OnLowDisk receives what a peer reports of its own.
	LowDisk   func() bool
	OnLowDisk func(from process.ID, low bool)
}

// Peers is the peer directory of a member. It keeps the addresses and incarnations of the other members in the
// identity, and keeps the node's transport in step with them.
type Peers struct {
	o             PeersOptions
	self          *Self
	reconfiguring atomic.Bool
	leases        bool     // this member runs with lease reads
	peerLeases    sync.Map // process.ID to bool: what each peer last reported of its own

	// logEnds has the reports that are not saved yet. It has its own lock, because self.mu is held while the identity
	// is written, and a connection must not wait for the disk.
	logEnds struct {
		sync.Mutex
		unsaved map[process.ID]LogEnd
		since   time.Time // of the oldest report in unsaved
	}

	// self.mu guards the rest.
	node      *node.Node           // nil until Connect
	unsaved   AddressTable         // the newest table that learn could not save
	saveError string               // the last one that learn has logged
	removed   map[process.ID]bool  // found by the last Prune
	moves     map[process.ID]*move // peers that run at an address which the member list lacks
}

// NewPeers returns the peer directory of a member whose node is not open yet.
func NewPeers(o PeersOptions) *Peers {
	return &Peers{o: o, self: o.Self, moves: make(map[process.ID]*move)}
}

// Configure sets the options of a node that follow from the identity, the peers and the environment.
func (p *Peers) Configure(o *node.Options) (err error) {
	id := p.self.Identity()
	o.Self, o.Cluster, o.Dir, o.Started = id.Replica, id.channel(), p.self.dir.Path, id.Started
	o.ForceNewCluster, o.Former = id.Alone, id.formerChannels()
	o.Incarnation, o.CheckIncarnation, o.Heard, o.Recall = id.Incarnation, p.CheckIncarnation, p.onLogEnd, p.diskState
	if !id.Started { // If a peer already knows a new member, that member has lost its data.
		o.First = maps.Clone(id.Peers)
		delete(o.First, id.Replica)
	}
	o.News, o.OnNews = p.gossip, p.onGossip
	p.leases, o.MayUseLeases = o.Config.Lease, p.mayUseLeases
	o.Config.Known = &process.Group{Voters: slices.Sorted(maps.Keys(id.Keys))}
	o.LastFounder = process.ID(id.Founders)
	o.Stopwatch, o.WallClock, o.OpenDir = p.o.Stopwatch(), p.o.Clock.Date, p.o.FS.LogDir
	o.Dial, o.Disk, o.Sealer = p.o.Dial, p.o.Disk, p.o.Sealer
	o.TLS, err = p.o.TLS.Server()
	return err
}

// Connect gives an open node the addresses of the peers, now and whenever they change.
func (p *Peers) Connect(n *node.Node) {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	p.node = n
	p.setAddresses(p.self.id.Peers)
}

// Node returns the node, or nil before Connect. Callbacks of the node need it, since they can run before node.Open
// returns.
func (p *Peers) Node() *node.Node {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	return p.node
}

// SetReconfiguring records whether a membership change is in progress that still needs the removed members.
func (p *Peers) SetReconfiguring(on bool) { p.reconfiguring.Store(on) }

// Refresh adopts the addresses in the member list, which includes at least the changes up to a log index.
func (p *Peers) Refresh(index uint64) {
	if p.reconfiguring.Load() {
		return
	}
	if members := p.o.Membership.Members(); len(members) > 0 {
		p.learn(tableOf(index, members))
	}
}

// learn saves a table and passes it to the node, unless a newer one is known. If the save fails, the next Refresh
// tries again.
func (p *Peers) learn(t AddressTable) {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	id := p.self.id
	old := id.AddressTable
	if t.PeersAt < p.unsaved.PeersAt {
		t = p.unsaved
	}
	if t.PeersAt < old.PeersAt || t.Peers[id.Replica] == "" {
		return
	}
	if maps.Equal(t.Peers, old.Peers) {
		p.unsaved = AddressTable{}
		p.setAddresses(t.Peers) // The alternative addresses may have changed.
		return
	}
	id.AddressTable = t
	err := id.Save(p.self.dir)
	if p.unsaved = (AddressTable{}); err != nil {
		id.AddressTable, p.unsaved = old, t
	}
	if text := fmt.Sprint(err); err != nil && text != p.saveError {
		p.o.Log.Error("could not save the new addresses of the members in the data directory; retrying every second",
			"file", IdentityFile, "error", err)
		p.saveError = text
	}
	p.setAddresses(t.Peers)
}

// setAddresses passes addresses to the node, if it is open. The caller holds self.mu.
func (p *Peers) setAddresses(peers map[process.ID]string) {
	if p.node == nil {
		return
	}
	for id, address := range peers {
		p.node.SetPeer(id, strings.Join(append([]string{address}, p.alternatives(id, address)...), ","))
	}
}

// alternatives returns the further addresses of a member whose first one is address. The table has only one for each
// member, because earlier releases read it.
func (p *Peers) alternatives(id process.ID, address string) (all []string) {
	for _, r := range p.o.Membership.Members() {
		if r.Replica != id || HostOf(r.PeerURLs...) != address {
			continue
		}
		for _, u := range r.PeerURLs {
			if other := HostOf(u); other != "" && other != address {
				all = append(all, other)
			}
		}
	}
	return all
}

// Prune disconnects removed members, and warns about members that have moved. It is called periodically after Connect.
// A member is disconnected only by the second call that finds it removed, so that the leader can still notify it.
func (p *Peers) Prune() {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	removed := make(map[process.ID]bool)
	for _, peer := range p.node.Peers() {
		p.warnIfUnreachable(&peer)
		if peer.Addr == "" || p.self.id.Peers[peer.ID] != "" {
			continue
		}
		if removed[peer.ID] = true; p.removed[peer.ID] {
			p.node.RemovePeer(peer.ID)
		}
	}
	p.removed = removed
}

// A gossip is what a member tells each peer on connecting. From it, a member learns the addresses of peers that moved
// while it was down. Its JSON form is a wire format.
type gossip struct {
	AddressTable
	Low bool `json:"low,omitempty"` // the sender's disk is nearly full
	// At are the peer URLs that the sender was started with, if the table has others.
	At []string `json:"at,omitempty"`
	// Leases means that the sender serves reads under a lease when it leads. Releases up to 0.2 do not report it.
	Leases *bool `json:"leases,omitempty"`
}

func (p *Peers) gossip() []byte {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	b, err := json.Marshal(gossip{p.self.id.AddressTable, p.o.LowDisk(), p.unlistedURLs(), &p.leases})
	if err != nil {
		panic(err) // Numbers and strings always encode.
	}
	return b
}

// mayUseLeases implements node.Options.MayUseLeases.
func (p *Peers) mayUseLeases(id process.ID) bool {
	leases, reported := p.peerLeases.Load(id)
	return !reported || leases.(bool)
}

func (p *Peers) onGossip(from process.ID, b []byte) {
	var g gossip
	if err := json.Unmarshal(b, &g); err != nil {
		p.o.Log.Warn("a member reported invalid addresses", "peer", from, "error", err)
		return
	}
	p.peerLeases.Store(from, g.Leases == nil || *g.Leases)
	p.o.OnLowDisk(from, g.Low)
	p.onMove(from, g.At)
	if !p.o.DistrustAddresses {
		p.learn(g.AddressTable)
	}
}
