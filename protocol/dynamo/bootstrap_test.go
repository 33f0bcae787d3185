package dynamo

import (
	"slices"
	"strings"
	"testing"

	"althing/process"
	"althing/world"
)

func walk(members ...process.ID) []process.ID { return newRing(1, members)[0] }

// newOwner returns an ID above a bound that would precede all members in the preference list of a single partition.
func newOwner(members []process.ID, above process.ID) process.ID {
	for id := above + 1; ; id++ {
		if walk(append(slices.Clone(members), id)...)[0] == id {
			return id
		}
	}
}

// missedWrite returns a cluster in which node 1 missed the second element of a set, and node 4 has just replaced
// node 3. So only node 2 has that acknowledged write, and it is down.
func missedWrite(t *testing.T) *cluster {
	c := onePlace(t, 3)
	c.want(2, "add,pw=all @set/k x", "")
	c.split(1)
	c.want(2, "add,pw=quorum @set/k y", "")
	c.do(c.w.Crash(3, 0))
	c.do(c.w.Crash(2, 0))
	c.do(c.w.Heal())
	c.members(1, 2, 4)
	c.tick(2 * downTicks)
	return c
}

// TestBootstrappingOwnerIsNoQuorum: an old owner and a new one need not overlap a quorum of the earlier ring, so they
// form none until the new one has its keys. That holds across its restarts.
func TestBootstrappingOwnerIsNoQuorum(t *testing.T) {
	c := missedWrite(t)
	for range 2 {
		for _, at := range []process.ID{1, 4} {
			for _, cmd := range []string{"get,pr=2 @set/k", "rem,r=2,pw=2 @set/k y", "put,pw=2 other x"} {
				if _, got := c.ask(at, cmd); !strings.Contains(got, "a new owner") {
					t.Errorf("%s at %d: %q", cmd, at, got)
				}
			}
			c.want(at, "get @set/k", `"x"`)
		}
		c.do(c.w.Crash(4, 0))
		c.do(c.w.Restart(4))
		c.tick(downTicks + 1)
	}
	c.do(c.w.Restart(2))
	c.tick(10)
	c.do(c.w.Crash(2, 0))
	c.do(c.w.Crash(4, 0))
	c.do(c.w.Restart(4))
	c.want(4, "get,pr=2 @set/k", `"x" "y"`)
	c.want(4, "put,pw=2 other x", "")
}

// TestTwoNewOwners: overlapping changes can give a key two new owners. A read then also asks the former owner, which
// alone has what the remaining old owner missed.
func TestTwoNewOwners(t *testing.T) {
	old := walk(1, 2, 3, 4)
	stays, lost, former := old[0], old[1], old[2]
	members := []process.ID{stays, former, old[3]}
	added := newOwner(members, 4)
	members = append(members, added, newOwner(members, added))
	if owners := walk(members...)[:Copies]; slices.Contains(owners, former) || !slices.Contains(owners, stays) {
		t.Fatalf("the owners %v do not fit the test", owners)
	}
	b := &busy{cluster: onePlace(t, 4)}
	b.want(former, "put,pw=all k old", "")
	b.begin(former, "put,pw=2 k new")
	b.move(func(f world.Flight) bool { return f.To == stays })
	for _, f := range b.w.Flights() {
		b.do(b.w.Drop(f.ID))
	}
	b.do(b.w.Crash(lost, 0))
	b.members(members...)
	b.still()
	b.want(former, "get,pr=2 k", `"new"`)
	b.want(added, "put,pw=2 k newer", "")
}

// TestPartialValueOfNewOwners: new owners have only the changes since they joined, which must not pass for the value.
func TestPartialValueOfNewOwners(t *testing.T) {
	b := &busy{cluster: onePlace(t, 1)}
	b.want(1, "inc @counter/k 100", "")
	b.members(1, 2, 3)
	b.still()
	b.want(2, "inc,pw=2 @counter/k 1", "")
	b.begin(2, "get,pr=2 @counter/k")
	b.move(func(f world.Flight) bool { return f.From == 1 })
	if _, got := b.answer(); got != `"101"` {
		t.Errorf("got %s", got)
	}
}

// TestBootstrapSurvivesACrashOfTheSender: a member that restarts still reports what a new owner lacks.
func TestBootstrapSurvivesACrashOfTheSender(t *testing.T) {
	c := newCluster(t, 1)
	c.putAll("one")
	c.members(1, 2)
	c.still()
	c.do(c.w.Crash(1, 0))
	c.do(c.w.Restart(1))
	c.do(c.w.Timeout(2, tick))
	c.still()
	if c.total(sending) == 0 || c.total(awaited) == 0 {
		t.Errorf("%d places are to be sent, and %d members are awaited", c.total(sending), c.total(awaited))
	}
	c.tick(5)
	if c.total(sending)+c.total(awaited) > 0 || !c.w.Converged([]process.ID{1, 2}) {
		t.Error("the bootstrap does not end")
	}
}

func awaited(r Report) int { return r.Awaited }
