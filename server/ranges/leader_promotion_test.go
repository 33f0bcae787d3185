package ranges

import (
	"math/rand/v2"
	"slices"
	"testing"

	"althing/process"
	"althing/server/kv"
	"althing/server/zones"
)

// moving returns the leader's replica of a group whose wanted replicas are all learners.
func moving(leader process.ID, voters []process.ID, wanted ...process.ID) Replica {
	return Replica{ID: leader, RangeState: kv.RangeState{RangeDescriptor: &kv.RangeDescriptor{Wanted: wanted},
		Members: process.Group{Voters: voters, Learners: slices.Clone(wanted)}}}
}

// All replicas move, and the learners catch up in any order.
func TestMoveOfAllReplicasSurvivesEachZone(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		z := zones.Map{1: "a", 2: "b", 3: "c"}
		for i, zone := range r.Perm(4)[:3] {
			z[process.ID(4+i)] = "abcd"[zone : zone+1]
		}
		rep := moving(process.ID(1+r.IntN(3)), members(3), 4, 5, 6)
		g, caughtUp := &rep.Members, members(3)
		replace := func(promoted, replaced process.ID) {
			g.Learners = slices.DeleteFunc(g.Learners, func(id process.ID) bool { return id == promoted })
			g.Voters = slices.DeleteFunc(append(g.Voters, promoted), func(id process.ID) bool { return id == replaced })
		}
		for _, i := range r.Perm(3) {
			for caughtUp = append(caughtUp, rep.Wanted[i]); ; {
				successor := slices.IndexFunc(rep.Wanted, g.Votes)
				promoted, replaced := nextPromotion(z, rep, caughtUp, successor >= 0)
				if promoted == 0 {
					break
				}
				if replaced == rep.ID {
					rep.ID = rep.Wanted[successor]
					continue
				}
				replace(promoted, replaced)
				if zone := z.Fatal(g.Voters); zone != "" {
					t.Fatalf("seed %d: the voters %v depend on zone %s of %v", seed, g.Voters, zone, z)
				}
			}
		}
		if slices.Sort(g.Voters); !slices.Equal(g.Voters, rep.Wanted) {
			t.Fatalf("seed %d: the move ends with %+v", seed, g)
		}
	}
}

func TestOnlyReplicaMoves(t *testing.T) {
	rep := moving(1, members(1), 2)
	promoted, replaced := nextPromotion(zones.Map{1: "a", 2: "a"}, rep, members(2), false)
	if promoted != 2 || replaced != 0 {
		t.Errorf("%d is promoted, and replaces %d", promoted, replaced)
	}
}
