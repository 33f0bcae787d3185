package history

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Value is the value of a recorded event: nothing, a text, or a list. Numbers, words and
// quoted texts are all texts: 1 and "1" are equal.
type Value struct {
	Text string
	List []Value // not nil: a list
	Some bool    // a text; if there is neither text nor list, nothing
	Map  bool    // List has the keys and values of a map, in turn
}

// pair reports whether v is a list of two. A map with one entry is not.
func (v Value) pair() bool { return len(v.List) == 2 && !v.Map }

// String returns the value as text: "" for nothing, a list in brackets.
func (v Value) String() string {
	if v.List == nil {
		return v.Text
	}
	parts := make([]string, len(v.List))
	for i := range v.List {
		parts[i] = v.List[i].String()
	}
	return "[" + strings.Join(parts, " ") + "]"
}

// Type is the stage of an operation that an event records: its call, or its outcome.
type Type uint8

// How operations begin and end, in the words of Jepsen.
const (
	Invoke Type = iota + 1 // it was called
	Done                   // it took effect
	Fail                   // it did not take effect, and never will
	Info                   // nobody knows
)

// An Event is one line of a recorded history.
type Event struct {
	Process int // a client; one operation at a time
	Type    Type
	F       string // what the operation does
	Key     string // the object; "" if there is but one, or Value tells
	Value   Value
	Time    time.Duration // since any one instant; meaningless without Timed
	Timed   bool
	Line    int // where it was read, from 1
	// Outside says that the event is of no client, but of what was done to the
	// system: a fault, or its end. Process and Type say nothing then.
	Outside bool
	Name    string // of the process, where the history has names; Process is then its number
}

// A Mark is a fault, or another action on the system, at a time.
type Mark struct {
	Time time.Duration
	Text string
}

// Mark returns the mark for an event that belongs to no client. If the event has no time,
// it gets that of the previous event, the count-th.
func (e *Event) Mark(count int) Mark {
	m := Mark{time.Duration(count), strings.TrimSpace(e.F + " " + e.Value.String())}
	if e.Timed {
		m.Time = e.Time
	}
	return m
}

// A Model is the type of the objects in a history. It determines the operations, and how
// to read their values.
type Model string

// The models. All objects of a history are of one.
const (
	Register Model = "register" // read, write
	CASReg   Model = "cas"      // and cas, of [old new]
	KV       Model = "kv"       // and append, to a text; many keys
	Queue    Model = "queue"    // enqueue, dequeue
	Set      Model = "set"      // add, remove, contains, read
	Lock     Model = "lock"     // acquire, release
)

// Models are those that a Collector takes.
var Models = []Model{Register, CASReg, KV, Queue, Set, Lock}

// kindOf tells what an event's operation does; 0: the model has none such.
func (m Model) kindOf(f string) Kind {
	in := func(models ...Model) bool { return slices.Contains(models, m) }
	registers := in(Register, CASReg, KV)
	switch {
	case registers && (f == "read" || f == "get" || f == "r"):
		return Get
	case registers && (f == "write" || f == "put" || f == "w"):
		return Put
	case in(CASReg, KV) && (f == "cas" || f == "compare-and-set"):
		return CAS
	case in(KV) && f == "append":
		return Append
	case in(Queue) && f == "enqueue":
		return Enqueue
	case in(Queue) && f == "dequeue":
		return Dequeue
	case in(Set) && f == "add":
		return Add
	case in(Set) && (f == "remove" || f == "delete"):
		return Remove
	case in(Set) && (f == "contains" || f == "member"):
		return Contains
	case in(Set) && (f == "read" || f == "members"):
		return Members
	case in(Lock) && (f == "acquire" || f == "lock"):
		return Acquire
	case in(Lock) && (f == "release" || f == "unlock"):
		return Release
	}
	return 0
}

// modelsWith names the models that have an operation, as the end of an error; "" if none has.
func modelsWith(f string) string {
	var have []string
	for _, m := range Models {
		if m.kindOf(f) != 0 {
			have = append(have, string(m))
		}
	}
	switch {
	case f == "txn":
		return ": expected the model list-append or rw-register"
	case have == nil:
		return ""
	}
	return ": expected the model " + strings.Join(have, " or ")
}

