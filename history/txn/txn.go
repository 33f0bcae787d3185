// Package txn checks histories of transactions: which isolation level did they have?
//
// A transaction reads and writes objects. There are two models. In a list-append history a
// write appends a value to a list, and a read returns the whole list. So each read shows
// the order in which the values were written: the order of the versions is known, and with
// it all dependencies (Kingsbury and Alvaro, "Elle", VLDB 2020). In an rw-register history
// a write replaces the value, and no value is written twice to a register. The order of
// the versions is inferred as far as necessary (Biswas and Enea, "On the complexity of
// checking transactional consistency", OOPSLA 2019).
//
// Dependencies (Adya, "Weak consistency", 1999) go from a transaction to one that comes
// after it:
//
//	ww  it wrote a version, the other the next one
//	wr  it wrote the version that the other read
//	rw  it read a version, and the other wrote the next one
//	rt  it was answered before the other was called
//	so  the same process did it before
//	co  it must have been committed before: some transaction saw it and read the other
//
// Anomalies: G1a, a read of an aborted write; G1b, a read of a value that its writer
// itself replaced; and cycles of dependencies. G0 is a cycle of ww; G1c of ww and wr;
// G-single has one rw (a lost update is a G-single of two transactions that write the same
// key); G-nonadjacent has several rw, no two in a row; G2-item is any other cycle (a write
// skew is a G2-item of two transactions and two keys). Some things no isolation level
// explains: garbage, a value that was never written; a duplicate value; two reads of a
// list of which neither is a prefix of the other; a list with the values of one
// transaction in another order, or incomplete (torn-write); a transaction that does not
// see its own earlier writes, or sees later ones (internal), or sees two versions
// (fuzzy-read).
//
// Most isolation levels rule out some of these:
//
//	read-committed       G0, G1a, G1b, G1c: Adya's PL-2
//	snapshot-isolation   also cycles without two rw in a row
//	repeatable-read      all cycles without rt; there are no predicates here, so
//	serializable         these two are one
//	strict-serializable  all cycles
//
// Three levels are defined by what a transaction sees. They require one order of commits
// that respects the order of each session (the transactions of one process), and in which
// a transaction comes after those that it reads from. Consider a read of a key, and all
// writers of that key that the read must see: none of them may come after the writer of
// the returned value. A read must see
//
//	monotonic-atomic-view  the transactions that its transaction had read from before
//	read-atomic            all that its transaction reads from, and all earlier ones of its session
//	causal                 all that it depends on: by sessions and reads, in any number of steps
//
// The method is that of Møldrup and Pavlogiannis ("AWDIT", PLDI 2025). They, Biswas and
// Enea, and Plume call these levels read committed, read atomic and causal consistency.
// Their read committed has another name here, because it is stronger than Adya's PL-2: a
// transaction must not go back in time, which Bailis and others ("Highly available
// transactions", VLDB 2013) call monotonic atomic view, and the order respects sessions.
// Their causal consistency has one order for all processes; for transactions with a single
// operation it equals causal-convergence in package weak. A read of a list reads from all
// writers of its values. The anomalies of these levels are called non-monotonic-read,
// fractured-read and causality-violation; G1c-process is a cycle of wr and sessions alone.
//
// A transaction without a known outcome was committed if another one saw its writes. Its
// reads are unknown, and no other transaction comes after it, neither in time nor in its
// session.
package txn

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/history"
)

// A Level of isolation.
type Level string

// The levels.
const (
	ReadCommitted      Level = "read-committed"
	MonotonicView      Level = "monotonic-atomic-view"
	ReadAtomic         Level = "read-atomic"
	Causal             Level = "causal"
	RepeatableRead     Level = "repeatable-read"
	Snapshot           Level = "snapshot-isolation"
	Serializable       Level = "serializable"
	StrictSerializable Level = "strict-serializable"
)

