package history

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// An invocation is an operation that waits for its completion.
type invocation struct {
	op       int   // index in Collector.ops
	line     int   // for errors
	value    Value // as it was recorded
	argument Value // the same without the key, if the value is a pair [key argument]
}

// paired reports whether the invocation had its key in its value.
func (in *invocation) paired() bool { return !in.value.equal(in.argument) }

// complete records the outcome of an operation. A completion that disagrees with its invocation is an error: either
// of them may be the true one, so no verdict would be reliable.
func (c *Collector) complete(e *Event, in *invocation) error {
	o := &c.ops[in.op]
	if k := c.Model.kindOf(e.F); k != o.Kind {
		return fmt.Errorf("process %d called %v, but the response is for %q", e.Process, o.Kind, e.F)
	}
	if e.Time < o.Call {
		return errors.New("the response is earlier than the call")
	}
	key, v := in.unpack(o.Kind, e)
	if key != "" && key != o.Key {
		return fmt.Errorf("process %d called key %q, but the response is for %q: the invocation in line %d and its "+
			"completion must name the same key", e.Process, o.Key, key, in.line)
	}
	if !in.agrees(o.Kind, v) {
		return fmt.Errorf("process %d called %s with %q in line %d, but the response has %q: %s", e.Process, e.F,
			in.argument, in.line, v, expectation(o.Kind))
	}
	switch e.Type {
	case Fail:
		c.drop[in.op] = true
	case Done:
		o.Open, o.Return = false, e.Time
		return o.record(v)
	}
	return nil
}

// unpack returns the key and the value of a completion. Each is empty if the completion does not state it.
func (in *invocation) unpack(k Kind, e *Event) (key string, v Value) {
	key, v = e.Key, e.Value
	if e.Type != Done && (k == Contains || !v.resembles(in.value) && !v.resembles(in.argument)) {
		return key, Value{} // the reason of the failure, such as :timed-out
	}
	switch {
	case key != "" || !v.pair():
	case k == Get:
		return v.List[0].String(), v.List[1]
	case k != Put && k != Append && k != CAS, v.equal(in.argument):
	case in.paired(), in.argument.List == nil, k == CAS && v.List[1].List != nil:
		return v.List[0].String(), v.List[1]
	}
	return key, v
}

// agrees reports whether the value of a completion repeats the argument, or is a result that the operation can have.
func (in *invocation) agrees(k Kind, v Value) bool {
	if v.String() == "" || v.equal(in.argument) || v.equal(in.value) {
		return true
	}
	yes, boolean := v.truth()
	switch k {
	case Put, Enqueue:
		return yes
	case Append: // the text after it
		return yes || in.argument.String() != "" && strings.HasSuffix(v.String(), in.argument.String())
	case Add, Remove: // whether the set changed
		return boolean
	case CAS: // or the value after it
		return boolean || v.equal(in.argument.List[1])
	}
	return true
}

func expectation(k Kind) string {
	if k == CAS {
		return "expected the same [old new], true, false or no value"
	}
	return "expected the same value, or none"
}

// record sets the result of an operation that took effect.
func (o *Op) record(v Value) error {
	yes, boolean := v.truth()
	switch o.Kind {
	case Get, Dequeue:
		o.Result = v.String()
	case Append:
		o.Blind = true
	case CAS, Acquire, Release:
		if o.Result = "1"; boolean && !yes {
			o.Result = "0"
		}
	case Contains:
		switch {
		case yes || v.Text == "1":
			o.Result = "1"
		case boolean || v.Text == "0":
			o.Result = "0"
		default:
			return fmt.Errorf("the response to contains %q is %q: expected true or false", o.Arg, v)
		}
	case Members:
		if v.Some {
			return fmt.Errorf("a set is read as %q, expected a list", v.Text)
		}
		if v.Map {
			return errors.New("a set is read as a map, expected a list")
		}
		all := make([]string, len(v.List))
		for j := range v.List {
			all[j] = v.List[j].String()
		}
		o.Result = Items(all...)
	}
	return nil
}

// truth reads a boolean in the spelling of any language; ok is true, too.
func (v Value) truth() (yes, boolean bool) {
	yes = strings.EqualFold(v.Text, "true") || strings.EqualFold(v.Text, "ok")
	return yes, yes || strings.EqualFold(v.Text, "false")
}

func (v Value) equal(w Value) bool {
	return v.Text == w.Text && (v.List == nil) == (w.List == nil) && slices.EqualFunc(v.List, w.List, Value.equal)
}

// resembles reports whether v is meant to repeat w: both are equal, or numbers, or lists of one length that resemble
// each other at some position. Anything else in a fail or info event is taken for an error message.
func (v Value) resembles(w Value) bool {
	if v.List == nil || len(v.List) != len(w.List) {
		return v.equal(w) || v.number() && w.number()
	}
	for i := range v.List {
		if v.List[i].resembles(w.List[i]) {
			return true
		}
	}
	return false
}

func (v Value) number() bool {
	_, err := strconv.ParseFloat(v.Text, 64)
	return err == nil
}
