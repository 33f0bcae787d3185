package pnyx

import (
	"math/rand/v2"
	"slices"
	"testing"

	"althing/internal/testsuite"
	"althing/process"
)

// filled returns a cluster in which n transactions are done and no time has passed, so that no barrier was submitted.
// Replica 4 is Byzantine and has the lowest numbers. Replica 1 has the first turn.
func filled(t *testing.T, trailing uint64, n int) *cluster {
	c := watched(t, process.Config{Trailing: trailing}, 4)
	for i := range n {
		c.submit(process.ID(1+i%3), "put filler%d x", i)
	}
	return c
}

// barrierOf returns a barrier that replica 4 submits.
func (c *cluster) barrierOf(number uint64) *Transaction {
	return &Transaction{ID: NewID(4, number), Upto: c.replicas[1].upto()}
}

// passedWithin lets replica 4 act before each tick, and fails unless a barrier is done in time.
func (c *cluster) passedWithin(ticks int, act func(tick uint64)) {
	c.Helper()
	for i := 0; i < ticks && c.replicas[1].barriers == 0; i++ {
		act(uint64(i))
		c.tick(1)
	}
	if r := c.replicas[1]; r.barriers == 0 {
		c.Fatalf("no barrier after %d ticks: %s", ticks, r.Explain(c.now))
	}
}

// A transaction with a lower number is always in the way.
func TestBarrierOutlastsSeniorTransactions(t *testing.T) {
	c := filled(t, 3*window, 3*window)
	c.passedWithin(changeTicks, func(tick uint64) {
		for _, id := range ids(1, 2, 3) {
			c.send(4, setOf(1+tick, "x", int(id)), id)
		}
	})
}

// Replica 4 completes the certificate of a junior transaction only after the barrier has reached the others.
func TestBarrierOutlastsATransactionThatIsKept(t *testing.T) {
	c, x := filled(t, 6, 5), setOf(window, "x", 1)
	c.send(4, x, 1, 2)
	c.send(4, setOf(window, "other", 1), 3)
	c.tick(haste)
	c.submit(3, "put due x")
	c.keepLate(x)
	c.passedWithin(changeTicks, func(uint64) {})
	c.agree("x", "\x00")
}

// Writes have stopped, and a change needs a barrier first. Replica 4 signs a barrier and an ordinary transaction with
// one ID, again and again.
func TestRemovalOutlastsEquivocalBarriers(t *testing.T) {
	for name, split := range map[string]int{"to one": 1, "to two": 2} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && split == 1 {
				t.Skip("it takes seconds")
			}
			c := filled(t, 0, maxDeps-2)
			c.step(1, process.Input{Kind: process.Submit,
				Reqs: slices.Repeat([]process.Request{{Cmd: []byte("do add n 1")}}, 2)})
			if c.deliver(); !c.replicas[1].crowded() {
				t.Fatalf("only %d transactions are done", len(c.replicas[1].since))
			}
			c.approve(Configuration{Era: 2, Voters: ids(1, 2, 3)}, 1, 2, 3)
			c.changedWithin(3*turnTicks, func(tick uint64) {
				to := ids(1, 2, 3, 1, 2)[tick/turnTicks%3:][:3]
				c.send(4, c.barrierOf(1+tick), to[:split]...)
				c.send(4, setOf(1+tick, "x", 1), to[split:]...)
			})
		})
	}
}

// More clients wait than a member has numbers for. It must keep one for the barrier.
func TestBarrierWithAFullWindow(t *testing.T) {
	c := filled(t, 4, 4)
	c.step(1, process.Input{Kind: process.Submit,
		Reqs: slices.Repeat([]process.Request{{Cmd: []byte("do add n 1")}}, 2*window)})
	c.passedWithin(changeTicks, func(uint64) {})
}

// The pause of a submitter ends with each barrier: with few transactions between two, its turn comes again soon.
func TestBarriersInQuickSuccession(t *testing.T) {
	c := newCluster(t, 4, process.Config{Trailing: 2})
	for want := uint64(1); want <= 12; want++ {
		c.submit(1, "put a x")
		c.submit(2, "put b x")
		if c.tick(2); c.replicas[1].barriers != want {
			t.Fatalf("barrier %d is not done: %s", want, c.replicas[1].Explain(c.now))
		}
	}
}

// A barrier succeeds within one round of turns, under load and against a saboteur.
func TestBarrierAgainstASaboteur(t *testing.T) {
	for seed := range uint64(testsuite.Size(4, 40)) {
		s := &saboteur{rng: rand.New(rand.NewPCG(seed, 2))}
		s.cluster = filled(t, 3*window, int(3*window-seed%2*window)) // in every other run it is not due yet
		rate := 2 + s.rng.IntN(24)
		s.submit()
		ticks := s.load(s.rng, ids(1, 2, 3), func() bool {
			if s.rng.IntN(rate) == 0 {
				s.submit()
				s.support()
			}
			return s.replicas[1].barriers > 0
		})
		if r := s.replicas[1]; r.barriers == 0 || r.overdue >= 4*turnTicks {
			t.Errorf("seed %d: %d barriers after %d ticks", seed, r.barriers, ticks)
		}
	}
}
