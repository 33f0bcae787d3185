package kv

import (
	"bytes"
	"slices"
)

// Validate checks a command independently of the store's contents. Apply refuses whatever it refuses. Servers call it
// first, with their limit on the operations of a transaction, or 0 for none.
func Validate(c Command, maxOps int) error {
	switch c := c.(type) {
	case *LeaseGrant:
		if c.ID == 0 {
			return ErrLeaseNotFound
		}
		if c.TTL < 1 || c.TTL > MaxTTL {
			return ErrLeaseTTL
		}
	case *Raise:
		if c.Revision > MaxRevision {
			return ErrFutureRev
		}
	case *As:
		return Validate(c.Command, maxOps)
	case *SetAlarm:
		if c.Kind != NoSpace && c.Kind != Corrupt {
			return ErrCommand
		}
	case *Txn:
		if maxOps > 0 {
			if err := c.countOps(maxOps); err != nil {
				return err
			}
		}
		if err := c.check(); err != nil {
			return err
		}
		var w writeSet
		return c.collect(&w)
	case Op:
		return checkOp(c)
	}
	return nil
}

func checkOp(o Op) error {
	switch o := o.(type) {
	case *Put:
		return o.Check()
	case *DeleteRange:
		if len(o.Key) == 0 {
			return ErrEmptyKey
		}
	case *Range:
		return o.Check()
	case *Txn:
		return o.check()
	}
	return nil
}

// Check tells whether c makes sense by itself.
func (c *Put) Check() error {
	switch {
	case len(c.Key) == 0:
		return ErrEmptyKey
	case c.IgnoreValue && len(c.Value) > 0:
		return ErrValueProvided
	case c.IgnoreLease && c.Lease != 0:
		return ErrLeaseProvided
	}
	return nil
}

// Check tells whether c makes sense by itself.
func (c *Range) Check() error {
	switch {
	case len(c.Key) == 0:
		return ErrEmptyKey
	case c.Target > SortValue || c.Order > SortDescend:
		return ErrInvalidSort
	}
	return nil
}

func (t *Txn) check() error {
	for i := range t.Compare {
		c := &t.Compare[i]
		if len(c.Key) == 0 {
			return ErrEmptyKey
		}
		if c.Target > CompareLease || c.Result > NotEqual {
			return ErrInvalidCompare
		}
	}
	for _, ops := range [...][]Op{t.Then, t.Else} {
		for _, o := range ops {
			if err := checkOp(o); err != nil {
				return err
			}
		}
	}
	return nil
}

// countOps checks the longest list of a transaction against limit. The remainder is the limit for nested transactions.
func (t *Txn) countOps(limit int) error {
	limit -= max(len(t.Compare), len(t.Then), len(t.Else))
	if limit < 0 {
		return ErrTooManyOps
	}
	for _, ops := range [...][]Op{t.Then, t.Else} {
		for _, o := range ops {
			if in, ok := o.(*Txn); ok {
				if err := in.countOps(limit); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// writeSet holds the puts and deletes of one path through a transaction. A put may overlap neither another put nor a
// delete, because the result would depend on their order.
type writeSet struct {
	puts    [][]byte
	deletes []Span
}

// collect adds the writes of t to w. Only one branch is executed, so the branches may overlap each other, but not the
// enclosing transaction.
func (t *Txn) collect(w *writeSet) error {
	var then, els writeSet
	if err := collectOps(t.Then, &then); err != nil {
		return err
	}
	if err := collectOps(t.Else, &els); err != nil {
		return err
	}
	if err := w.conflicts(&then); err != nil {
		return err
	}
	if err := w.conflicts(&els); err != nil {
		return err
	}
	w.add(&then)
	w.add(&els)
	return nil
}

func collectOps(ops []Op, w *writeSet) error {
	for _, o := range ops {
		switch o := o.(type) {
		case *Put:
			w.puts = append(w.puts, o.Key)
		case *DeleteRange:
			w.deletes = append(w.deletes, SpanOf(o.Key, o.End))
		}
	}
	w.sort()
	for i := 1; i < len(w.puts); i++ {
		if bytes.Equal(w.puts[i-1], w.puts[i]) {
			return ErrDuplicateKey
		}
	}
	if err := w.deletedBy(w.deletes); err != nil {
		return err
	}
	for _, o := range ops {
		if in, ok := o.(*Txn); ok {
			if err := in.collect(w); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *writeSet) sort() { slices.SortFunc(w.puts, bytes.Compare) }

func (w *writeSet) add(v *writeSet) {
	w.puts = append(w.puts, v.puts...)
	w.deletes = append(w.deletes, v.deletes...)
	w.sort()
}

// conflicts returns ErrDuplicateKey if a put of one is a put or delete of the other.
func (w *writeSet) conflicts(v *writeSet) error {
	for _, k := range v.puts {
		if _, found := slices.BinarySearchFunc(w.puts, k, bytes.Compare); found {
			return ErrDuplicateKey
		}
	}
	if err := w.deletedBy(v.deletes); err != nil {
		return err
	}
	return v.deletedBy(w.deletes)
}

// deletedBy returns ErrDuplicateKey if a put of w is within one of the deletes.
func (w *writeSet) deletedBy(deletes []Span) error {
	for _, d := range deletes {
		i, _ := slices.BinarySearchFunc(w.puts, d.First, bytes.Compare)
		if i < len(w.puts) && d.has(w.puts[i]) {
			return ErrDuplicateKey
		}
	}
	return nil
}

// ReadOnly reports whether t changes nothing, whichever way it goes.
func (t *Txn) ReadOnly() bool {
	for _, ops := range [...][]Op{t.Then, t.Else} {
		for _, o := range ops {
			switch o := o.(type) {
			case *Range:
			case *Txn:
				if !o.ReadOnly() {
					return false
				}
			default:
				return false
			}
		}
	}
	return true
}

// Puts reports whether t may put a key.
func (t *Txn) Puts() bool {
	for _, ops := range [...][]Op{t.Then, t.Else} {
		for _, o := range ops {
			switch o := o.(type) {
			case *Put:
				return true
			case *Txn:
				if o.Puts() {
					return true
				}
			}
		}
	}
	return false
}
