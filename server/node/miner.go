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

// A Sealer searches for the proof of work of m, and abandons the message that it was given before. It passes the sealed
// message to deliver, from any goroutine. It must not block.
type Sealer func(m process.Sealed, deliver func(process.Msg))

// seal hands a message to Options.Sealer, or by default to the group's own miner.
func (g *Group) seal(m process.Sealed) {
	sealer := g.n.o.Sealer
	if sealer == nil {
		if g.miner == nil {
			g.miner = startMiner(g.n.o.SealShare)
		}
		sealer = g.miner.seal
	}
	sealer(m, func(sealed process.Msg) {
		g.enqueue(func(in *inbox) { in.msgs = append(in.msgs, received{from: g.n.o.Self, msg: sealed}) })
	})
}

// ErrNoChain is returned where blocks are not sealed.
var ErrNoChain = errors.New("node: the protocol seals no blocks")

// Headers returns the headers of the chain; see process.Chained.
func (g *Group) Headers(ctx context.Context) ([]byte, error) {
	if _, ok := g.proc.(process.Chained); !ok {
		return nil, ErrNoChain
	}
	c := make(chan []byte, 1)
	if !g.enqueue(func(in *inbox) { in.headers = append(in.headers, c) }) {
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

// noncesPerAttempt take about a millisecond to try, which bounds how long a new block waits for the miner.
const noncesPerAttempt = 4096

// A miner is the default Sealer. It runs on a thread of its own and throttles itself by CPU time, so on a busy machine
// it gets less than its share and does not make up for that later.
type miner struct {
	share float64 // of one processor

	mu      sync.Mutex
	work    process.Sealed // nil while idle
	deliver func(process.Msg)
	closed  bool
	wakeup  chan struct{} // holds one wake-up
	ended   chan struct{}
}

func startMiner(share float64) *miner {
	if share <= 0 || share > 1 {
		share = 1
	}
	m := &miner{share: share, wakeup: make(chan struct{}, 1), ended: make(chan struct{})}
	go m.run()
	return m
}

// seal is a Sealer.
func (m *miner) seal(work process.Sealed, deliver func(process.Msg)) {
	m.mu.Lock()
	m.work, m.deliver = work, deliver
	m.mu.Unlock()
	signal(m.wakeup)
}

// close stops the miner. Its current work is lost, as in a crash.
func (m *miner) close() {
	m.mu.Lock()
	m.work, m.closed = nil, true
	m.mu.Unlock()
	signal(m.wakeup)
	<-m.ended
}

func (m *miner) run() {
	defer close(m.ended)
	runtime.LockOSThread() // CPU time is measured per thread. The thread ends with the goroutine.
	var current process.Sealed
	var nonce uint64
	for {
		m.mu.Lock()
		work, closed := m.work, m.closed
		m.mu.Unlock()
		switch {
		case closed:
			return
		case work == nil:
			<-m.wakeup
			continue
		case work != current:
			current, nonce = work, uint64(rand.Uint32())
		}
		began := threadTime()
		sealed := work.Seal(nonce, noncesPerAttempt)
		nonce += noncesPerAttempt
		if sealed != nil {
			m.finish(work, sealed)
		}
		if used := threadTime() - began; m.share < 1 {
			time.Sleep(time.Duration(float64(used) * (1/m.share - 1)))
		}
	}
}

// finish delivers a sealed message, unless newer work has replaced it.
func (m *miner) finish(work process.Sealed, sealed process.Msg) {
	m.mu.Lock()
	current, deliver := m.work == work, m.deliver
	if current {
		m.work = nil
	}
	m.mu.Unlock()
	if current {
		deliver(sealed)
	}
}
