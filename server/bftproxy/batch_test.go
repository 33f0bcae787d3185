package bftproxy

import (
	"testing"
	"time"

	"althing/server/etcd"
)

// A batch that waits in a long queue is not submitted again: that would double the work of members that have too much.
// One that later batches overtake is.
func TestOverdue(t *testing.T) {
	for _, overtaken := range []bool{false, true} {
		s, began := &signer{pending: make(map[uint64]*batch)}, time.Unix(1, 0)
		var queue []*batch
		for i := range uint64(maxFull) {
			b := &batch{number: i, sent: began.Add(time.Duration(i))}
			s.pending[i], queue = b, append(queue, b)
		}
		left := queue[len(queue)-1]
		if overtaken {
			left = queue[0]
		}
		now := began.Add(3 * etcd.SubmitAfter)
		for _, b := range queue {
			if b != left {
				s.retire(b, now)
			}
		}
		if got := s.overdue(left, now); got != overtaken {
			t.Errorf("overtaken %v: overdue %v", overtaken, got)
		}
	}
}

// A batch that is not full follows one in flight only after the pace, unless there are only a few clients.
func TestPace(t *testing.T) {
	const together = 64
	for _, c := range []struct {
		flying, waiting int
		after           time.Duration
		want            bool
	}{
		{1, 1, 0, true},
		{minPacedInFlight, minPacedInFlight, 0, false},
		{minPacedInFlight, minPacedInFlight, pace, true},
		{together, together / 4, pace, false},
		{together, together, 0, true},
	} {
		s := &signer{Proxy: &Proxy{together: together}, pending: make(map[uint64]*batch)}
		add := func(n int) {
			for range n {
				s.waiting = append(s.waiting, new(call))
			}
		}
		var began time.Time
		if add(c.flying); s.next(began) == nil {
			t.Fatal("the first batch waits")
		}
		if add(c.waiting); (s.next(began.Add(c.after)) != nil) != c.want {
			t.Errorf("%+v: not so", c)
		}
	}
}
