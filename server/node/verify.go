package node

import (
	"math/bits"
	"sync"
	"time"

	"althing/process"
)

// A verifyQueue holds one sender's messages with requests until they are verified. Each request may carry a client
// signature, so this can take long. Votes must not wait behind it, or a working leader would be suspected.
type verifyQueue struct {
	mu      sync.Mutex
	room    sync.Cond
	waiting []unverified
	bytes   int  // of these, as bulkQuota counts them
	busy    bool // a goroutine verifies them
	slow    bool // the last one took longer than maxInlineVerify
}

// unverified is a message with its encoded size.
type unverified struct {
	msg  process.Bulk
	size int
}

// maxInlineVerify is how long votes may wait for the verification of one message. Below that, a goroutine costs more
// than it saves.
const maxInlineVerify = time.Millisecond

func (s *signer) bulkOf(from process.ID) *verifyQueue {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.bulk[from]
	if b == nil {
		b = new(verifyQueue)
		b.room.L = &b.mu
		s.bulk[from] = b
	}
	return b
}

// take verifies a message and enqueues it, in arrival order. Beyond bulkQuota it blocks, and TCP pushes back on the
// sender.
func (b *verifyQueue) take(g *Group, from process.ID, m process.Bulk, size int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.busy && !b.slow {
		b.slow = g.accept(from, m, size) > maxInlineVerify
		return
	}
	for b.bytes >= bulkQuota.bytes {
		b.room.Wait()
	}
	b.waiting, b.bytes = append(b.waiting, unverified{m, size}), b.bytes+bulkQuota.cost(size)
	if !b.busy {
		b.busy = true
		g.signer.verifying.Go(func() { b.run(g, from) })
	}
}

// run ends when nothing waits.
func (b *verifyQueue) run(g *Group, from process.ID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.waiting) > 0 {
		m := b.waiting[0]
		b.waiting[0] = unverified{} // or the array would keep the message alive
		b.waiting, b.bytes = b.waiting[1:], b.bytes-bulkQuota.cost(m.size)
		b.room.Signal()
		b.mu.Unlock()
		took := g.accept(from, m.msg, m.size)
		g.wake()
		b.mu.Lock()
		b.slow = took > maxInlineVerify
	}
	b.waiting, b.busy = nil, false
}

// accept gives a message to the process, if it is authentic, and returns how long it took to verify.
func (g *Group) accept(from process.ID, m process.Msg, size int) (took time.Duration) {
	began := time.Now()
	ok := g.authentic(from, m)
	if took = time.Since(began); !ok {
		return took
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for (len(g.in.msgs) >= maxInbox || g.in.usage.full(from, groupQuota)) && !g.n.closing.Load() && !g.inboxClosed {
		g.wake()
		g.room.Wait()
	}
	g.in.msgs = append(g.in.msgs, received{from: from, msg: m})
	if g.signer != nil {
		g.in.usage.add(from, size, groupQuota)
	}
	return took
}

// authentic reports whether a message may be given to the process. It drops one with an invalid signature, and one
// with a signature whose key this member lacks, which is no fault of the sender.
func (g *Group) authentic(from process.ID, m process.Msg) bool {
	s := g.signer
	if s == nil || process.Authentic(m, from, s.keys) {
		return true
	}
	cause := &missingKey{signer: s}
	if process.Authentic(m, from, cause) {
		return true // The key has just arrived.
	}
	dropped := s.forged
	if cause.id != 0 {
		dropped = s.unchecked
	}
	s.mu.Lock()
	dropped[from]++
	n := dropped[from]
	s.mu.Unlock()
	switch {
	case bits.OnesCount64(n) != 1: // Only numbers 1, 2, 4, … are logged, so that no sender can fill the log.
	case cause.id != 0:
		g.n.o.Log.Warn("dropped messages with the signature of a member whose key this one does not have yet, and "+
			"asks the others for: if that lasts, too few of the members that it knows remain, and it has to be "+
			"replaced", "group", g.id, "from", from, "signer", cause.id, "kind", m.Kind(), "dropped", n)
	default:
		g.n.o.Log.Warn("dropped messages that are forged or malformed: the sender is Byzantine, or uses a key "+
			"that this member does not know", "group", g.id, "from", from, "kind", m.Kind(), "dropped", n)
	}
	return false
}

// A missingKey is a verifier that finds the first signer whose key this member lacks.
type missingKey struct {
	signer *signer
	id     process.ID
}

// Verify implements process.Verifier.
func (k *missingKey) Verify(by process.ID, digest, signature []byte) bool {
	if ring := k.signer.ring; ring != nil && !ring.Has(by) {
		k.id = by
		return false
	}
	return k.signer.keys.Verify(by, digest, signature)
}

// Sensible implements process.Checker.
func (k *missingKey) Sensible(reqs []process.Request) bool {
	c, ok := k.signer.keys.(process.Checker)
	return !ok || c.Sensible(reqs)
}
