package objects

import (
	"strings"
	"testing"
	"time"

	"althing/protocol/dynamo"
)

func TestHorizon(t *testing.T) {
	start := time.Unix(1000, 0)
	fine := sighting{id: 2, name: "b", reached: true}
	down, hinted, fast := fine, fine, fine
	down.reached, hinted.Hints, fast.offset = false, 1, 2*maxDeviation
	var h horizon
	for _, x := range []struct {
		second      int
		other       sighting
		unconfirmed bool
		settled     int // the second that the cutoff is a grace period before; negative: there is no cutoff
		held        string
	}{
		{0, down, false, -1, "b is unreachable"},
		{10, fine, false, 10, ""},
		{20, hinted, false, 10, ""},
		{90, hinted, false, 10, "b is still handing off"},
		{100, down, false, 10, "b is unreachable"},
		{110, fine, false, 110, ""},
		{120, fast, false, -1, "the clock of member b is off by 20s"},
		{130, fine, true, -1, "not been confirmed"},
		{140, down, false, -1, "b is unreachable"}, // Its clock may still be wrong.
		{150, fine, false, 150, ""},
	} {
		at := func(second int) time.Time { return start.Add(time.Duration(second) * time.Second) }
		h.observe([]sighting{{id: 1, name: "a", reached: true}, x.other}, at(x.second), !x.unconfirmed)
		want := dynamo.InstantOf(at(x.settled).Add(-ReclaimGrace))
		if x.settled < 0 {
			want = 0
		}
		if cutoff, held := h.state(); cutoff != want || !strings.Contains(held, x.held) || x.held == "" && held != "" {
			t.Errorf("at %d s: the cutoff is %d, held by %q; want %d and %q", x.second, cutoff, held, want, x.held)
		}
	}
}

func TestGraceCoversClockSkew(t *testing.T) {
	if ReclaimGrace <= 2*maxDeviation {
		t.Error("a member whose clock is in bounds could extend a key that is being reclaimed")
	}
}

func TestRangesAreSweptOnlyWhenNeeded(t *testing.T) {
	const later = dynamo.Instant(1000 + rescanAfter/time.Millisecond)
	for name, x := range map[string]struct {
		last   swept
		writes uint64
		cutoff dynamo.Instant
		want   bool
	}{
		"no deadlines": {swept{1, 1000, 0}, 1, later, false},
		"not due":      {swept{1, 1000, later}, 1, later, false},
		"due":          {swept{1, 1000, later - 1}, 1, later, true},
		"written":      {swept{1, 1000, 0}, 2, later, true},
		"just swept":   {swept{1, 1000, 1001}, 2, later - 1, false},
	} {
		if got := x.last.stale(x.writes, x.cutoff); got != x.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
