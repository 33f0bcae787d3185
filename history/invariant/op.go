package invariant

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"althing/history"
)

// A Model is the type of the objects in a history that a Collector reads.
type Model string

// The models, with their operations.
const (
	Counter    Model = "counter"     // add, of an integer; read
	Bank       Model = "bank"        // init, of a map of balances; transfer, of {from, to, amount}; read
	FencedLock Model = "fenced-lock" // acquire, of a lease in milliseconds, returns a token; release, of a token
)

var operations = map[Model][]string{Counter: {"add", "read"}, Bank: {"init", "transfer", "read"},
	FencedLock: {"acquire", "release"}}

// maxAmount bounds amounts and balances, so that no sum over a history that fits in memory overflows.
const maxAmount = 1 << 36

// An Op is an operation of one of the models.
type Op struct {
	Client       int
	F, Key       string
	Outcome      history.Type // Done, Fail, or Info if it is unknown
	Call, Return time.Duration

	Amount   int64            // that is added or transferred; the lease of an acquire, 0 if it has none
	Number   int64            // the value of a counter, or a token
	From, To string           // of a transfer
	Balances map[string]int64 // that are set or read

	argument, result history.Value
}

// Label describes the operation without its client and its times.
func (o *Op) Label() string {
	s := o.F
	if o.Key != "" {
		s += " " + o.Key
	}
	if o.F == "transfer" {
		return fmt.Sprintf("%s %d from %s to %s", s, o.Amount, o.From, o.To)
	}
	if o.F != "read" && o.argument.String() != "" {
		s += " " + o.argument.String()
	}
	if o.Outcome == history.Done && (o.F == "read" || o.F == "acquire") {
		s += ": " + o.result.String()
	}
	return s
}

// String describes the operation in one line.
func (o *Op) String() string {
	if o.Outcome == history.Info {
		return fmt.Sprintf("client %d from %v on: %s: no answer", o.Client, o.Call, o.Label())
	}
	return fmt.Sprintf("client %d from %v to %v: %s", o.Client, o.Call, o.Return, o.Label())
}

// A Collector pairs the events of a history into operations.
type Collector struct {
	Model Model
	ops   []Op
	open  map[int]int // the index of each process's pending operation
	count int
	timed bool
	marks []history.Mark
}

// Marks returns the faults, in their order.
func (c *Collector) Marks() []history.Mark { return c.marks }

// Timed reports whether the events have times; otherwise the times of operations are numbers of events.
func (c *Collector) Timed() bool { return c.timed }

// Ops returns the operations that did not fail.
func (c *Collector) Ops() []Op {
	return slices.DeleteFunc(slices.Clone(c.ops), func(o Op) bool { return o.Outcome == history.Fail })
}

// Add takes the next event. An error names its line.
func (c *Collector) Add(e *history.Event) error {
	if e.Outside {
		c.marks = append(c.marks, e.Mark(c.count))
		return nil
	}
	if err := c.add(e); err != nil {
		return fmt.Errorf("line %d: %w", e.Line, err)
	}
	return nil
}

func (c *Collector) add(e *history.Event) error {
	if c.open == nil {
		c.open, c.timed = map[int]int{}, e.Timed
	}
	if e.Timed != c.timed {
		return errors.New("some events have a time and some do not")
	}
	if c.count++; !c.timed {
		e.Time = time.Duration(c.count)
	}
	i, pending := c.open[e.Process]
	switch {
	case e.Type == history.Invoke && pending:
		return fmt.Errorf("process %d calls %s while it waits for its %s", e.Process, e.F, c.ops[i].F)
	case e.Type == history.Invoke && !slices.Contains(operations[c.Model], e.F):
		return fmt.Errorf("a %s has no operation %q: expected one of %q", c.Model, e.F, operations[c.Model])
	case e.Type == history.Invoke:
		c.open[e.Process] = len(c.ops)
		c.ops = append(c.ops, Op{Client: e.Process, F: e.F, Key: e.Key, Outcome: history.Info, Call: e.Time,
			argument: e.Value})
		return c.ops[len(c.ops)-1].parseArgument()
	case !pending && e.Type == history.Info:
		return nil
	case !pending:
		return fmt.Errorf("process %d has a response without a call", e.Process)
	}
	delete(c.open, e.Process)
	o := &c.ops[i]
	if e.F != o.F || e.Key != "" && e.Key != o.Key {
		return fmt.Errorf("process %d called %s, but the response is for another operation or key", e.Process,
			o.Label())
	}
	if e.Time < o.Call {
		return errors.New("the response is earlier than the call")
	}
	if o.Outcome, o.Return, o.result = e.Type, e.Time, e.Value; e.Type != history.Done {
		return nil
	}
	return o.parseResult(c.Model)
}

