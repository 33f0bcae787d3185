package nakamoto

import (
	"bytes"
	"slices"
	"time"

	"althing/blocks"
	"althing/process"
)

const (
	// checkpointEvery is the number of blocks between two checkpoints, and so of the votes for one: a majority of
	// them is harder to come by than to replace DefaultDepth blocks.
	checkpointEvery = 16
	// votesNeeded make a state one that a replica takes from others, if they are most of those cast. Replicas that are
	// adrift themselves cast none.
	votesNeeded = 6
	// keepContents is how many of the last blocks keep their content. A replica that lacks more takes the application's
	// state from others, and one whose chain is replaced can name what is undone in as many blocks.
	keepContents = 128
)

// settle commits what is deep enough in the chain. The last block that may be committed is saved first, and the message
// to this replica itself says that the record is durable. So a replica never has in its application what it does not
// know to have committed.
func (r *Nakamoto) settle(out *process.Output) {
	switch height := uint64(len(r.chain)); {
	case r.adrift != nil && r.open == nil && height >= r.settled.Height+uint64(r.cfg.Depth) && r.returning():
		r.rejoin(out)
	case r.adrift != nil && r.has(r.adrift.Fork):
		r.seek(out)
	case r.adrift != nil, !r.has(r.settled):
		r.overtaken(out)
	case r.open == nil && r.lacksContents():
		r.adrift = &Adrift{r.settled, r.applied}
		out.Checkpoint(r.snapshot())
		r.seek(out)
	case r.alone(), r.blind:
	case r.outdone():
	case height >= r.settled.Height+1+uint64(r.cfg.Depth):
		r.settled = r.at(height - uint64(r.cfg.Depth)).Place
		m := &Settled{r.settled}
		out.Save(m) // before the application has what it settles
		out.Send(r.cfg.Self, m)
	}
}

// lacksContents reports whether the chain has a gap after what the application has. A replica meets the gap that
// onPruned leaves a second time if it has returned to its own branch in between.
func (r *Nakamoto) lacksContents() bool {
	return slices.ContainsFunc(r.chain[min(r.ledger.Height, r.tip().Height)+1:], func(h blocks.Hash) bool {
		return r.nodes[h].block == nil
	})
}

// outdone reports whether a chain with more work was announced that lacks the last block which is deep enough here. A
// replica whose messages are lost hears of that chain, but gets no contents. It must not commit its own blocks instead.
// If the contents are withheld, the wait ends when this chain has more work.
func (r *Nakamoto) outdone() bool {
	n, known := r.nodes[r.rival.Hash]
	if !known || !r.tip().work.Less(n.work) {
		return false
	}
	if len(r.path) > 0 && r.path[len(r.path)-1] == n.Hash {
		n = r.nodes[r.path[0]] // Otherwise a replica that catches up would walk the whole path for each block.
	}
	for known && !r.has(n.Place) {
		n, known = r.nodes[n.header.Previous]
	}
	return known && n.Height+uint64(r.cfg.Depth) <= r.tip().Height
}

// deliver gives the application the entries up to a height of the chain, and answers the reads that came with the
// transactions of this replica. At a checkpoint it asks for the digest of the state.
func (r *Nakamoto) deliver(height uint64, out *process.Output) {
	for r.ledger.Height < height {
		b := r.content(r.ledger.Height + 1)
		if b == nil {
			break
		}
		next, es, done := r.ledger.next(b, r.has)
		r.ledger = next
		reads := r.finish(es, done)
		r.given = append(r.given, es...)
		for len(es) > 0 && es[0].Index <= r.applied {
			es = es[1:] // the application has it from an earlier life
		}
		out.Commit(es)
		r.applied = max(r.applied, next.Index)
		for i, t := range done {
			out.Serve(reads[i], t.index)
		}
		if next.Height%checkpointEvery == 0 {
			r.points = append(r.points, next)
			r.mark(out)
		}
	}
	r.pool.settle(&r.ledger, r.has)
	if r.open != nil {
		r.delivered(height, out)
	}
}

