package sim

import (
	"time"

	"althing/process"
	"althing/sim/eventqueue"
	"althing/sim/rng"
	"althing/sim/schedule"
)

// Where replicas seal blocks, each has a share of all tries, and finds a seal after a time that is exponentially
// distributed around the tries it takes. The seals are real; only the time is simulated.

// drawMining draws what a seed says of blocks, and is not set.
func (s *sim) drawMining(c *process.Config) {
	d := rng.New(s.opt.Seed, miningStream)
	set(&c.Interval, d.Span(150*time.Millisecond, 500*time.Millisecond))
	set(&c.Effort, 16)
	set(&c.Depth, 2+d.Below(8))
	s.plan.block = c.Interval
	s.plan.perTry = c.Interval / time.Duration(c.Effort)
}

// mine has a replica work on what it has to seal from now on. All replicas together find a seal in each interval, if
// each had an equal share; the shares differ up to four times.
func (s *sim) mine(id process.ID) {
	n := s.node(id)
	if n.perTry == 0 {
		d := rng.New(s.opt.Seed, miningStream+uint64(id))
		n.perTry = s.plan.perTry * time.Duration(s.plan.nodes) * time.Duration(d.Between(500, 2000)) / 1000
	}
	n.mining++
	tries := s.w.Mining(id).Work()
	at := s.now + 1 + n.timer.Around(time.Duration(tries*float64(n.perTry)))
	s.heap.Push(eventqueue.Event{At: at, Kind: evSeal, Node: uint16(id), Arg: n.mining})
}

func (s *sim) seal(e *eventqueue.Event) {
	if id := process.ID(e.Node); e.Arg == s.node(id).mining && !s.putOff(e) {
		s.do(&schedule.Action{Kind: schedule.Seal, Node: id})
	}
}

// absenceBlocks is how many blocks a long absence lasts: the other miners prune the first of them meanwhile.
const absenceBlocks = 256

// longAbsence returns how long a miner that crashes now stays down at least. That is 0, except for one crash of a run
// that has time for absenceBlocks blocks.
func (s *sim) longAbsence() time.Duration {
	d := absenceBlocks * s.plan.block
	if d == 0 || s.counts["absence"] > 0 || s.now+d > s.opt.Duration {
		return 0
	}
	s.counts["absence"]++
	return d
}
