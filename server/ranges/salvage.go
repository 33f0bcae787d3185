package ranges

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
)

// This file decides what a member that continues alone makes of its replicas. They need not agree with each other or
// with the directory, because each may lag by any number of splits and moves.

// revisionGap is how far the sequencer of a forced new cluster starts above all revisions that the member knows. The
// lost members may have handed out more: at 10,000 writes per second, this covers a lag of more than a day.
const revisionGap = 1_000_000_000

// Survive implements process.Survivor.
func (r *replica) Survive(out *process.Output) {
	first := len(out.Effects)
	r.Process.(process.Survivor).Survive(out)
	r.translate(out, first)
}

// Missing returns the keys that none of the spans has, as maximal spans in order.
func Missing(have []kv.Span) (missing []kv.Span) {
	have = slices.DeleteFunc(slices.Clone(have), kv.Span.Empty)
	slices.SortFunc(have, func(a, b kv.Span) int { return bytes.Compare(a.First, b.First) })
	var next []byte
	for _, s := range have {
		if gap := (kv.Span{First: next, End: s.First}); !gap.Empty() {
			missing = append(missing, gap)
		}
		if s.Open {
			return missing
		}
		if bytes.Compare(s.End, next) > 0 {
			next = s.End
		}
	}
	return append(missing, kv.Span{First: next, Open: true})
}

// SalvageRevision returns a revision from which a forced new cluster continues. highest is that of the member's stores,
// and earliest a time since 1970 that has passed.
func (d *Directory) SalvageRevision(highest int64, earliest time.Duration) int64 {
	if d.Clock {
		return max(highest, (earliest.Microseconds()+d.ClockOffset)*clockStep-1)
	}
	return highest + revisionGap
}

// Salvage returns the next directory, in which one member has the only replica of every group. For each of its Groups,
// sources has the index of the store in have that has its keys, or -1 if it starts empty.
//
// The ranges begin wherever the directory or a store knows of a boundary. The keys of each come from the newest store
// that has them: every split raises the epoch, so a store with a higher one has seen all that the others have.
func (d *Directory) Salvage(self process.ID, have []kv.RangeState) (next *Directory, sources []int) {
	var firsts [][]byte
	numbers, epoch := make(map[string]uint32), uint64(0) // A group keeps its first key for life.
	note := func(group uint32, s kv.Span, e uint64) {
		if epoch = max(epoch, e); s.Empty() {
			return
		}
		if firsts, numbers[string(s.First)] = append(firsts, s.First), group; !s.Open {
			firsts = append(firsts, s.End)
		}
	}
	for _, s := range have {
		note(s.Group, s.Span, s.Epoch)
	}
	for _, r := range d.Groups {
		note(r.Group, r.Span, r.Epoch)
	}
	slices.SortFunc(firsts, bytes.Compare)
	firsts = slices.CompactFunc(firsts, bytes.Equal)

	next, sources = d.Clone(), []int{-1}
	only := []process.ID{self}
	r := Range{Group: SequencerGroup, Epoch: epoch + 1, Replicas: only, Used: only, Leader: self}
	next.Groups, next.Draining, next.Compacted = []Range{r}, nil, 0
	for i, first := range firsts {
		if r.Group, r.Span = numbers[string(first)], (kv.Span{First: first, Open: true}); i+1 < len(firsts) {
			r.Span.End, r.Span.Open = firsts[i+1], false
		}
		next.Groups, sources = append(next.Groups, r), append(sources, newest(have, r.Span))
	}
	renumber(next.WithKeys())
	return next, sources
}

// newest returns the index of the newest store that covers a span, or -1.
func newest(have []kv.RangeState, span kv.Span) int {
	best := -1
	for i, s := range have {
		if s.Span.Covers(span) &&
			(best < 0 || cmp.Or(cmp.Compare(s.Epoch, have[best].Epoch), cmp.Compare(s.Index, have[best].Index)) > 0) {
			best = i
		}
	}
	return best
}

// renumber makes the numbers of the ranges consecutive, which splits rely on. It keeps those that fit.
func renumber(rs []Range) {
	const first = SequencerGroup + 1
	taken := make([]bool, len(rs))
	var unnumbered []*Range
	for i := range rs {
		if at := int(rs[i].Group) - first; at >= 0 && at < len(rs) && !taken[at] {
			taken[at] = true
		} else {
			unnumbered = append(unnumbered, &rs[i])
		}
	}
	for _, r := range unnumbered {
		at := slices.Index(taken, false)
		r.Group, taken[at] = first+uint32(at), true
	}
}
