// Package nemesis plans the faults of a test from a seed, and injects them, one at a time.
package nemesis

import (
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"althing/cmd/internal/clustertest/sandbox"
	"althing/cmd/internal/clustertest/testfile"
)

// A Step is one fault of a schedule.
type Step struct {
	Fault int // its index in the file
	At    time.Duration
	Seed  uint64 // for the choice of nodes and files
}

// Schedule returns rounds in which each fault occurs once, in a random order. A calm interval precedes each fault,
// and follows the last.
func Schedule(t *testfile.Test) (steps []Step) {
	r := rand.New(rand.NewPCG(t.Seed, 0))
	for at := time.Duration(0); len(t.Faults) > 0; {
		for _, i := range r.Perm(len(t.Faults)) {
			at += time.Duration(float64(t.Interval.Duration) * (1 + testfile.Jitter*(2*r.Float64()-1)))
			step := Step{i, at, r.Uint64()}
			if at += t.Faults[i].Duration.Duration; at+t.Interval.Duration > t.Duration.Duration {
				return steps
			}
			steps = append(steps, step)
		}
	}
	return nil
}

// candidates returns the nodes that a fault may hit, in a random order.
func candidates(f *testfile.Fault, hosts []testfile.Host, r *rand.Rand) []int {
	return slices.DeleteFunc(r.Perm(len(hosts)), func(i int) bool { return !f.Affects(hosts[i]) })
}

// targetCount returns how many of n candidates a fault hits.
func targetCount(f *testfile.Fault, n int) int {
	switch {
	case f.Target == testfile.Minority, f.Type == testfile.Partition && f.Shape == testfile.Majority:
		return (n - 1) / 2
	case f.Target == testfile.Majority:
		return n/2 + 1
	case f.Target == testfile.All:
		return n
	}
	return 1
}

// drops returns the packet filters of a network fault, and describes them. order has the candidates, targets first.
// Nodes that are not candidates stay with the majority.
func drops(f *testfile.Fault, hosts []testfile.Host, order []int, r *rand.Rand) (all []sandbox.Drop, what string) {
	targets := order[:targetCount(f, len(order))]
	is := func(set []int) func(int) bool { return func(i int) bool { return slices.Contains(set, i) } }
	target, percent, who := is(targets), 100, names(hosts, targets)
	cut := func(from, to int) bool { return target(from) || target(to) }
	switch {
	case f.Type == testfile.Loss:
		percent, what = *f.Percent, "of the packets to and from "+who+" are dropped"
	case f.Shape == testfile.Isolate:
		what = "isolates " + who
	case f.Shape == testfile.Majority:
		cut = func(from, to int) bool { return target(from) != target(to) }
		what = "separates " + who + " from the majority"
	case f.Shape == testfile.Bridge: // The target is on one side, and the last candidate sees both.
		bridge, half := order[len(order)-1:], (len(order)-1)/2
		left, right := order[:half], order[half:len(order)-1]
		cut = func(from, to int) bool { return is(left)(from) && is(right)(to) || is(right)(from) && is(left)(to) }
		what = "separates " + names(hosts, left) + " from " + names(hosts, right) + ", with " + names(hosts, bridge) +
			" as a bridge"
	case r.IntN(2) == 0:
		cut, what = func(from, _ int) bool { return target(from) }, "drops the packets from "+who
	default:
		cut, what = func(_, to int) bool { return target(to) }, "drops the packets to "+who
	}
	for from := range hosts {
		for to := range hosts {
			if from != to && cut(from, to) {
				all = append(all, sandbox.Drop{From: from, To: to, Percent: percent})
			}
		}
	}
	return all, what
}

func names(hosts []testfile.Host, nodes []int) string {
	return strings.Join(nameList(hosts, nodes), ", ")
}

func nameList(hosts []testfile.Host, nodes []int) (list []string) {
	for _, i := range slices.Sorted(slices.Values(nodes)) {
		list = append(list, hosts[i].Name)
	}
	return list
}
