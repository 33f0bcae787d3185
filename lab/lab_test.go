package lab_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"althing/lab"
)

type checker func(context.Context, lab.System) (lab.Result, error)

var checkers = map[string]checker{
	"sim": func(ctx context.Context, s lab.System) (lab.Result, error) {
		return lab.Simulate(ctx, s, lab.SimOptions{Runs: 40})
	},
	"explore": func(ctx context.Context, s lab.System) (lab.Result, error) {
		return lab.Explore(ctx, s, lab.ExploreOptions{})
	},
}

// expect checks that the report of a checker contains want.
func expect(t *testing.T, name string, s lab.System, want string) lab.Result {
	t.Helper()
	r, err := checkers[name](t.Context(), s)
	if err != nil || !strings.Contains(r.String(), want) {
		t.Errorf("%s: want %q, got the error %v and\n%v", name, want, err, r)
	}
	return r
}

func expectBoth(t *testing.T, s lab.System, want string) {
	t.Helper()
	for name := range checkers {
		expect(t, name, s, want)
	}
}

// system returns a system whose one invariant holds if it does for each running node of type T.
func system[T any](holds func(T) bool, nodes ...lab.Node) lab.System {
	return lab.System{Name: "test", Nodes: nodes, Invariants: lab.Invariants{"Holds": func(s lab.State) error {
		for id, n := range lab.Nodes[T](s) {
			if !holds(n) {
				return fmt.Errorf("not at node %d", id)
			}
		}
		return nil
	}}}
}

func always(lab.Node) bool { return true }

func TestLeaseNeedsBoundedDrift(t *testing.T) {
	exact := leaseLock(holder{fromRequest: true})
	exact.Without |= lab.Drift
	expect(t, "sim", exact, "PASSED")

	s := leaseLock(holder{fromRequest: true, margin: lease / 20})
	expect(t, "explore", s, "VIOLATED MutualExclusion")
	s.Drift = lab.MaxDrift
	r := expect(t, "sim", s, "VIOLATED MutualExclusion")
	if !strings.Contains(r.String(), "% fast") {
		t.Errorf("the shrunk run has lost the drift that causes it:\n%v", r)
	}
}

func TestRunIsNotShrunkBeyondTheFaultModel(t *testing.T) {
	s := leaseLock(holder{})
	s.Without |= lab.Pause
	expect(t, "sim", s, "not shrunk")
}

// The shortest failing run would leave out the message, and fire a timer an hour early.
func TestShrinkingFiresNoTimerEarly(t *testing.T) {
	n := &scripted{script: "hastened"}
	expect(t, "sim", system(func(n *scripted) bool { return n.seen == nil }, n, n), "ticket{1}")
}

func TestSeedRepeatsTheCounterexample(t *testing.T) {
	s := leaseLock(holder{fromRequest: true})
	first := expect(t, "sim", s, "VIOLATED")
	again, err := lab.Simulate(t.Context(), s, lab.SimOptions{Seed: first.Seed, Runs: 1})
	var a, b strings.Builder
	if err := errors.Join(err, first.WriteTrace(&a), again.WriteTrace(&b)); err != nil || a.String() != b.String() {
		t.Errorf("%v\n%v\nbut then\n%v", err, first, again)
	}
}

type (
	tick    struct{}
	replica struct {
		primary bool
		epoch   int      `lab:"durable"`
		log     []lab.ID `lab:"durable"` // the author of each entry
	}
	logCopy struct {
		epoch int
		log   []lab.ID
	}
)

// Handle is a primary-backup protocol in which a backup takes over after a timeout, and asks nobody.
func (r *replica) Handle(c *lab.Context, event any) {
	switch e := event.(type) {
	case lab.Start:
	case tick:
		if !r.primary {
			r.primary, r.epoch = true, r.epoch+1
		}
		r.log = append(r.log, c.Self())
		c.Broadcast(logCopy{r.epoch, r.log})
		c.SetTimer(tick{}, 100*time.Millisecond)
		return
	case logCopy:
		if e.epoch < r.epoch || len(e.log) < len(r.log) {
			return
		}
		r.primary, r.epoch, r.log = false, e.epoch, e.log
	}
	c.SetRandomTimer(tick{}, 500*time.Millisecond, time.Second)
}

func TestPrimaryBackupDiverges(t *testing.T) {
	agreement := func(s lab.State) error {
		for _, a := range lab.Nodes[*replica](s) {
			for _, b := range lab.Nodes[*replica](s) {
				if n := min(len(a.log), len(b.log)); !slices.Equal(a.log[:n], b.log[:n]) {
					return fmt.Errorf("the logs %v and %v conflict", a.log, b.log)
				}
			}
		}
		return nil
	}
	expectBoth(t, lab.System{Name: "pb", Nodes: []lab.Node{&replica{}, &replica{}, &replica{}},
		Invariants: lab.Invariants{"Agreement": agreement}}, "VIOLATED Agreement")
}

