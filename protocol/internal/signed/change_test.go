package signed

import (
	"slices"
	"testing"

	"althing/process"
)

func TestChange(t *testing.T) {
	four := Group{1, 2, 3, 4}
	for _, c := range []struct {
		name string
		from Group
		want process.Group
		last process.ID
		why  process.Reason
	}{
		{"a member is added", four, process.Group{Voters: []process.ID{1, 2, 3, 4, 5}}, 4, 0},
		{"one takes the place of another", four, process.Group{Voters: []process.ID{1, 2, 3, 5}}, 4, 0},
		{"a member leaves", four, process.Group{Voters: []process.ID{2, 3, 4}, Outgoing: four}, 4, 0},
		{"a group of one grows", Group{1}, process.Group{Voters: []process.ID{1, 2}}, 1, 0},
		{"a group of two shrinks", Group{1, 2}, process.Group{Voters: []process.ID{2}}, 2, 0},
		{"too few stay", four, process.Group{Voters: []process.ID{1, 2, 5, 6}}, 4, process.Invalid},
		{"nobody stays", Group{1}, process.Group{Voters: []process.ID{2}}, 1, process.Invalid},
		{"one comes back", four, process.Group{Voters: []process.ID{1, 2, 3, 4, 5}}, 5, process.Invalid},
		{"it was made for another group", four,
			process.Group{Voters: []process.ID{1, 2, 3}, Outgoing: []process.ID{1, 2, 3, 4, 5}}, 5, process.Changing},
		{"a learner", four, process.Group{Voters: four, Learners: []process.ID{5}}, 4, process.Unsupported},
		{"nobody", four, process.Group{}, 4, process.Invalid},
	} {
		q := process.Request{Kind: process.Members, Seq: 7, Cmd: append(process.AppendGroup(nil, c.want), "rest"...)}
		g, rest, why := c.from.Change(&q, c.last)
		if why != c.why {
			t.Errorf("%s: refused as %v, want %v", c.name, why, c.why)
		}
		if why == 0 && (!slices.Equal(g.Voters, c.want.Voters) || g.Joint() || string(rest) != "rest") {
			t.Errorf("%s: %v, and %q", c.name, g, rest)
		}
	}
}

// Whatever quorum ended a group, f+1 of those that stay were in it: so one is honest and has the state.
func TestWhoStaysHasTheState(t *testing.T) {
	for n := 1; n <= 13; n++ {
		var g Group
		for id := range n {
			g = append(g, process.ID(id+1))
		}
		for stay := range n + 1 {
			least := g.Quorum() + stay - n // of a quorum, that stay
			if g.keeps(g[:stay]) != (least > g.Faults()) {
				t.Errorf("of %d replicas %d may stay: %v, but at least %d of them have the state", n, stay,
					g.keeps(g[:stay]), least)
			}
		}
	}
}

// What follows a change in the same batch, and later, is executed in the next group.
func TestNothingIsExecutedAfterAChange(t *testing.T) {
	g := Group{1, 2, 3, 4}
	bundle := func(number uint64, q process.Request) *Bundle {
		return &Bundle{By: 1, Life: 1, Number: number, Reqs: []process.Request{q}}
	}
	change := process.Request{Kind: process.Members, Cmd: process.AppendGroup(nil, process.Group{Voters: g[1:]})}
	batch := []*Bundle{bundle(1, process.Request{Cmd: []byte("a")}), bundle(2, change), bundle(3, process.Request{})}
	var s Summary
	s, es := s.Next(batch, g, 4, nil)
	if len(es) != 2 || !s.over || s.Has(batch[2].Mark()) {
		t.Fatalf("%d entries, over: %v", len(es), s.over)
	}
	if s, es = s.Next(batch[2:], g, 4, nil); len(es) != 0 || s.N != 2 || s.Index != 2 || s.Has(batch[2].Mark()) {
		t.Errorf("%d entries after the change, and %+v", len(es), s)
	}
	// One that is refused leaves an empty entry, and the group goes on.
	refused := bundle(1, process.Request{Kind: process.Members, Cmd: process.AppendGroup(nil, process.Group{})})
	var why process.Reason
	s, es = (&Summary{}).Next([]*Bundle{refused, batch[2]}, g, 4, func(o Outcome) { why = max(why, o.Why) })
	if len(es) != 2 || s.over || es[0].Req.Kind != process.NoOp || why != process.Invalid {
		t.Errorf("%+v, over: %v, refused as %v", es, s.over, why)
	}
}