// Levels are all of them.
var Levels = []Level{ReadCommitted, MonotonicView, ReadAtomic, Causal, RepeatableRead, Snapshot, Serializable,
	StrictSerializable}

// A Model is the type of the objects in a history.
type Model string

// The models.
const (
	ListAppend Model = "list-append"
	RWRegister Model = "rw-register"
)

// Models are all of them.
var Models = []Model{ListAppend, RWRegister}

// State is the outcome of a transaction, as far as it is known.
type State uint8

// The outcomes.
const (
	Unknown State = iota // no answer
	Committed
	Aborted
)

// An Action is one operation of a transaction.
type Action struct {
	Write bool // of Value; else a read
	Key   string
	Value string   // of a register: "" is what it has at first
	List  []string // that was read of a list
}

// A Txn is one transaction.
type Txn struct {
	Process int
	State   State
	Actions []Action
	Call    time.Duration
	Return  time.Duration // meaningless while Unknown
}

// String describes the transaction in one line.
func (t *Txn) String() string {
	s := fmt.Sprintf("process %d:", t.Process)
	for i := range t.Actions {
		switch a := &t.Actions[i]; {
		case a.Write:
			s += fmt.Sprintf(" write %s %q", a.Key, a.Value)
		case a.List != nil:
			s += fmt.Sprintf(" read %s %q", a.Key, a.List)
		case t.State == Committed:
			s += fmt.Sprintf(" read %s %q", a.Key, a.Value)
		}
	}
	return s + [...]string{" (no answer)", "", " (aborted)"}[t.State]
}

// A Collector makes transactions of events, one event after the other. The
// value of an event is the list of the actions, each as [f key value].
type Collector struct {
	Model Model
	txns  []Txn
	open  map[int]invocation // by process
	timed bool
	count int
	marks []history.Mark
}

// An invocation is a transaction that waits for its completion.
type invocation struct {
	txn, line int
	f, key    string
}

// Timed reports whether the events have times of their own; otherwise the times of transactions are numbers of events.
func (c *Collector) Timed() bool { return c.timed }

// Add takes the next event. An error names its line.
func (c *Collector) Add(e *history.Event) error {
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
	switch {
	case e.Type == history.Invoke && pending:
		return fmt.Errorf("line %d: process %d calls while it waits", e.Line, e.Process)
	case e.Type == history.Invoke:
		actions, err := c.actions(e)
		if err != nil {
			return fmt.Errorf("line %d: %w", e.Line, err)
		}
		c.open[e.Process] = invocation{len(c.txns), e.Line, e.F, e.Key}
		c.txns = append(c.txns, Txn{Process: e.Process, Actions: actions, Call: e.Time})
		return nil
	case !pending && e.Type == history.Info:
		return nil
	case !pending:
		return fmt.Errorf("line %d: process %d has a response without a call", e.Line, e.Process)
	}
	delete(c.open, e.Process)
	if err := c.complete(e, called); err != nil {
		return fmt.Errorf("line %d: %w", e.Line, err)
	}
	return nil
}

// complete records the outcome of a transaction. A completion that disagrees with its invocation is an error.
func (c *Collector) complete(e *history.Event, in invocation) error {
	t := &c.txns[in.txn]
	if t.Return = e.Time; t.Return < t.Call {
		return errors.New("the response is earlier than the call")
	}
	actions, err := c.actions(e)
	if err != nil && e.Type == history.Done {
		return err
	}
	// A fail or an info may have an error message, or nothing, in the place of the actions.
	repeats := e.Type == history.Done || len(actions) > 0
	if e.F != in.f || e.Key != "" && e.Key != in.key || repeats && !slices.EqualFunc(actions, t.Actions, sameRequest) {
		return fmt.Errorf("the response of process %d is for another transaction than its call in line %d", e.Process,
			in.line)
	}
	switch e.Type {
	case history.Fail:
		t.State = Aborted
	case history.Done:
		t.State, t.Actions = Committed, actions
	}
	return nil
}

