package nakamoto

import (
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/settings"
	"althing/protocol/internal/signed"
)

// Protocol is the row of the catalog.
var Protocol = process.Protocol{
	Name:    "nakamoto",
	Paper:   "Satoshi Nakamoto, Bitcoin: A Peer-to-Peer Electronic Cash System, 2008",
	New:     New,
	Decode:  Decode,
	Monitor: newMonitor,
	Facts: process.Facts{
		Faults:   process.Byzantine,
		Order:    process.Probabilistic,
		Replicas: func(f int) int { return 2*f + 1 }, // of equal power
		Rounds:   3 * DefaultDepth,                   // each block is announced, fetched and sent
		Messages: func(n int) int { return 3 * n * min(n-1, maxPeers) },
		Seals:    true,
	},
}

const (
	// DefaultDepth is Config.Depth if it is not set: with a tenth of all power, an attacker replaces that many blocks
	// in one of 1,700 tries. Package confirm has other depths.
	DefaultDepth = 6
	// defaultInterval is short, so that tries are: in open networks it must be many times the time that a block takes
	// to reach all. defaultEffort suits simulations, where time passes without hashing.
	defaultInterval = 500 * time.Millisecond
	defaultEffort   = 16
)

// tickTimer: time to repeat what may have been lost.
const tickTimer process.Timer = 1

const ticksPerInterval = 4

// A Nakamoto is one replica.
type Nakamoto struct {
	cfg   process.Config
	group signed.Group
	peers []process.ID // with whom it exchanges blocks and transactions
	open  *openState   // nil in a closed network

	// Saved. Of the tree, linked blocks are.
	tree
	life    uint64
	adrift  *Adrift // the application needs another state; nil: it does not
	base    Ledger  // the contents of later blocks are here
	settled Place   // the last block that may be committed

	// Volatile.
	ledger  Ledger          // what the application was given, but for what it had from an earlier life
	applied uint64          // its last index
	last    uint64          // the index that the whole chain leads to
	given   []process.Entry // since base
	points  []Ledger        // checkpoints since base
	states  []keptState     // one for each state that the host keeps, the oldest first
	images  signed.Images
	pool    pool
	rival   Place // the announced block with the most work; see outdone
	date    int64
	lag     int64 // seconds by which the time of new blocks is before date; see setDate
	opened  int   // the blocks of path that were asked for
	turn    int   // of the peer to ask next
	silent  int   // ticks since another replica was heard
	stalled int   // ticks since the chain last got another end, while this replica is adrift
	missed  int   // ticks since the last content came that was asked for
	blind   bool  // it was alone, and no peer has confirmed its chain since; see compare
	moved   bool  // the chain has another end, in this Step
	stale   bool  // the block that is sealed lacks transactions that wait
	mining  bool  // there is one
	lone    bool  // it has no transactions
}

// New returns a replica that has never run.
func New(c process.Config) process.Process {
	assert(c.Self != 0, "a replica needs an ID")
	c = settings.Complete(c)
	if c.Interval == 0 {
		c.Interval = defaultInterval
	}
	if c.Effort == 0 {
		c.Effort = defaultEffort
	}
	if c.Depth <= 0 {
		c.Depth = DefaultDepth
	}
	r := &Nakamoto{cfg: c}
	r.tree = r.newTree()
	r.base.Place = r.tip().Place
	r.settled = r.base.Place
	return r
}

// Step implements process.Process.
func (r *Nakamoto) Step(in process.Input, out *process.Output) {
	r.setDate(&in)
	switch in.Kind {
	case process.Recover:
		r.recover(in.Msg)
		return
	case process.Start:
		if r.open != nil {
			r.startOpen(&in, out)
		} else {
			r.start(in.State, out)
		}
	case process.Submit:
		r.submit(in.Reqs, out)
	case process.Timeout:
		r.tick(out)
	case process.Receive:
		if r.open != nil {
			r.receiveOpen(&in, out)
		} else if r.group.Has(in.From) {
			r.hear(in.From)
			r.receive(&in, out)
		}
	case process.Compact:
		r.compact(in.State, out)
	case process.Certified:
		if r.certified(in.State); r.open != nil {
			r.reach(in.State.Index, out)
		}
	}
	if r.moved {
		r.follow(out)
	}
	if o := r.open; o != nil {
		o.behind = r.syncing()
		o.caughtUp = o.caughtUp || !o.behind && !r.blind
	}
}

