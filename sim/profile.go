package sim

import (
	"time"

	"althing/process"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/sim/schedule"
)

// A faultProfile is a kind of situation that a seed causes on purpose, because it is rare by
// chance. Most seeds are calm, and have only random faults.
type faultProfile uint8

const (
	calm    faultProfile = iota
	storm                // election timeouts are hardly longer than message delays: candidates compete
	ambush               // leaders fail at critical moments
	leases               // old leaders are cut off while they may still believe that they lead
	changes              // the group changes as soon as there is a new leader, again and again
)

func (m faultProfile) String() string {
	return [...]string{"calm", "storm", "ambush", "leases", "changes"}[m]
}

// targetedFaults are the probabilities, in ppm, of a fault at a critical moment, which the Status
// of a replica shows.
type targetedFaults struct {
	epoch  int // a replica is the first in a new epoch: the old leader is cut off
	enter  int // a replica enters an epoch after others: it fails
	office int // a replica becomes leader: it fails
	first  int // a leader commits for the first time: it fails
	crash  int // share of crashes among these failures; the others are partitions
	hurry  int // a replica becomes leader: it is asked to change the group
	alarm  int // a replica times out waiting for a leader: another one crashes
}

// drawMood draws the mood of a seed, and sets the parameters for it.
func (p *plan) drawMood(d *rng.Source, o *Options) {
	p.targeted, p.hurry = targetedFaults{hurry: 200_000}, 2*time.Millisecond
	on := func(kinds Faults) {
		for i := range faultKinds {
			if kind := kinds & o.Faults &^ o.off &^ p.faults & (1 << i); kind != 0 {
				p.faults |= kind
				p.drawFault(kind, d, o)
			}
		}
	}
	p.single, p.stray = 600_000, 250_000
	p.profile = rng.Pick(d, []faultProfile{calm, calm, calm, calm, calm, storm, storm, ambush, ambush, ambush,
		leases, leases, leases, leases, leases, changes, changes, changes, changes, changes})
	switch p.profile {
	case storm:
		on(Crash | Duplicate | Reorder)
		p.hasten(d)
		p.targeted.enter, p.targeted.crash = d.Scale(50_000, 400_000), 1_000_000
		p.duplicate = p.ifEnabled(Duplicate, d.Scale(100_000, 500_000))
		p.lease = d.Chance(100_000)
		p.reads, p.stray = 50, 500_000
	case ambush:
		on(Crash | Partition)
		p.hasten(d)
		p.batch, p.window = 1, rng.Pick(d, []int{0, 1})
		p.rate = d.Scale(5, 80)
		p.targeted.office, p.targeted.first = d.Scale(200_000, 800_000), d.Scale(200_000, 800_000)
		p.targeted.crash = rng.Pick(d, []int{0, 300_000, 700_000})
	case leases:
		p.oldLeaders(d, on)
	case changes:
		on(Members | Partition | Crash)
		if p.faults.Has(Members) {
			p.faults &^= LoseDisk | Corrupt // see loseDisk
		}
		p.hasten(d)
		p.single = 900_000
		p.hurry = d.Span(100*time.Microsecond, 2*time.Millisecond)
		p.targeted.hurry, p.targeted.crash = 600_000, rng.Pick(d, []int{0, 200_000})
		p.targeted.office, p.targeted.first = d.Scale(150_000, 600_000), d.Scale(50_000, 400_000)
		p.apart = 3 * p.election.Max
	}
}

// oldLeaders sets up leaders that are cut off or paused while others elect a new one,
// and clients that still send them requests.
func (p *plan) oldLeaders(d *rng.Source, on func(Faults)) {
	p.lease = true
	p.delayMin, p.delayMean = time.Millisecond, d.Span(100*time.Microsecond, 2*time.Millisecond)
	p.sync, p.tail, p.loss = min(p.sync, time.Millisecond), 0, 0
	p.heartbeat = 100 * time.Millisecond
	p.election.Max = electionMin + d.Span(5*time.Millisecond, 40*time.Millisecond)
	p.keys, p.stray, p.retry = 1, 700_000, 60*time.Millisecond
	p.reads, p.pace = 20, d.Span(30*time.Millisecond, 300*time.Millisecond)
	p.targeted.epoch = d.Scale(300_000, 1_000_000)
	on(Partition)
	p.every[Partition.Number()] = d.Span(300*time.Millisecond, 2*time.Second)
	p.last[Partition.Number()] = d.Span(200*time.Millisecond, 800*time.Millisecond)
	switch d.Below(5) {
	case 0, 1:
		on(Transfer)
		p.every[Transfer.Number()] = d.Span(100*time.Millisecond, 2*time.Second)
	case 2:
		on(Pause)
		p.lease = false
		p.every[Pause.Number()] = d.Span(100*time.Millisecond, time.Second)
		p.last[Pause.Number()] = d.Span(150*time.Millisecond, 600*time.Millisecond)
	default: // few writes, so that candidates have complete logs
		on(Crash)
		p.faults &= Partition | Crash | Reorder | Duplicate | Drift | Skew
		p.pace = d.Span(400*time.Millisecond, time.Second)
		p.every[Crash.Number()] = d.Span(2*time.Second, 10*time.Second)
		p.last[Crash.Number()] = d.Span(100*time.Microsecond, time.Millisecond)
		p.every[Partition.Number()] = d.Span(300*time.Millisecond, time.Second)
		p.last[Partition.Number()] = d.Span(200*time.Millisecond, 400*time.Millisecond)
		p.targeted.alarm = 900_000
	}
}