// A ticketer sends increasing tickets to node 2.
type ticketer struct {
	volatile, hasty bool
	memory          int
	stored          struct {
		last int `lab:"durable"`
	}
}

type ticket int

func (n *ticketer) Handle(c *lab.Context, _ any) {
	last, send := &n.stored.last, c.Send
	if n.volatile {
		last = &n.memory
	}
	if n.hasty {
		send = c.SendNow
	}
	*last++
	send(2, ticket(*last))
	c.SetTimer(tick{}, 20*time.Millisecond)
}

type collector struct {
	last     ticket
	repeated bool
}

func (n *collector) Handle(_ *lab.Context, event any) {
	if e, ok := event.(ticket); ok {
		n.last, n.repeated = e, e <= n.last
	}
}

func TestDurableFields(t *testing.T) {
	for n, want := range map[ticketer]string{{}: "PASSED", {volatile: true}: "VIOLATED", {hasty: true}: "VIOLATED"} {
		s := system(func(n *collector) bool { return !n.repeated }, &n, &collector{})
		s.Without = lab.Duplicate | lab.Reorder | lab.Delay
		s.Bounds = lab.Bounds{Timeouts: 1, Crashes: 1}
		expectBoth(t, s, want)
	}
}

// A scripted node runs one of the scripts, because a node cannot hold a func.
type scripted struct {
	script string
	seen   []any
}

func (n *scripted) Handle(c *lab.Context, event any) { scripts[n.script](n, c, event) }

var calls atomic.Int64

var scripts = map[string]func(*scripted, *lab.Context, any){
	"idle":       func(*scripted, *lab.Context, any) {},
	"panic":      func(n *scripted, _ *lab.Context, _ any) { n.seen[3] = nil },
	"stranger":   func(_ *scripted, c *lab.Context, _ any) { c.Send(7, tick{}) },
	"func":       func(_ *scripted, c *lab.Context, _ any) { c.Send(1, struct{ reply func() }{}) },
	"channel":    func(n *scripted, _ *lab.Context, _ any) { n.seen = []any{make(chan int)} },
	"zero timer": func(_ *scripted, c *lab.Context, _ any) { c.SetTimer(tick{}, 0) },
	"echo":       func(_ *scripted, c *lab.Context, _ any) { c.Send(c.Self(), tick{}) },
	"choose":     func(_ *scripted, c *lab.Context, _ any) { c.Choose(2) },
	"global": func(n *scripted, c *lab.Context, event any) {
		if c.SetTimer(tick{}, time.Second); event == (tick{}) {
			n.seen = []any{calls.Add(1)}
		}
	},
	"storm": func(_ *scripted, c *lab.Context, _ any) {
		c.Broadcast(tick{})
		c.Broadcast(tick{})
	},
	"dice": func(n *scripted, c *lab.Context, event any) {
		if c.SetTimer(tick{}, time.Second); event == (tick{}) {
			n.seen = []any{c.Choose(3)}
		}
	},
	"slow": func(n *scripted, c *lab.Context, event any) {
		if c.SetTimer(tick{}, 1000*time.Hour); event == (tick{}) {
			n.seen = []any{event}
		}
	},
	"hastened": func(n *scripted, c *lab.Context, event any) {
		switch event.(type) {
		case lab.Start:
			c.SetTimer(tick{}, time.Hour)
			c.Broadcast(ticket(1))
		case ticket:
			c.SetTimer(tick{}, time.Millisecond)
		case tick:
			n.seen = []any{event}
		}
	},
	"timers": func(n *scripted, c *lab.Context, event any) {
		if event != (lab.Start{}) {
			n.seen = append(n.seen, event, c.Now() >= 2*time.Second)
			return
		}
		c.SetTimer(tick{}, time.Second)
		c.SetTimer(ticket(1), time.Second)
		c.SetTimer(ticket(2), 2*time.Second)
		c.StopTimer(tick{})
	},
	"mutate": func(n *scripted, c *lab.Context, event any) {
		if e, ok := event.([]int); ok {
			n.seen = []any{e[0]}
			e[0]++
			return
		}
		sent := []int{1}
		c.Broadcast(sent)
		sent[0]++
	},
}

func TestMistakesAreReported(t *testing.T) {
	for script, want := range map[string]string{
		"panic":      "Panic: node 1: runtime error: index out of range [3] with length 0 (lab_test.go:",
		"stranger":   "Contract: node 1: a message to node 7",
		"func":       ".reply has type func()",
		"channel":    "has type chan int",
		"zero timer": "expected a positive duration",
		"echo":       "messages to itself",
		"choose":     "Choose during Start",
		"global":     "Determinism: node 1 handled tick{} twice",
	} {
		s := system(always, &scripted{script: script})
		s.Without = lab.Pause // These runs need no shrinking.
		expectBoth(t, s, want)
	}
	expectBoth(t, system(func(n *scripted) bool { return n.seen[0] == nil }, &scripted{script: "idle"}),
		"Panic: property Holds")
	s := system(always, &scripted{script: "idle"})
	s.Invariants["Holds"] = func(s lab.State) error { lab.Nodes[scripted](s); return nil }
	expectBoth(t, s, "no node has the type lab_test.scripted")
}

