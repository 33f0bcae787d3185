package process

import "errors"

// A Repairer is a Process that recovers from storage faults with the help of its peers (protocol-aware recovery).
//
// The host keeps the latest Summary apart from the saved records, so that one fault does not destroy both. A Repairer
// also starts with an application that lost its state, where other processes panic with ErrStateLost.
type Repairer interface {
	Process

	// Summary returns a small record that identifies everything saved so far, without its contents. Protocol.Decode
	// reads it.
	Summary() Msg

	// Promise returns a value that changes whenever the replica promises something that no peer could restore, such
	// as a term and a vote. Before a Send reveals a new promise, the host makes a Summary with it durable that
	// survives the loss of the whole log.
	Promise() [2]uint64

	// Salvage replaces the Recover steps of the records up to a Summary, if some of them are unreadable. The Recover
	// steps of the records after that Summary follow, and then Start.
	Salvage(Loss)

	// Damage describes what the replica still lacks. It returns nil if the replica is intact.
	Damage() *Damage

	// Discard gives up what the replica lacks, although it may have been committed. It is an operator's decision. The
	// host takes out as that of a Step. It has no effect unless Damage().Discardable is set.
	Discard(out *Output)

	// Discarded returns the index from which a repair has dropped entries since Start, instead of restoring them. It
	// returns 0 if none has.
	Discarded() uint64
}

// RepairQuery is the Kind of the message with which a damaged replica turns to its peers. It is the first of every
// exchange, so a host keeps repair away from a peer of an earlier release by dropping it.
const RepairQuery = "RepairQuery"

// ErrDiverged is the value with which a process panics when a leader contradicts an entry that it has committed.
// Without a bug, that happens only after other replicas have discarded the entry; see Repairer.Discard.
var ErrDiverged = errors.New("the leader's log contradicts an entry that this replica has committed")

// A Loss is what a host could read of a damaged log.
type Loss struct {
	// ID is a number other than 0 that no earlier Loss of this replica had.
	ID uint64
	// Summary is the latest one that survived.
	Summary Msg
	// Records are the readable records up to Summary, in order.
	Records []Msg
	// Unbounded says that records after Summary may be lost too. Their Summaries had the same Promise. Only the records
	// before the first gap after Summary are then passed to Recover.
	Unbounded bool
}

// Damage describes what a damaged replica lacks, and what its repair waits for.
type Damage struct {
	// ID is that of the Loss, or 0 if only the application's state is lost.
	ID uint64
	// Index and Epoch identify the first missing entry. They are 0 if Unbounded is set.
	Index, Epoch uint64
	// State says that the replica needs an application state that includes this entry.
	State bool
	// Unbounded says that the replica does not know where its log ended, and needs a leader.
	Unbounded bool
	// Absent are the peers that do not answer, if none of the others can help.
	Absent []ID
	// Lost says that all peers have answered, that none has a copy, and that the entry may have been committed.
	Lost bool
	// Discardable says that no peer that answers can help, and that Repairer.Discard would end the wait.
	Discardable bool
}
