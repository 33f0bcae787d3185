package node

import (
	"math/bits"
	"sync"
	"time"

	"althing/process"
)

// bulk has the messages of one sender that bring requests, until they are verified. Each request may have a signature
// of its client, so that may take long; votes must not wait for it, or a leader is suspected that does its work.
type bulk struct {
	mu      sync.Mutex
	room    sync.Cond
	waiting []process.Bulk
	busy    bool // a goroutine verifies them
	slow    bool // the last one took longer than patience
}

// patience is how long votes may wait for one message with requests. As long as none takes longer, a goroutine for
// them costs more than it saves.
const patience = time.Millisecond

// maxBulk bounds the messages that wait: then the connection waits too, and so, by TCP, does the sender.
const maxBulk = 32

func (s *signer) bulkOf(from process.ID) *bulk {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.bulk[from]
	if b == nil {
		b = new(bulk)
		b.room.L = &b.mu
		s.bulk[from] = b
	}
	return b
}

// take has a message verified and given to the process, after those that came before it.
func (b *bulk) take(g *Group, from process.ID, m process.Bulk) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.busy && !b.slow {
		b.slow = g.accept(from, m) > patience
		return
	}
	for len(b.waiting) >= maxBulk {
		b.room.Wait()
	}
	b.waiting = append(b.waiting, m)
	if !b.busy {
		b.busy = true
		g.signer.verifying.Go(func() { b.run(g, from) })
	}
}

// run ends when nothing waits.
func (b *bulk) run(g *Group, from process.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.waiting) > 0 {
		m := b.waiting[0]
		b.waiting = b.waiting[1:]
		b.room.Signal()
		b.mu.Unlock()
		took := g.accept(from, m)
		g.rouse()
		b.mu.Lock()
		b.slow = took > patience
	}
	b.waiting, b.busy = nil, false
}

// accept gives a message to the process, if it is authentic, and returns how long it took to verify.
func (g *Group) accept(from process.ID, m process.Msg) (took time.Duration) {
	began := time.Now()
	ok := g.authentic(from, m)
	if took = time.Since(began); !ok {
		return took
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for len(g.in.msgs) >= maxInbox && !g.n.closing.Load() && !g.over {
		g.rouse()
		g.room.Wait()
	}
	g.in.msgs = append(g.in.msgs, received{from: from, msg: m})
	return took
}

// authentic reports whether a message may be given to the process. It drops one with a signature that
// does not hold: the sender lies, or has another key than this member knows.
func (g *Group) authentic(from process.ID, m process.Msg) bool {
	s := g.signer
	if s == nil || process.Authentic(m, from, s.keys) {
		return true
	}
	s.mu.Lock()
	s.forged[from]++
	n := s.forged[from]
	s.mu.Unlock()
	if bits.OnesCount64(n) == 1 { // 1, 2, 4, …: a liar cannot fill the log
		g.n.o.Log.Warn("dropped messages that are forged or make no sense: the member lies, or uses another key "+
			"than this member knows", "group", g.id, "from", from, "kind", m.Kind(), "dropped", n)
	}
	return false
}