// finish forgets this replica's own among the executed transactions of a block, and returns the reads of each. es are
// the entries of the block, in which it marks its anonymous ones.
func (r *Nakamoto) finish(es []process.Entry, done []executed) (reads [][]process.Request) {
	reads = make([][]process.Request, len(done))
	for i, t := range done {
		own, n := false, max(len(t.Reqs), 1)
		if t.By == process.Anonymous {
			reads[i], own = r.pool.doneAnonymously(t.Transaction)
		} else {
			reads[i] = r.pool.done(t.Transaction, r.cfg.Self, r.life)
		}
		for j := range n {
			es[j].Own = own
		}
		es = es[n:]
	}
	return reads
}

// overtaken stops the application: a chain with more work does not have the last blocks that were committed.
func (r *Nakamoto) overtaken(out *process.Output) {
	r.adrift = r.parting(out)
	out.Save(r.adrift)
	r.seek(out)
}

// parting reports what is undone, and returns where the chain left what was settled. A replica that is adrift has
// reported all after the earlier fork. After a restart it is not sure that the last entries were committed.
func (r *Nakamoto) parting(out *process.Output) *Adrift {
	last := r.settled
	if r.adrift != nil {
		last = r.adrift.Fork
	}
	if _, known := r.nodes[last.Hash]; !known { // it left the chain before the oldest block whose content is kept
		out.UndoneUnlisted()
		return &Adrift{Fork: r.at(0).Place}
	}
	best := r.tip()
	a := &Adrift{Fork: r.at(r.fork(last)).Place}
	r.lead(r.nodes[last.Hash]) // to see what is undone
	var lost []process.Entry
	l := r.lastLedger(a.Fork.Height)
	if l.Height <= a.Fork.Height {
		a.Index = l.Index
	} else if last.Height > a.Fork.Height {
		out.UndoneUnlisted() // The contents between the fork and base are pruned.
	}
	for l.Height < last.Height {
		if r.at(l.Height+1).block == nil && r.open != nil {
			out.UndoneUnlisted() // It is archived.
			break
		}
		next, es, _ := l.next(r.at(l.Height+1).block, r.has)
		if l = next; l.Height <= a.Fork.Height {
			a.Index = l.Index
		} else {
			lost = append(lost, es...)
		}
	}
	r.lead(best)
	out.Undone(lost, r.applied)
	return a
}

// voted returns the last checkpoint for whose state most miners voted. Those that have the same depth as this replica
// vote in the blocks after it is settled. Votes that come earlier do not count: only attackers have them then.
func (r *Nakamoto) voted() (v Vote, ok bool) {
	after := uint64(r.cfg.Depth + checkpointEvery)
	tip := uint64(len(r.chain)) - 1
	if tip < after+checkpointEvery {
		return v, false
	}
	for c := (tip - after) / checkpointEvery * checkpointEvery; c > 0 && !ok && c+2*after > tip; c -= checkpointEvery {
		v, ok = r.votes(c, c+after)
	}
	return v, ok
}

// votes counts those for a checkpoint, up to a height.
func (r *Nakamoto) votes(checkpoint, height uint64) (v Vote, ok bool) {
	counts, all := map[Vote]int{}, 0
	for ; height > checkpoint+uint64(r.cfg.Depth); height-- {
		if n := r.at(height); n.block != nil && n.block.Vote.Height == checkpoint {
			all++
			if counts[n.block.Vote]++; counts[n.block.Vote] > counts[v] {
				v = n.block.Vote
			}
		}
	}
	return v, counts[v] >= votesNeeded && 2*counts[v] > all
}

// seek takes back a state that the application had. If there is none, it asks a peer for the one that miners voted for.
func (r *Nakamoto) seek(out *process.Output) {
	if r.open != nil {
		r.seekOpen(out)
	} else if c := r.own(); c != nil {
		out.SendStateAt(r.cfg.Self, &State{By: r.cfg.Self, Checkpoint: *c}, c.Index)
	} else if v, ok := r.voted(); ok && r.other() != 0 {
		out.Send(r.other(), &Need{v.Height})
	}
}

// statePause is how long a replica gets no second state: the first may be on its way.
const statePause = time.Second

func (r *Nakamoto) onNeed(from process.ID, m *Need, now time.Duration, out *process.Output) {
	c := r.lastState(func(height uint64) bool { return height == m.Height })
	if c != nil && r.images.Due(from, now, statePause) {
		out.SendStateAt(from, &State{By: r.cfg.Self, Checkpoint: *c}, c.Index)
	}
}

