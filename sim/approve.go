package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/process"
	"althing/sim/rng"
	"althing/sim/schedule"
	"althing/world"
)

// approves reports whether the replicas are a store whose members must each approve a change; see process.Approval.
func approves(p process.Protocol) bool {
	if !p.Facts.Stores {
		return false
	}
	_, ok := p.New(process.Config{Self: 1}).(process.Successor)
	return ok
}

// eraOf returns the era of a replica's data; 0 if it is down or has none.
func (s *sim) eraOf(id process.ID) uint64 {
	if p, ok := s.w.Store(id).(process.Successor); ok {
		return p.Era().Number
	}
	return 0
}

// noteEra counts the changes that have taken effect. The operator stops waiting when there is a new one.
func (s *sim) noteEra() {
	o := &s.operator
	for i := range s.w.Replicas() {
		if era := s.eraOf(process.ID(i + 1)); era > max(o.era, 1) {
			o.era, o.waits = era, false
			s.counts["era"] = int(era - 1)
		}
	}
}

// canvass asks the operator of every member to approve g as the next group, after a while. In a run with random
// changes, some of them do not, or withdraw, and half of the changes bring a policy.
func (s *sim) canvass(g *process.Group, after time.Duration) {
	o, random := &s.operator, s.random()
	next, document := max(o.era, 1)+1, []byte(nil)
	if random && o.Chance(500_000) {
		document = s.policy(g)
	}
	for _, id := range s.w.Members().Voters {
		if random && o.Chance(100_000) {
			continue
		}
		delay := s.plan.delayMin + after + o.Around(20*time.Millisecond)
		s.send(schedule.Call{Client: schedule.NoClient, Req: process.Approval(next, g.Voters, document), To: id}, delay)
		if random && o.Chance(50_000) {
			s.send(schedule.Call{Client: schedule.NoClient, Req: process.Approval(next, nil, nil), To: id},
				delay+o.Around(100*time.Millisecond))
		}
	}
}

// policy returns a policy file that makes one key need the endorsement of certain members of g. Those are honest and
// will run at the end, so clients can finish.
func (s *sim) policy(g *process.Group) []byte {
	o := &s.operator
	var names, members []string
	for _, id := range g.Voters {
		if !s.w.Lies(id) && o.Chance(500_000) {
			names, members = append(names, fmt.Sprint("m", id)), append(members, fmt.Sprintf("m%d: %d", id, id))
		}
	}
	if len(names) == 0 {
		return nil
	}
	s.counts["policy"]++
	return fmt.Appendf(nil, "members: {%s}\npolicies:\n  - keys: k%d\n    endorse: %d of (%s)\n",
		strings.Join(members, ", "), o.Below(s.keys()), 1+o.Below(len(names)), strings.Join(names, ", "))
}

// leftBehind sends a client elsewhere that was refused by a replica that is no member. It reports whether it did.
func (s *sim) leftBehind(i int, a *world.Answer) bool {
	c, g := &s.clients[i], s.w.Members()
	if a.Why != process.NotLeader && (a.Why != process.Behind || g.Votes(a.Node)) {
		return false
	}
	c.target = rng.Pick(&c.Source, g.Voters)
	c.guest.Begin()
	s.rest(i)
	return true
}

// regrouped reports whether these members serve in the latest era, and every other honest replica that has taken part
// knows that it may stop.
func (s *sim) regrouped(members []process.ID) bool {
	s.noteEra()
	for i := range s.w.Replicas() {
		id := process.ID(i + 1)
		switch era := s.eraOf(id); {
		case slices.Contains(members, id):
			if era != max(s.operator.era, 1) {
				return false
			}
		case era > 0 && !s.w.Lies(id) && !s.settling.excluded(id) && s.w.Status(id).Role != process.Removed:
			return false
		}
	}
	return true
}
