package kv

import (
	"althing/process"
)

// This file defines the commands of a sharded cluster. Package ranges explains who proposes them, and why that is
// correct.

// MetaGroup is the number of the group that a cluster is bootstrapped with. After sharding it holds the metadata and no
// keys.
const MetaGroup = 1

// A RangeDescriptor describes the range that a store of a sharded cluster holds. It is immutable.
type RangeDescriptor struct {
	Group uint32
	Span  Span // empty in the meta group and the sequencer
	// Epoch counts the splits and assignments of the range.
	Epoch uint64
	// Wanted are the intended voters, ascending.
	Wanted []process.ID
	// Forgotten is the revision below which the outcomes of transactions and leases have been garbage-collected.
	Forgotten int64
	// Prepared are the transactions that hold locks here, in the order in which they took them.
	Prepared []*Prepared

	// Directory is the directory of the ranges, in the meta group; Version counts its changes.
	Directory []byte
	Version   uint64
}

// A rangeCommand is a command that shards a cluster or exists only in a sharded one.
type rangeCommand interface {
	Command
	rangeCommand()
}

// Split moves keys to new groups, each with its own store. An unsharded store gives away all its keys and becomes the
// meta group. Split fails with ErrStale unless Epoch is the next one, and with ErrLocked while a transaction is
// prepared.
type Split struct {
	Epoch     uint64
	Keep      Span
	Children  []Child
	Directory []byte // the initial directory, when an unsharded store is split
}

// A Child is a new group.
type Child struct {
	Group  uint32
	Span   Span
	Voters []process.ID
}

// Steps is a batch of commands that the leader of a range has ordered. It fails with ErrStale in another leader epoch;
// see LeasePromote. The reply is a BatchReply.
type Steps struct {
	LeaderEpoch uint64
	Steps       []Step
}

// A Step is one command of Steps.
type Step struct {
	// Number is the revision of a Write. For a Prepare, it is a lower bound that the transaction's revision will
	// exceed.
	Number int64
	// Command is an encoded *Write, *Prepare, *Finish, *Assign, *Trim or *Reserve.
	Command []byte
}

// Write changes keys of one range. It takes effect once, however often it is in the log.
type Write struct {
	// Client identifies the sender, and has its highest bit set. Seq numbers its writes to this group from 1. The
	// sender will not retry those up to Done.
	Client, Seq, Done uint64
	Leases            []LeaseProof
	Command           Command // *Put, *DeleteRange, *Txn or *EndLease
}

// EndLease deletes the keys in Span that are attached to one grant of a lease, and refuses further attachments.
type EndLease struct {
	Expiry
	Span Span
}

// A TxnID identifies one attempt of a cross-range transaction.
type TxnID struct {
	Began  int64 // a revision that had passed when it began
	Node   process.ID
	Serial uint64
}

// Prepare locks what a transaction may read or write in one range. The reply is a *Vote.
type Prepare struct {
	ID       TxnID
	Primary  uint32 // the group that records the decision
	Leases   []LeaseProof
	Compares []Compare
	Ops      []NumberedOp // of all branches
}

// A NumberedOp is an operation with its position in the whole transaction.
type NumberedOp struct {
	Position int
	Command  Command // *Put, *DeleteRange, *Range or *EndLease
}

// A Prepared is a transaction that holds locks.
type Prepared struct {
	Prepare
	Above int64 // its revision will be higher
	locks footprint
}

// A Vote is the reply to a Prepare.
type Vote struct {
	Compares []Outcome
	Errors   []error // why each operation would fail; nil if it would not
}

// An Outcome is what a Compare finds in a part of its keys.
type Outcome uint8

// The outcomes. That of several parts is the highest of theirs.
const (
	NoKeys Outcome = iota
	AllHold
	OneFails
)

// Decides returns whether c holds, given the outcome for all its keys.
func (o Outcome) Decides(c *Compare) bool {
	return o == AllHold || o == NoKeys && c.Target != CompareValue && c.Holds(&KeyValue{})
}

// A Decision is the outcome of a transaction: commit or abort.
type Decision struct {
	Revision int64 // 0: it is aborted
	Chosen   []int // positions of the operations that are done, ascending
}

// Finish commits or aborts a transaction in one range, and records the decision. A decision that is already recorded
// takes precedence. The reply is a *Finished.
type Finish struct {
	ID TxnID
	Decision
}

// Finished is the reply to a Finish.
type Finished struct {
	Decision
	Replies []Reply // of the chosen operations of this range, in order
	Lost    bool    // the transaction was done earlier, and its replies are not known any more
}

// Assign sets the replicas that a range is to have, unless it has that epoch or a later one.
type Assign struct {
	Epoch  uint64
	Wanted []process.ID
}

// Trim is Compact for a store that may not have reached the revision. No later change has a lower one. It also
// garbage-collects transactions and leases that ended below Forget, a revision at which all ranges must be compacted.
type Trim struct{ Revision, Forget int64 }

// Reserve raises the revision of the sequencer's store. Numbers up to there may be handed out.
type Reserve struct{ Revision int64 }

// SetDirectory replaces the directory in the meta group. It is void (ErrStale) unless Version is the next one.
type SetDirectory struct {
	Version   uint64
	Directory []byte
}

// RegisterLeaseSpan records in the meta group that leases may have keys in a span. The reply is a
// *RegisterLeaseSpanReply.
type RegisterLeaseSpan struct {
	IDs  []int64
	Span Span
}

// RegisterLeaseSpanReply is the reply to a RegisterLeaseSpan.
type RegisterLeaseSpanReply struct {
	Alive  []Expiry
	Ending bool // one of the others has ended, and its keys may still be there
}

// LeaseProof shows a range that the meta group has registered a lease for its span, so that it can attach keys to a
// lease that it does not know yet.
type LeaseProof struct {
	Expiry
	Span  Span
	Known int64 // a revision that had passed before the registration
}

// LeaseGone removes a lease from the meta group, after all ranges have applied its EndLease.
type LeaseGone struct{ Expiry }

func (*Split) rangeCommand()             {}
func (*Steps) rangeCommand()             {}
func (*Write) rangeCommand()             {}
func (*EndLease) rangeCommand()          {}
func (*Prepare) rangeCommand()           {}
func (*Finish) rangeCommand()            {}
func (*Assign) rangeCommand()            {}
func (*Trim) rangeCommand()              {}
func (*Reserve) rangeCommand()           {}
func (*SetDirectory) rangeCommand()      {}
func (*RegisterLeaseSpan) rangeCommand() {}
func (*LeaseGone) rangeCommand()         {}

func (*Vote) reply()                   {}
func (*Finished) reply()               {}
func (*RegisterLeaseSpanReply) reply() {}

// A RangeState is a store of a sharded cluster at one moment.
type RangeState struct {
	*RangeDescriptor    // nil if the store is unsharded or awaits its first snapshot
	Members             process.Group
	Index, LeaderEpoch  uint64 // of the last entry, and of the last LeasePromote
	Revision, Compacted int64
}

// RangeState returns the current state.
func (s *Store) RangeState() RangeState {
	p := s.pub.Load()
	if p == nil {
		return RangeState{}
	}
	m := &p.meta
	return RangeState{m.desc, m.state.Group, m.state.Index, m.leaderEpoch, m.rev, m.compacted}
}

// Sharded reports whether the store belongs to a sharded cluster. If so, Query is the only way to read it.
func (s *Store) Sharded() bool {
	p := s.pub.Load()
	return p != nil && p.meta.desc != nil
}
