package sim

import (
	"fmt"

	"althing/history"
	"althing/sim/schedule"
	"althing/world"
)

// judgeHistory asks whether one machine could have given the clients their answers.
func (s *sim) judgeHistory() {
	s.giveAllUp()
	harmed := s.w.Harmed()
	s.unchecked = s.w.Overtaken() || len(harmed) > 0
	if s.w.Overtaken() {
		return
	}
	if s.strayed != 0 {
		s.violation = &world.Violation{Name: "Session",
			Detail: fmt.Sprintf("replica %d has forgotten a session, and nobody says that it is undone", s.strayed)}
		return
	}
	// To reach the bound is reported, and never taken for a pass.
	v, key := history.LinearizableIn(history.Except(s.ops, harmed), schedule.JudgeSteps)
	if v != history.OK {
		s.violation = &world.Violation{Name: "Linearizability", Detail: fmt.Sprintf("the history of %q is %v", key, v)}
	}
}

// giveAllUp ends all operations, now that no answer will come.
func (s *sim) giveAllUp() {
	for i := range s.clients {
		if c := &s.clients[i]; c.busy && c.op.Kind != 0 {
			s.giveUp(c)
		}
	}
}
