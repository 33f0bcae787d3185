package althingtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"althing/process"
)

// A step is one action of a run. Any subsequence of a run is a valid run: a step that is impossible does nothing.
type step struct {
	kind    stepKind
	replica process.ID
	cmd     []byte
	keyed   bool
	wait    time.Duration // after the action
	seed    uint64        // of the network and the timers during the wait
}

type stepKind int

const (
	stepCommand stepKind = iota
	stepRead
	stepSnapshot
	stepCrash
	stepRestart
	stepIsolate
	stepLoss
	stepHeal
)

// weights has the relative frequency of each kind. Faults end more often than they start, so most commands commit.
var weights = [...]int{stepCommand: 55, stepRead: 8, stepSnapshot: 10, stepCrash: 4, stepRestart: 12, stepIsolate: 3,
	stepLoss: 2, stepHeal: 6}

func generate(seed uint64, n, replicas int, command func(*rand.Rand) []byte) []step {
	var kinds []stepKind
	for kind, weight := range weights {
		kinds = append(kinds, slices.Repeat([]stepKind{stepKind(kind)}, weight)...)
	}
	waits := []time.Duration{0, maxDelay, heartbeat, heartbeat, 2 * heartbeat, 3 * election}
	r, steps := rand.New(rand.NewPCG(seed, 0)), make([]step, n)
	for i := range steps {
		s := step{kind: kinds[r.IntN(len(kinds))], replica: process.ID(1 + r.IntN(replicas)), keyed: r.IntN(2) == 0,
			wait: waits[r.IntN(len(waits))], seed: r.Uint64()}
		if s.kind == stepCommand {
			s.cmd = slices.Clone(command(r))
		}
		steps[i] = s
	}
	return steps
}

func nameOf(id process.ID) string { return string(rune('a' + id - 1)) }

func (s step) String() string {
	name := nameOf(s.replica)
	switch s.kind {
	case stepCommand:
		if s.keyed {
			return fmt.Sprintf("Do(%q) at %s, with a key", s.cmd, name)
		}
		return fmt.Sprintf("Do(%q) at %s", s.cmd, name)
	case stepRead:
		return "Read at " + name
	case stepSnapshot:
		return name + " takes a snapshot"
	case stepCrash:
		return name + " crashes"
	case stepRestart:
		return name + " restarts"
	case stepIsolate:
		return name + " is partitioned from the others"
	case stepLoss:
		return "the network starts to lose and duplicate messages"
	}
	return "the network heals"
}

// maxShrinkRuns bounds the runs that shrinking may take.
const maxShrinkRuns = 1000

// shrink removes steps while the run violates the same property: first large parts, and at last single steps.
func shrink(steps []step, v *violation, try func([]step) *violation) ([]step, *violation) {
	attempts, runs := 1, 0
	if v.property == Determinism { // The same run may pass by chance.
		attempts = 3
	}
	fails := func(candidate []step) bool {
		for range attempts {
			runs++
			if w := try(candidate); w != nil && w.property == v.property {
				steps, v = candidate, w
				return true
			}
		}
		return false
	}
	for size := (len(steps) + 1) / 2; size > 0 && runs < maxShrinkRuns; {
		before := len(steps)
		for end := len(steps); end > 0 && runs < maxShrinkRuns; end -= size {
			fails(slices.Concat(steps[:max(0, end-size)], steps[end:]))
		}
		if size > 1 || len(steps) == before {
			size /= 2
		}
	}
	return steps, v
}
