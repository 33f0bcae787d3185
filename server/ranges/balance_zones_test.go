package ranges

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"althing/process"
	"althing/server/zones"
)

// balanced runs Balance to its end, with leaders that do at once what the directory says. It calls step for each
// change.
func balanced(t *testing.T, d *Directory, s Survey, step func(was, is *Directory)) *Directory {
	t.Helper()
	for range 2000 {
		s.Reports = make(map[uint32]Report)
		for _, r := range d.Groups {
			s.Reports[r.Group] = Report{Group: r.Group, Leader: r.Leader, Epoch: r.Epoch, Settled: true}
		}
		next := Balance(d, &s)
		if next == nil {
			return d
		}
		step(d, next)
		d = next
	}
	t.Fatal("the directory changes for ever")
	return nil
}

// largestShare returns the most members that one zone has among some.
func largestShare(z zones.Map, nodes []process.ID) (most int) {
	for _, id := range nodes {
		most = max(most, 1+z.Neighbors(id, nodes))
	}
	return most
}

// leastShare returns the smallest largestShare of any n members, by trying all.
func leastShare(z zones.Map, all []process.ID, n int) int {
	least := n
	for mask := range 1 << len(all) {
		var nodes []process.ID
		for i, id := range all {
			if mask>>i&1 == 1 {
				nodes = append(nodes, id)
			}
		}
		if len(nodes) == n {
			least = min(least, largestShare(z, nodes))
		}
	}
	return least
}

// Zones are uneven, some members have no label, and the labels come before or after the first placement.
func TestPlacementIsAsSpreadAsPossible(t *testing.T) {
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 0))
		n := 6 + r.IntN(4)
		d := founded(t, 1+r.IntN(12), n)
		d.Copies = 3 + 2*r.IntN(2)
		s := Survey{Members: members(n), Healthy: members(n)}
		if r.IntN(2) == 0 {
			d = balanced(t, d, s, func(_, _ *Directory) {})
		}
		s.Zones, s.Priorities = make(zones.Map), make(zones.Priorities)
		for _, id := range s.Members {
			if s.Priorities[id] = zones.Priority(r.IntN(3) - 1); r.IntN(8) > 0 {
				s.Zones[id] = fmt.Sprint(r.IntN(2 + int(seed%3)))
			}
		}
		check := func(d *Directory, eligible []process.ID) {
			least := leastShare(s.Zones, eligible, d.Copies)
			for _, g := range d.Groups {
				if len(g.Replicas) != d.Copies || largestShare(s.Zones, g.Nodes()) != least ||
					s.Priorities.Successor(g.Leader, g.Nodes()) != 0 {
					t.Fatalf("seed %d: group %d is on %v, led by %d, with %v and %v", seed, g.Group, g.Nodes(),
						g.Leader, s.Zones, s.Priorities)
				}
			}
		}
		d = balanced(t, d, s, func(was, is *Directory) {
			for i, g := range is.Groups {
				if old := was.Groups[i].Nodes(); largestShare(s.Zones, g.Nodes()) > largestShare(s.Zones, old) {
					t.Fatalf("seed %d: group %d moves from %v to %v, with %v", seed, g.Group, old, g.Nodes(), s.Zones)
				}
			}
		})
		check(d, s.Members)
		d = d.Clone()
		d.Drain(1, true)
		least := leastShare(s.Zones, s.Members[1:], d.Copies)
		check(balanced(t, d, s, func(_, is *Directory) {
			for _, g := range is.Groups {
				if largestShare(s.Zones, g.Nodes()) > least {
					t.Fatalf("seed %d: a drain puts group %d on %v, with %v", seed, g.Group, g.Nodes(), s.Zones)
				}
			}
		}), s.Members[1:])
	}
}

func TestFirstPlacementNeedsNoMoves(t *testing.T) {
	s := Survey{Members: members(9), Healthy: members(9), Zones: make(zones.Map)}
	for _, id := range s.Members {
		s.Zones[id] = fmt.Sprint((id - 1) / 3)
	}
	d := balanced(t, founded(t, 8, 9), s, func(_, _ *Directory) {})
	for _, id := range s.Members {
		if d.Holds(id) != 3 {
			t.Errorf("member %d holds %d replicas", id, d.Holds(id))
		}
	}
	for _, g := range d.Groups {
		if s.Zones.Fatal(g.Nodes()) != "" || g.Epoch != 2 {
			t.Errorf("group %d is on %v after %d changes", g.Group, g.Nodes(), g.Epoch-1)
		}
	}
}

