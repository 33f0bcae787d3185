package dynamo

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/clock"
	"althing/crdt"
)

// An editor has a key of the content Any as it is at one time, and applies the changes of one write to it.
type editor struct {
	anything
	actor       uint64       // 0 for a reader
	at          clock.Hybrid // of the write
	now         Instant      // by which deadlines have passed
	unconfirmed bool         // now may be wrong

	expiry expiry
	timed  bool // The key has or had a deadline.

	discarded bool // Data had expired when the key was opened, and the write would delete it permanently.
	recreated bool // A change has started a generation without assigning the key.
	dirty     bool // There is something to write.
}

// peek returns a key as a reader sees it at a time.
func peek(versions []Version, now Instant) *editor {
	e := &editor{anything: join(versions), now: now}
	e.open(versions)
	return e
}

// open deletes what has expired from the state, which is the join of the versions.
func (e *editor) open(versions []Version) {
	var winner string
	if e.expiry, winner, e.timed = e.anything.expiry(); !e.timed {
		return
	}
	if len(versions) > 1 {
		if expired, others := e.leftBehind(versions, e.expiry, e.now); len(expired) > 0 {
			e.discarded = e.discard(join(expired), join(others), e.actor)
		}
		if e.writtenSinceEmptied(versions) {
			e.startGeneration(never, false)
		}
	}
	if !e.expiry.deadline.passed(e.now) {
		return
	}
	subject := subjectTo(versions, e.expiry.deadline, winner, e.now)
	switch {
	case len(subject) < len(versions):
		e.discarded = e.discard(join(subject), join(nil), e.actor) || e.discarded
	case e.actor == 0: // A reader need not delete the data piece by piece.
		e.anything = join(nil)
	default:
		e.discarded = e.discarded || e.exists()
		e.erase(e.actor)
	}
	e.endGeneration()
}

// endGeneration follows the deletion of the data whose deadline has passed.
func (e *editor) endGeneration() {
	if !e.unconfirmed {
		e.expiry.floor = max(e.expiry.floor, e.expiry.deadline)
	}
	e.startGeneration(never, false)
}

// startGeneration gives the key the deadline of a new value, unless it never had one.
func (e *editor) startGeneration(deadline Instant, inherited bool) {
	if e.expiry.generation, e.expiry.inherited = e.at, inherited; e.timed {
		e.setDeadline(deadline, 0)
	}
}

func (e *editor) setDeadline(deadline Instant, extended clock.Hybrid) {
	e.timed, e.expiry.deadline, e.expiry.extended = true, deadline, extended
	e.Register(fieldExpiry).Set(e.actor, e.expiry.encode())
	e.RemoveKind(crdt.Register, fieldEmptied)
}

// apply makes a change, and returns how many elements, fields or deadlines came or went.
func (e *editor) apply(x *Change) (count int, err error) {
	if e.expiry.deadline.passed(e.now) { // An earlier change of this write has set it.
		e.erase(e.actor)
		e.endGeneration()
	}
	if x.Do == Expire || x.Do == Persist {
		count = e.changeDeadline(x)
		e.dirty = e.dirty || count > 0
		return count, nil
	}
	deadline, inherited := never, false
	if x.Do == Overwrite {
		x = &Change{Do: Assign, Value: x.Value}
		if e.exists() {
			deadline, inherited = e.expiry.deadline, true
		}
	}
	creates := e.timed && !x.Do.takesBack() && !e.exists()
	if count, err = e.change(e.actor, e.at, x); err != nil {
		return 0, err
	}
	switch {
	case x.assignsKey() || creates:
		e.recreated = e.recreated || !x.assignsKey()
		e.startGeneration(deadline, inherited)
	case x.Do.takesBack() && count > 0 && e.expiry.visible() != 0 && !e.exists():
		e.Register(fieldEmptied).Set(e.actor, string(binary.BigEndian.AppendUint64(nil, uint64(e.at))))
	}
	// Deleting an expired key is a write, so that no slower clock and no concurrent extension shows it again.
	e.dirty = e.dirty || count > 0 || !x.Do.takesBack() || x.replacesKey() && e.discarded
	return count, nil
}

// changeDeadline applies an Expire or a Persist, and returns 1 if it took effect.
func (e *editor) changeDeadline(x *Change) int {
	deadline, only, _ := x.deadline() // it was checked
	if !e.exists() || only&IfString != 0 && !e.holds(crdt.Register) || !only.permits(e.expiry.visible(), deadline) {
		return 0
	}
	assigned, extended := e.scalar(nil).assignedAt(), e.at
	if assigned == e.at {
		extended = 0
	}
	e.expiry.generation = max(e.expiry.generation, assigned)
	e.setDeadline(deadline, extended)
	return 1
}

