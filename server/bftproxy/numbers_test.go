package bftproxy

import (
	"testing"
	"time"
)

// A signer that members have forgotten must come back above their floor.
func TestNumbersFollowTheClock(t *testing.T) {
	var s signer
	start := time.Unix(1e9, 0)
	first := s.takeNumbers(3, start)
	if next := s.takeNumbers(1, start.Add(time.Second)); next != first+3 {
		t.Errorf("%d follows %d and two more", next, first)
	}
	later := start.Add(time.Minute)
	jumped := s.takeNumbers(1, later)
	if jumped <= uint64(later.UnixNano()) || s.takeNumbers(1, start) != jumped+1 {
		t.Errorf("after a minute the number is %d, or it follows the clock backwards", jumped)
	}
}
