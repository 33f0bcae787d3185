package plan

import (
	"slices"
	"time"
)

// A layout is how many replicas of a key each place has.
type layout []int

// layouts returns equally likely layouts of n replicas on a ring that spreads them as evenly as the places allow. The
// places with room take turns to have the replicas that are left over.
func (d *delays) layouts(n int) (all []layout) {
	n = min(n, d.all())
	even := make(layout, len(d.nodes))
	for {
		var open []int
		for j := range d.nodes {
			if even[j] < d.nodes[j] {
				open = append(open, j)
			}
		}
		if n == 0 {
			return []layout{even}
		}
		if n < len(open) {
			for first := range open {
				l := slices.Clone(even)
				for k := range n {
					l[open[(first+k)%len(open)]]++
				}
				all = append(all, l)
			}
			return all
		}
		for _, j := range open {
			even[j]++
		}
		n -= len(open)
	}
}

// overLayouts averages how long a node at place i waits, if it has a replica and if it has none.
func (d *delays) overLayouts(i, n int, owner, other func(layout) time.Duration) time.Duration {
	all, sum := d.layouts(n), 0.
	for _, l := range all {
		owns := float64(l[i]) / float64(d.nodes[i])
		if owns > 0 {
			sum += owns * float64(owner(l))
		}
		if owns < 1 {
			sum += (1 - owns) * float64(other(l))
		}
	}
	return time.Duration(sum / float64(len(all)))
}

// awaits is how long a node at place j waits for k replicas. If it is an owner, it is the first of them.
func (d *delays) awaits(j, k int, l layout, owner bool) time.Duration {
	var terms []term
	for place, n := range l {
		if place == j && owner {
			terms, n = append(terms, term{d.flush, 1}), n-1
		}
		terms = append(terms, term{d.around(j, place) + d.flush, n})
	}
	return least(terms, k)
}

// zonedGet is get for a ring whose zones are the places.
func (d *delays) zonedGet(i, k, n int) time.Duration {
	return d.overLayouts(i, n, func(l layout) time.Duration { return d.awaits(i, k, l, true) },
		func(l layout) time.Duration { return d.awaits(i, k, l, false) })
}

// zonedPut is put for a ring whose zones are the places.
func (d *delays) zonedPut(i, k, n int) time.Duration {
	forwarded := func(l layout) (sum time.Duration) {
		for j, owners := range l {
			if owners > 0 {
				sum += time.Duration(owners) * (d.around(i, j) + d.awaits(j, k, l, true))
			}
		}
		return sum / time.Duration(n)
	}
	return d.overLayouts(i, n, func(l layout) time.Duration { return d.awaits(i, k, l, true) }, forwarded)
}

// zoned reports whether the plan's ring has a zone for each of several regions.
func (p *Plan) zoned() bool { return p.Row == stored && p.request.inhabited() > 1 }