// sameRequest compares actions without what they read.
func sameRequest(a, b Action) bool {
	return a.Write == b.Write && a.Key == b.Key && (!a.Write || a.Value == b.Value)
}

func (c *Collector) actions(e *history.Event) ([]Action, error) {
	if e.Value.Some {
		return nil, fmt.Errorf("the value of a transaction is %q: expected a list of actions, each [f key value]; "+
			"single reads and writes have the model register or kv", e.Value.Text)
	}
	actions := make([]Action, 0, len(e.Value.List))
	for _, v := range e.Value.List {
		asked := len(v.List) == 2 && e.Type != history.Done && (v.List[0].Text == "r" || v.List[0].Text == "read")
		if len(v.List) != 3 && !asked {
			return nil, fmt.Errorf("the action %v: expected [f key value]", v)
		}
		a := Action{Key: v.List[1].String()}
		var value history.Value
		if !asked {
			value = v.List[2]
		}
		switch f := v.List[0].Text; {
		case f == "r" || f == "read":
			if c.Model == RWRegister {
				a.Value = value.String()
				break
			}
			if value.Some {
				return nil, fmt.Errorf("a list is read as %q", value.Text)
			}
			if value.Map {
				return nil, fmt.Errorf("the list %q is read as a map", a.Key)
			}
			a.List = make([]string, len(value.List))
			for i := range value.List {
				a.List[i] = value.List[i].String()
			}
		case c.Model == ListAppend && f == "append" || c.Model == RWRegister && (f == "w" || f == "write"):
			a.Write, a.Value = true, value.String()
			if a.Value == "" {
				return nil, fmt.Errorf("nothing is written to key %q", a.Key)
			}
		default:
			return nil, fmt.Errorf("a %s has no operation %q", c.Model, f)
		}
		actions = append(actions, a)
	}
	return actions, nil
}

// Marks returns the faults and other actions on the system, in their order.
func (c *Collector) Marks() []history.Mark { return c.marks }

// Txns returns the transactions, in order of their calls as they came.
func (c *Collector) Txns() []Txn { return c.txns }

// A Report is a verdict and its reason. Transactions are told by their index.
type Report struct {
	Verdict history.Verdict
	Anomaly string  // if Illegal: its name
	Cycle   []Edge  // if it is one
	Steps   []Step  // if Cycle is of registers: from what is seen in the history to each edge of it
	Core    []int32 // if Illegal: the transactions of the anomaly
	Order   []int32 // if OK: of all that happened, in which they may have been committed
	Reason  string  // if Unknown, or the anomaly in words
}

// Check checks whether transactions had an isolation level, within the time budget; 0
// means no limit.
func Check(txns []Txn, m Model, l Level, budget time.Duration) Report {
	var deadline time.Time
	if budget > 0 {
		deadline = time.Now().Add(budget)
	}
	switch {
	case !slices.Contains(Levels, l):
		return unknown("there is no level %q", l)
	case !slices.Contains(Models, m):
		return unknown("there is no model %q", m)
	case l.weak():
		return checkWeak(txns, m, l)
	case l == StrictSerializable && Timeless(txns):
		return unknown("the history has no times: only %s can be checked", Serializable)
	case m == ListAppend:
		return checkLists(txns, l, deadline)
	}
	return checkRegisters(txns, l, deadline)
}

// Timeless tells whether all that several transactions tell of time is one
// instant.
func Timeless(txns []Txn) bool {
	return len(txns) > 1 && !slices.ContainsFunc(txns, func(t Txn) bool {
		return t.Call != txns[0].Call || t.State != Unknown && t.Return != t.Call
	})
}

func unknown(why string, args ...any) Report {
	return Report{Verdict: history.Unknown, Reason: fmt.Sprintf(why, args...)}
}

func illegal(anomaly string, core []int32, why string, args ...any) Report {
	return Report{Verdict: history.Illegal, Anomaly: anomaly, Core: core, Reason: fmt.Sprintf(why, args...)}
}
