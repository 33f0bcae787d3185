package signed

import (
	"slices"

	"althing/process"
)

// Change returns the group that a Members request asks for, and what follows it for the application; or
// why this group cannot become that.
//
// The Outgoing of the request, if it has any, are the voters that it is to change: so a request that
// comes late changes no other group. Replicas that are new have a higher ID than last, which is the highest
// that any had: so nobody can repeat an old change that was undone since. There are no learners.
func (g Group) Change(q *process.Request, last process.ID) (want process.Group, rest []byte, why process.Reason) {
	want, rest, err := process.CutGroup(q.Cmd)
	returns := func(id process.ID) bool { return id <= last && !g.Has(id) }
	switch {
	case err != nil || !want.Valid():
		return want, nil, process.Invalid
	case len(want.Learners) > 0:
		return want, nil, process.Unsupported
	case want.Joint() && !slices.Equal(want.Outgoing, g):
		return want, nil, process.Changing
	case !g.keeps(want.Voters), slices.ContainsFunc(want.Voters, returns):
		return want, nil, process.Invalid
	}
	want.Outgoing = nil
	return want, rest, 0
}

// keeps reports whether so many replicas stay that an honest one of them has the state, whichever quorum
// of this group ended it: for a group of four, three.
func (g Group) keeps(next Group) bool {
	stay := 0
	for _, id := range next {
		if g.Has(id) {
			stay++
		}
	}
	return 2*stay >= len(g)+g.Faults()
}

// change returns a Members request as it is in the log, and whether the group after it is another.
func (g Group) change(q process.Request, last process.ID) (_ process.Request, over bool, why process.Reason) {
	want, rest, why := g.Change(&q, last)
	if why != 0 {
		return q, false, why
	}
	q.Cmd = append(process.AppendGroup(nil, want), rest...)
	return q, !slices.Equal(want.Voters, g), 0
}

// Named returns the group that the operator of a joiner has named; nil if there is none. The joiner counts itself,
// whether it was named or not: f depends on the size of the whole group.
func Named(c *process.Config) Group {
	if c.Known == nil {
		return nil
	}
	group := Group(slices.Clip(c.Known.Voters))
	if !group.Has(c.Self) {
		group = append(group, c.Self)
	}
	return group
}
