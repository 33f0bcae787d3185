package kv

import (
	"althing/internal/wire"
	"althing/process"
)

// This file has what a forced new cluster needs of the stores of ranges, while no group runs them.

// IsSplit reports whether an entry holds a Split.
func IsSplit(e process.Entry) bool { return splitOf(&e) != nil }

// Decision returns the decision that this range has recorded for a transaction; the zero Decision if there is none.
func (s *Store) Decision(id TxnID) (Decision, error) {
	p, err := s.pin()
	if err != nil {
		return Decision{}, err
	}
	defer p.engine.Release()
	b, err := value(p.engine.DB(), txnKey(recordDecision, id))
	if err != nil || b == nil {
		return Decision{}, err
	}
	d := wire.Decoder{B: b}
	d.Int()
	return cutDecision(&d), nil
}

// Fork makes the store of a new group in dir, with the keys that this store has of its span. The meta group's store
// gives an empty one. The new store starts at a revision that is at least this store's. No transaction may be prepared,
// and only the goroutine that calls Apply may call Fork.
func (s *Store) Fork(c Child, epoch uint64, revision int64, dir string) error {
	assert(len(s.meta.desc.Prepared) == 0 && revision >= s.meta.rev, "a fork has no locks, and no lower revision")
	from := s.pub.Load().engine
	if err := from.DB().Flush(); err != nil {
		return err
	}
	return s.makeChild(from, c, epoch, revision, dir)
}
