package oplog

import (
	"slices"
	"sort"

	"althing/internal/wire"
	"althing/process"
)

// An Outline identifies the entries of a log by index and epoch, without their contents. It is immutable.
type Outline struct {
	Base, BaseEpoch uint64
	Runs            []Run     // ascending
	Groups          []GroupAt // the one in force at Base, then one for each Members entry
}

// A Run is the entries of one epoch: those after the previous Run, up to Last.
type Run struct{ Epoch, Last uint64 }

// Outline returns the outline of the log. Its cost grows with the number of epochs, not of entries.
func (l *Log) Outline() Outline {
	o := Outline{Base: l.base, BaseEpoch: l.baseEpoch, Groups: slices.Clip(l.groups)}
	for es := l.entries; len(es) > 0; {
		epoch, n := es[0].Epoch, len(es)
		if es[n-1].Epoch > epoch { // Usually there is one epoch, and the search would only miss the cache.
			n = sort.Search(n, func(i int) bool { return es[i].Epoch > epoch })
		}
		o.Runs = append(o.Runs, Run{epoch, es[n-1].Index})
		es = es[n:]
	}
	return o
}

// Last returns the index of the last entry, or Base if there is none.
func (o *Outline) Last() uint64 {
	if n := len(o.Runs); n > 0 {
		return o.Runs[n-1].Last
	}
	return o.Base
}

// EpochAt returns the epoch of entry i, or 0 if i is not in [Base, Last].
func (o *Outline) EpochAt(i uint64) uint64 {
	switch {
	case i < o.Base || i > o.Last():
		return 0
	case i == o.Base:
		return o.BaseEpoch
	}
	return o.Runs[sort.Search(len(o.Runs), func(k int) bool { return o.Runs[k].Last >= i })].Epoch
}

// Has reports whether entry i is in [Base, Last], with that epoch.
func (o *Outline) Has(i, epoch uint64) bool {
	return i >= o.Base && i <= o.Last() && o.EpochAt(i) == epoch
}

// Group returns the latest group.
func (o *Outline) Group() *process.Group { return &o.Groups[len(o.Groups)-1].Group }

// Merge returns the outline after the log has taken es, which are consecutive and begin at Last+1 or earlier. The first
// of them after Base that the log lacks replaces everything from its index on.
func (o *Outline) Merge(es []process.Entry) Outline {
	for len(es) > 0 && (es[0].Index <= o.Base || o.Has(es[0].Index, es[0].Epoch)) {
		es = es[1:]
	}
	if len(es) == 0 {
		return *o
	}
	m := o.upTo(es[0].Index - 1)
	for i := range es {
		e := &es[i]
		if n := len(m.Runs); n > 0 && m.Runs[n-1].Epoch == e.Epoch {
			m.Runs[n-1].Last = e.Index
		} else {
			m.Runs = append(m.Runs, Run{e.Epoch, e.Index})
		}
		m.Groups = withGroup(m.Groups, e)
	}
	return m
}

// upTo returns a copy without the entries after i, which is in [Base, Last].
func (o *Outline) upTo(i uint64) Outline {
	c := Outline{Base: o.Base, BaseEpoch: o.BaseEpoch, Groups: groupsUpTo(o.Groups, i)}
	for _, r := range o.Runs {
		if c.Last() < i {
			c.Runs = append(c.Runs, Run{r.Epoch, min(r.Last, i)})
		}
	}
	return c
}

// AppendOutline appends o.
func AppendOutline(b []byte, o *Outline) []byte {
	b = wire.AppendUints(b, o.Base, o.BaseEpoch, uint64(len(o.Runs)))
	for _, r := range o.Runs {
		b = wire.AppendUints(b, r.Epoch, r.Last)
	}
	b = wire.AppendUints(b, uint64(len(o.Groups)))
	for _, g := range o.Groups {
		b = process.AppendGroup(wire.AppendUints(b, g.Index), g.Group)
	}
	return b
}

// Outline reads what AppendOutline wrote.
func (d *Decoder) Outline() Outline {
	o := Outline{Base: d.Uint(), BaseEpoch: d.Uint()}
	for range d.Count(2) {
		r := Run{d.Uint(), d.Uint()}
		d.Require(r.Last > o.Last())
		o.Runs = append(o.Runs, r)
	}
	for range d.Count(2) {
		o.Groups = append(o.Groups, GroupAt{d.Uint(), d.Group()})
	}
	d.Require(len(o.Groups) > 0)
	return o
}
