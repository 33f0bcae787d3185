package dynamo

import (
	"encoding/binary"
	"errors"
	"fmt"

	"althing/clock"
	"althing/crdt"
)

// An editor has a key of the content Any as it is at one time, and applies the changes of one write to it.
type editor struct {
	anything
	actor uint64
	at    clock.Hybrid // of the write
	now   Instant      // by which deadlines have passed

	expiry expiry
	timed  bool // the key has or had a deadline

	discarded bool // expired data was deleted, which the write would make permanent
	recreated bool // a change has started a generation without assigning the key
	dirty     bool // there is something to write
}

// open returns the editor of a key, without what has expired. A reader passes no actor and no timestamp.
func open(versions []Version, actor uint64, at clock.Hybrid, now Instant) *editor {
	e := &editor{anything: anything{joined[crdt.Map](versions)}, actor: actor, at: at, now: now}
	var winner string
	if e.expiry, winner, e.timed = e.anything.expiry(); !e.timed {
		return e
	}
	if len(versions) > 1 {
		if expired, others := e.leftBehind(versions, e.expiry, now); len(expired) > 0 {
			e.discarded = e.discard(anything{joined[crdt.Map](expired)}, anything{joined[crdt.Map](others)}, actor)
		}
	}
	if !e.expiry.deadline.passed(now) {
		return e
	}
	subject := subjectTo(versions, e.expiry.deadline, winner, now)
	if len(subject) == len(versions) {
		e.lapse()
		return e
	}
	e.discarded = e.discard(anything{joined[crdt.Map](subject)}, anything{new(crdt.Map)}, actor) || e.discarded
	e.endGeneration()
	return e
}

// lapse deletes all of a key whose deadline has passed.
func (e *editor) lapse() {
	e.discarded = e.discarded || e.exists()
	e.clear(e.actor)
	e.scalar(nil).reset(e.actor)
	e.endGeneration()
}

func (e *editor) endGeneration() {
	e.expiry.floor = max(e.expiry.floor, e.expiry.deadline)
	e.startGeneration(never)
}

// startGeneration gives the key the deadline of a new value, unless it never had one.
func (e *editor) startGeneration(deadline Instant) {
	if e.expiry.generation = e.at; e.timed {
		e.setDeadline(deadline, false)
	}
}

func (e *editor) setDeadline(deadline Instant, extension bool) {
	e.timed, e.expiry.deadline, e.expiry.extension = true, deadline, extension
	e.Register(fieldExpiry).Set(e.actor, e.expiry.encode())
}

// apply makes a change, and returns how many elements, fields or deadlines came or went.
func (e *editor) apply(x *Change) (count int, err error) {
	if e.expiry.deadline.passed(e.now) { // An earlier change of this write has set it.
		e.lapse()
	}
	if x.Do == Expire || x.Do == Persist {
		count = e.changeDeadline(x)
		e.dirty = e.dirty || count > 0
		return count, nil
	}
	deadline := never
	if x.Do == Overwrite {
		if x = (&Change{Do: Assign, Value: x.Value}); e.exists() {
			deadline = e.expiry.deadline
		}
	}
	creates := e.timed && !x.Do.takesBack() && !e.exists()
	if count, err = e.change(e.actor, e.at, x); err != nil {
		return 0, err
	}
	if x.assignsKey() || creates {
		e.recreated = e.recreated || !x.assignsKey()
		e.startGeneration(deadline)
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
	assigned := e.scalar(nil).assignedAt()
	e.expiry.generation = max(e.expiry.generation, assigned)
	e.setDeadline(deadline, assigned != e.at)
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

var (
	// errReadFirst asks for a read before a write that relies on the key being expired or empty. Other owners may have
	// acknowledged an extension, and the write would delete the data that it has saved.
	errReadFirst = errors.New("the key must be read first")
	errClock     = errors.New("the key seems to have expired, but most members have yet to confirm the clock of this " +
		"one: try again, ask another member, or overwrite or delete the key")
)

// edit executes a change or a batch on a key of the content Any. It sets the value and the deadline of v, the new
// version, which has the timestamp. The value stays nil if there was nothing to change. timed says that the key has or
// had a deadline.
func (c *call) edit(versions []Version, actor uint64, v *Version, now Instant) (a Answer, timed bool, err error) {
	e := open(versions, actor, v.At, now)
	discarded := e.discarded
	if c.batch != nil {
		a.Results, err = e.batch(c.batch)
	} else {
		a.Changed, err = e.step(c.changes)
	}
	relies := (discarded || e.recreated) && !(len(c.changes) > 0 && c.changes[0].replacesKey())
	switch {
	case relies && !c.informed:
		return Answer{}, false, errReadFirst
	case err != nil:
		return Answer{}, false, err
	case relies && discarded && e.dirty && c.unconfirmed:
		return Answer{}, false, errClock
	case c.back:
		e.show(&a, c.view)
	}
	if e.dirty {
		v.Deadline = e.reviewAt()
		v.Value, err = e.AppendBinary(binary.AppendUvarint(nil, actor))
	}
	return a, e.timed, err
}
