package stall

import (
	"testing"
	"time"
)

const (
	ms       = time.Millisecond
	election = 500 * ms
	never    = time.Duration(1 << 60)
)

// A disk returns how long an operation takes that starts at some time.
type disk func(start time.Duration) time.Duration

func steady(latency time.Duration) disk { return func(time.Duration) time.Duration { return latency } }

// during takes 1 ms, but the given latency in a period. An operation ends with the period at the latest.
func during(from, to, latency time.Duration) disk {
	return func(start time.Duration) time.Duration {
		if start < from || start >= to {
			return ms
		}
		return min(latency, to-start)
	}
}

// A span is the time of the first and the last step with some verdict, or zero if there was none.
type span struct{ first, last time.Duration }

func (s *span) note(now time.Duration, holds bool) {
	if holds && s.first == 0 {
		s.first = now
	}
	if holds {
		s.last = now
	}
}

// simulate runs members for a minute. Each starts an operation of one part, a pause after its last one has ended.
func simulate(part Part, pause time.Duration, disks ...disk) (degraded, stalled []span) {
	type member struct {
		*Detector
		Meter
		start time.Duration
		Report
	}
	members := make([]member, len(disks))
	degraded, stalled = make([]span, len(disks)), make([]span, len(disks))
	for i := range members {
		members[i].Detector = NewDetector(election)
	}
	for now := 100 * ms; now <= time.Minute; now += 100 * ms {
		for i := range members {
			m := &members[i]
			for took := disks[i](m.start); m.start+took <= now; took = disks[i](m.start) {
				if m.start += took + pause; part != Apply {
					m.Observe(took)
				}
			}
			var peers []Report
			for j := range members {
				if j != i {
					peers = append(peers, members[j].Report)
				}
			}
			var s Sample
			s[part] = m.Read(max(0, now-m.start))
			m.Report = m.Step(s, peers, len(members)).Report
			degraded[i].note(now, m.Degraded)
			stalled[i].note(now, m.Stalled)
		}
	}
	return degraded, stalled
}

func TestOnlyTheFaultyMemberIsDegraded(t *testing.T) {
	const from, to = 10 * time.Second, 30 * time.Second
	for name, c := range map[string]struct {
		part                   Part
		pause, latency, within time.Duration
	}{
		"hung WAL":            {WAL, 0, never, election + 100*ms},
		"slow WAL":            {WAL, 0, 100 * ms, 3 * election},
		"very slow WAL":       {WAL, 0, 400 * ms, 4 * election},
		"hung idle disk":      {Directory, ProbeInterval, never, ProbeInterval + 2*election},
		"slow idle disk":      {Directory, ProbeInterval, 100 * ms, 4 * ProbeInterval},
		"stalled application": {Apply, 0, never, 3 * election},
	} {
		degraded, stalled := simulate(c.part, c.pause, during(from, to, c.latency), steady(ms), steady(ms))
		if d := degraded[0]; d.first <= from || d.first > from+c.within || d.last < to || d.last > to+11*election {
			t.Errorf("%s: degraded from %v to %v", name, d.first, d.last)
		}
		if s := stalled[0]; (s.first > 0) != (c.latency == never) || s.last > to {
			t.Errorf("%s: stalled from %v to %v", name, s.first, s.last)
		}
		if degraded[1] != (span{}) || stalled[1] != (span{}) {
			t.Errorf("%s: a healthy member is degraded %v, stalled %v", name, degraded[1], stalled[1])
		}
	}
}

func TestNoMemberIsDegraded(t *testing.T) {
	const from, to = 10 * time.Second, 30 * time.Second
	all := func(latency time.Duration) []disk {
		return []disk{during(from, to, latency), during(from+50*ms, to, latency*2/3), during(from+90*ms, to, latency/2)}
	}
	for name, disks := range map[string][]disk{
		"all slow":            all(100 * ms),
		"all very slow":       all(900 * ms),
		"all hung":            all(never),
		"a slow majority":     {steady(200 * ms), steady(200 * ms), steady(ms)},
		"slower but harmless": {steady(10 * ms), steady(ms / 10), steady(ms / 10)},
		"a short pause":       {during(from, from+400*ms, never), steady(ms), steady(ms)},
		"a checkpoint":        {during(from, from+900*ms, 50*ms), steady(ms), steady(ms)},
		"one of two":          {during(from, to, never), steady(ms)},
		"alone":               {during(from, to, never)},
	} {
		degraded, _ := simulate(WAL, 0, disks...)
		for i, d := range degraded {
			if d != (span{}) {
				t.Errorf("%s: member %d is degraded from %v to %v", name, i, d.first, d.last)
			}
		}
	}
}

func TestStallNeedsNoPeers(t *testing.T) {
	if _, stalled := simulate(WAL, 0, steady(never)); stalled[0] != (span{2 * time.Second, time.Minute}) {
		t.Errorf("stalled %v", stalled[0])
	}
}

func TestPausedProcessIsNotStalled(t *testing.T) {
	v := NewDetector(election).Step(Sample{WAL: {Pending: time.Hour}}, make([]Report, 2), 3)
	if !v.Fit() {
		t.Errorf("after one step: %+v", v)
	}
}

func TestHungMemberStaysDegradedWithoutReports(t *testing.T) {
	d, peers := NewDetector(election), make([]Report, 2)
	for step := range 200 {
		if d.Step(Sample{WAL: {Pending: time.Hour}}, peers, 3).Degraded {
			peers = nil
		} else if step >= 4 {
			t.Fatalf("not degraded at step %d", step)
		}
	}
}
