package dynamo

import (
	"iter"
	"slices"

	"althing/process"
)

// An audit is what a node learns of its disk before it starts. See process.Rebuilder.
type audit struct {
	done  bool   // the records were compared with the log
	gap   bool   // saves after the last State are missing
	nonce uint64 // of that gap
}

// Gap implements process.Rebuilder.
func (r *Replica) Gap(nonce uint64) { r.audit.gap, r.audit.nonce = true, nonce }

// Audit implements process.Rebuilder. A place is intact if its records add up to the hash tree and the counts that the
// log has. Any other place forgets what it had seen, because its peers would take each missing version for a deleted
// one. Its records stay: each has versions that were written, and a past that was true, so merging it is safe.
func (r *Replica) Audit(records iter.Seq[process.Record]) {
	r.audit.done = true
	found := map[place]*holding{}
	for x := range records {
		k, err := parseKey(recorded(x.Key), r.partitions)
		if err != nil {
			continue // It belongs to the host.
		}
		if found[k.place] == nil {
			found[k.place] = &holding{place: k.place}
			r.holding(k.place)
		}
		found[k.place].recount(&k, parseEntry(x.Value))
	}
	for i := range r.places {
		h := &r.places[i]
		actual := found[h.place]
		if actual == nil {
			actual = &holding{place: h.place}
		}
		if !h.matches(actual) {
			r.rebuild.lostHints += max(0, h.hints-actual.hints)
			actual.damaged, actual.dropped = true, h.dropped.Union(&h.seen)
			*h = *actual
		}
	}
}

// recount adds a record to a holding that is computed from the records alone.
func (h *holding) recount(k *key, e entry) {
	h.mix(k.leaf, digest(k.name, e.Versions))
	h.hints += e.hints
	h.empty += e.empty
	if len(e.owed) > 0 {
		return
	}
	// A former owner hands a place off only while it has seen something there. These versions are present.
	for _, d := range e.dots() {
		h.note(d, true)
	}
}

// matches reports whether two holdings describe the same records.
func (h *holding) matches(o *holding) bool {
	a, b := h.saved(), o.saved()
	return slices.Equal(a.Tree, b.Tree) && a.Hints == b.Hints && a.Empty == b.Empty
}

// lifeStride spreads consecutive nonces over the lower 16 bits of a life. It is 2^16 divided by the golden ratio.
const lifeStride = 40503

// lifeAfterGap returns an incarnation for a node whose log may have had later ones than it shows. Counting on could
// repeat one of these, and peers would discard the new writes as known. So both halves of the number are drawn anew.
func lifeAfterGap(nonce uint64) uint64 {
	return (1+nonce%MaxSalt)<<16 | uint64(uint16(nonce*lifeStride))
}

// concludeAudit begins a rebuild if the audit calls for one. Its State must be the first save of this start: once that
// is durable, the log agrees with the records again.
func (r *Replica) concludeAudit(out *process.Output) {
	a := r.audit
	if r.audit = (audit{}); !a.done {
		return
	}
	if a.gap {
		r.life = lifeAfterGap(a.nonce)
		r.rebuild.all = true
	}
	r.rebuild.active = r.rebuild.all || slices.ContainsFunc(r.places, func(h holding) bool { return h.damaged })
	r.since = 0
	out.Checkpoint(r.state())
}