// hasten makes election timeouts and crashes short compared with message delays.
func (p *plan) hasten(d *rng.Source) {
	low := d.Span(30*time.Millisecond, 80*time.Millisecond)
	p.election = process.Span{Min: low, Max: low + d.Span(low/8, low)}
	p.heartbeat = d.Between(low/3, low*2/3)
	p.delayMin, p.delayMean = 100*time.Microsecond, d.Span(low/40, low/4)
	p.sync = d.Span(100*time.Microsecond, 10*time.Millisecond)
	p.last[Crash.Number()] = d.Span(100*time.Microsecond, 2*low)
	p.last[Partition.Number()] = d.Span(low, 6*low)
}

// ifEnabled returns ppm if this seed has faults of the kind, and otherwise 0.
func (p *plan) ifEnabled(kind Faults, ppm int) int {
	if !p.faults.Has(kind) {
		return 0
	}
	return ppm
}

// turn causes a fault if the Status of a replica shows a critical moment after its step.
func (s *sim) turn(id process.ID) {
	st, n, d := s.w.Status(id), s.node(id), &s.mood
	k := &s.plan.targeted
	entered := st.Epoch > n.epoch
	n.epoch = st.Epoch
	switch {
	case st.Epoch > s.highest:
		s.highest = st.Epoch
		if old := s.leading(id); old != 0 && d.Chance(k.epoch) {
			s.split(old, id)
		}
	case entered && st.Leader != id && d.Chance(k.enter):
		s.strike(id)
	}
	if st.Leader != id {
		return
	}
	if st.Epoch > s.epoch {
		s.epoch, n.first = st.Epoch, st.Commit
		s.elections++
		if d.Chance(k.office) {
			s.strike(id)
		}
		if s.random() && d.Chance(k.hurry) { // a new leader has not confirmed its group yet
			s.heap.Push(eventqueue.Event{At: s.now + d.Around(s.plan.hurry), Kind: evHurry})
		}
	} else if st.Epoch == s.epoch && st.Commit > n.first {
		n.first = ^uint64(0)
		if s.plan.profile == changes && s.random() && d.Chance(k.hurry) {
			s.heap.Push(eventqueue.Event{At: s.now, Kind: evHurry})
		}
		if d.Chance(k.first) {
			s.strike(id)
		}
	}
}

// alarm handles a replica that timed out waiting for a leader: it crashes another one.
func (s *sim) alarm(id process.ID) {
	if s.settling.on || !s.plan.faults.Has(Crash) {
		return
	}
	n := s.w.Replicas()
	first := s.mood.Below(n)
	for i := range n {
		o := process.ID(1 + (first+i)%n)
		if o != id && s.w.Up(o) && s.w.Status(o).Leader != o {
			s.crash(o, schedule.Crash, Crash)
			return
		}
	}
}

// leading returns a replica other than id that believes it leads; 0 if none.
func (s *sim) leading(id process.ID) process.ID {
	for i := range s.w.Replicas() {
		if o := process.ID(i + 1); o != id && s.w.Up(o) && s.w.Status(o).Leader == o {
			return o
		}
	}
	return 0
}

// strike crashes a replica, now or after its next disk write, or cuts it off.
func (s *sim) strike(id process.ID) {
	d := &s.mood
	switch {
	case !d.Chance(s.plan.targeted.crash):
		s.split(id, 0)
	case s.settling.on || !s.plan.faults.Has(Crash):
	case d.Chance(500_000):
		s.node(id).doomed = true
	default:
		s.heap.Push(eventqueue.Event{At: s.now, Kind: evStrike, Node: uint16(id), Arg: s.node(id).life})
	}
}

// split cuts id and a few others off from the rest, which includes other; messages in
// transit between them are lost.
func (s *sim) split(id, other process.ID) {
	if s.settling.on || !s.plan.faults.Has(Partition) {
		return
	}
	d, n := &s.mood, len(s.w.Members().Voters)
	s.sever(id, other, rng.Pick(d, []int{0, 0, (n - 1) / 2, d.Below(n)}))
}

// sever is split with a limit on the number of others on the side of id.
func (s *sim) sever(id, other process.ID, with int) {
	d, side := &s.mood, uint64(1)<<id
	g := s.w.Members()
	for ; with > 0; with-- { // a voter may be drawn twice: then there are fewer
		if o := rng.Pick(d, g.Voters); o != other {
			side |= 1 << o
		}
	}
	s.cutSides(side)
	s.counts["partition"]++
	s.splits++ // cancels the planned repair of earlier cuts
	s.mendAfter(s.plan.election.Min/2 + d.Around(max(s.plan.apart, s.plan.election.Max)))
}

// cutSides cuts exactly the links between the replicas in side and the others.
func (s *sim) cutSides(side uint64) {
	s.enact(&schedule.Action{Kind: schedule.Heal})
	for from := process.ID(1); int(from) <= s.w.Replicas(); from++ {
		for to := process.ID(1); int(to) <= s.w.Replicas(); to++ {
			if side>>from&1 != side>>to&1 {
				s.enact(&schedule.Action{Kind: schedule.Cut, Node: to, Peer: from})
			}
		}
	}
}
