package pnyx

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/protocol/internal/signed"
)

var allKeys = keyring(func(process.ID) bool { return true })

// watched returns a cluster of four with the monitor, whose hosts have only the keys of the members that their replicas
// know.
func watched(t *testing.T, cfg process.Config, liars ...process.ID) *cluster {
	c := newCluster(t, 4, cfg)
	c.monitor = newMonitor()
	for _, id := range liars {
		c.monitor.(*monitor).Lies(id)
		c.down[id] = true
	}
	c.keys = func(at, of process.ID) bool { return c.replicas[at].knows(of) }
	return c
}

func ids(all ...process.ID) []process.ID { return all }

// request returns the immediate answer of a replica.
func (c *cluster) request(id process.ID, q process.Request) string {
	c.answers = nil
	c.step(id, process.Input{Kind: process.Submit, Reqs: []process.Request{q}})
	c.deliver()
	return strings.Join(c.answers, "; ")
}

func (c *cluster) approve(next Configuration, by ...process.ID) {
	c.Helper()
	earlier := c.answers
	for _, id := range by {
		if got := c.request(id, Approve(next)); got != "" || len(c.answers) != 1 {
			c.Fatalf("replica %d answers the approval with %q", id, c.answers)
		}
	}
	c.answers = earlier
}

// await lets time pass until a condition holds.
func (c *cluster) await(what string, holds func() bool) {
	c.Helper()
	for i := 0; !holds(); i++ {
		if i == 20*patience {
			for _, id := range c.group {
				c.Logf("replica %d is %v: %s", id, c.replicas[id].Standing(), c.replicas[id].Explain(c.now))
			}
			c.Fatalf("never: %s", what)
		}
		c.tick(1)
	}
}

func (c *cluster) awaitStanding(id process.ID, s Standing, era uint64) {
	c.Helper()
	c.await(fmt.Sprintf("replica %d is %v in era %d", id, s, era), func() bool {
		return c.replicas[id].Standing() == s && c.replicas[id].era == era
	})
}

// reconfigure lets some members approve the next configuration, and waits until the first of them has it.
func (c *cluster) reconfigure(voters []process.ID, document string, by ...process.ID) {
	c.Helper()
	era := c.replicas[by[0]].era + 1
	c.approve(Configuration{Era: era, Voters: voters, Document: []byte(document)}, by...)
	c.await("the change is done", func() bool { return c.replicas[by[0]].era == era })
}

func (c *cluster) join(id process.ID, known ...process.ID) {
	c.group, c.known[id] = append(c.group, id), known
	c.restart(id)
}

// followChanges verifies the chain of a replica from the founders, and returns the last configuration.
func (c *cluster) followChanges(id process.ID) Configuration {
	c.Helper()
	at := Configuration{Era: 1, Voters: ids(1, 2, 3, 4)}
	for _, d := range c.replicas[id].Changes() {
		var err error
		if at, err = at.Follow(d, allKeys); err != nil {
			c.Fatalf("replica %d, change %v: %v", id, d.ID, err)
		}
	}
	return at
}

func TestIDsOfLaterEras(t *testing.T) {
	for text, era := range map[string]uint64{"2.17": 1, "3.2.17": 3, "4096.65535.68719476735": maxEra} {
		if id, err := ParseID(text); err != nil || id.Era() != era || id.String() != text {
			t.Errorf("%s: %v of era %d, %v", text, id, id.Era(), err)
		}
	}
	for _, text := range []string{"", "2", "1.2.17", "0.2.17", "3.2.0", "3.0.1", "4097.1.1", "2.68719476737", "2.2.2.2",
		"2.017", "65537.1", "x.2.17"} {
		if id, err := ParseID(text); err == nil {
			t.Errorf("%q is taken for %v", text, id)
		}
	}
}

func TestEndorsementsOfLaterErasStayShort(t *testing.T) {
	size := func(era uint64) int {
		e := &Endorsement{By: 1, ID: NewID(1, origin(era)+200), Deps: IDs{NewID(2, 7)}}
		for n := range uint64(100) {
			e.Deps = append(e.Deps, NewID(3, origin(era)+n+1))
		}
		if m, err := Decode(encode(e)); err != nil || !slices.Equal(m.(*Endorsement).Deps, e.Deps) {
			t.Errorf("era %d: %v, %v", era, m, err)
		}
		return len(encode(e))
	}
	if first, later := size(1), size(3); later > first+16 {
		t.Errorf("%d bytes in era 1, and %d in era 3", first, later)
	}
}