// recover replays one saved record.
func (r *Nakamoto) recover(m process.Msg) {
	switch m := m.(type) {
	case *Life:
		r.life = m.Life
	case *Kept:
		r.relink(&m.Block)
	case *Settled:
		r.settled, r.adrift = m.Place, nil
	case *Adrift:
		r.adrift = m
	case *Replay:
		r.base, r.settled, r.adrift = r.genesis(), m.Settled, nil
	case *State:
		r.load(&m.Checkpoint)
	case *Snapshot:
		r.life, r.adrift, r.base, r.settled = m.Life, m.Adrift, m.Base, m.Settled
		r.restore(m)
	}
	r.moved = false
}

// relink takes in a block that was linked in an earlier life.
func (r *Nakamoto) relink(b *Block) {
	if parent, ok := r.nodes[b.Header.Previous]; ok {
		r.link(r.insert(b.Header, parent), b)
	}
}

// restore puts the blocks of a snapshot in the place of all others.
func (r *Nakamoto) restore(m *Snapshot) {
	r.tree = r.newTree()
	for _, h := range m.Headers {
		n := r.insert(h, r.tip())
		n.linked = true
		r.nodes[n.Hash] = n
		r.lead(n)
	}
	for i := range m.Blocks {
		b := &m.Blocks[i]
		n := r.nodes[b.Header.Hash()]
		n.block = b
		r.nodes[n.Hash] = n
	}
	for i := range m.Beside {
		r.relink(&m.Beside[i])
	}
}

// start begins to take part.
func (r *Nakamoto) start(s *process.State, out *process.Output) {
	if r.group = s.Group.Voters; r.lost(s) {
		if r.cfg.Known == nil || len(r.cfg.Known.Voters) < 2 {
			panic(process.ErrStateLost) // No other miner could send a state.
		}
		r.group = r.cfg.Known.Voters // The miners never change.
	}
	if r.life++; r.life == 1 {
		r.base.Index = s.Index + 1 // see found
		out.Checkpoint(r.snapshot())
	} else {
		out.Save(&Life{r.life})
	}
	r.ledger, r.applied = r.base, s.Index
	if !r.group.Has(r.cfg.Self) {
		return // it is in no group
	}
	if r.life == 1 {
		out.Send(r.cfg.Self, &Settled{r.settled}) // see found
	} else {
		r.resume(s, out)
	}
	r.choosePeers(out)
	r.silent = maxSilent + 1
	r.blind = r.alone() && r.life > 1
	r.setTimer(out)
	r.moved = true
}

// lost reports whether the application of a replica that has taken part is empty.
func (r *Nakamoto) lost(s *process.State) bool { return len(s.Group.Voters) == 0 && r.base.Index > 1 }

// found commits the first entry, which does nothing, once it is durable what the group begins with. So the state at the
// first block has an index, and can be named if later blocks are replaced.
func (r *Nakamoto) found(out *process.Output) {
	if r.applied+1 == r.base.Index && r.base.Height == 0 {
		r.applied++
		out.Commit([]process.Entry{{Index: r.applied, Req: process.Request{Kind: process.NoOp}}})
		r.mark(out)
	}
}

// resume goes on from what the application has. It lost what was not durable, and so may have nothing of the blocks
// that were replaced, although this replica committed them.
func (r *Nakamoto) resume(s *process.State, out *process.Output) {
	if r.adrift == nil && !r.has(r.settled) {
		r.adrift = r.parting(out)
	}
	if r.lost(s) { // It holds no branch, so it waits for a state that the miners have voted for.
		fork := r.settled
		if r.adrift != nil {
			fork = r.adrift.Fork
		}
		r.adrift, r.settled = &Adrift{Fork: fork}, Place{}
		out.Save(r.adrift)
		return
	}
	if a := r.adrift; a != nil {
		if s.Index > a.Index || !r.has(a.Fork) || !r.whole() {
			out.Save(a)
			r.locate(s)
			return
		}
		r.settled, r.adrift = a.Fork, nil
		out.Save(&Settled{r.settled})
	}
	s.Rest(r.base.Index - 1)
	r.found(out)
	r.deliver(r.settled.Height, out)
	r.mark(out)
}

func (r *Nakamoto) setTimer(out *process.Output) {
	d := r.cfg.Interval / ticksPerInterval
	out.SetTimer(tickTimer, process.Span{Min: d, Max: d})
}

// tick repeats what may have been lost, and asks another peer for what did not come.
func (r *Nakamoto) tick(out *process.Output) {
	r.setTimer(out)
	r.silent = min(r.silent+1, maxSilent+1)
	r.blind = r.blind || r.alone() && r.tip().Height > r.settled.Height
	r.announce(0, out)
	if r.open != nil {
		r.tickOpen(out)
	}
	r.repeat(out)
	r.retry(out)
	if r.adrift != nil {
		r.stalled = min(r.stalled+1, r.stallLimit())
		r.seek(out)
	}
	if r.stale || !r.mining {
		r.mine(out)
	}
}

