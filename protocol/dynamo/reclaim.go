package dynamo

import (
	"errors"
	"slices"

	"althing/crdt"
	"althing/process"
)

// A reclaim deletes the versions of a key that had expired at the time of the command, which the host sets a grace
// period back. It first reads all owners, and proceeds only if they have the same versions. So no owner has an
// extension that the coordinator lacks, and each owner knows the deadline if it takes a write meanwhile. The delete
// covers exactly the versions that were read.

// prepareReclaim sets the quorums of a reclaim.
func (c *command) prepareReclaim() error {
	if c.bound || c.key.Content.dataType() && c.key.Content != Any {
		return errors.New("reclaim takes no token, and is for keys that can expire")
	}
	c.needs = needs{any: all, primary: all, durable: all, before: all}
	return nil
}

// unanimous reports whether all nodes that have answered a read have all of its result.
func (c *call) unanimous() bool {
	merged := digest(c.key.name, c.object.Versions)
	return !slices.ContainsFunc(c.replies, func(x reply) bool { return x.state == done && x.digest != merged })
}

// reclaim deletes what has expired of an object that all owners have. The answer has Changed 1 if there was something.
func (r *Replica) reclaim(x call, agreed *Object, slots []slot, owner process.ID, out *process.Output) {
	x.object = Object{Past: agreed.reclaimable(x.key.Content, r.instant(&x.command))}
	a := Answer{Token: x.shown(agreed), Changed: min(1, x.object.Past.Len())}
	if x.answer = x.encode(&a); a.Changed == 0 {
		out.Reply(x.req, x.answer)
		return
	}
	was := r.load(&x.key)
	r.merge(&x.key, &was, &x.object, owner, out)
	x.id = r.id()
	r.begin(x, slots, out)
}

// reclaimable returns the writes that can be deleted because they have expired at a time. For a key of the content Any,
// that is all of them or none: a version without data may still have removals.
func (o *Object) reclaimable(c Content, now Instant) (expired crdt.Context) {
	if len(o.Versions) == 0 || c == Any && o.shows(c, now) {
		return expired
	}
	if c == Any || len(unexpired(o.Versions, now)) == 0 {
		expired = o.withoutVersions() // An old copy of a replaced version must not take their place.
	}
	for _, v := range o.Versions {
		if c == Any || v.Deadline.passed(now) {
			expired.Add(v.Dot)
		}
	}
	return expired
}

// timed reports whether some version has a deadline.
func (o *Object) timed() bool {
	return slices.ContainsFunc(o.Versions, func(v Version) bool { return v.Deadline != 0 })
}

// Due returns the key of a record, and when to look at it again in order to reclaim it; 0 if there is no need unless it
// is written. A time before now says that a reclaim at the time now would delete something.
func Due(x *process.Record, now Instant) (name string, due Instant) {
	e := parseEntry(x.Value)
	if !e.timed() {
		return "", 0
	}
	k, err := parseKey(recorded(x.Key), Partitions)
	if err != nil {
		return "", 0
	}
	if k.Content == Any {
		key := peek(e.Versions, now)
		if !key.exists() {
			return k.name, now - 1
		}
		due = key.expiry.visible()
	}
	for _, v := range e.Versions {
		if v.Deadline != 0 && (k.Content != Any || !v.Deadline.passed(now)) && (due == 0 || v.Deadline < due) {
			due = v.Deadline
		}
	}
	return k.name, due
}

// A Sweep is a range of records in which this node is to reclaim expired keys, because it is their first owner.
type Sweep struct {
	Records process.Range
	// Writes counts the writes of records with a deadline since the start. While it stays, Due says the same.
	Writes uint64
}

// StoredDeadline reports whether this node has stored a deadline since its start.
func (r *Replica) StoredDeadline() bool {
	return slices.ContainsFunc(r.places, func(h holding) bool { return h.deadlines > 0 })
}

// Sweeps returns the ranges that this node is to sweep.
func (r *Replica) Sweeps() (sweeps []Sweep) {
	for i := range r.places {
		h := &r.places[i]
		if owners := r.ring.owners(h.place); len(owners) > 0 && owners[0] == r.cfg.Self {
			sweeps = append(sweeps, Sweep{h.place.span(), h.deadlines})
		}
	}
	return sweeps
}
