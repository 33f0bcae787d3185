package pnyx

import (
	"fmt"
	"slices"
	"strings"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/internal/signed"
)

// An ID identifies a transaction: its submitter, and a number that grows with each of its transactions. The high bits
// of the number are the era, so whatever is signed about a transaction counts in one era only. The order of IDs is that
// of seniority: the lower number first.
type ID uint64

const (
	byBits     = 16
	serialBits = 36 // the low bits of a number, which count within an era
	// maxSerial bounds the transactions of one submitter in one era, and maxEra the eras.
	maxSerial, maxEra = 1<<serialBits - 1, 1 << (64 - byBits - serialBits)
)

// origin returns the number before the first one of an era.
func origin(era uint64) uint64 { return (era - 1) << serialBits }

// origins returns for each replica of a group the ID before its first one in an era.
func origins(g signed.Group, era uint64) []ID {
	all := make([]ID, len(g))
	for i, by := range g {
		all[i] = NewID(by, origin(era))
	}
	return all
}

// NewID returns the ID of a submitter's transaction.
func NewID(by process.ID, number uint64) ID { return ID(number<<byBits | uint64(by)) }

// By returns the submitter.
func (i ID) By() process.ID { return process.ID(i & (1<<byBits - 1)) }

// Number returns which transaction of the submitter it is: from 1, with a jump at the start of each later era.
func (i ID) Number() uint64 { return uint64(i >> byBits) }

// Era returns the era in which the transaction was submitted. It can be done in no other.
func (i ID) Era() uint64 { return i.Number()>>serialBits + 1 }

// serial returns which transaction of the submitter it is in its era, from 1.
func (i ID) serial() uint64 { return i.Number() & maxSerial }

// String returns the submitter and the number within the era, as in 2.17. An era after the first precedes them: 3.2.17.
func (i ID) String() string {
	if i.Era() == 1 {
		return fmt.Sprintf("%d.%d", i.By(), i.serial())
	}
	return fmt.Sprintf("%d.%d.%d", i.Era(), i.By(), i.serial())
}

// IDs are the names of transactions.
type IDs []ID

// maxNamed is how many names a text has: a transaction may depend on hundreds.
const maxNamed = 8

// String returns the first names, and the last one, of a long list.
func (all IDs) String() string {
	if len(all) <= maxNamed {
		return "[" + strings.Join(names(all), ", ") + "]"
	}
	return fmt.Sprintf("[%s, and %d more to %v]", strings.Join(names(all[:maxNamed-1]), ", "), len(all)-maxNamed+1,
		all[len(all)-1])
}

func names(all []ID) (texts []string) {
	for _, i := range all {
		texts = append(texts, i.String())
	}
	return texts
}

// A Verb is what an operation does with a key.
type Verb byte

const (
	// Set replaces the value.
	Set Verb = iota + 1
	// Append puts text behind the value.
	Append
	// Add adds an exact decimal number; the value of an absent key is 0.
	Add
	// Multiply multiplies by an exact decimal number.
	Multiply
	// Insert adds an element to a set.
	Insert
	// Remove takes an element from a set.
	Remove
	// Equal requires that the value is this one.
	Equal
	// At requires that the key was written so many times; 0: it is absent.
	At
	verbs
)

var verbNames = [verbs]string{"", "set", "append", "add", "multiply", "insert", "remove", "equal", "at"}

// String returns the word for it.
func (v Verb) String() string { return verbNames[v] }

// Requires reports whether it only reads: if what it requires does not hold, the transaction changes nothing.
func (v Verb) Requires() bool { return v >= Equal }

// An Op is one operation, or one requirement.
type Op struct {
	Verb  Verb
	Key   string
	Value []byte
}

// A Transaction is done as a whole, or not at all.
type Transaction struct {
	ID  ID
	Ops []Op
	// Upto makes it a barrier, which conflicts with every other transaction. It has the ID of one transaction of each
	// replica, in the order of the group: all up to these are finished before it.
	Upto []ID
	// Next makes a barrier a change: it ends its era, and Next is in force after it. Its Upto covers nothing, so all
	// changes to one Configuration are equally good, whoever submits them.
	Next *Configuration
	Sig  signed.Signature

	sum signed.Digest // of all but Sig; zero if it was not computed yet
}

const (
	// maxOps bounds the operations of a transaction.
	maxOps = 256
	// maxKey and maxValue bound an operation, in bytes.
	maxKey, maxValue = 1 << 10, 1 << 20
)