func TestInvalidApprovals(t *testing.T) {
	c := watched(t, process.Config{})
	c.reconfigure(ids(1, 2, 3), "", 1, 2, 3)
	for want, next := range map[string]Configuration{
		"Changing: the change is for era 2": {Era: 2, Voters: ids(1, 2, 3)},
		"Changing: the change is for era 4": {Era: 4, Voters: ids(1, 2, 3)},
		"Invalid: the voters [1 2 3 4]":     {Era: 3, Voters: ids(1, 2, 3, 4)},
		"Invalid: the voters [2 1 3]":       {Era: 3, Voters: ids(2, 1, 3)},
		"Invalid: the voters [1 5 6]":       {Era: 3, Voters: ids(1, 5, 6)},
		"Invalid: the voters []":            {Era: 3, Document: []byte("x")},
		"Invalid: too few":                  {Era: 3, Voters: ids(1, 2, 5, 6, 7, 8, 9)},
		"Invalid: the configuration has":    {Era: 3, Voters: ids(1, 2, 3), Document: make([]byte, MaxDocument+1)},
		"Invalid: ":                         {Era: 3, Voters: ids(1, 2, 3), Document: []byte("no: policy")},
	} {
		if got := c.request(1, Approve(next)); !strings.HasPrefix(got, want) {
			t.Errorf("%v: %q, want %q", &next, got, want)
		}
	}
	if got := c.request(1, process.Request{Kind: process.Members}); !strings.HasPrefix(got, "Invalid") {
		t.Errorf("an empty request: %q", got)
	}
	if got := c.request(4, Withdraw(3)); !strings.HasPrefix(got, "NotLeader") || len(c.replicas[1].Approvals()) > 0 {
		t.Errorf("at the removed replica: %q; approvals %v", got, c.replicas[1].Approvals())
	}
}

func TestChangeNeedsAQuorumOfEqualApprovals(t *testing.T) {
	c := watched(t, process.Config{})
	next, other := Configuration{Era: 2, Voters: ids(1, 2, 3, 4, 5)}, Configuration{Era: 2, Voters: ids(1, 2, 3)}
	c.approve(next, 1, 2)
	c.approve(other, 3)
	c.tick(4 * turnTicks)
	c.request(2, Withdraw(2))
	c.approve(next, 3)
	for _, id := range c.group {
		c.restart(id)
	}
	c.tick(4 * turnTicks)
	if r := c.replicas[4]; r.era != 1 || r.Status().Last != 0 || len(r.Approvals()) != 2 {
		t.Fatalf("era %d after %d transactions, approvals %v", r.era, r.Status().Last, r.Approvals())
	}
	c.approve(next, 4)
	c.awaitStanding(2, Serving, 2)
	if got := c.followChanges(2); !got.Equal(&next) || len(c.replicas[1].Approvals()) > 0 {
		t.Errorf("%v, approvals %v", &got, c.replicas[1].Approvals())
	}
}

// Earlier releases cannot decode a change or an approval, so none may leave an honest replica unasked.
func TestUnapprovedChangeIsDroppedWithoutBeingRelayed(t *testing.T) {
	c := watched(t, process.Config{}, 4)
	next := &Configuration{Era: 2, Voters: ids(1, 2, 4)}
	change := &Transaction{ID: NewID(4, 1), Upto: c.replicas[1].upto(), Next: next}
	c.filter = func(f *flight) bool {
		switch m := f.msg.(type) {
		case *Status, *signed.Vote, *Stored:
		case *Decision:
			if m.Case != nil {
				t.Errorf("replica %d keeps %v", f.from, m.ID)
			}
		case *Proposal:
		default:
			t.Errorf("replica %d sends a %s", f.from, m.Kind())
		}
		return true
	}
	c.request(1, Withdraw(2))
	c.send(4, &Approval{By: 4, Era: 1, Serial: 1, Next: next}, 1, 2, 3)
	c.send(4, change, 1, 2, 3)
	c.await("it is dropped", func() bool { return c.replicas[1].outcome(change.ID) == dropped })
}

