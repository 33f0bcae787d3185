package wal

import (
	"fmt"
	"hash/fnv"
	"maps"
	"math"
	"slices"
)

// unknownEndJump is added to the sequence number and the LSN when the end of the log is lost. It exceeds what a segment
// can hold, so no number is used twice, and peers do not take the log for an older copy.
const unknownEndJump = 1 << 32

// A hole is a sequence of batches that may have been durable, and are unreadable.
type hole struct {
	CorruptError        // Seq is the first of them.
	to           uint64 // the batch after them
}

// A Loss says that a group may have had records in unreadable batches. Open reports it each time, until the group has a
// durable checkpoint or is dropped.
type Loss struct {
	// ID is derived from the log and its holes. It is not 0, and is the same for all groups.
	ID uint64
	// Err describes the first such batch.
	Err *CorruptError
	// Summary is the group's latest one that survived, with its latest announced Promise. It is nil if there is none.
	Summary []byte
	// Unbounded says that records after Summary may be lost too.
	Unbounded bool
	// Records are the readable records up to Summary, or all if there is none. Later are those that follow Summary
	// without a gap. Open fills both before it calls Options.Recovered.
	Records, Later [][]byte
	// Intact is how many of Records precede the first unreadable batch.
	Intact int

	summarized uint64 // the last batch that Summary covers
	gap        uint64 // the first unreadable batch after that
}

func (l *Loss) add(seq uint64, rec []byte) {
	if seq <= l.summarized {
		l.Records = append(l.Records, slices.Clone(rec))
		if seq < l.Err.Seq {
			l.Intact++
		}
	} else if seq < l.gap {
		l.Later = append(l.Later, slices.Clone(rec))
	}
}

// findMissingEnds compares the scanned batches with the identifiers, and adds the holes before the first batch and
// after the last. It drops the holes that no group needs.
func (r *scanner) findMissingEnds(boot uint64) {
	if r.ids.outdated(r.segs, r.lastSeq) {
		r.ids = identifiers{}
	}
	all := r.ids.all()
	for _, id := range all {
		r.floor = max(r.floor, id.floor)
	}
	r.floor = max(r.floor, 1)
	if len(r.segs) > 0 && r.floor < r.segs[0].first {
		first := &r.segs[0]
		r.holes = slices.Insert(r.holes, 0,
			hole{CorruptError{first.name, 0, r.floor, "the files before this one are missing"}, first.first})
	}
	file, offset := r.activeSegment()
	if len(all) > 0 && all[0].seq+1 >= r.next {
		id := all[0]
		if id.seq >= r.next {
			r.skip(id.seq+1, file, offset, fmt.Sprintf(
				"the batch is damaged or its file is missing, for batch %d is known to have been synced", id.seq))
		}
		r.lsn, r.lsnKnown = id.lsn, true
	}
	if !r.lsnKnown || r.slotsLost() && !r.ids.exact(r.next-1, boot) && !r.truncatedAfterEnd() {
		if len(all) > 0 {
			r.lsn = max(r.lsn, all[0].lsn)
		}
		r.skip(r.next+unknownEndJump, file, offset, "the end of the log is missing, with its identifiers")
		r.lsn += unknownEndJump
	}
	r.holes = slices.DeleteFunc(r.holes, func(h hole) bool { return h.to <= r.floor })
}

// activeFirst returns the number of the last segment that may have had a batch that was announced as durable.
func (r *scanner) activeFirst() (first uint64) {
	for _, id := range r.ids.all() {
		first = max(first, id.segment)
	}
	if n := len(r.segs); n > 0 && r.ids.synced == nil {
		first = max(first, r.segs[n-1].first)
	}
	return first
}

// activeSegment returns the name of the segment at which the log ends, and how far it was read.
func (r *scanner) activeSegment() (name string, offset int64) {
	first := r.activeFirst()
	if n := len(r.segs); n > 0 && r.segs[n-1].first >= first {
		return r.segs[n-1].name, r.segs[n-1].end
	}
	return fileName(first, logExt), 0
}

// hasIdentifiers reports whether the log was last written by a release that keeps identifiers.
func (r *scanner) hasIdentifiers() bool { return r.ids.hasFile || r.ids.newest(0) != nil }

