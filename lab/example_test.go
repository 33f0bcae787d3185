package lab_test

import (
	"context"
	"fmt"
	"time"

	"althing/lab"
)

type (
	ask    struct{ at time.Duration }
	grant  struct{ asked time.Duration }
	expire struct{}
	retry  struct{}
)

const lease = 500 * time.Millisecond

// A server grants a lock for one lease at a time.
type server struct{ taken bool }

func (s *server) Handle(c *lab.Context, event any) {
	switch e := event.(type) {
	case ask:
		if !s.taken {
			s.taken = true
			c.Send(c.From(), grant{e.at})
			c.SetTimer(expire{}, lease)
		}
	case expire:
		s.taken = false
	}
}

// A holder believes that it has the lock until a time on its own clock.
type holder struct {
	fromRequest bool          // it counts the lease from its request, not from the arrival of the grant
	margin      time.Duration // it gives up the lock this much earlier, to allow for drift
	until       time.Duration
}

func (h *holder) Handle(c *lab.Context, event any) {
	switch e := event.(type) {
	case lab.Start, retry:
		c.Send(1, ask{c.Now()})
		c.SetRandomTimer(retry{}, lease/20, lease/5)
	case grant:
		if h.until = c.Now() + lease; h.fromRequest {
			h.until = e.asked + lease - h.margin
		}
	}
}

func holders(s lab.State) (ids []lab.ID) {
	for id, h := range lab.Nodes[*holder](s) {
		if s.Clock(id) < h.until {
			ids = append(ids, id)
		}
	}
	return ids
}

func leaseLock(h holder) lab.System {
	return lab.System{
		Name:  "lease",
		Nodes: []lab.Node{&server{}, &h, &h},
		Invariants: lab.Invariants{"MutualExclusion": func(s lab.State) error {
			if ids := holders(s); len(ids) > 1 {
				return fmt.Errorf("nodes %v hold the lock", ids)
			}
			return nil
		}},
		Goals:   lab.Goals{"Held": func(s lab.State) bool { return len(holders(s)) > 0 }},
		Without: lab.Crash,
	}
}

// A lease must be counted from the request, and end early by as much as the clocks may drift.
func ExampleSimulate() {
	for _, h := range []holder{{}, {fromRequest: true}, {fromRequest: true, margin: lease / 20}} {
		r, err := lab.Simulate(context.Background(), leaseLock(h), lab.SimOptions{Runs: 50})
		if err != nil {
			panic(err)
		}
		fmt.Println(r.Verdict, r.Violation)
	}
	// Output:
	// violated MutualExclusion: nodes [2 3] hold the lock
	// violated MutualExclusion: nodes [2 3] hold the lock
	// passed <nil>
}
