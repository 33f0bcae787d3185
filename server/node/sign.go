package node

import (
	"sync"

	"althing/process"
)

// Keys sign this member's messages and verify those of the others. They must be safe for concurrent use.
type Keys interface {
	process.Verifier
	// Together returns a signer for n messages that are sent together. Its signatures become valid when done is called.
	Together(n int) (s process.Signer, done func())
}

// A keyring is Keys that may lack the key of a member that joined recently.
type keyring interface{ Has(process.ID) bool }

// A checker also knows which requests the application could ever apply.
type checker struct {
	Keys
	process.Checker
}

// A signer signs a group's messages outside the event loop, after the WAL has released them, and sends them in order.
// It is nil unless the group is Byzantine fault-tolerant.
type signer struct {
	keys    Keys
	mu      sync.Mutex
	more    sync.Cond
	waiting []outgoing
	closed  bool
	ended   chan struct{}
	forged  map[process.ID]uint64 // messages dropped, by sender

	ring      keyring               // nil: keys has all
	unchecked map[process.ID]uint64 // messages dropped for lack of a key, by sender

	sent []outgoing // in this turn of the group; the loop's own

	bulk      map[process.ID]*verifyQueue // by sender
	verifying sync.WaitGroup
}

// newSigner returns the signer of a group, which verifies messages at once, and signs them once it runs.
func (g *Group) newSigner(k Keys) *signer {
	ring, _ := k.(keyring)
	if c, ok := g.machine.(process.Checker); ok {
		k = checker{k, c}
	}
	s := &signer{keys: k, ended: make(chan struct{}), forged: make(map[process.ID]uint64),
		ring: ring, unchecked: make(map[process.ID]uint64), bulk: make(map[process.ID]*verifyQueue)}
	s.more.L = &s.mu
	return s
}

// flush hands the messages of this turn to the signer's goroutine, so that one signature covers them all. It does
// nothing on a nil signer.
func (s *signer) flush() {
	if s == nil || len(s.sent) == 0 {
		return
	}
	s.mu.Lock()
	s.waiting = append(s.waiting, s.sent...)
	s.mu.Unlock()
	s.more.Signal()
	clear(s.sent)
	s.sent = s.sent[:0]
}

// close stops the signer and drops its unsent messages, which looks like a crash to the other members.
func (s *signer) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.more.Signal()
	<-s.ended
}

func (s *signer) run(g *Group) {
	defer close(s.ended)
	var batch []outgoing
	for {
		s.mu.Lock()
		for len(s.waiting) == 0 && !s.closed {
			s.more.Wait()
		}
		if s.closed {
			s.mu.Unlock()
			return
		}
		batch, s.waiting = s.waiting, batch[:0]
		s.mu.Unlock()
		s.send(g, batch)
		clear(batch)
	}
}

// send signs and sends a batch. Copies of a broadcast are adjacent, so each message is signed once.
func (s *signer) send(g *Group, batch []outgoing) {
	sign(s.keys, batch)
	var own []received
	for i := range batch {
		switch h := &batch[i]; {
		case h.kind == process.SendState:
			g.sendSnapshot(h)
		case h.to == g.n.o.Self:
			own = append(own, received{from: h.to, msg: h.msg})
		case g.n.o.Overlay != nil:
			g.n.o.Overlay.Send(h.to, h.msg)
		default:
			g.n.transport.Send(h.to, frameMessage, g.id, h.msg)
		}
	}
	if len(own) > 0 {
		g.enqueue(func(in *inbox) { in.msgs = append(in.msgs, own...) })
	}
}

// sign replaces the messages of a batch with their signed forms.
func sign(k Keys, batch []outgoing) {
	different := 0
	for i := range batch {
		if i == 0 || batch[i].msg != batch[i-1].msg {
			different++
		}
	}
	s, done := k.Together(different)
	var asked, signed process.Msg
	for i := range batch {
		h := &batch[i]
		if h.msg != asked {
			asked, signed = h.msg, h.msg
			if m, ok := h.msg.(process.Signed); ok {
				signed = m.Sign(s)
			}
		}
		h.msg = signed
	}
	done()
}
