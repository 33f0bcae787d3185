package dynamo

import (
	"slices"

	"althing/clock"
	"althing/crdt"
)

// A Command is what a client asks, in the form that hosts use: keys, fields and values may have any bytes.
// Verbs and quorums are those of the package comment. Its answer is an Answer.
type Command struct {
	Verb    string
	Quorums string // "r=2,pr=1"; empty: the usual ones
	Key     string // see Bucket.Key
	// Token is what the client was shown; see Unseen. A put without one replaces all that the node has.
	Token string
	Value []byte // of a put
	// Changes of a data type happen together. They are for the verb change.
	Changes []Change
	// Back has the answer to a write say what the key holds afterwards.
	Back bool

	// The remaining fields are unknown to earlier releases.

	// Deadline, unless it is 0, is when the value of a put expires.
	Deadline Instant
	// Batch takes the place of Changes for a key of the content Any. Its steps take effect together, as one write.
	Batch []Step
	// View selects what the answer shows of a key of the content Any.
	View View
	// Recheck is the r of the read that a change without one makes first if it has to. The default is w.
	Recheck string
	// Now is the time by which deadlines have passed; 0 stands for the clock of the coordinator.
	Now Instant
	// Unconfirmed says that the clock behind Now may be wrong, so a change must not discard expired data.
	Unconfirmed bool
}

// Expires reports whether the command may store a deadline, which nodes of earlier releases cannot read.
func (c *Command) Expires() bool {
	expire := func(x Change) bool { return x.Do == Expire }
	return c.Deadline != 0 || slices.ContainsFunc(c.Changes, expire) ||
		slices.ContainsFunc(c.Batch, func(s Step) bool { return slices.ContainsFunc(s.Changes, expire) })
}

// A View selects parts of a set or a hash, so that an answer about a large one stays small. The zero View shows all.
type View struct {
	// Partial allows an answer to leave out the elements and fields that are not in Names. It always has at least one,
	// so it shows the type of the key, and it may have all.
	Partial bool
	Names   []string
}

// A Step is a part of a batch. It sees the effects of the steps before it. If one of its changes is refused, the step
// ends there, and the batch continues with the next step, as a transaction of Redis does.
type Step struct {
	Changes []Change // A step without changes only reads.
	Back    bool     // The result shows what the key holds after this step.
	View    View
}

// A Result is the outcome of a Step. Its Answer has no token.
type Result struct {
	Answer
	Refusal string // why a change was refused; empty if none was
}

// An Action is a change of a data type.
type Action uint8

const (
	Increment Action = iota + 1 // a counter, by a number as text
	Add                         // an element to a set
	Remove                      // an element from a set
	Assign                      // a value to a register
	Enable                      // a flag
	Disable                     // a flag
	Reset                       // remove a field with all below it; with a crdt.Kind as value, only one of that kind
	Expire                      // give an existing key of the content Any a deadline; see ExpireAt
	Persist                     // remove the deadline of such a key; the value "string" is IfString
	Overwrite                   // Assign, but keep the deadline of such a key
)

// A Change changes one counter, set, register or flag.
type Change struct {
	Path  []string // of fields, from the key on; empty: the key itself is the counter or the set
	Do    Action
	Value []byte
}

// Size returns the bytes of data in a change, which count toward the limit of a command.
func (x *Change) Size() (n int) {
	if x.Do == Expire || x.Do == Persist {
		return 0
	}
	for _, name := range x.Path {
		n += len(name)
	}
	return n + len(x.Value)
}

// An Answer is what the client of a Command is told.
type Answer struct {
	Token string
	// Found says that the key has a value, if only an empty set. The answer to a write has it with Back.
	Found bool
	// Values are the siblings, the elements of a set, or the number of a counter. With who they are lines for people.
	Values []Shown
	// Fields are those of a hash or a map. In the place of an inner map are its fields.
	Fields []Field
	// Changed counts the elements and fields that a change has added or removed, as far as the node knows. An
	// Expire or a Persist counts 1 if it took effect.
	Changed int
	// Deadline, unless it is 0, is when a key of the content Any expires. It comes with Fields.
	Deadline Instant
	// Results has one entry for each step of a batch.
	Results []Result
}

// Shown is a value with the write that brought it, if it is a sibling.
type Shown struct {
	Value []byte
	Dot   clock.Dot
	At    clock.Hybrid
	// Deadline, unless it is 0, is when the sibling expires.
	Deadline Instant
}

// A Field is a part of a hash or a map.
type Field struct {
	Path   []string
	Kind   crdt.Kind
	Values [][]byte // elements of a set, concurrent values of a register, the number of a counter; "true" for a flag
}

// Unseen returns the token of a client that was shown nothing of a key: what it writes replaces nothing.
func Unseen(key string) string { return string((&token{}).append(nil, key)) }