// A Collector makes operations of events, one event after the other.
//
// The events of one process come in their order. Those of different processes
// come in order of time, unless they are timed: then in any. An operation that
// failed did not happen, and is left out; one that ended in Info, or not at
// all, is open. A response without an answer
// where one is due, as by a write or an append, is Blind. A completion may omit
// the key and the argument of its invocation; one that names others is an error.
type Collector struct {
	Model Model
	ops   []Op
	open  map[int]invocation // by process
	drop  []bool             // by operation: it did not happen
	count int                // of events
	timed bool
	marks []Mark
}

// Marks returns the faults and other actions on the system, in their order.
func (c *Collector) Marks() []Mark { return c.marks }

// Timed reports whether the events have times of their own; otherwise the times of operations are numbers of events.
func (c *Collector) Timed() bool { return c.timed }

// Add takes the next event. An error names its line.
func (c *Collector) Add(e *Event) error {
	if e.Outside {
		c.marks = append(c.marks, e.Mark(c.count))
		return nil
	}
	if c.open == nil {
		c.open, c.timed = map[int]invocation{}, e.Timed
	}
	if e.Timed != c.timed {
		return fmt.Errorf("line %d: some events have a time and some do not", e.Line)
	}
	if c.count++; !c.timed {
		e.Time = time.Duration(c.count)
	}
	called, pending := c.open[e.Process]
	if e.Type == Invoke {
		if pending {
			return fmt.Errorf("line %d: process %d calls %s while it waits for its %v", e.Line, e.Process, e.F,
				c.ops[called.op].Kind)
		}
		return c.invoke(e)
	}
	if !pending {
		if e.Type == Info {
			return nil // news of something else
		}
		return fmt.Errorf("line %d: process %d has a response without a call", e.Line, e.Process)
	}
	delete(c.open, e.Process)
	if err := c.complete(e, &called); err != nil {
		return fmt.Errorf("line %d: %w", e.Line, err)
	}
	return nil
}

func (c *Collector) invoke(e *Event) error {
	o := Op{Client: e.Process, Kind: c.Model.kindOf(e.F), Key: e.Key, Call: e.Time, Open: true}
	if o.Kind == 0 {
		return fmt.Errorf("line %d: a %s has no operation %q%s", e.Line, c.Model, e.F, modelsWith(e.F))
	}
	key, v := split(o.Kind, e)
	o.Key = key
	switch o.Kind {
	case Put, Append, Enqueue, Add, Remove, Contains:
		o.Arg = v.String()
		if o.Kind == Enqueue && o.Arg == "" {
			return fmt.Errorf("line %d: nothing is enqueued, which could not be told from an empty queue", e.Line)
		}
		if o.Arg == "" && c.Model == Set {
			return fmt.Errorf("line %d: %s names no element: the invocation must have it as its value", e.Line, e.F)
		}
	case CAS:
		if !v.pair() {
			return fmt.Errorf("line %d: the value of a %s is %v, expected [old new]", e.Line, e.F, v)
		}
		o.Old, o.Arg = v.List[0].String(), v.List[1].String()
	}
	c.open[e.Process] = invocation{op: len(c.ops), line: e.Line, value: e.Value, argument: v}
	c.ops = append(c.ops, o)
	c.drop = append(c.drop, false)
	return nil
}

// split finds the key, which may be the first of a pair with the value.
func split(k Kind, e *Event) (key string, v Value) {
	if e.Key == "" && e.Value.pair() && (k == Get || k == Put || k == Append ||
		k == CAS && e.Value.List[1].pair()) {
		return e.Value.List[0].String(), e.Value.List[1]
	}
	return e.Key, e.Value
}

// Ops returns the operations, in order of their invocations as they came.
func (c *Collector) Ops() []Op {
	if !slices.Contains(c.drop, true) {
		return c.ops
	}
	kept := make([]Op, 0, len(c.ops))
	for i := range c.ops {
		if !c.drop[i] {
			kept = append(kept, c.ops[i])
		}
	}
	return kept
}
