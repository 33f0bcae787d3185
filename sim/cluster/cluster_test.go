package cluster

import (
	"cmp"
	"errors"
	"flag"
	"strings"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/protocol/raft"
	"althing/sim/fault"
)

var seedsFlag = flag.Int("seeds", 0, "how many seeds each simulation of ranges runs; 0: 40, or 20 with -short")

func seeds() int { return cmp.Or(*seedsFlag, testsuite.Size(20, 40)) }

func swarm(t *testing.T, o Options, n int) {
	t.Helper()
	var sum Result
	for seed := range uint64(n) {
		o.Seed = seed + 1
		r, err := Run(raft.Protocol, o)
		if err != nil {
			t.Fatalf("seed %d, %+v: %v", o.Seed, r, err)
		}
		sum.Add(&r)
	}
	if t.Logf("%+v", sum); min(sum.Writes, sum.Across, sum.Reads, sum.Splits, sum.Crashes, sum.Leases,
		sum.Corruptions) == 0 {
		t.Errorf("the runs have not done everything: %+v", sum)
	}
}

func TestSequencer(t *testing.T) {
	t.Parallel()
	swarm(t, Options{Faults: fault.All}, seeds())
}

func TestClocks(t *testing.T) {
	t.Parallel()
	swarm(t, Options{Shape: Shape{Uncertainty: 2 * time.Millisecond}, Faults: fault.All}, seeds()/2)
}

func TestSameSeedSameRun(t *testing.T) {
	o := Options{Shape: Shape{Seed: 3}, Faults: fault.All}
	first, err := Run(raft.Protocol, o)
	second, err2 := Run(raft.Protocol, o)
	if err != nil || err2 != nil || first != second {
		t.Errorf("%+v (%v), and then %+v (%v)", first, err, second, err2)
	}
}

// The judge must find what a clock does that is farther from the true time than it says.
func TestClockThatLies(t *testing.T) {
	_, err := Run(raft.Protocol, Options{Shape: Shape{Seed: 1, Nodes: 3, Ranges: 3, Uncertainty: time.Millisecond,
		Error: 20 * time.Millisecond}})
	if err == nil || !strings.HasPrefix(err.Error(), "Strict serializability") && !strings.HasPrefix(err.Error(),
		"Order") {
		t.Errorf("got %v, want a violation of the order in real time", err)
	}
}

func TestUnknownUncertaintyDoesNotLead(t *testing.T) {
	w := newWorld(raft.Protocol, Shape{Seed: 1, Nodes: 3, Ranges: 6, Uncertainty: time.Millisecond, Lost: 2})
	defer w.close()
	w.bootstrap()
	w.pass(10 * w.electionTimeout())
	reports := w.members[0].node.Survey().Reports
	for group, r := range reports {
		if r.Leader == 2 {
			t.Errorf("member 2 leads group %d", group)
		}
	}
	if w.err != nil || len(reports) != 7 {
		t.Errorf("%d groups have a leader: %v", len(reports), w.err)
	}
}

func TestWrongOptions(t *testing.T) {
	for _, s := range []Shape{{Nodes: MaxNodes + 1}, {Ranges: 1000}, {Uncertainty: -1}} {
		if _, err := Run(raft.Protocol, Options{Shape: s}); !errors.Is(err, ErrOptions) {
			t.Errorf("%+v: %v", s, err)
		}
	}
}
