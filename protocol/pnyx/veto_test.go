package pnyx

import (
	"math/rand/v2"
	"slices"
	"testing"

	"althing/internal/testsuite"
	"althing/process"
	"althing/protocol/internal/signed"
)

// removal returns a cluster in which all honest members have approved the removal of replica 4, which is Byzantine and
// has the lowest numbers. Replica 1 submits the change in its next tick.
func removal(t *testing.T, before func(*cluster)) (*cluster, *Configuration) {
	c, next := watched(t, process.Config{Trailing: 1 << 10}, 4), &Configuration{Era: 2, Voters: ids(1, 2, 3)}
	for i := range 3 * 2 * window {
		c.submit(process.ID(1+i%3), "put filler%d x", i)
	}
	if before != nil {
		before(c)
	}
	c.approve(*next, 1, 2, 3)
	return c, next
}

// changeOf returns a change that replica 4 submits.
func changeOf(number uint64, next *Configuration) *Transaction {
	return &Transaction{ID: NewID(4, number), Upto: origins(ids(1, 2, 3, 4), 1), Next: next}
}

// endorse sends the endorsement of replica 4.
func (c *cluster) endorse(t *Transaction, to ...process.ID) {
	c.send(4, &Endorsement{By: 4, ID: t.ID, Digest: t.Digest()}, to...)
}

// changedWithin lets replica 4 act before each tick, and fails unless the change is done in time.
func (c *cluster) changedWithin(ticks int, act func(tick uint64)) {
	c.Helper()
	for i := 0; i < ticks && c.replicas[1].era == 1; i++ {
		act(uint64(i))
		c.tick(1)
	}
	if r := c.replicas[1]; r.era != 2 {
		c.Fatalf("no change after %d ticks: %s", ticks, r.Explain(c.now))
	}
}

// keepLate lets replica 4 complete the certificate of a transaction once a barrier or a change has reached the others.
// No endorsement may have a condition.
func (c *cluster) keepLate(x *Transaction) {
	c.filter = func(f *flight) bool {
		if e, ok := f.msg.(*Endorsement); ok && len(e.Conds) > 0 {
			c.Errorf("replica %d endorses %v only if %v is dropped", e.By, e.ID, e.Conds)
		}
		if m, ok := f.msg.(*Transaction); ok && m.Upto != nil && f.to == 3 {
			c.queue = append(c.queue, *f) // so that the endorsement follows it
			for _, id := range ids(1, 2, 3) {
				c.queue = append(c.queue, flight{4, id, &Endorsement{By: 4, ID: x.ID, Digest: x.Digest()}})
			}
		}
		return true
	}
}

// Replica 4 completes the certificate of its transaction only after the change has reached the others.
func TestChangeOutlastsATransactionThatIsKept(t *testing.T) {
	x := setOf(1, "x", 1)
	c, _ := removal(t, func(c *cluster) {
		c.send(4, x, 1, 2)
		c.send(4, setOf(1, "other", 1), 3)
		c.tick(haste)
	})
	c.keepLate(x)
	c.changedWithin(changeTicks, func(uint64) {})
	if _, ok := c.replicas[3].data["x"]; !ok {
		t.Error("the transaction was not kept")
	}
}

// Each transaction that is finished gives those that conflict with it more time, but not at the expense of a change.
func TestChangeOutlastsATransactionThatIsKeptYoung(t *testing.T) {
	c, _ := removal(t, func(c *cluster) {
		c.submit(1, "put x written")
		c.send(4, setOf(1, "x", 1), 1)
		c.send(4, setOf(1, "x", 2), 2)
		c.send(4, setOf(1, "x", 3), 3)
	})
	c.changedWithin(changeTicks, func(tick uint64) {
		for i := range uint64(3) { // Some have an honest proposer in the first round.
			c.send(4, &Transaction{ID: NewID(4, 2+3*tick+i), Ops: []Op{{At, "x", []byte("0")}}}, 1, 2, 3)
		}
	})
}

// Replica 4 signs the approved change and an ordinary transaction with one ID, again and again.
func TestChangeOutlastsEquivocalChanges(t *testing.T) {
	for name, x := range map[string]struct {
		change, ordinary []process.ID
		ticks            int
	}{
		"to one": {ids(1), ids(2, 3), changeTicks},
		"to two": {ids(1, 2), ids(3), turnTicks + changeTicks},
	} {
		t.Run(name, func(t *testing.T) {
			c, next := removal(t, nil)
			c.changedWithin(x.ticks, func(tick uint64) {
				c.send(4, changeOf(1+tick, next), x.change...)
				if tick > 0 { // late, so that the first is still open when the honest change could give way
					c.send(4, setOf(tick, "x", 1), x.ordinary...)
				}
			})
		})
	}
}

// The junior change that replica 1 has endorsed is finished as an ordinary transaction, which the others endorsed.
func TestChangeOutlastsAChangeThatIsKeptAsSomethingElse(t *testing.T) {
	c, next := watched(t, process.Config{}, 4), &Configuration{Era: 2, Voters: ids(1, 2, 3)}
	x := setOf(9, "x", 1)
	c.approve(*next, 1)
	c.send(4, changeOf(9, next), 1)
	c.send(4, x, 2, 3)
	c.tick(haste)
	c.approve(*next, 2, 3)
	c.step(1, process.Input{Kind: process.Timeout, Timer: tick})
	c.deliver()
	c.endorse(x, 1, 2, 3)
	c.changedWithin(changeTicks, func(uint64) {})
}

