package kv

import "fmt"

// Read implements process.Machine: cmd is an encoded *Range or a *Txn that
// only reads, and the answer a *Result.
func (s *Store) Read(cmd []byte) any {
	r := &Result{Index: s.State().Index}
	c, err := Decode(cmd)
	if err != nil {
		r.Err = err
		return r
	}
	switch c := c.(type) {
	case *Range:
		var reply *RangeReply
		if reply, r.Err = s.Range(c); r.Err == nil {
			r.Reply, r.Revision = reply, reply.Revision
		}
	case *Txn:
		var reply *TxnReply
		if reply, r.Err = s.Txn(c); r.Err == nil {
			r.Reply, r.Revision = reply, reply.Revision
		}
	default:
		r.Err = fmt.Errorf("read with a command that writes: %w", ErrCommand)
	}
	return r
}

// Txn does a transaction that only reads; ErrCommand if it might not.
func (s *Store) Txn(t *Txn) (reply *TxnReply, err error) {
	if err := Validate(t, 0); err != nil {
		return nil, err
	}
	if !t.ReadOnly() {
		return nil, fmt.Errorf("read with a transaction that writes: %w", ErrCommand)
	}
	err = s.view(func(v *view) error {
		c, err := choose(t, v.holds)
		if err == nil {
			reply, err = v.read(t, c, new(ReadBudget))
		}
		return err
	})
	if err == nil {
		s.opts.Metrics.Read(reply.ranges())
	}
	return reply, err
}

// At returns the version of key in effect at rev, nil if there was none. It is how a watcher finds what an event
// replaced: at the revision before it.
func (s *Store) At(key []byte, rev int64) (kv *KeyValue, err error) {
	err = s.view(func(v *view) error {
		if rev, err = v.at(rev); err == nil {
			kv, err = v.version(key, rev)
		}
		return err
	})
	return kv, err
}