// The change reaches a replica while it waits for another transaction, and its operator withdraws meanwhile.
func TestWithdrawnApprovalEndorsesNothing(t *testing.T) {
	c := watched(t, process.Config{}, 4)
	next := Configuration{Era: 2, Voters: ids(1, 2, 3)}
	c.approve(next, 1)
	c.send(4, setOf(1, "k", 1), 1)
	c.send(4, &Transaction{ID: NewID(4, 2), Upto: c.replicas[1].upto(), Next: &next}, 1)
	c.request(1, Withdraw(2))
	c.filter = func(f *flight) bool {
		if e, ok := f.msg.(*Endorsement); ok && e.ID == NewID(4, 2) {
			t.Errorf("replica %d endorses the change", f.from)
		}
		return true
	}
	if c.send(4, setOf(1, "k", 1), 2, 3); c.replicas[1].outcome(NewID(4, 1)) != done {
		t.Fatal("the other transaction is still in the way")
	}
	c.await("it is dropped", func() bool { return c.replicas[1].outcome(NewID(4, 2)) == dropped })
}

// A member that approved and went down must not make the others hold up all transactions for ever.
func TestApprovalOfASilentMemberExpires(t *testing.T) {
	c := watched(t, process.Config{})
	c.approve(Configuration{Era: 2, Voters: ids(1, 2, 3)}, 1, 2, 3)
	c.down[3] = true
	c.tick(3 * approvalTicks)
	before := c.replicas[1].Status().Last
	if c.tick(8 * turnTicks); c.replicas[1].Status().Last != before || c.replicas[1].era != 1 {
		t.Errorf("%d attempts, and then %d", before, c.replicas[1].Status().Last)
	}
	c.down[3] = false
	c.awaitStanding(4, Retired, 2)
}

func TestChangeOfAFullStore(t *testing.T) {
	c := watched(t, process.Config{})
	for _, r := range c.replicas {
		r.size = maxSize + 1
	}
	c.reconfigure(ids(1, 2, 3), "", 1, 2, 3)
}

func TestPolicyChange(t *testing.T) {
	c := watched(t, process.Config{})
	c.submit(1, "put k old")
	receipt := c.replicas[1].decided[NewID(1, 1)]
	c.filter = func(f *flight) bool { t, ok := f.msg.(*Transaction); return !ok || t.Next != nil || t.ID.Era() > 1 }
	c.answers = nil
	c.submit(2, "put k forbidden")
	c.submit(3, "do add n 1")
	c.reconfigure(ids(1, 2, 3, 4), "members: {a: 1}\npolicies:\n  - keys: k\n    by: [a]\n", 1, 2, 3)
	c.restart(2)
	c.submit(2, "put k again")
	c.submit(1, "put k new")
	c.agree("k", "new")
	if len(c.answers) != 4 || !strings.HasPrefix(c.answers[0], "Invalid") || c.answers[1] != "1@n 2.3.1" ||
		c.answers[2] != c.answers[0] {
		t.Errorf("answers: %q", c.answers)
	}
	first, second := c.replicas[2].Configurations()[0], c.followChanges(2)
	later := c.replicas[2].decided[NewID(1, origin(2)+1)]
	if first.Verify(receipt, allKeys) != nil || second.Verify(later, allKeys) != nil {
		t.Error("a decision does not verify in its era")
	}
	if second.Verify(receipt, allKeys) == nil || first.Verify(later, allKeys) == nil {
		t.Error("a decision verifies in another era")
	}
	if _, err := first.Follow(receipt, allKeys); err == nil {
		t.Error("an ordinary transaction is taken for a change")
	}
}

// load keeps so many additions in flight at each member, delays every message at random, and stops at a condition. It
// returns the ticks that have passed.
func (c *cluster) load(rng *rand.Rand, members []process.ID, until func() bool) (ticks int) {
	const clients, roundsPerTick = 3, 12
	for round := 1; !until() && ticks < 8*turnTicks; round++ {
		for _, id := range members {
			if r := c.replicas[id]; len(r.clients) < clients && !r.removed() {
				c.step(id, process.Input{Kind: process.Submit, Reqs: []process.Request{{Cmd: []byte("do add n 1")}}})
			}
			if round%roundsPerTick == int(id) {
				c.step(id, process.Input{Kind: process.Timeout, Timer: tick})
			}
		}
		due := c.queue
		c.queue = nil
		for _, f := range due {
			if rng.IntN(2) == 0 {
				c.arrive(f)
			} else {
				c.queue = append(c.queue, f)
			}
		}
		if round%roundsPerTick == 0 {
			ticks, c.now = ticks+1, c.now+c.replicas[1].cfg.Heartbeat
		}
	}
	return ticks
}