// Two honest members submit the change at once, and each has endorsed its own.
func TestSeniorChangePrevails(t *testing.T) {
	c, _ := removal(t, nil)
	c.replicas[2].turn = 1
	for _, id := range ids(1, 2) {
		c.step(id, process.Input{Kind: process.Timeout, Timer: tick})
		i := slices.IndexFunc(c.queue, func(f flight) bool { return f.to == id && f.from == id })
		if c.arrive(c.queue[i]); c.replicas[id].open[0].endorsed == nil {
			t.Fatalf("replica %d has not endorsed its change", id)
		}
	}
	c.changedWithin(changeTicks, func(uint64) {})
}

// The time of a change does not shrink when the last transaction in its way is finished.
func TestChangeKeepsItsTime(t *testing.T) {
	c, next := removal(t, nil)
	r := c.replicas[1]
	m := r.matter(NewID(4, 1))
	m.transaction, m.age = changeOf(1, next), changeTicks-1
	if r.expired(m) {
		t.Error("it expires early")
	}
	if m.age++; !r.expired(m) {
		t.Error("it does not expire")
	}
}

// Replica 4 completes the quorum of approvals. Its further ones must not end the pauses between the attempts.
func TestRenewedApprovalsKeepThePauses(t *testing.T) {
	attempts := func(approval func(tick uint64, next *Configuration) *Approval) int {
		c, next := watched(t, process.Config{}, 4), &Configuration{Era: 2, Voters: ids(1, 2, 3)}
		c.approve(*next, 1, 2)
		for tick := range uint64(32 * turnTicks) {
			c.send(4, approval(tick, next), 1, 2, 3)
			c.tick(1)
		}
		return int(c.replicas[1].number)
	}
	steady := attempts(func(_ uint64, next *Configuration) *Approval {
		return &Approval{By: 4, Era: 1, Serial: 1, Next: next}
	})
	for _, withdraws := range []bool{false, true} {
		got := attempts(func(tick uint64, next *Configuration) *Approval {
			if withdraws && tick%patience == patience-1 {
				next = nil
			}
			return &Approval{By: 4, Era: 1, Serial: 1 + tick, Next: next}
		})
		if got > steady || steady == 0 {
			t.Errorf("with withdrawals %v: %d attempts instead of %d", withdraws, got, steady)
		}
	}
}

// A saboteur is replica 4 when it works against a change or a barrier. The adversary of the simulator only mutates what
// honest code says, and so neither submits changes nor holds back an endorsement until it does harm.
type saboteur struct {
	*cluster
	rng    *rand.Rand
	next   *Configuration // nil: it works against barriers
	number uint64
	signed []*Transaction
}

// submit signs two transactions with the next ID. Each reaches an honest replica, so a change is never completed.
func (s *saboteur) submit() {
	if s.number >= s.replicas[1].line(4).upto+window {
		return
	}
	s.number++
	kinds := []*Transaction{setOf(s.number, "x", 1), setOf(s.number, "y", 1),
		{ID: NewID(4, s.number), Ops: []Op{{At, "x", []byte("0")}}}, s.barrierOf(s.number)}
	if s.next != nil {
		kinds = append(kinds, changeOf(s.number, s.next))
	}
	two := []*Transaction{pick(s.rng, kinds[:3]), pick(s.rng, kinds[s.rng.IntN(len(kinds)):])}
	for i, t := range []*Transaction{two[0], two[1], pick(s.rng, two)} {
		s.queue = append(s.queue, flight{4, process.ID(1 + (s.number+uint64(i))%3), t})
	}
	s.signed = append(s.signed, two...)
}

// support endorses one of its recent transactions that is no barrier, or pledges to drop any open one.
func (s *saboteur) support() {
	var m process.Msg
	if t := pick(s.rng, s.signed[max(0, len(s.signed)-8):]); t.Upto == nil && s.rng.IntN(4) > 0 {
		m = &Endorsement{By: 4, ID: t.ID, Digest: t.Digest()}
	} else if open := s.replicas[1].open; len(open) > 0 {
		m = &signed.Vote{Phase: signed.Pledge, By: 4, N: uint64(pick(s.rng, open).id), Digest: drop}
	}
	for _, id := range ids(1, 2, 3) {
		if m != nil && s.rng.IntN(4) > 0 {
			s.queue = append(s.queue, flight{4, id, m})
		}
	}
}

// Once all honest members have approved the removal of a saboteur, it succeeds in the first or second turn.
func TestChangeAgainstASaboteur(t *testing.T) {
	for seed := range uint64(testsuite.Size(4, 40)) {
		s := &saboteur{rng: rand.New(rand.NewPCG(seed, 1))}
		s.cluster, s.next = removal(t, nil)
		s.replicas[1].turn = 1 + uint64(s.rng.IntN(patience))
		rate := 2 + s.rng.IntN(24)
		s.submit()
		ticks := s.load(s.rng, ids(1, 2, 3), func() bool {
			if s.rng.IntN(rate) == 0 {
				s.submit()
				s.support()
			}
			return s.replicas[1].era == 2
		})
		if ticks >= 2*turnTicks {
			t.Errorf("seed %d: era %d after %d ticks", seed, s.replicas[1].era, ticks)
		}
	}
}