func (x *Change) assignsKey() bool  { return x.Do == Assign && len(x.Path) == 0 }
func (x *Change) replacesKey() bool { return (x.Do == Assign || x.Do == Reset) && len(x.Path) == 0 }

// show fills in what a client is shown of the key.
func (e *editor) show(a *Answer, v View) {
	if e.expiry.deadline.passed(e.now) {
		return
	}
	if a.Fields = e.shown(v); len(a.Fields) > 0 {
		a.Deadline = e.expiry.visible()
	}
}

// step applies changes up to the first that is refused.
func (e *editor) step(changes []Change) (count int, err error) {
	for i := range changes {
		n, err := e.apply(&changes[i])
		if err != nil {
			return count, err
		}
		count += n
	}
	return count, nil
}

// maxResults bounds the bytes that the results of a batch show, because each of its steps may read a large key.
const maxResults = 8 << 20

// batch applies steps. An error refuses them all.
func (e *editor) batch(steps []Step) ([]Result, error) {
	results, size := make([]Result, len(steps)), 0
	for i := range steps {
		s, r := &steps[i], &results[i]
		var err error
		if r.Changed, err = e.step(s.Changes); err != nil {
			r.Refusal = err.Error()
		} else if s.Back {
			e.show(&r.Answer, s.View)
		}
		if size += r.size(); size > maxResults {
			return nil, fmt.Errorf("the batch reads more than %d bytes: read the key outside of it", maxResults)
		}
	}
	return results, nil
}

// size returns roughly the bytes of the fields of an answer.
func (a *Answer) size() (n int) {
	const overhead = 2
	for _, f := range a.Fields {
		for _, name := range f.Path {
			n += len(name) + overhead
		}
		for _, value := range f.Values {
			n += len(value) + overhead
		}
	}
	return n
}

// reviewAt returns the Deadline of the version that has this state: when it may be possible to reclaim the key.
func (e *editor) reviewAt() Instant {
	if e.timed && !e.exists() {
		return max(1, writtenAt(e.at))
	}
	return e.expiry.visible()
}

// maxLag is how far an unconfirmed clock may be behind the timestamps that its node has seen, and still set a deadline.
const maxLag = Instant(MaxClockOffset / time.Millisecond)

var (
	// errReadFirst asks for a read before a write whose effect or answer depends on what its node may have missed. With
	// an old deadline or generation, for example, the write would delete extended data, or expire early.
	errReadFirst = errors.New("the key must be read first")
	errFastClock = errors.New("the key seems to have expired, but most members have yet to confirm the clock of this " +
		"one: try again, ask another member, or overwrite or delete the key")
	errSlowClock = errors.New("the clock of this member is behind earlier writes, and most members have yet to " +
		"confirm it: try again, or ask another member")
)

// overwrites reports whether the command starts by replacing the whole key, so that what it held makes no difference.
func (c *command) overwrites() bool { return len(c.changes) > 0 && c.changes[0].replacesKey() }

// mustRead reports whether a write with strict quorums needs a read first, whatever its node has. A fallback has next
// to nothing, and clients act on the result of an increment: a rate limiter sets a deadline only if that is 1.
func (c *call) mustRead() bool {
	increments := slices.ContainsFunc(c.changes, func(x Change) bool { return x.Do == Increment })
	return c.primary > 0 && (c.fallback || increments)
}

// edit executes a change or a batch on a key of the content Any. It sets the value and the deadline of v, the new
// version, which has the timestamp. The value stays nil if there was nothing to change. e has its state.
func (c *call) edit(was *Object, cache stateCache, actor uint64, v *Version, now Instant) (a Answer, e *editor,
	err error) {
	blind := !c.informed && !c.overwrites()
	if blind && c.mustRead() {
		return Answer{}, nil, errReadFirst
	}
	e = &editor{anything: cache.join(c.key.name, was), actor: actor, at: v.At, now: now, unconfirmed: c.unconfirmed}
	e.open(was.Versions)
	before := e.expiry.visible()
	if c.batch != nil {
		a.Results, err = e.batch(c.batch)
	} else {
		a.Changed, err = e.step(c.changes)
	}
	after := e.expiry.visible()
	switch {
	case blind && (before != 0 || e.discarded || e.recreated || err != nil && c.primary > 0):
		return Answer{}, nil, errReadFirst
	case err != nil:
		return Answer{}, nil, err
	case c.unconfirmed && !c.overwrites() && e.discarded && e.dirty:
		return Answer{}, nil, errFastClock
	case c.unconfirmed && after != 0 && after != before && writtenAt(v.At) > now+maxLag:
		return Answer{}, nil, errSlowClock
	case c.back:
		e.show(&a, c.view)
	}
	if e.dirty {
		v.Deadline = e.reviewAt()
		v.Value, err = e.AppendBinary(binary.AppendUvarint(nil, actor))
	}
	return a, e, err
}