func TestStorm(t *testing.T) {
	s := system(always, &scripted{script: "storm"}, &scripted{script: "storm"})
	s.Without = lab.Loss | lab.Partition | lab.Crash // These could end the storm.
	if r, err := lab.Simulate(t.Context(), s, lab.SimOptions{Runs: 1}); err != nil ||
		!strings.Contains(r.String(), "VIOLATED Storm") {
		t.Errorf("got %v, %v", r, err)
	}
}

func TestEveryChoiceIsTried(t *testing.T) {
	expectBoth(t, system(func(n *scripted) bool { return !slices.Contains(n.seen, 2) }, &scripted{script: "dice"}),
		"scripted{script=\"dice\" seen=[2]}")
}

// Only the last timer of a type fires, unless it is stopped, and the clock then shows at least its duration.
func TestTimers(t *testing.T) {
	s := system(func(n *scripted) bool { return n.seen == nil || slices.Equal(n.seen, []any{ticket(2), true}) },
		&scripted{script: "timers"})
	s.Goals = lab.Goals{"Fired": func(s lab.State) bool { return s.Clock(1) >= 2*time.Second }}
	s.Without = lab.Crash | lab.Skew
	expect(t, "sim", s, "PASSED")
	expect(t, "explore", s, "PASSED\nnote: clocks advanced only when a timer fired")
}

func TestMessagesAreCopied(t *testing.T) {
	n := &scripted{script: "mutate"}
	expectBoth(t, system(func(n *scripted) bool { return n.seen == nil || n.seen[0] == 1 }, n, n), "PASSED")
}

func TestIncompleteChecksDoNotPass(t *testing.T) {
	s := system(always, &scripted{script: "idle"})
	s.Goals = lab.Goals{"Never": func(lab.State) bool { return false }}
	expectBoth(t, s, "INCONCLUSIVE\nnote: the goal Never was never reached")

	s = system(always, &replica{}, &replica{})
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, check := range checkers {
		if r, err := check(ended, s); err != nil || r.Verdict != lab.Inconclusive {
			t.Errorf("%s, interrupted: %v, %v", name, r, err)
		}
	}
	if r, err := lab.Explore(t.Context(), s, lab.ExploreOptions{MaxStates: 10}); err != nil ||
		r.Verdict != lab.Inconclusive {
		t.Errorf("with too few states: %v, %v", r, err)
	}
}

// inert lets a struct be a Node.
type inert struct{}

func (inert) Handle(*lab.Context, any) {}

func TestInvalidSystems(t *testing.T) {
	type callback struct {
		inert
		done func()
	}
	type typo struct {
		inert
		Term int `lab:"durabel"`
	}
	type indirect struct {
		inert
		Inner *replica
	}
	for want, change := range map[string]func(*lab.System){
		"expected a Name":             func(s *lab.System) { s.Name = "../x" },
		"0 nodes":                     func(s *lab.System) { s.Nodes = nil },
		"add an invariant":            func(s *lab.System) { s.Invariants = nil },
		"built-in":                    func(s *lab.System) { s.Invariants["Panic"] = s.Invariants["Holds"] },
		"a Drift of 0.5":              func(s *lab.System) { s.Drift = 0.5 },
		"node 1: expected a non-nil":  func(s *lab.System) { s.Nodes[0] = nil },
		"not this lab_test.inert":     func(s *lab.System) { s.Nodes[0] = inert{} },
		"callback.done has type func": func(s *lab.System) { s.Nodes[0] = &callback{done: func() {}} },
		`the tag lab:"durabel"`:       func(s *lab.System) { s.Nodes[0] = &typo{} },
		"tag the field itself":        func(s *lab.System) { s.Nodes[0] = &indirect{} },
	} {
		s := system(always, &inert{})
		change(&s)
		for name, check := range checkers {
			if _, err := check(t.Context(), s); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", name, err, want)
			}
		}
	}
}

// A recorder is a lab.T that keeps the failures.
type recorder struct {
	*testing.T
	failures []string
}

func (r *recorder) Errorf(format string, args ...any) {
	r.failures = append(r.failures, fmt.Sprintf(format, args...))
}

func TestCheckFailsTheTest(t *testing.T) {
	// Only the explorer lets the slow timer of the node fire.
	slow := system(func(n *scripted) bool { return n.seen == nil }, &scripted{script: "slow"})
	for want, s := range map[string]lab.System{"simulated": leaseLock(holder{}), "explored": slow, "a Name": {}} {
		r := &recorder{T: t}
		if lab.Check(r, s); len(r.failures) != 1 || !strings.Contains(r.failures[0], want) {
			t.Errorf("got %q, want one failure with %q", r.failures, want)
		}
	}
}
