package dynamo

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"althing/crdt"
)

// The keys of some buckets hold a data type of package crdt. Each node that takes changes has
// a version of its own: a state with all changes that it took. The value is the join of all
// versions, so concurrent changes all count. A node replaces its own version, and takes over those
// of nodes that no longer change theirs. It also notes all that was removed anywhere, so a version
// is never larger than what is there.
//
// A value begins with the actor under which its node makes changes. A node goes on as that
// actor as long as its version is there. Else it may have forgotten changes, and becomes a new
// actor, named after itself and the write.

const (
	// maxDepth bounds the names of a path.
	maxDepth = 16
	// maxChanges bounds the changes of a command: no other request of the node is served meanwhile.
	maxChanges = 1 << 12
	// maxSteps bounds the increments of a node that a counter in a map has one by one. See crdt.MapCounter.Fold.
	maxSteps = 64
)

var errNumber = errors.New("a counter counts whole numbers within 64 bits")

var actionNames = []string{"no change", "increment", "add", "remove", "assign", "enable", "disable", "reset",
	"expire", "persist", "overwrite"}

// String returns the action as a word.
func (a Action) String() string {
	if int(a) < len(actionNames) {
		return actionNames[a]
	}
	return "change " + strconv.Itoa(int(a))
}

// takesBack reports whether a change undoes others, namely those that the node has seen.
func (a Action) takesBack() bool { return a == Remove || a == Disable || a == Reset }

// checkChanges returns an error if a change does not fit its key.
func checkChanges(k *key, changes []Change) error {
	if len(changes) == 0 || len(changes) > maxChanges {
		return fmt.Errorf("a command has %d changes: expected 1 to %d", len(changes), maxChanges)
	}
	size := 0
	for i := range changes {
		x := &changes[i]
		size += x.Size()
		fits, least, most := false, 0, 0
		switch k.Content {
		case Counter:
			fits = x.Do == Increment
		case Set:
			fits = x.Do == Add || x.Do == Remove
		case Hash:
			fits, least, most = x.Do == Assign || x.Do == Reset, 1, 1
		case Map:
			fits, least, most = x.Do >= Increment && x.Do <= Reset, 1, maxDepth
		case Any:
			fits = x.Do == Increment || x.Do == Assign || x.Do == Reset
			if most = 1; x.Do == Add || x.Do == Remove || x.Do >= Expire && x.Do <= Overwrite {
				fits, most = true, 0
			}
		}
		if !fits {
			return fmt.Errorf("%s is not for the bucket of %s", x.Do, k.name)
		}
		if n := len(x.Path); n < least || n > most {
			return fmt.Errorf("%s in %s has a path of %d names: expected %d to %d", x.Do, k.name, n, least, most)
		}
		if err := x.checkValue(); err != nil {
			return err
		}
	}
	if size > maxValue {
		return fmt.Errorf("the changes have %d bytes: at most %d are allowed", size, maxValue)
	}
	return nil
}

// checkValue returns an error if the value of a change does not suit its action.
func (x *Change) checkValue() (err error) {
	switch x.Do {
	case Increment:
		if _, err := strconv.ParseInt(string(x.Value), 10, 64); err != nil {
			return errNumber
		}
	case Reset:
		if len(x.Value) > 0 && !isKind(x.Value) {
			return fmt.Errorf("%q is no kind of a field", x.Value)
		}
	case Expire, Persist:
		_, _, err = x.deadline()
	}
	return err
}

// isKind reports whether b is a crdt.Kind.
func isKind(b []byte) bool {
	switch k := crdt.Kind(b[0]); k {
	case crdt.Counter, crdt.Flag, crdt.Nested, crdt.Register, crdt.Set:
		return len(b) == 1
	}
	return false
}

// change returns the value of the new version of a node that makes changes as actor. The versions are
// those of all nodes, and old those that the new one replaces. count is how many elements and fields came
// and went. For the content Any, see edit.
func change(c *command, versions, old []Version, actor uint64) (b []byte, count int, err error) {
	b = binary.AppendUvarint(nil, actor)
	switch c.key.Content {
	case Counter:
		mine, all := states[crdt.PNCounter](old, versions)
		for i := range c.changes {
			n, _ := strconv.ParseInt(string(c.changes[i].Value), 10, 64) // it was checked
			delta, err := all.Add(actor, n)
			if err != nil {
				return nil, 0, errNumber
			}
			mine.Join(delta)
		}
		b, err = mine.AppendBinary(b)
	case Set:
		mine, all := states[crdt.AWSet](old, versions)
		for i := range c.changes {
			e := string(c.changes[i].Value)
			had := all.Has(e)
			if c.changes[i].Do == Remove {
				mine.Join(all.Remove(e))
			} else {
				mine.Join(all.Add(actor, e))
			}
			count += differ(had, all.Has(e))
		}
		tidy(mine, all)
		b, err = mine.AppendBinary(b)
	default:
		mine, all := states[crdt.Map](old, versions)
		for i := range c.changes {
			x := &c.changes[i]
			had := x.has(all)
			mine.Join(x.in(all, actor))
			if x.Do == Increment {
				mine.Join(all.Counter(x.Path...).Fold(actor, maxSteps))
			}
			count += differ(had, x.has(all))
		}
		tidy(mine, all)
		b, err = mine.AppendBinary(b)
	}
	return b, count, err
}

// states returns the state that a node changes, and that of all versions. They are one if nobody else has a version:
// what is joined into it then is there already.
func states[T any, S crdt.State[T]](old, versions []Version) (mine, all S) {
	if all = joined[T, S](versions); len(old) == len(versions) {
		return all, all
	}
	return joined[T, S](old), all
}

// tidy has a version forget what others have removed or replaced since.
func tidy[T any, S interface {
	crdt.State[T]
	Removed() crdt.Context
	RemoveSeen(crdt.Context) *T
}](mine, all S) {
	mine.RemoveSeen(all.Removed())
}

func differ(a, b bool) int {
	if a != b {
		return 1
	}
	return 0
}

// in makes a change in a map, and returns the delta.
func (x *Change) in(m *crdt.Map, actor uint64) *crdt.Map {
	value := string(x.Value)
	switch x.Do {
	case Increment:
		n, _ := strconv.ParseInt(value, 10, 64) // it was checked
		return m.Counter(x.Path...).Add(actor, n)
	case Add:
		return m.Set(x.Path...).Add(actor, value)
	case Remove:
		return m.Set(x.Path...).Remove(value)
	case Assign:
		return m.Register(x.Path...).Set(actor, value)
	case Enable:
		return m.Flag(x.Path...).Enable(actor)
	case Disable:
		return m.Flag(x.Path...).Disable()
	}
	if value != "" {
		return m.RemoveKind(crdt.Kind(value[0]), x.Path...)
	}
	return m.Remove(x.Path...)
}

// has reports whether the element or the field that a change is about is there.
func (x *Change) has(m *crdt.Map) bool {
	if x.Do == Add || x.Do == Remove {
		return m.Set(x.Path...).Has(string(x.Value))
	}
	return m.Has(x.Path...)
}
