package node

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"althing/process"
)

// A sealer looks for the seal of what a group's process sent to itself last. It has a thread of its own, and measures
// its work in processor time: on a busy machine it gets less, and does not ask for more later.
type sealer struct {
	share float64 // of one processor

	mu     sync.Mutex
	work   process.Sealed // nil: nothing
	closed bool
	news   chan struct{} // holds one wake-up
	ended  chan struct{}
}

// ErrNoChain is returned where blocks are not sealed.
var ErrNoChain = errors.New("node: the protocol seals no blocks")

// Headers returns the headers of the chain; see process.Chained.
func (g *Group) Headers(ctx context.Context) ([]byte, error) {
	if _, ok := g.proc.(process.Chained); !ok {
		return nil, ErrNoChain
	}
	c := make(chan []byte, 1)
	if !g.bring(func(in *inbox) { in.chain = append(in.chain, c) }) {
		return nil, ErrClosed
	}
	select {
	case b := <-c:
		return b, nil
	case <-g.n.ctx.Done():
		return nil, ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// triesAtOnce takes about a millisecond: so long a new block may have to wait.
const triesAtOnce = 4096

// seal has a message sealed instead of the one before.
func (g *Group) seal(m process.Sealed) {
	if g.sealer == nil {
		share := g.n.o.SealShare
		if share <= 0 || share > 1 {
			share = 1
		}
		g.sealer = &sealer{share: share, news: make(chan struct{}, 1), ended: make(chan struct{})}
		go g.sealer.run(g)
	}
	g.sealer.set(m, false)
}

func (s *sealer) set(m process.Sealed, closed bool) {
	s.mu.Lock()
	s.work, s.closed = m, s.closed || closed
	s.mu.Unlock()
	select {
	case s.news <- struct{}{}:
	default: // it will look anyway
	}
}

// close ends the sealer. What it works on is lost, as in a crash.
func (s *sealer) close() {
	s.set(nil, true)
	<-s.ended
}

func (s *sealer) run(g *Group) {
	defer close(s.ended)
	runtime.LockOSThread() // whose time is measured; it ends with the goroutine
	var at process.Sealed
	var next uint64
	for {
		s.mu.Lock()
		m, closed := s.work, s.closed
		s.mu.Unlock()
		switch {
		case closed:
			return
		case m == nil:
			<-s.news
			continue
		case m != at:
			at, next = m, uint64(rand.Uint32())
		}
		began := threadTime()
		found := m.Seal(next, triesAtOnce)
		next += triesAtOnce
		if found != nil {
			s.deliver(g, m, found)
		}
		if used := threadTime() - began; s.share < 1 {
			time.Sleep(time.Duration(float64(used) * (1/s.share - 1)))
		}
	}
}

// deliver gives the process its message back, unless it has sent another one since.
func (s *sealer) deliver(g *Group, m process.Sealed, found process.Msg) {
	s.mu.Lock()
	current := s.work == m
	if current {
		s.work = nil
	}
	s.mu.Unlock()
	if current {
		g.bring(func(in *inbox) { in.msgs = append(in.msgs, received{from: g.n.o.Self, msg: found}) })
	}
}
