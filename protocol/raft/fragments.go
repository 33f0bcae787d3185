package raft

import (
	"cmp"
	"slices"
	"sort"

	"althing/oplog"
	"althing/process"
)

// fragments are entries of one log, ascending by index, with gaps. Clones share them, so they never change in place.
type fragments []process.Entry

// collect returns the entries that an outline has, and the committed ones before it. It takes the array of es.
func collect(es []process.Entry, o *oplog.Outline) fragments {
	es = slices.DeleteFunc(es, func(e process.Entry) bool { return e.Index >= o.Base && !o.Has(e.Index, e.Epoch) })
	slices.SortStableFunc(es, func(a, b process.Entry) int { return cmp.Compare(a.Index, b.Index) })
	return slices.Clip(slices.CompactFunc(es, func(a, b process.Entry) bool { return a.Index == b.Index }))
}

// after returns the entries after index prev.
func (f fragments) after(prev uint64) fragments {
	return f[sort.Search(len(f), func(i int) bool { return f[i].Index > prev }):]
}

// run returns the entries that follow prev without a gap.
func (f fragments) run(prev uint64) []process.Entry {
	f = f.after(prev)
	n := sort.Search(len(f), func(i int) bool { return f[i].Index != prev+1+uint64(i) })
	return f[:n:n]
}

// pieces splits the entries at the gaps.
func (f fragments) pieces() (ps []Entries) {
	for len(f) > 0 {
		p := Entries{Prev: f[0].Index - 1}
		p.Entries = f.run(p.Prev)
		ps, f = append(ps, p), f[len(p.Entries):]
	}
	return ps
}
