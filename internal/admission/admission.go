// Package admission implements admission control: it limits the requests in flight according to the recent
// throughput. A server that admits more than it can finish in time makes every request late, and works for clients
// that have already given up.
package admission

import (
	"sync"
	"time"
)

// A Gate counts requests in flight. When their latency exceeds half of Wait, it admits only as many as complete
// within Wait at the peak throughput of the last seconds, so a brief stall does not close it.
type Gate struct {
	Wait  time.Duration // that a request may take under full load
	Least int           // requests that are let in however slow the server is
	Burst int           // requests that are let in before it is known how fast it is

	mu     sync.Mutex
	inside int
	took   time.Duration // by the request that ended last
	slot   int64         // the present one, in slots since 1970
	done   [memory]int   // by slot: requests that have ended
}

const (
	slotTime = time.Second
	memory   = 8 // slots
)

// Enter reports whether a request may begin. If it may, the caller must call Leave when it has ended.
func (g *Gate) Enter(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	slow := g.took > g.Wait/2 || g.inside >= g.Burst
	if slow && g.inside >= g.Least && g.inside >= g.most(now) {
		return false
	}
	g.inside++
	return true
}

// Leave ends a request that began then.
func (g *Gate) Leave(began, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside--
	g.took = now.Sub(began)
	g.turn(now)
	g.done[g.slot%memory]++
}

// most returns how many requests are done in the time Wait.
func (g *Gate) most(now time.Time) int {
	g.turn(now)
	best := 0
	for _, n := range g.done {
		best = max(best, n)
	}
	return int(int64(best) * int64(g.Wait) / int64(slotTime))
}

// turn forgets what is too old.
func (g *Gate) turn(now time.Time) {
	slot := now.UnixNano() / int64(slotTime)
	for i := max(g.slot+1, slot-memory+1); i <= slot; i++ {
		g.done[i%memory] = 0
	}
	g.slot = max(g.slot, slot)
}
