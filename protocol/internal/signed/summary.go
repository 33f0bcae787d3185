package signed

import (
	"cmp"
	"slices"

	"althing/internal/wire"
	"althing/process"
)

// A Summary is what the batches up to slot N lead to: the same at all honest replicas.
type Summary struct {
	N       uint64
	Index   uint64 // of the last entry
	History Digest // of the digests of all batches
	Done    []Mark // ascending by replica

	over bool // the last entry changed the group, and later batches execute to nothing
}

// A Mark says up to which bundle those of a replica are executed. One with a lower number
// that comes later is skipped: its replica gives it a new number.
type Mark struct {
	By           process.ID
	Life, Number uint64
}

func (m Mark) before(o Mark) bool {
	return m.Life < o.Life || m.Life == o.Life && m.Number < o.Number
}

// Mark returns what identifies a bundle.
func (b *Bundle) Mark() Mark { return Mark{By: b.By, Life: b.Life, Number: b.Number} }

// Has reports whether a bundle is executed, or skipped for good.
func (s *Summary) Has(m Mark) bool {
	i, found := s.find(m.By)
	return found && !s.Done[i].before(m)
}

func (s *Summary) find(by process.ID) (int, bool) {
	return slices.BinarySearchFunc(s.Done, by, func(m Mark, id process.ID) int { return cmp.Compare(m.By, id) })
}

// Digest is what a checkpoint certifies.
func (s *Summary) Digest() Digest { return Hash("summary", s.Append(nil)) }

// Append appends the form on the wire.
func (s *Summary) Append(b []byte) []byte {
	b = append(wire.AppendUints(b, s.N, s.Index), s.History[:]...)
	return AppendList(b, s.Done, func(b []byte, m Mark) []byte {
		return wire.AppendUints(b, uint64(m.By), m.Life, m.Number)
	})
}

// An Outcome is what became of a bundle.
type Outcome struct {
	*Bundle
	Index uint64         // of its last entry
	Why   process.Reason // its change of the group was refused; 0: it was not, or there was none
}

// Next returns the summary after a batch of a group, and the entries of the batch. last is the highest ID that
// any replica had. done, if set, is called for each bundle that is executed. Nothing is executed after a change
// of the group.
func (s *Summary) Next(batch []*Bundle, g Group, last process.ID, done func(Outcome)) (Summary, []process.Entry) {
	d := DigestOf(batch)
	t := Summary{N: s.N + 1, Index: s.Index, History: Hash("history", append(s.History[:], d[:]...)),
		Done: slices.Clone(s.Done), over: s.over}
	es := slices.Grow([]process.Entry(nil), Requests(batch))
	for _, b := range batch {
		m := b.Mark()
		if t.over || t.Has(m) {
			continue
		}
		if i, found := t.find(b.By); found {
			t.Done[i] = m
		} else {
			t.Done = slices.Insert(t.Done, i, m)
		}
		o := Outcome{Bundle: b}
		for i := range b.Reqs {
			t.Index++
			q := b.Reqs[i]
			if q.Kind == process.Members {
				if q, t.over, o.Why = g.change(q, last); o.Why != 0 {
					q = process.Request{Kind: process.NoOp}
				}
			}
			es = append(es, process.Entry{Epoch: t.N, Index: t.Index, Req: q, By: b.By})
		}
		if o.Index = t.Index; done != nil {
			done(o)
		}
	}
	return t, es
}