// Replica 4 does not approve, and its transactions have the lowest numbers. All three others must endorse the change,
// while some transaction is always endorsed by only a part of them. It must succeed in the first turn.
func TestChangeUnderLoad(t *testing.T) {
	for seed := range uint64(12) {
		c, rng := watched(t, process.Config{}), rand.New(rand.NewPCG(seed, 0))
		for i := range 3 * 40 {
			c.submit(process.ID(1+i%3), "do add n 1")
		}
		voters := [][]process.ID{ids(1, 2, 3, 4), ids(1, 2, 3), ids(2, 3, 4)}[seed%3]
		c.approve(Configuration{Era: 2, Voters: voters}, 1, 2, 3)
		if ticks := c.load(rng, c.group, func() bool { return c.replicas[2].era == 2 }); ticks >= turnTicks {
			t.Fatalf("seed %d: era %d after %d ticks", seed, c.replicas[2].era, ticks)
		}
		c.await("all clients are answered", func() bool {
			return !slices.ContainsFunc(c.group, func(id process.ID) bool { return len(c.replicas[id].clients) > 0 })
		})
		c.tick(patience)
		acknowledged := 0
		for _, a := range c.answers {
			if strings.Contains(a, "@n ") {
				acknowledged++
			} else if len(voters) == 4 || !strings.HasPrefix(a, "NotLeader") {
				t.Errorf("seed %d: %s", seed, a)
			}
		}
		for _, id := range voters {
			if got, _ := c.replicas[id].Value("n"); string(got) != fmt.Sprint(acknowledged) {
				t.Errorf("seed %d: replica %d has %s of %d additions", seed, id, got, acknowledged)
			}
		}
	}
}

// Replica 4 completes the quorum of approvals and endorses nothing, so every attempt fails, and holds up the clients.
func TestApprovalOfAByzantineMember(t *testing.T) {
	c, rng := watched(t, process.Config{}, 4), rand.New(rand.NewPCG(1, 0))
	next := Configuration{Era: 2, Voters: ids(1, 2, 3)}
	c.approve(next, 1, 2)
	lie := func() bool {
		for _, id := range ids(1, 2, 3) {
			c.queue = append(c.queue, flight{4, id, &Approval{By: 4, Era: 1, Serial: 1, Next: &next}})
		}
		return false
	}
	attempts := map[ID]bool{}
	c.filter = func(f *flight) bool {
		if t, ok := f.msg.(*Transaction); ok && t.Next != nil {
			attempts[t.ID] = true
		}
		return true
	}
	c.load(rng, ids(1, 2, 3), lie)
	if len(attempts) != 4 || len(c.answers) < 500 || c.replicas[1].era != 1 {
		t.Errorf("%d attempts and %d answers", len(attempts), len(c.answers))
	}
	c.deliver()
	c.approve(next, 3)
	c.awaitStanding(1, Serving, 2)
}

func TestFinished(t *testing.T) {
	c := newCluster(t, 1, process.Config{})
	r, t1 := c.replicas[1], &Transaction{ID: NewID(1, 1), Ops: []Op{{At, "k", []byte("1")}, {Set, "k", nil}}}
	void := &Decision{ID: t1.ID, Case: &Case{Transaction: t1}, Proof: &signed.Certificate{}}
	c.step(1, process.Input{Kind: process.Recover, Msg: void})
	if got := r.Finished(); !slices.Equal(got, []Result{{Decision: void, Void: true}}) {
		t.Errorf("after its record: %+v", got)
	}
	c.step(1, process.Input{Kind: process.Recover, Msg: r.snapshot()})
	if got := r.Finished(); !slices.Equal(got, []Result{{Decision: void, Restored: true}}) {
		t.Errorf("after a snapshot: %+v", got)
	}
	if c.tick(1); len(r.Finished()) > 0 {
		t.Errorf("after a tick: %+v", r.Finished())
	}
}
