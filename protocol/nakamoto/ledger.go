package nakamoto

import (
	"cmp"
	"slices"

	"althing/blocks"
	"althing/process"
	"althing/protocol/internal/requests"
	"althing/protocol/internal/signed"
)

// A Ledger is what the blocks up to a place lead to: the same at all replicas that have these blocks.
type Ledger struct {
	Place
	Index uint64    // of the last entry
	Done  []Account // ascending by replica
	Spent []Spent   // of the last blocks that have executed anonymous transactions, the oldest first
}

// copy returns a ledger to which later blocks can be added.
func (l *Ledger) copy() Ledger {
	return Ledger{Place: l.Place, Index: l.Index, Done: slices.Clone(l.Done), Spent: slices.Clip(l.Spent)}
}

// An Account is the last transaction of a replica that was executed.
type Account struct {
	By           process.ID
	Life, Number uint64
}

// A Checkpoint is a ledger with the digest of the application's state there; see process.Certified.
type Checkpoint struct {
	Ledger
	Content []byte
}

// Digest is what miners vote for.
func (c *Checkpoint) Digest() signed.Digest { return signed.Hash("checkpoint", c.append(nil)) }

// next reports whether t is the one after a, or the first of a later life.
func (a Account) next(t *Transaction) bool {
	return t.Life == a.Life && t.Number == a.Number+1 || t.Life > a.Life && t.Number == 1
}

// passed reports whether t is executed, or can never be.
func (a Account) passed(t *Transaction) bool {
	return t.Life < a.Life || t.Life == a.Life && t.Number <= a.Number
}

func (l *Ledger) find(by process.ID) (int, bool) {
	return slices.BinarySearchFunc(l.Done, by, func(a Account, id process.ID) int { return cmp.Compare(a.By, id) })
}

// account returns that of a replica; it is zero if nothing of it was executed.
func (l *Ledger) account(by process.ID) Account {
	if i, ok := l.find(by); ok {
		return l.Done[i]
	}
	return Account{By: by}
}

// take notes that a transaction is executed. It returns false if that must not be: it was before, another one of its
// replica comes first, it relies on a block that is not in the chain, or it asks for what only the process can do. has
// reports whether a place is in the chain.
func (l *Ledger) take(t *Transaction, has func(Place) bool) bool {
	if t.By == process.Anonymous {
		return l.spend(t, has)
	}
	i, known := l.find(t.By)
	a := Account{By: t.By}
	if known {
		a = l.Done[i]
	}
	if !a.next(t) || !l.permits(t, has) {
		return false
	}
	if a.Life, a.Number = t.Life, t.Number; known {
		l.Done[i] = a
	} else {
		l.Done = slices.Insert(l.Done, i, a)
	}
	return true
}

// permits reports whether a transaction relies only on blocks of this chain, and has only commands.
func (l *Ledger) permits(t *Transaction, has func(Place) bool) bool {
	return t.Since.Height <= l.Height && has(t.Since) &&
		!slices.ContainsFunc(t.Reqs, func(q process.Request) bool { return !requests.Command(q) })
}

// next returns the ledger after the next block, the entries of the block, and its transactions that were executed, each
// with the index of its last entry. One without requests is an entry that does nothing: reads wait for it.
func (l *Ledger) next(b *Block, has func(Place) bool) (after Ledger, es []process.Entry, done []executed) {
	after = l.copy()
	for _, t := range b.Txs {
		if !after.take(t, has) {
			continue
		}
		reqs := t.Reqs
		if len(reqs) == 0 {
			reqs = []process.Request{{Kind: process.NoOp}}
		}
		for _, q := range reqs {
			after.Index++
			es = append(es, process.Entry{Epoch: l.Height + 1, Index: after.Index, Req: q, By: t.By})
		}
		done = append(done, executed{t, after.Index})
	}
	after.Place = Place{l.Height + 1, b.Header.Hash()}
	after.forgetExpired()
	return after, es, done
}

type executed struct {
	*Transaction
	index uint64
}

// The rules of the chain.
const (
	// retargetAfter is the number of intervals by which a chain must be late for its blocks to become twice as easy.
	// With fewer, luck alone makes the work of blocks vary by more than a sixth.
	retargetAfter = 20
	// maxAhead is the number of seconds by which a block's time may be ahead of a replica's clock, or maxEarly
	// intervals if that is more. A miner gains by a wrong time, but with these less than a third.
	maxAhead, maxEarly = 5, 8
)

// easiest is the target of the first block: every other hash is good.
var easiest, _ = blocks.Bits(0x207fffff).Target()