// retry asks the next peer for contents that did not come, until all were asked.
func (r *Nakamoto) retry(out *process.Output) {
	if r.ticks++; r.downloading() {
		return
	}
	r.turn = (r.turn + 1) % max(len(r.peers), 1)
	if r.opened = 0; len(r.path) == 0 || r.backlogged() {
		return
	}
	if r.missed++; r.missed > r.fetchPatience() {
		r.missed = 0
		r.giveUp()
		return
	}
	r.fetch(r.other(), out)
}

// receive takes in a message. Blocks that wait for a seal, and Settled, a replica sends to itself only.
func (r *Nakamoto) receive(in *process.Input, out *process.Output) {
	own := in.From == r.cfg.Self
	switch m := in.Msg.(type) {
	case *Transaction:
		if own {
			r.offer(in.From, []*Transaction{m}, out)
		}
	case *Relay:
		r.offer(in.From, m.Txs, out)
	case *Headers:
		r.onHeaders(in.From, m, out)
	case *Locate:
		r.onLocate(in.From, m, out)
	case *Fetch:
		r.onFetch(in.From, m, out)
	case *Content:
		r.onContent(in.From, &m.Block, out)
	case *Pruned:
		r.onPruned(m.Low, out)
	case *Need:
		r.onNeed(in.From, m, in.Now, out)
	case *State:
		r.onState(in.From, m, in.State, out)
	case *Template:
		if own {
			r.onSealed(&m.Block, out)
		}
	case *Settled:
		if own && r.adrift == nil && r.has(m.Place) {
			r.found(out)
			r.deliver(m.Height, out)
		}
	}
}

// follow does what follows from a new end of the chain.
func (r *Nakamoto) follow(out *process.Output) {
	if r.moved, r.mining = false, false; r.open == nil || r.adrift == nil {
		r.stalled = 0
	}
	r.settle(out)
	r.renumber(out)
	r.last = r.recent().Index
	if len(r.path) <= maxOpen { // else it is catching up: it seals a block with the next tick, or there is a later one
		r.announce(0, out)
		r.mine(out)
	}
}

// Status implements process.Process. Each replica orders what it is asked, so it is its own leader, unless it can
// commit nothing. There are no epochs.
func (r *Nakamoto) Status() process.Status {
	s := process.Status{Role: "miner", Epoch: 1, Leader: r.cfg.Self, Last: max(r.last, r.applied), Commit: r.applied}
	switch {
	case r.adrift != nil:
		s.Role, s.Leader = "adrift", 0
	case r.alone():
		s.Role, s.Leader = "alone", 0
	case r.open != nil && r.open.behind:
		s.Role, s.Leader = "syncing", 0
	}
	return s
}

// Progress implements process.Process: nobody leads the others.
func (r *Nakamoto) Progress(b []process.Progress) []process.Progress { return b }

// Clone implements process.Process. What messages and records consist of is shared.
func (r *Nakamoto) Clone() process.Process {
	c := *r
	c.tree, c.pool, c.open = r.tree.clone(), r.pool.clone(), r.open.clone()
	c.peers, c.given, c.points = slices.Clone(r.peers), slices.Clone(r.given), slices.Clone(r.points)
	c.states, c.images = slices.Clone(r.states), slices.Clone(r.images)
	return &c
}

// AppendState implements process.Process.
func (r *Nakamoto) AppendState(b []byte) []byte {
	b = r.tree.appendState(wire.AppendUints(b, uint64(r.cfg.Self), r.life))
	b = r.rival.append(r.settled.append(r.base.append(b)))
	b = wire.AppendUints(r.ledger.append(b), r.applied, uint64(r.opened), uint64(r.turn))
	b = wire.AppendUints(b, uint64(r.missed), uint64(r.silent), uint64(r.stalled), uint64(r.lag))
	b = signed.AppendOptional(b, r.adrift, signed.Append)
	b = append(b, wire.Flag(r.stale, 2)|wire.Flag(r.mining, 4)|wire.Flag(r.lone, 8)|wire.Flag(r.blind, 16))
	b = signed.AppendList(b, r.points, func(b []byte, l Ledger) []byte { return l.append(b) })
	b = signed.AppendList(b, r.states, func(b []byte, s keptState) []byte {
		return append(s.append(b), wire.Flag(s.usable, 1))
	})
	for _, id := range r.peers {
		b = wire.AppendUints(b, uint64(id))
	}
	return r.open.appendState(r.pool.appendState(r.images.AppendState(b)), r.peers)
}

func assert(ok bool, why string) {
	if !ok {
		panic("nakamoto: " + why)
	}
}
