package hotstuff

import (
	"slices"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
)

// maxCatchUp bounds the blocks that one Status is answered with, and the bundles that are repeated.
const maxCatchUp = 16

// tell says how far this replica is, and repeats what may have been lost.
func (r *HotStuff) tell(out *process.Output) {
	r.toOthers(r.regularStatus(), out)
	if r.timedOut == r.round() {
		r.toAll(r.timeout(), out)
	}
	if b := r.current(); b != nil {
		out.Send(r.turn(b, b.Round+1, 0), b.vote(r.cfg.Self))
	}
	r.relay(out)
	for _, b := range r.pool.Repeat(maxCatchUp) {
		r.toAll(b, out)
	}
	r.led.Heartbeat(r.cfg.Self, out)
}

// relay sends the leader a bundle that waits here, if no proposal has come for a heartbeat.
func (r *HotStuff) relay(out *process.Output) {
	round, leader := r.round(), r.leader()
	b := r.overdue.Tick(&r.pool, 0, round)
	if b != nil && r.voted < round && r.waits == nil && leader != 0 && leader != r.cfg.Self {
		out.Send(leader, &Blocks{By: r.cfg.Self, Blocks: []*Block{{Parent: first, Batch: []*Bundle{b}}}})
	}
}

// told is what a replica remembers of its last regular Status. Under load a block is nearly always on its way, and
// each further copy of it makes the next one later. So blocks are sent again only when a heartbeat changed nothing.
type told struct {
	lacks    Digest
	round    uint64
	executed uint64
	stalled  bool // the Status before had the same round
	moved    bool // the Status before had fewer slots executed
	asked    bool // for blocks, since then
}

// regularStatus returns the Status of a heartbeat. It names a block only if that was missing at the last one, too.
func (r *HotStuff) regularStatus() *Status {
	m, before := r.status(), r.told
	r.told = told{lacks: m.Lacks, round: m.Round, executed: m.Executed, stalled: m.Round == before.round,
		moved: m.Executed > before.executed}
	if m.Lacks != before.lacks {
		m.N, m.Lacks = 0, Digest{}
	}
	return m
}

// ask asks a replica for blocks, once in a heartbeat, if this one has executed nothing for a whole heartbeat.
// The block of the high certificate alone is no reason: that is nearly always on its way.
func (r *HotStuff) ask(from process.ID, out *process.Output) {
	if r.told.asked || r.told.moved || r.last() > r.told.executed {
		return
	}
	if c := r.missing(); c == nil || c == r.high && c.N <= r.known()+1 {
		return
	}
	r.told.asked = true
	out.Send(from, r.status())
}

// known returns the place of the highest block that this replica has saved.
func (r *HotStuff) known() uint64 {
	n := r.last()
	for _, b := range r.open {
		n = max(n, b.N)
	}
	return n
}

// stalled reports whether the present round has lasted for a whole heartbeat.
func (r *HotStuff) stalled() bool { return r.told.stalled && r.told.round == r.round() }

func (r *HotStuff) status() *Status {
	m := &Status{By: r.cfg.Self, Round: r.round(), High: r.high.View, Voted: max(r.voted, r.timedOut),
		Executed: r.led.At.N}
	if c := r.missing(); c != nil {
		m.N, m.Lacks = c.N, c.Digest
	}
	return m
}

// missing returns the certificate of a block that this replica lacks: to vote, or to decide; nil if there
// is none.
func (r *HotStuff) missing() *Certificate {
	if r.waits != nil && r.block(r.waits.Block.Parent) == nil {
		return r.waits.Block.Parent
	}
	for c := r.high; c.N >= r.last(); {
		b := r.block(c)
		if b == nil {
			return c
		}
		if c.N == r.last() {
			break
		}
		c = b.Parent
	}
	return nil
}

// lacks reports whether b is the block that is missing.
func (r *HotStuff) lacks(b *Block) bool {
	c := r.missing()
	return c != nil && c.N == b.N && c.Digest == b.digest()
}

// current returns the block of the present round for which this replica voted; nil if it did not.
func (r *HotStuff) current() *Block {
	if k := len(r.open); k > 0 && r.open[k-1].Round == r.round() && r.voted == r.round() {
		return r.open[k-1]
	}
	return nil
}

// onStatus sends a replica what it lacks.
func (r *HotStuff) onStatus(m *Status, now time.Duration, out *process.Output) {
	if m.Round < r.round() || m.High < r.high.View {
		out.Send(m.By, r.advance())
	} else if b := r.current(); b != nil && b.Line[0] == r.cfg.Self && m.Voted < b.Round && m.Round == b.Round &&
		r.stalled() {
		out.Send(m.By, &Proposal{By: r.cfg.Self, Block: b})
	}
	switch {
	case m.Executed >= r.low:
		r.sendBlocks(m, out)
	case r.images.Due(m.By, now, r.cfg.Election.Max):
		r.led.Send(m.By, r.cfg.Self, out)
	}
}

// sendBlocks sends the block that a replica lacks, and those before it: as many as fit into a message.
func (r *HotStuff) sendBlocks(m *Status, out *process.Output) {
	c := &Certificate{N: m.N, Digest: m.Lacks}
	if i := slices.IndexFunc(r.open, func(b *Block) bool { return b.digest() == m.Lacks }); i >= 0 {
		c.View = r.open[i].Round
	}
	var blocks []*Block
	size, encoded := 0, 0
	for b := r.block(c); b != nil && b.Round > 0; b = r.block(b.Parent) {
		size, encoded = size+signed.Size(b.Batch), encoded+b.encodedSize()
		if len(blocks) == maxCatchUp ||
			len(blocks) > 0 && (size > r.cfg.BatchBytes || encoded > r.pool.Limits.Batch()) {
			break
		}
		if blocks = append(blocks, b); b.N <= m.Executed+1 {
			break
		}
	}
	if len(blocks) > 0 {
		out.Send(m.By, &Blocks{By: r.cfg.Self, Blocks: blocks})
	}
}

// onBlocks takes in blocks that this replica lacks, and asks for those before them.
func (r *HotStuff) onBlocks(m *Blocks, out *process.Output) {
	r.pool.AddRelayed(m.relayed(), &r.led.At, r.group)
	news := false
	for _, b := range m.Blocks {
		if b.N > r.last() && r.hasCertificate(b) || r.lacks(b) {
			news = r.keep(b.unpadded(), false, out) || news
		}
	}
	if r.proceed(out); news && r.missing() != nil {
		out.Send(m.By, r.status())
	}
}
