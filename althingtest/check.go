package althingtest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"althing"
)

// A Spec describes a machine to [Check]. It needs Command, and either New or both Open and View.
type Spec[M althing.StateMachine] struct {
	// New returns an empty machine.
	New func() M
	// Open replaces New for a machine with files in an existing directory. If the machine is an io.Closer, a crash
	// closes it, which must not make anything durable.
	Open func(dir string) (M, error)

	// Command returns a random command. It must use only r. A few keys and values find more than many.
	Command func(r *rand.Rand) []byte
	// Invariant is checked at each replica, whenever its state has changed.
	Invariant func(m M) error
	// View returns what must be equal in equal states. By default that is the whole machine, with its unexported
	// fields but without functions and channels. A machine with caches or handles needs a View.
	View func(m M) any

	Seed     uint64 // of the first run; 1 by default
	Runs     int    // 20 by default
	Steps    int    // commands and faults in each run; 100 by default
	Replicas int    // 3 by default; at most 9
}

// A Property is what a run can violate.
type Property string

// The properties that [Check] checks.
const (
	// Determinism: the same commands give the same results and the same state, on any machine and at any time.
	Determinism Property = "determinism"
	// RoundTrip: a snapshot restores, in an empty machine, the state of which it was taken.
	RoundTrip Property = "snapshot round trip"
	// CleanRestore: Restore leaves nothing of the machine's earlier state.
	CleanRestore Property = "clean restore"
	// Recovery: after a crash, an althing.Persistent has exactly the state of its last checkpoint.
	Recovery Property = "recovery"
	// StableDigest: equal states have equal digests, and the digest depends on the state.
	StableDigest Property = "stable digest"
	// ExactlyOnce: no command is applied twice, and a retry with a key returns the first result.
	ExactlyOnce Property = "exactly once"
	// Linearizability: results and reads are those of one machine that applies each command between its call and its
	// return.
	Linearizability Property = "linearizability"
	// Invariant: Spec.Invariant holds.
	Invariant Property = "invariant"
	// NoFailure: no method panics or returns an error, and the cluster recovers once the faults end.
	NoFailure Property = "no failure"
)

// A Failure is a run that violates a property.
type Failure struct {
	Property Property
	Detail   string
	Seed     uint64
	// Steps describe the shrunk run. Original is the number of steps before shrinking.
	Steps    []string
	Original int
}

func (f *Failure) Error() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d violates %q: %s\n\nThe run, shrunk from %d steps to %d:\n", f.Seed, f.Property,
		strings.TrimSpace(f.Detail), f.Original, len(f.Steps))
	for i, s := range f.Steps {
		fmt.Fprintf(&b, "%4d. %s\n", i+1, s)
	}
	fmt.Fprintf(&b, "Then the faults end, and all replicas are compared. To repeat it, set Seed: %d, Runs: 1.", f.Seed)
	return b.String()
}

const (
	defaultRuns     = 20
	defaultSteps    = 100
	defaultReplicas = 3
	maxReplicas     = 9
)

// Check runs a machine in a simulated Raft cluster, and fails the test if a run violates a [Property].
//
// The replicas have the library's own sessions, idempotency keys and snapshots. Time is virtual, also for the machine:
// each run is a bubble of package testing/synctest. So a machine's goroutines must end when it is closed.
func Check[M althing.StateMachine](t *testing.T, spec Spec[M]) {
	t.Helper()
	if f := Find(t, spec); f != nil {
		t.Fatalf("althingtest: %v", f)
	}
}

// Find is like Check, but returns the first failure, or nil.
func Find[M althing.StateMachine](t *testing.T, spec Spec[M]) *Failure {
	t.Helper()
	spec.Seed, spec.Runs = cmp.Or(spec.Seed, 1), cmp.Or(spec.Runs, defaultRuns)
	spec.Steps, spec.Replicas = cmp.Or(spec.Steps, defaultSteps), cmp.Or(spec.Replicas, defaultReplicas)
	switch {
	case spec.Command == nil || (spec.New == nil) == (spec.Open == nil) || spec.Open != nil && spec.View == nil:
		t.Fatal("althingtest: Spec needs Command, and either New or both Open and View")
	case min(spec.Runs, spec.Steps, spec.Replicas) < 0 || spec.Replicas > maxReplicas:
		t.Fatalf("althingtest: Spec needs positive Runs and Steps, and 1 to %d Replicas", maxReplicas)
	}
	for i := range uint64(spec.Runs) {
		steps := generate(spec.Seed+i, spec.Steps, spec.Replicas, spec.Command)
		try := func(steps []step) *violation { return simulate(t, &spec, steps, nil) }
		v := try(steps)
		if v == nil {
			continue
		}
		t.Logf("althingtest: seed %d violates %q; shrinking the run", spec.Seed+i, v.property)
		short, v := shrink(steps, v, try)
		f := &Failure{Property: v.property, Detail: v.detail, Seed: spec.Seed + i, Original: len(steps)}
		for _, s := range short {
			f.Steps = append(f.Steps, s.String())
		}
		return f
	}
	return nil
}

// A violation ends a run, as the value of a panic.
type violation struct {
	property Property
	detail   string
}

func violate(p Property, format string, args ...any) {
	panic(&violation{p, fmt.Sprintf(format, args...)})
}

func must(err error) {
	if err != nil {
		violate(NoFailure, "%v", err)
	}
}