func (o *Op) parseArgument() (err error) {
	switch v := o.argument; o.F {
	case "add":
		o.Amount, err = integer(v, "the amount of an add", maxAmount)
	case "init":
		o.Balances, err = balances(v)
	case "transfer":
		fields := map[string]history.Value{}
		for i := 0; v.Map && i+1 < len(v.List); i += 2 {
			fields[v.List[i].Text] = v.List[i+1]
		}
		if o.From, o.To = fields["from"].Text, fields["to"].Text; o.From == "" || o.To == "" {
			return fmt.Errorf("the value of a transfer is %.80q: expected a map with from, to and amount", v)
		}
		o.Amount, err = integer(fields["amount"], "the amount of a transfer", maxAmount)
	case "acquire":
		if v.String() != "" {
			o.Amount, err = integer(v, "the lease of an acquire", maxAmount)
		}
	case "release":
		o.Number, err = integer(v, "the token of a release", 0)
	}
	return err
}

func (o *Op) parseResult(m Model) (err error) {
	switch v := o.result; {
	case o.F == "acquire":
		o.Number, err = integer(v, "the token of an acquire", 0)
	case o.F == "read" && m == Bank:
		o.Balances, err = balances(v)
	case o.F == "read" && (v.Some || v.List != nil): // A counter that does not exist is 0.
		o.Number, err = integer(v, "the value of a counter", 0)
	case o.F != "read" && v.String() != "" && v.String() != o.argument.String() && v.Text != "true" && v.Text != "ok":
		return fmt.Errorf("process %d called %s, but the response has %.80q: expected the same value, or none",
			o.Client, o.Label(), v)
	}
	return err
}

// integer parses a value whose magnitude is at most limit; 0 is no limit.
func integer(v history.Value, what string, limit int64) (int64, error) {
	n, err := strconv.ParseInt(v.Text, 10, 64)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%s is %.80q: expected an integer", what, v)
	case limit > 0 && (n > limit || n < -limit):
		return 0, fmt.Errorf("%s is %d: expected a magnitude of at most %d", what, n, limit)
	}
	return n, nil
}

// balances parses a map from accounts to balances. An account without a value has the balance 0.
func balances(v history.Value) (map[string]int64, error) {
	if !v.Map || len(v.List)%2 != 0 {
		return nil, fmt.Errorf("the accounts are %.80q: expected a map from accounts to balances", v)
	}
	all := make(map[string]int64, len(v.List)/2)
	for i := 0; i < len(v.List); i += 2 {
		if v.List[i+1].String() == "" {
			continue
		}
		n, err := integer(v.List[i+1], "a balance", maxAmount)
		if err != nil {
			return nil, err
		}
		all[v.List[i].String()] = n
	}
	return all, nil
}

// byKey returns the indexes of the operations on each object, in the order of the objects' first use.
func byKey(ops []Op) (groups [][]int32) {
	index := map[string]int{}
	for i := range ops {
		g, ok := index[ops[i].Key]
		if !ok {
			g, index[ops[i].Key], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[g] = append(groups[g], int32(i))
	}
	return groups
}

// finalRead returns the successful read of an object that was invoked last, or -1. It is final if it began after all
// acknowledged updates.
func finalRead(ops []Op, object []int32) (read int32, final bool) {
	read = -1
	for _, i := range object {
		if o := &ops[i]; o.F == "read" && o.Outcome == history.Done && (read < 0 || o.Call >= ops[read].Call) {
			read = i
		}
	}
	return read, read >= 0 && !slices.ContainsFunc(object, func(i int32) bool {
		return ops[i].F != "read" && ops[i].Outcome == history.Done && ops[i].Return >= ops[read].Call
	})
}
