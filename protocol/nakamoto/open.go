package nakamoto

import (
	"encoding/binary"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// MaxOpenMessage bounds an encoded message between the miners of an open network, and so a block. Three quarters of it
// hold the largest request that etcd accepts by default.
const MaxOpenMessage = 2304 << 10

// OpenOptions are what the host of a miner says about an open network.
type OpenOptions struct {
	// Network is part of the genesis block, so that work for another network does not count. All miners need the same.
	Network uint64
	// Origin makes this miner's anonymous transactions differ from those of all others. Draw it at random.
	Origin uint64
	// Contacts are the IDs outside the group under which other miners may be reached. Those that answer become peers.
	Contacts []process.ID
	// Archive is the ID of the host's block store, which answers Archive and Load. If it is 0, all blocks stay in
	// memory and in the log.
	Archive process.ID
	// Recent is how many of the last blocks stay in memory although they are archived; 0 means 128.
	Recent uint64
}

// Open returns the protocol of a network that any miner may join.
func Open(o OpenOptions) process.Protocol {
	if o.Recent == 0 {
		o.Recent = keepContents
	}
	p := Protocol
	p.Facts.Open = true
	p.New = func(c process.Config) process.Process {
		r := New(c).(*Nakamoto)
		r.open = &openState{OpenOptions: o}
		r.tree = r.newTree()
		r.base.Place, r.settled = r.tip().Place, r.tip().Place
		return r
	}
	return p
}

// OpenSimulation is an open network for simulators, whose replicas are numbered from 1. It has a name of its own, so
// that a trace says which of the two it is about.
var OpenSimulation = func() process.Protocol {
	var o OpenOptions
	for id := range process.ID(maxPeers) {
		o.Contacts = append(o.Contacts, id+1)
	}
	p := Open(o)
	p.Name += "-open"
	return p
}()

// openState is what a miner has in an open network, beyond the state of a closed one. All of it is volatile.
type openState struct {
	OpenOptions
	neighbors map[process.ID]neighbor // one for each peer
	probed    int                     // the contact to probe next
	waited    int                     // ticks since contents were last asked for
	switched  bool                    // in this tick, from the peer that was asked for them to one that announced them
	mempool   mempool
	issued    bool // an anonymous transaction was made in this tick
	archive   archiveState
	due       Place  // the last settled block whose record is durable
	reached   uint64 // an index that the application has applied
	lagged    int    // ticks for which it has been backlogged
	behind    bool   // see syncing
	caughtUp  bool   // it has not been behind at some time since it started; see mayMine
	stuck     bool   // see NeedsReplay
}

// openRule takes the place of rule in an open network, followed by OpenOptions.Network.
const openRule = "althopen"

// newTree returns the tree that has only the genesis block of this replica's network.
func (r *Nakamoto) newTree() tree {
	prefix := []byte(rule)
	if r.open != nil {
		prefix = binary.BigEndian.AppendUint64([]byte(openRule), r.open.Network)
	}
	return newTree(prefix, r.cfg.Effort, r.cfg.Interval)
}

// unregistered reports whether this replica is a miner of an open network that is not in the group.
func (r *Nakamoto) unregistered() bool { return r.open != nil && !r.group.Has(r.cfg.Self) }

// frame returns the size of the largest message that this replica sends to others.
func (r *Nakamoto) frame() int {
	if r.open != nil {
		return min(r.cfg.Frame(), MaxOpenMessage)
	}
	return r.cfg.Frame()
}

// syncing reports whether this miner of an open network is too far behind to serve clients.
func (r *Nakamoto) syncing() bool {
	return r.open != nil && r.adrift == nil &&
		(len(r.path) > maxOpen || r.unregistered() && len(r.chain) == 1 || r.reloading())
}

// reloading reports whether the application of such a miner has yet to get contents that are archived.
func (r *Nakamoto) reloading() bool { return r.open != nil && r.adrift == nil && r.lacksContents() }

// mayMine reports whether such a miner extends its chain. Once it has caught up, headers alone never stop it again: an
// attacker that withholds their contents has to be overtaken.
func (r *Nakamoto) mayMine() bool { return !r.syncing() || r.open.caughtUp && !r.reloading() }

// A Sync says how far a miner is.
type Sync struct {
	Applied uint64 // the height up to which the application has the blocks
	Height  uint64 // of the chain
	Target  uint64 // of the chain with the most work whose headers are known
	Peers   int
	// Behind says that the application's state may be far in the past: the miner has not caught up since it started.
	Behind bool
}

// Sync returns the progress of this miner.
func (r *Nakamoto) Sync() Sync {
	s := Sync{Applied: r.ledger.Height, Height: r.tip().Height, Target: r.tip().Height, Peers: len(r.peers)}
	if s.Behind = r.open != nil && !r.mayMine(); len(r.path) > 0 {
		s.Target = r.nodes[r.path[len(r.path)-1]].Height
	}
	return s
}

// tickOpen does what only a miner of an open network does in a tick.
func (r *Nakamoto) tickOpen(out *process.Output) {
	r.tickPeers(out)
	r.tickBacklog()
	r.tickArchive(out)
	if r.open.issued, r.open.switched = false, false; r.unregistered() {
		r.issue(out)
	}
}

// receiveOpen takes in a message in an open network, where any sender may be a stranger.
func (r *Nakamoto) receiveOpen(in *process.Input, out *process.Output) {
	switch {
	case in.From == r.cfg.Self:
		r.receive(in, out)
		if m, ok := in.Msg.(*State); ok && r.adrift != nil {
			r.forgetState(m.Place, out)
		}
		return
	case in.From == r.open.Archive:
		r.fromArchive(in.Msg, out)
		return
	case !r.meet(in.From):
		return
	}
	switch m := in.Msg.(type) {
	case *Headers:
		r.onOpenHeaders(in.From, m, out)
	case *Body:
		if !r.onReloaded(in.From, &m.Block, out) {
			r.onContent(in.From, &m.Block, out)
		}
	case *Gossip:
		r.offer(in.From, m.Txs, out)
	case *Locate:
		r.onLocate(in.From, m, out)
	case *Fetch:
		r.onOpenFetch(in.From, m, out)
	}
}

func (o *openState) clone() *openState {
	if o == nil {
		return nil
	}
	c := *o
	c.neighbors, c.mempool = maps.Clone(o.neighbors), o.mempool.clone()
	c.archive.loaded = slices.Clone(o.archive.loaded)
	return &c
}

func (o *openState) appendState(b []byte, peers []process.ID) []byte {
	if o == nil {
		return b
	}
	for _, id := range peers {
		n := o.neighbors[id]
		b = wire.AppendUints(b, uint64(n.silent), uint64(n.asked), n.proven)
		b = signed.AppendList(b, n.branch, func(b []byte, n node) []byte { return n.append(b) })
	}
	b = wire.AppendUints(o.due.append(b), uint64(o.probed), uint64(o.waited), o.reached, uint64(o.lagged))
	b = append(b, wire.Flag(o.issued, 1)|wire.Flag(o.behind, 2)|wire.Flag(o.stuck, 4))
	b = append(b, wire.Flag(o.switched, 1)|wire.Flag(o.caughtUp, 2))
	b = signed.AppendList(b, o.mempool.txs, func(b []byte, t anonymous) []byte {
		return wire.AppendUints(append(b, t.digest[:]...), uint64(t.source))
	})
	return o.archive.appendState(b)
}
