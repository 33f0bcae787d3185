package node

import (
	"slices"
	"testing"
)

// TestLargeProposalQueue: small commands pass large ones, of which no more than a lane is submitted; each that
// is done makes room for the next, in order.
func TestLargeProposalQueue(t *testing.T) {
	var l largeProposalQueue
	var calls []*call
	for range 10 {
		calls = append(calls, &call{cmd: make([]byte, largeInFlightBytes/4)})
	}
	large := slices.Clone(calls)
	small := &call{cmd: make([]byte, 100)}
	if got := l.take(append(calls, small)); !slices.Equal(got, append([]*call{small}, large[:4]...)) {
		t.Fatalf("%d calls begin, of 4 large ones that fit and a small one", len(got))
	}
	if got := l.take(nil); len(got) != 0 {
		t.Fatalf("%d calls begin without room", len(got))
	}
	for i, c := range large {
		if waits := l.done(c); waits != (i < 6) {
			t.Fatalf("after %d calls others wait: %v", i+1, waits)
		}
		if got := l.take(nil); !slices.Equal(got, large[min(i+4, 10):min(i+5, 10)]) {
			t.Fatalf("after %d calls, %d begin", i+1, len(got))
		}
	}
	if n := l.busy.Load(); n != 0 {
		t.Fatalf("%d bytes are in the lane, and nobody", n)
	}
}

// TestLargeProposalQueueAdmitsAnOversizedCall: such a command waits until it is alone, and no longer.
func TestLargeProposalQueueAdmitsAnOversizedCall(t *testing.T) {
	var l largeProposalQueue
	huge := &call{cmd: make([]byte, 2*largeInFlightBytes)}
	if got := l.take([]*call{huge, huge}); len(got) != 1 {
		t.Fatalf("%d huge calls begin", len(got))
	}
}
