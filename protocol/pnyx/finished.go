package pnyx

import (
	"cmp"
	"slices"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// A line has the numbers of one submitter that are finished. It stays small: of the others only a window is accepted.
type line struct {
	by      process.ID
	upto    uint64   // it and all lower ones are finished
	beyond  []uint64 // those after upto, ascending
	dropped []uint64 // those known to be dropped, ascending, and not before since
	since   uint64   // what became of lower numbers is forgotten: they are only known to be finished
	next    uint64   // since after the next stable image
}

// An outcome is what became of a transaction.
type outcome byte

const (
	unfinished outcome = iota
	done
	dropped
	forgotten
)

func (l *line) outcome(number uint64) outcome {
	_, beyond := slices.BinarySearch(l.beyond, number)
	_, drop := slices.BinarySearch(l.dropped, number)
	switch {
	case number > l.upto && !beyond:
		return unfinished
	case drop:
		return dropped
	case number < l.since:
		return forgotten
	}
	return done
}

func (l *line) finish(number uint64, drop bool) {
	if i, found := slices.BinarySearch(l.beyond, number); !found && number > l.upto {
		l.beyond = slices.Insert(slices.Clone(l.beyond), i, number)
	}
	l.close()
	if i, found := slices.BinarySearch(l.dropped, number); drop && !found {
		l.dropped = slices.Insert(slices.Clone(l.dropped), i, number)
	}
}

// close moves upto over the numbers that follow it without a gap.
func (l *line) close() {
	for len(l.beyond) > 0 && l.beyond[0] <= l.upto+1 {
		l.upto = max(l.upto, l.beyond[0])
		l.beyond = l.beyond[1:]
	}
}

// pass notes that all numbers up to one are finished; what became of those that were not is forgotten.
func (l *line) pass(number uint64) {
	if number > l.upto {
		l.upto = number
		l.close()
		l.forget(number + 1)
	}
}

// appendKept appends the IDs after a number that are finished and not dropped.
func (l *line) appendKept(ids []ID, after uint64) []ID {
	last := l.upto
	if len(l.beyond) > 0 {
		last = l.beyond[len(l.beyond)-1]
	}
	for number := after + 1; number <= last; number++ {
		if o := l.outcome(number); o != unfinished && o != dropped {
			ids = append(ids, NewID(l.by, number))
		}
	}
	return ids
}

// forget forgets what became of the numbers before one.
func (l *line) forget(since uint64) {
	if since > l.since {
		l.since = since
		i, _ := slices.BinarySearch(l.dropped, since)
		l.dropped = slices.Clone(l.dropped[i:])
	}
}

func (l line) append(b []byte) []byte {
	b = appendUints(appendUints(wire.AppendUints(b, uint64(l.by), l.upto), l.beyond), l.dropped)
	return wire.AppendUints(b, l.since, l.next)
}

func (d *decoder) line() line {
	return line{by: d.ID(), upto: d.Uint(), beyond: d.uints(), dropped: d.uints(), since: d.Uint(),
		next: d.Uint()}
}

func (d *decoder) uints() []uint64 { return signed.List(d.Decoder, d.Uint) }

func appendUints(b []byte, vs []uint64) []byte {
	return wire.AppendUints(wire.AppendUints(b, uint64(len(vs))), vs...)
}

func (d *decoder) ids() []ID { return signed.List(d.Decoder, func() ID { return ID(d.Uint()) }) }

func appendIDs(b []byte, ids []ID) []byte {
	return signed.AppendList(b, ids, func(b []byte, id ID) []byte { return wire.AppendUints(b, uint64(id)) })
}

// line returns that of a submitter.
func (r *Replica) line(by process.ID) *line {
	i, found := slices.BinarySearchFunc(r.lines, by, func(l line, by process.ID) int { return cmp.Compare(l.by, by) })
	if !found {
		r.lines = slices.Insert(r.lines, i, line{by: by, upto: origin(max(r.era, 1))})
	}
	return &r.lines[i]
}

// outcome returns what became of a transaction here.
func (r *Replica) outcome(id ID) outcome {
	if id.Era() < r.era {
		return forgotten
	}
	for i := range r.lines {
		if r.lines[i].by == id.By() {
			return r.lines[i].outcome(id.Number())
		}
	}
	return unfinished
}

// upto returns for each replica of the group the last transaction up to which all are finished here.
func (r *Replica) upto() []ID {
	all := make([]ID, len(r.group))
	for i, by := range r.group {
		all[i] = NewID(by, r.line(by).upto)
	}
	return all
}