// slotsLost reports whether the active segment is gone, or both of its slots are. No crash does that.
func (r *scanner) slotsLost() bool {
	_, ok := r.ids.slots[r.activeFirst()]
	return !ok && r.hasIdentifiers()
}

// truncated reports whether the last segment is shorter than it was.
func (r *scanner) truncated() bool {
	n := len(r.segs)
	return n > 0 && slices.ContainsFunc(r.ids.all(), func(id *identifier) bool {
		return id.segment == r.segs[n-1].first && id.size > r.segs[n-1].size && r.slotsLost()
	})
}

// truncatedAfterEnd reports whether the active segment has lost only its slots and unused space.
func (r *scanner) truncatedAfterEnd() bool {
	if !r.truncated() || r.ids.synced == nil {
		return false
	}
	last := &r.segs[len(r.segs)-1]
	return last.first == r.activeFirst() && last.size-last.end >= sector && !r.remains && !r.damagedFrom(last.first)
}

// damagedFrom reports whether a batch from seq on is unreadable.
func (r *scanner) damagedFrom(seq uint64) bool {
	return len(r.holes) > 0 && r.holes[len(r.holes)-1].to > seq
}

// losses returns the Loss of each group that has one, among those with records and those in expected.
func (r *scanner) losses(expected []uint32) map[uint32]*Loss {
	var summaries map[uint32]groupSummary
	id := r.ids.newest(flagAbridged)
	if id != nil {
		summaries = parseSummaries(id.summaries)
	}
	losses := make(map[uint32]*Loss)
	for _, group := range slices.AppendSeq(slices.Clone(expected), maps.Keys(r.pins)) {
		holes := r.holesOf(group)
		if len(holes) == 0 {
			continue
		}
		loss := &Loss{ID: r.lossID(), Err: &holes[0].CorruptError, summarized: math.MaxUint64, gap: math.MaxUint64}
		losses[group] = loss
		s, ok := summaries[group]
		if !ok {
			continue
		}
		if i := slices.IndexFunc(holes, func(h hole) bool { return h.to > id.seq+1 }); i >= 0 {
			if r.ids.synced == nil {
				continue // Only that file proves that the unreadable batches had no later promise.
			}
			s.unbounded, loss.gap = true, holes[i].Seq
		}
		loss.Summary, loss.Unbounded, loss.summarized = slices.Clone(s.body), s.unbounded, id.seq
	}
	return losses
}

func (r *scanner) lossID() uint64 {
	h := fnv.New64a()
	fmt.Fprint(h, r.nonce)
	for i := range r.holes {
		fmt.Fprint(h, " ", r.holes[i].Seq, r.holes[i].to)
	}
	return h.Sum64() | 1
}

// holesOf returns the holes after the last readable record that replaces all earlier ones of a group.
func (r *scanner) holesOf(group uint32) []hole {
	since := r.dropped[group]
	if at := r.pins[group]; at.replaces {
		since = at.seq
	}
	if i := slices.IndexFunc(r.holes, func(h hole) bool { return h.Seq > since }); i >= 0 {
		return r.holes[i:]
	}
	return nil
}

// report tells what Open has mended by itself. A crash can cause what goes to noted, but not what goes to repaired.
func (r *scanner) report(repaired, noted func(string)) {
	for _, id := range r.restored {
		where := fmt.Sprintf("batch %d at offset %d of %s", id.seq, id.offset, fileName(id.segment, logExt))
		if r.ids.knownSynced(id.seq) {
			repaired(where + " was damaged, and was restored from its copy")
		} else {
			noted(where + " was torn or damaged, and was restored from its copy")
		}
	}
	file, offset := r.activeSegment()
	switch {
	case r.damagedFrom(r.next - 1):
	case r.slotsLost() && len(r.holes) == 0:
		repaired("the identifiers at the end of " + file + " were lost, and were rewritten; no batch was lost")
	case r.remains:
		noted(fmt.Sprintf("batch %d at offset %d of %s was torn before it was durable, and was discarded",
			r.next, offset, file))
	}
	if id := r.ids.newest(0); r.ids.synced == nil && id != nil && !id.has(flagCopying) {
		repaired("the file " + syncedFile + " was damaged or missing, and was rewritten from the log")
	}
}