// onState takes in the application's state, if this replica needs one: its own, or one that miners voted for. The
// contents of all blocks after the checkpoint are here, for it is later than the last one whose content is not.
func (r *Nakamoto) onState(from process.ID, m *State, s *process.State, out *process.Output) {
	if r.adrift == nil || s == nil || !r.has(m.Place) || s.Index != m.Index || !bytes.Equal(s.Digest, m.Content) ||
		r.open == nil && m.Height < r.low().Height {
		return
	}
	if v, ok := r.voted(); from != r.cfg.Self && (!ok || v != Vote{m.Height, m.Digest()}) {
		return
	}
	out.LoadState()
	out.Save(m)
	r.load(&m.Checkpoint)
	r.applied = s.Index
	r.life++
	out.Save(&Life{r.life})
	r.pool.begin()
	if r.moved = true; r.open != nil {
		out.Send(r.cfg.Self, &Settled{r.settled})
	}
}

// load goes on from a checkpoint. What leads there from the last one that is in the chain stays known.
func (r *Nakamoto) load(c *Checkpoint) {
	if r.open != nil {
		r.loadOpen(c)
		return
	}
	r.settled, r.adrift = c.Place, nil
	r.given, r.points = nil, nil
	r.forgetStatesBeyond(c.Height)
	if !r.has(r.base.Place) || r.base.Height < r.low().Height || r.base.Height > c.Height {
		r.base = c.Ledger
	}
	for r.ledger = r.base; r.ledger.Height < c.Height; {
		next, es, _ := r.ledger.next(r.at(r.ledger.Height+1).block, r.has)
		r.ledger, r.given = next, append(r.given, es...)
		if next.Height%checkpointEvery == 0 {
			r.points = append(r.points, next)
		}
	}
}

// onPruned takes in that a peer has no contents up to a block. If this replica lacks them, too, and they are many, it
// needs the application's state: the blocks after that one count as linked.
func (r *Nakamoto) onPruned(low Place, out *process.Output) {
	if len(r.path) == 0 {
		return
	}
	begin, n := r.nodes[r.path[0]].Height, r.nodes[low.Hash]
	i := low.Height - begin
	if low.Height < begin || i+keepContents/2 > uint64(len(r.path)) || n.Place != low || r.path[i] != low.Hash {
		return
	}
	n.linked = true
	r.nodes[n.Hash] = n
	r.path = r.path[i+1:]
	r.lead(n)
	r.moved, r.opened = true, 0
	if r.adrift == nil {
		r.adrift = &Adrift{r.settled, r.applied}
		out.Save(r.adrift)
	}
	out.Checkpoint(r.snapshot())
	r.fetch(r.other(), out)
}

// compact drops contents that the application has durably, and writes down the rest.
func (r *Nakamoto) compact(s *process.State, out *process.Output) {
	if r.open != nil {
		r.compactOpen(s, out)
		return
	}
	for r.adrift == nil && len(r.points) > 0 {
		p := r.points[0]
		if p.Index+r.cfg.Trailing > s.Index || p.Height+keepContents > uint64(len(r.chain)) {
			break
		}
		for height := r.base.Height + 1; height <= p.Height; height++ {
			n := r.at(height)
			n.block = nil
			r.nodes[n.Hash] = n
		}
		r.given = slices.DeleteFunc(r.given, func(e process.Entry) bool { return e.Epoch <= p.Height })
		r.base, r.points = p, r.points[1:]
	}
	out.Checkpoint(r.snapshot())
}

func (r *Nakamoto) snapshot() *Snapshot {
	m := &Snapshot{Life: r.life, Adrift: r.adrift, Base: r.base, Settled: r.settled}
	for height := uint64(1); height < uint64(len(r.chain)); height++ {
		n := r.at(height)
		m.Headers = append(m.Headers, n.header)
		if n.block != nil {
			m.Blocks = append(m.Blocks, *n.block)
		}
	}
	for _, n := range r.beside() {
		m.Beside = append(m.Beside, *n.block)
	}
	return m
}
