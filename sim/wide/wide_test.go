package wide

import (
	"math"
	"testing"
	"time"

	"althing/internal/testsuite"
	"althing/process"
	"althing/protocol"
	"althing/region"
)

func find(t *testing.T, name string) process.Protocol {
	t.Helper()
	p, ok := protocol.Find(name)
	if !ok {
		t.Fatalf("no protocol %s", name)
	}
	return p
}

func measure(t *testing.T, name string, o Options) Result {
	t.Helper()
	r, err := Measure(find(t, name), o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func eight() Options {
	return Options{Nodes: 8, Regions: region.All(), Flush: time.Millisecond, Requests: 16,
		Every: 250 * time.Millisecond, Seed: 1}
}

// Times follow from how often a message crosses the world before the answer: PnyxDB needs three steps, Tendermint a
// proposal before them, and HotStuff more. All have to reach further than the nearest region.
func TestTimesFollowFromTheSteps(t *testing.T) {
	pnyx, tendermint := measure(t, "pnyx", eight()), measure(t, "tendermint", eight())
	hotstuff := measure(t, "hotstuff", eight())
	nearest := region.Region("OR").RoundTrip("CA")
	if !(nearest < pnyx.P50 && pnyx.Mean < tendermint.Mean && tendermint.Mean < hotstuff.Mean) {
		t.Errorf("pnyx %+v, tendermint %+v, hotstuff %+v", pnyx, tendermint, hotstuff)
	}
	if hotstuff.Messages >= pnyx.Messages { // all to the leader, instead of all to all
		t.Errorf("hotstuff %+v, pnyx %+v", hotstuff, pnyx)
	}
	if again := measure(t, "pnyx", eight()); again != pnyx {
		t.Errorf("%+v, and with the same seed %+v", pnyx, again)
	}
}

// A chain answers when the blocks are there: each takes an interval on average.
func TestAChainWaitsForItsBlocks(t *testing.T) {
	o := eight()
	if _, err := Measure(find(t, "nakamoto"), o); err == nil {
		t.Error("a chain without a time between blocks was measured")
	}
	o.Depth, o.Interval, o.Every, o.Requests = 6, 10*time.Minute, 10*time.Minute, 64
	if r := measure(t, "nakamoto", o); r.Mean < 45*time.Minute || r.Mean > 80*time.Minute {
		t.Errorf("%+v, want about an hour", r)
	}
}

func TestManyReplicas(t *testing.T) {
	o := eight()
	o.Nodes = 180
	if r := measure(t, "raft", o); r.Messages < 2*179 {
		t.Errorf("%+v: fewer messages than one to each replica, and its answer", r)
	}
	for _, bad := range []func(o *Options){func(o *Options) { o.Nodes = 257 }, func(o *Options) { o.Regions = nil },
		func(o *Options) { o.Requests = 0 }} {
		o := eight()
		bad(&o)
		if r, err := Measure(find(t, "raft"), o); err == nil {
			t.Errorf("%+v: %+v", o, r)
		}
	}
}

func spread(t *testing.T, o Options, height int) Spread {
	t.Helper()
	s, err := MeasureSpread(find(t, "nakamoto"), o, height, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Gossip reaches a hundred times as many miners in a few more steps, and no miner has to send much more for it.
func TestThousandsOfMiners(t *testing.T) {
	testsuite.Long(t)
	o := eight()
	o.Nodes, o.Interval = 20, time.Minute
	few := spread(t, o, 20)
	o.Nodes = 2000
	many := spread(t, o, 2)
	if !(few.Half < many.Half && many.Half < many.Most && many.Most < many.All && many.All < 5*few.All) ||
		many.Messages > 5*few.Messages {
		t.Errorf("20 miners: %+v; 2000: %+v", few, many)
	}
}

// Blocks are stale as often as the delay says: within 3.3 standard deviations, which is 99.9%.
func TestStaleBlocksFollowFromTheDelay(t *testing.T) {
	testsuite.Long(t)
	o := eight()
	o.Nodes, o.Interval = 24, 2*time.Second
	s := spread(t, o, 500)
	want := s.ExpectedStale() * float64(s.Sealed)
	if want < 30 || math.Abs(float64(s.Stale)-want) > 3.3*math.Sqrt(want) {
		t.Errorf("%+v: want about %.0f stale blocks", s, want)
	}
	if _, err := MeasureSpread(find(t, "raft"), o, 1, nil); err == nil {
		t.Error("blocks of raft were measured")
	}
}
