package admission

import (
	"testing"
	"time"
)

// A server does 1000 requests a second, one after the other. Clients try again all the time.
func TestGate(t *testing.T) {
	const rate, crowd = 1000, 10_000
	g := &Gate{Wait: 2 * time.Second, Least: 10, Burst: 5000}
	now := time.Unix(100, 0)
	var queue []time.Time
	enter := func(n int) {
		for range n {
			if !g.Enter(now) {
				return
			}
			queue = append(queue, now)
		}
	}
	leave := func(n int) {
		for range n {
			now = now.Add(time.Second / rate)
			g.Leave(queue[0], now)
			queue = queue[1:]
		}
	}
	if enter(crowd); len(queue) != g.Burst {
		t.Errorf("a server that is not slow yet took on %d requests, want %d", len(queue), g.Burst)
	}
	for range 20 * rate {
		leave(1)
		enter(crowd - len(queue))
	}
	if len(queue) < rate || len(queue) > 3*rate {
		t.Errorf("%d requests are in flight, want about %d", len(queue), 2*rate)
	}
	before := len(queue)
	now = now.Add(3 * time.Second) // nothing is done, as while a leader is elected
	leave(1)
	if enter(1); len(queue) != before {
		t.Errorf("after a short rest, %d are in flight, want %d", len(queue), before)
	}
	for len(queue) > 1 {
		leave(1)
	}
	now = now.Add(time.Minute)
	leave(1) // it took a minute
	if enter(crowd); len(queue) != g.Least {
		t.Errorf("a server that does one request a minute took on %d, want %d", len(queue), g.Least)
	}
}
