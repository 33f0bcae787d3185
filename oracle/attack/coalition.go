// Package attack computes what attacks on an oracle cost: to buy the Cheapest coalition of operators or
// sources, to move the price of a Pool or its average, and to bribe a Vote.
//
// Amounts are in one currency that the caller chooses. The results are estimates for people, in floating
// point: do not use them in a replicated state. Each prices one attack, and a cheaper one may exist.
package attack

import (
	"errors"
	"fmt"
	"slices"
)

const (
	// MaxAmount keeps sums and products of amounts finite.
	MaxAmount = 1e30
	// MaxMembers and MaxWeight bound the input of Cheapest; the sum of the weights fits 64 bits.
	MaxMembers, MaxWeight = 256, 1 << 55
	// maxCandidates bounds the time and memory of Cheapest. Weights up to 1000 never reach it.
	maxCandidates = 1 << 18
)

func isAmount(x float64) bool { return x >= 0 && x <= MaxAmount }

// A Member is an operator or a source.
type Member struct {
	Cost   float64 // what it loses by lying, which a bribe must make up for
	Weight uint64
}

// A Coalition is a set of members.
type Coalition struct {
	Members []int // indexes, ascending
	Cost    float64
}

// Half returns the least weight that can move a weighted median beyond all honest values. Exactly half is
// enough for at least one direction, whatever the rule for ties.
func Half(members []Member) uint64 {
	var total uint64
	for _, m := range members {
		total += m.Weight
	}
	return total - total/2
}

// A candidate is a coalition as a list: its last member, and the candidate without that member.
type candidate struct {
	cost   float64
	weight uint64 // counted up to what is needed
	last   int
	rest   *candidate
}

// Cheapest returns the coalition of least cost that has at least the needed weight. This is a knapsack
// problem: the members with the least cost for their weight are not always the answer. Cheapest solves it
// exactly, and keeps after each member only the coalitions that are cheaper than all heavier ones.
func Cheapest(members []Member, needed uint64) (Coalition, error) {
	if len(members) > MaxMembers {
		return Coalition{}, fmt.Errorf("attack: %d members, of %d at most", len(members), MaxMembers)
	}
	best := []*candidate{{}}
	for i, m := range members {
		if !isAmount(m.Cost) || m.Weight > MaxWeight {
			return Coalition{}, fmt.Errorf("attack: member %d needs a cost from 0 to %g and a weight up to 2^55",
				i+1, MaxAmount)
		}
		with := make([]*candidate, len(best))
		for j, c := range best {
			with[j] = &candidate{c.cost + m.Cost, min(needed, c.weight+m.Weight), i, c}
		}
		if best = merge(best, with); len(best) > maxCandidates {
			return Coalition{}, errors.New("attack: too many coalitions to compare; scale the weights to 1000 at most")
		}
	}
	c := best[len(best)-1]
	if c.weight < needed {
		return Coalition{}, fmt.Errorf("attack: all members together have weight %d, less than %d", c.weight, needed)
	}
	found := Coalition{Cost: c.cost}
	for ; c.rest != nil; c = c.rest {
		found.Members = append(found.Members, c.last)
	}
	slices.Reverse(found.Members)
	return found, nil
}

// merge joins two lists that ascend by cost, and drops each candidate that adds no weight.
func merge(a, b []*candidate) (kept []*candidate) {
	for len(a)+len(b) > 0 {
		var c *candidate
		if len(b) == 0 || len(a) > 0 && a[0].cost <= b[0].cost {
			c, a = a[0], a[1:]
		} else {
			c, b = b[0], b[1:]
		}
		if len(kept) == 0 || c.weight > kept[len(kept)-1].weight {
			kept = append(kept, c)
		}
	}
	return kept
}
