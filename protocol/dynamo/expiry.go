package dynamo

import (
	"slices"

	"althing/clock"
	"althing/crdt"
	"althing/internal/wire"
	"althing/protocol/internal/hlc"
)

// The deadline of a key of the content Any is a multi-value register beside its data. A key that never had a deadline
// has no such register.
//
// A key lives in generations. One starts when the key is assigned, or written after it has expired or become empty, and
// is named by the timestamp of that write. A deadline belongs to a generation, so a new value never inherits the
// deadline of the one that it replaces, even if its coordinator has not heard of that. Among concurrent deadlines the
// latest wins.
//
// Expiry changes no stored data. Whoever opens a key derives a causal delete from its versions and the time, and the
// next write makes that delete a part of its version. The delete covers:
//
//  1. When the deadline has passed: all versions, except those that were written after it without knowing of it, and
//     have not expired themselves. Their writers meant to create the key, so what only they have stays.
//  2. Versions of earlier generations that have expired, as far as no other version has adopted their data. Otherwise
//     a write that was concurrent with the start of a generation would outlive its deadline, or come back.

const (
	// fieldExpiry is the register of the deadline. Its values are encoded expiry records.
	fieldExpiry = "x"
	// fieldEmptied is the register that has the timestamp at which a key with a deadline became empty. The deadline
	// stays, for the writes that were concurrent with that.
	fieldEmptied = "d"
)

// An expiry is a value of fieldExpiry.
type expiry struct {
	generation clock.Hybrid
	deadline   Instant // never, if there is none
	floor      Instant // the latest deadline at which an earlier generation has ended, or 0
	// extended is the timestamp of the Expire or Persist; 0 if the deadline came with a new value. An extension also
	// competes with the deadlines of later generations that it is concurrent with, unless a later write assigned the
	// key.
	extended clock.Hybrid
	// inherited says that the value was assigned with Overwrite, which overrides no extension.
	inherited bool
}

func (x expiry) encode() string {
	return string(wire.AppendUints(nil, uint64(x.generation), uint64(x.deadline), uint64(x.floor), uint64(x.extended),
		uint64(wire.Flag(x.inherited, 1))))
}

func decodeExpiry(value string) expiry {
	d := wire.Decoder{B: []byte(value)}
	return expiry{clock.Hybrid(d.Uint()), Instant(d.Uint()), Instant(d.Uint()), clock.Hybrid(d.Uint()),
		d.Uint() == 1}
}

// expiries returns the concurrent values of the register.
func (m anything) expiries() []string { return m.Register(fieldExpiry).Values() }

// expiry returns the generation of the key, and the deadline that applies. winner is the value of the register that has
// this deadline. ok is false if the key never had one.
func (m anything) expiry() (x expiry, winner string, ok bool) {
	values := m.expiries()
	x.deadline = never
	if len(values) == 0 {
		return x, "", false
	}
	assigned := m.scalar(nil).assignedAt()
	x.generation = assigned
	records := make([]expiry, len(values))
	for i, value := range values {
		records[i] = decodeExpiry(value)
		x.generation, x.floor = max(x.generation, records[i].generation), max(x.floor, records[i].floor)
	}
	current := slices.IndexFunc(records, func(r expiry) bool { return r.generation == x.generation })
	if current < 0 {
		return x, "", true // The value was assigned without a deadline, by a node that knew of none.
	}
	if x.inherited = records[current].inherited; x.inherited {
		assigned = 0
	}
	x.deadline = 0
	for i, r := range records {
		if (r.generation == x.generation || r.extended > assigned) && r.deadline > x.deadline {
			x.deadline, winner = r.deadline, values[i]
		}
	}
	return x, winner, true
}

// visible returns the deadline as clients see it.
func (x expiry) visible() Instant {
	if x.deadline == never {
		return 0
	}
	return x.deadline
}

// writtenAt returns the time of a write on the scale of deadlines.
func writtenAt(at clock.Hybrid) Instant { return Instant(hlc.Time(at).Wall()) }

// leftBehind returns the versions of earlier generations that have expired, and the others. m is the join of all.
func (m anything) leftBehind(versions []Version, current expiry, now Instant) (expired, others []Version) {
	live := m.expiries()
	for i, v := range versions {
		old := writtenAt(v.At) <= current.floor
		if !old && !v.Deadline.passed(now) {
			others = append(others, v)
			continue
		}
		one := join(versions[i : i+1])
		own, winner, _ := one.expiry()
		assigned := one.scalar(nil).assignedAt()
		// The deadline that ended a generation is not for a version that has extended it, or has assigned a new value.
		independent := slices.Contains(live, winner) || assigned != 0 && assigned == m.scalar(nil).assignedAt()
		if max(own.generation, assigned) < current.generation && (own.deadline.passed(now) || old && !independent) {
			expired = append(expired, v)
		} else {
			others = append(others, v)
		}
	}
	return expired, others
}

