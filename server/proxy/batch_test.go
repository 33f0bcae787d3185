package proxy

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
