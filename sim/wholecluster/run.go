// Package wholecluster simulates whole clusters: the members that althing serve runs, with real clients, under faults
// and operator procedures, in one process and in virtual time.
//
// A seed fixes the settings, the workload and the schedule of faults and procedures. It does not fix the order of
// goroutines, so a failure may take several tries to recur. docs/testing/whole-clusters.md is the manual.
//
//	bubble    virtual time, and a clock for each machine
//	simnet    the network
//	simdisk   the disks
//	rig       machines that run members, and shared clients
//	nemesis   faults
//	operator  procedures
//	workload  clients, and the guarantees that they check
//	soak      campaigns: one child process for each seed
package wholecluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"althing/sim/rng"
	"althing/sim/wholecluster/nemesis"
	"althing/sim/wholecluster/rig"
)

const (
	// storms and sieges are the episodes of a run; see package nemesis.
	storms, sieges = 5, 1
	// recoveryPatiences is how many times rig.Settings.Patience a cluster gets to recover once the faults have ended.
	recoveryPatiences = 6
)

// A Result is the outcome of one seed.
type Result struct {
	Failures []string       `json:"failures,omitempty"`
	Reached  map[string]int `json:"reached"` // faults, procedures and rare paths; 0 if one was possible
	Virtual  time.Duration  `json:"virtual"` // how long the run took in virtual time
}

// Run runs one seed of a mode, and writes its timeline, histories and logs to an existing directory. It must be called
// by bubble.Run.
func Run(m Mode, seed uint64, dir string) Result {
	r := rig.Random(seed, "settings")
	s := &rig.Scenario{Cluster: rig.New(seed, drawSettings(m.Row(seed), r), rig.NewRecorder(dir))}
	m.plan(s, r)
	settings, _ := json.Marshal(s.Settings) // It has only plain fields.
	s.Logf("seed %d: %s", seed, settings)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := play(s); err != nil {
			s.Abortf("%v", err)
		}
	}()
	select {
	case <-done:
	case <-s.Failed():
	}
	failures, reached := s.Outcome()
	if len(failures) > 0 {
		s.Dump()
	}
	for _, event := range possibleEvents(s) {
		reached[event] += 0
	}
	return Result{failures, reached, s.Elapsed()}
}

// possibleEvents returns the events of the faults and procedures that a scenario may draw.
func possibleEvents(s *rig.Scenario) (events []string) {
	for _, name := range nemesis.Names() {
		if !slices.Contains(s.Without, name) {
			events = append(events, "fault: "+name)
		}
	}
	for _, p := range slices.Concat(s.Procedures, s.Undisturbed, s.Disasters) {
		events = append(events, "procedure: "+p.Name)
	}
	return events
}

func play(s *rig.Scenario) error {
	for _, m := range s.Plan("m") {
		m.Boot()
	}
	if err := inTime(s, "bootstrap", append([]step{awaitAllReady(s)}, s.Setup...)...); err != nil {
		return err
	}
	traffic, stopTraffic := context.WithCancel(context.Background())
	defer stopTraffic()
	var clients sync.WaitGroup
	for _, w := range s.Workloads {
		clients.Go(func() { w.Run(traffic) })
	}
	probing := make(chan struct{}, 1)
	clients.Go(func() { checkAvailability(traffic, s, probing) })
	err := underFaults(s, "faults", storms, sieges, func(ctx context.Context, calm <-chan struct{}) error {
		return operate(ctx, s, calm, probing)
	})
	if err != nil {
		return err
	}
	if err := inTime(s, "recovery", awaitAllReady(s), probeAll(s)); err != nil {
		return err
	}
	if len(s.Favored) > 0 && s.Tolerates(len(s.Machines())) > 0 {
		nemesis.Besiege(traffic, s.Cluster)
		if err := inTime(s, "recovery", awaitAllReady(s), probeAll(s)); err != nil {
			return err
		}
	}
	for _, p := range s.Undisturbed {
		run := func(ctx context.Context) error { return perform(ctx, s, p, s.Random(p.Name)) }
		if err := inTime(s, "undisturbed", run, awaitAllReady(s), probeAll(s)); err != nil {
			return err
		}
	}
	stopTraffic()
	clients.Wait()
	for _, w := range s.Workloads {
		if err := inTime(s, fmt.Sprintf("check of %T", w), w.Check); err != nil {
			return err
		}
	}
	if len(s.Disasters) == 0 {
		return nil
	}
	return underFaults(s, "disaster", 1, 0, func(ctx context.Context, _ <-chan struct{}) error {
		r := s.Random("disaster")
		return perform(ctx, s, rng.Pick(r, s.Disasters), r)
	})
}

type step = func(context.Context) error

// inTime runs steps in order, within the time that a cluster without faults is given.
func inTime(s *rig.Scenario, phase string, steps ...step) error {
	s.Logf("phase: %s", phase)
	ctx, cancel := context.WithTimeout(context.Background(), recoveryPatiences*s.Patience)
	defer cancel()
	for _, do := range steps {
		if err := do(ctx); err != nil {
			return fmt.Errorf("%s: %w", phase, err)
		}
	}
	return nil
}

// underFaults runs f beside the nemesis. Once the faults have ended, calm is closed, and f must return in time.
func underFaults(
	s *rig.Scenario, phase string, storms, sieges int, f func(ctx context.Context, calm <-chan struct{}) error,
) error {
	s.Logf("phase: %s", phase)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	calm := make(chan struct{})
	go func() {
		nemesis.Run(ctx, s.Cluster, phase, storms, sieges)
		s.Logf("all faults have ended")
		close(calm)
		time.AfterFunc(recoveryPatiences*s.Patience, cancel)
	}()
	return f(ctx, calm)
}

// operate runs random procedures until calm is closed.
func operate(ctx context.Context, s *rig.Scenario, calm <-chan struct{}, probing chan struct{}) error {
	r := s.Random("operator")
	// Some operators are busy. Others leave the cluster alone for so long that checkAvailability can judge it.
	pause := r.Span(2*time.Second, 30*time.Second)
	for i := 0; ; i++ {
		select {
		case <-calm:
			return nil
		case <-time.After(r.Around(pause)):
		}
		// A procedure waits for the probes of checkAvailability, because a restart would end an outage unreported.
		probing <- struct{}{}
		<-probing
		if err := perform(ctx, s, rng.Pick(r, s.Procedures), s.Random(fmt.Sprint("procedure ", i))); err != nil {
			return err
		}
	}
}

func perform(ctx context.Context, s *rig.Scenario, p rig.Procedure, r *rng.Source) error {
	s.Logf("procedure: %s", p.Name)
	switch err := p.Run(ctx, r); {
	case errors.Is(err, rig.ErrSkipped):
		s.Logf("procedure skipped: %s", p.Name)
	case err != nil:
		return fmt.Errorf("procedure %s: %w", p.Name, err)
	default:
		s.Logf("procedure done: %s", p.Name)
		s.Reach("procedure: " + p.Name)
	}
	return nil
}