// writtenSinceEmptied reports whether the key was emptied, and later written by nodes that knew neither that nor of any
// deadline. They meant to create the key, so the old deadline is not for their data.
func (m anything) writtenSinceEmptied(versions []Version) (written bool) {
	marks := m.Register(fieldEmptied).Values()
	if len(marks) == 0 {
		return false
	}
	last := marks[len(marks)-1]
	for i, v := range versions {
		if v.At <= stamp(last) || slices.Contains(join(versions[i:i+1]).Register(fieldEmptied).Values(), last) {
			continue
		}
		if v.Deadline != 0 {
			return false
		}
		written = true
	}
	return written
}

// subjectTo returns the versions that a deadline applies to. winner is its value in the register.
func subjectTo(versions []Version, deadline Instant, winner string, now Instant) (subject []Version) {
	for i, v := range versions {
		if writtenAt(v.At) <= deadline || v.Deadline.passed(now) ||
			slices.Contains(join(versions[i:i+1]).expiries(), winner) {
			subject = append(subject, v)
		}
	}
	return subject
}

// discard deletes what the expired state has, except what the kept state has seen. It leaves the deadline alone, and
// reports whether anything was deleted.
func (m anything) discard(expired, kept anything, actor uint64) (discarded bool) {
	gone, spared := expired.Context(), kept.Context()
	if gone = gone.Without(&spared); gone.Len() == 0 {
		return false
	}
	keep := []crdt.Context{m.Seen(fieldExpiry), m.Seen(fieldEmptied)}
	for _, path := range m.scalars() {
		s := m.scalar(path)
		s.shares(func(name string, x share) {
			keep = append(keep, m.Seen(s.at(name)...)) // Without its share, a node would start to count again.
			seen, adopted := expired.scalar(path).share(name), kept.scalar(path).share(name)
			if seen.count > x.gone && adopted.count <= x.gone {
				x.gone, x.goneSum, discarded = seen.count, seen.sum, true
				m.Register(s.at(name)...).Set(actor, string(x.append(nil)))
			}
		})
	}
	spared = union(keep)
	gone, removed := gone.Without(&spared), m.Removed()
	if !removed.Covers(&gone) {
		m.RemoveSeen(gone)
		discarded = true
	}
	return discarded
}

// union joins at least one context. It does so pairwise, because each join copies all spans.
func union(contexts []crdt.Context) crdt.Context {
	if len(contexts) == 1 {
		return contexts[0]
	}
	left, right := union(contexts[:len(contexts)/2]), union(contexts[len(contexts)/2:])
	return left.Union(&right)
}

// scalars returns the paths of the key's own string or number, and of all fields of its hash.
func (m anything) scalars() [][]string {
	paths := [][]string{nil}
	for _, name := range m.fields() {
		paths = append(paths, []string{name})
	}
	return paths
}

// share returns the share with the name of its register.
func (s scalar) share(name string) share { return parseShare(s.m.Register(s.at(name)...).Values()) }

// assignedAt returns the timestamp of the string; 0 if there is none.
func (s scalar) assignedAt() clock.Hybrid {
	if all := s.m.Register(s.at(fieldText)...).Values(); len(all) > 0 {
		return stamp(all[len(all)-1])
	}
	return 0
}

// stamp returns the timestamp with which the value of a register begins.
func stamp(value string) (at clock.Hybrid) {
	for _, b := range []byte(value[:min(len(value), 8)]) {
		at = at<<8 | clock.Hybrid(b)
	}
	return at
}

// supersedes reports whether a command replaces a sibling with a deadline even if its client has not seen it. Otherwise
// expired siblings would count toward the limits until they are reclaimed.
func (c *command) supersedes(deadline, now Instant) bool {
	return c.verb == "put" && !c.unconfirmed && deadline.passed(now)
}

// unexpired returns the siblings that have not expired. It shares them if all are.
func unexpired(versions []Version, now Instant) []Version {
	expired := func(v Version) bool { return v.Deadline.passed(now) }
	if !slices.ContainsFunc(versions, expired) {
		return versions
	}
	return slices.DeleteFunc(slices.Clone(versions), expired)
}