// commutes is the table of what may happen in any order: all other pairs of operations on one key conflict.
func commutes(a, b *Op) bool {
	switch {
	case a.Verb.Requires() && b.Verb.Requires():
		return true
	case a.Verb == Insert && b.Verb == Remove, a.Verb == Remove && b.Verb == Insert:
		return string(a.Value) != string(b.Value)
	}
	return a.Verb == b.Verb && a.Verb != Set && a.Verb != Append
}

// Conflicts reports whether all replicas must do both transactions in one order.
func (t *Transaction) Conflicts(o *Transaction) bool {
	if t.Upto != nil || o.Upto != nil {
		return true
	}
	for i := range t.Ops {
		for j := range o.Ops {
			if t.Ops[i].Key == o.Ops[j].Key && !commutes(&t.Ops[i], &o.Ops[j]) {
				return true
			}
		}
	}
	return false
}

// sensible reports whether a replica of the group may have submitted the transaction.
func (t *Transaction) sensible(g signed.Group) bool {
	if !g.Has(t.ID.By()) || t.ID.Number() == 0 || len(t.Ops) > maxOps {
		return false
	}
	if era := t.ID.Era(); t.Next != nil && (t.Next.Era != era+1 || !slices.Equal(t.Upto, origins(g, era))) {
		return false
	}
	if t.Upto != nil {
		return len(t.Ops) == 0 && slices.EqualFunc(t.Upto, g, func(id ID, by process.ID) bool { return id.By() == by })
	}
	for i := range t.Ops {
		if !t.Ops[i].sensible() {
			return false
		}
	}
	return len(t.Ops) > 0
}

func (o *Op) sensible() bool {
	if o.Key == "" || len(o.Key) > maxKey || len(o.Value) > maxValue {
		return false
	}
	switch o.Verb {
	case Add, Multiply:
		_, ok := parseDecimal(o.Value)
		return ok && len(o.Value) <= maxDigits
	case At:
		_, ok := parseVersion(string(o.Value))
		return ok
	}
	return true
}

// Kind implements process.Msg.
func (*Transaction) Kind() string { return "Transaction" }

// Bulk implements process.Bulk.
func (*Transaction) Bulk() {}

// changeMark takes the place of the first operation's verb in a change, so that other transactions keep their bytes.
const changeMark = 0x80

func (t *Transaction) appendContent(b []byte) []byte {
	if t.Next == nil {
		b = wire.AppendUints(b, uint64(t.ID), uint64(len(t.Ops)))
	} else {
		b = t.Next.Append(append(wire.AppendUints(b, uint64(t.ID), uint64(len(t.Ops)+1)), changeMark))
	}
	for i := range t.Ops {
		o := &t.Ops[i]
		b = wire.AppendBytes(wire.AppendString(append(b, byte(o.Verb)), o.Key), o.Value)
	}
	return appendIDs(b, t.Upto)
}

// Digest identifies the content: a Byzantine submitter may sign two transactions with one ID.
func (t *Transaction) Digest() signed.Digest {
	if t.sum == (signed.Digest{}) {
		return signed.Hash("transaction", t.appendContent(nil))
	}
	return t.sum
}

// Append appends the form on the wire.
func (t *Transaction) Append(b []byte) []byte { return wire.AppendBytes(t.appendContent(b), t.Sig) }

// Sign implements process.Signed.
func (t *Transaction) Sign(s process.Signer) process.Msg {
	c := *t
	c.sum = t.Digest()
	c.Sig = signed.Sign(s, c.sum)
	return &c
}

// Verify implements process.Signed.
func (t *Transaction) Verify(v process.Verifier) bool {
	return signed.Verify(v, t.ID.By(), t.Digest(), t.Sig)
}

func (d *decoder) transaction() *Transaction {
	t := &Transaction{ID: ID(d.Uint())}
	first := true
	t.Ops = signed.List(d.Decoder, func() Op {
		v := Verb(d.Byte())
		change := first && v == changeMark
		if first = false; change {
			t.Next = d.configuration()
			return Op{}
		}
		d.Require(v > 0 && v < verbs)
		return Op{Verb: v, Key: string(d.Bytes()), Value: d.Bytes()}
	})
	if t.Next != nil && len(t.Ops) > 0 {
		t.Ops = append([]Op(nil), t.Ops[1:]...)
	}
	t.Upto = d.ids()
	if !d.Bad {
		t.sum = signed.Hash("transaction", t.appendContent(nil))
	}
	t.Sig = d.Bytes()
	return t
}