func TestNothingMovesWhileAZoneIsDown(t *testing.T) {
	s := Survey{Members: members(6), Healthy: members(6),
		Zones: zones.Map{1: "a", 2: "a", 3: "b", 4: "b", 5: "c", 6: "c"}}
	d := balanced(t, founded(t, 7, 6), s, func(_, _ *Directory) {})
	s.Healthy = members(4)
	for i, g := range balanced(t, d, s, func(_, _ *Directory) {}).Groups {
		if !slices.Equal(g.Replicas, d.Groups[i].Replicas) {
			t.Errorf("group %d has moved to %v", g.Group, g.Nodes())
		}
	}
}

func TestCheckSpread(t *testing.T) {
	d, z := founded(t, 1, 4), zones.Map{1: "a", 2: "a", 3: "b", 4: "c"}
	if d.CheckSpread([]process.ID{1, 2, 3}, members(4), z) == nil {
		t.Error("two of three replicas may be in one zone")
	}
	for _, nodes := range [][]process.ID{{1, 3, 4}, {1}, nil} {
		if err := d.CheckSpread(nodes, members(4), z); err != nil {
			t.Errorf("%v: %v", nodes, err)
		}
	}
	d.Drain(4, true)
	if err := d.CheckSpread([]process.ID{1, 2, 3}, members(4), z); err != nil {
		t.Errorf("with only two zones left: %v", err)
	}
}

func TestEvacuationKeepsTheSpread(t *testing.T) {
	s := Survey{Members: members(4), Healthy: members(3), Zones: zones.Map{1: "a", 2: "b", 3: "c", 4: "b"}}
	d := balanced(t, founded(t, 1, 3), s, func(_, _ *Directory) {})
	s.Healthy, s.Full = []process.ID{3, 4}, members(2)
	for _, g := range balanced(t, d, s, func(_, _ *Directory) {}).Groups {
		if nodes := slices.Sorted(slices.Values(g.Nodes())); !slices.Equal(nodes, []process.ID{1, 3, 4}) {
			t.Errorf("group %d is on %v", g.Group, nodes)
		}
	}
}

// Where some zone must have a majority of each group, it is the largest, so that the others can be lost.
func TestMajorityGoesToTheLargestZone(t *testing.T) {
	for letters, copies := range map[string]int{"aaabb": 3, "bbaaa": 3, "babaaba": 5, "cbbaaa": 4} {
		for _, late := range []bool{false, true} {
			n := len(letters)
			d, s := founded(t, 9, n), Survey{Members: members(n), Healthy: members(n)}
			if d.Copies = copies; late {
				d = balanced(t, d, s, func(_, _ *Directory) {})
			}
			s.Zones = make(zones.Map)
			for i, zone := range letters {
				s.Zones[process.ID(i+1)] = string(zone)
			}
			for _, g := range balanced(t, d, s, func(_, _ *Directory) {}).Groups {
				if s.Zones.Fatal(g.Nodes()) != "a" {
					t.Errorf("%s, labelled late: %t: group %d is on %v", letters, late, g.Group, g.Nodes())
				}
			}
		}
	}
}

func TestCheckSpreadOverTwoZones(t *testing.T) {
	d, z := founded(t, 1, 5), zones.Map{1: "b", 2: "b", 3: "a", 4: "a", 5: "a"}
	if d.CheckSpread([]process.ID{1, 2, 3}, members(5), z) == nil {
		t.Error("a majority may be in the smaller zone")
	}
	for _, nodes := range [][]process.ID{{1, 3, 4}, {1}, {1, 2}, {1, 2, 3, 4}} {
		if err := d.CheckSpread(nodes, members(5), z); err != nil {
			t.Errorf("%v: %v", nodes, err)
		}
	}
}
