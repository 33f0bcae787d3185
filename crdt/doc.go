// Package crdt has conflict-free replicated data types: data that several replicas can
// change concurrently, without coordination, and that converges once they have exchanged
// their changes.
//
// The types are delta-state CRDTs (Almeida, Shoker and Baquero, Delta state replicated
// data types, 2018, arXiv 1603.01529). Counters, registers and sets were first described,
// with whole states, by Shapiro, Preguiça, Baquero and Zawirski, A comprehensive study of
// Convergent and Commutative Replicated Data Types, 2011. The other types name their
// papers.
//
// # How to use it
//
// A replica holds a state. Each change returns a delta: a small state that contains only
// the change. The replica sends the delta, or sometimes its whole state, to the others,
// which join what they receive:
//
//	var here, there crdt.AWSet
//	there.Join(here.Add(1, "apple")) // 1 is the actor: see below
//
// Join is associative, commutative and idempotent, and never loses information (definition
// 3 of the paper). So messages may arrive twice, late, in any order, joined with others,
// and through third parties. Messages may be lost, as long as a later one has the same
// content: a whole state repairs any loss. Replicas that have received the same changes
// have equal states, byte for byte. An [Outbox] makes sure that every change arrives, and
// rarely needs a whole state.
//
// # The types
//
//	type            concurrent changes                                  memory
//	GCounter        all increments count                                actors
//	PNCounter       all increments and decrements count                 2 × actors
//	BoundedCounter  the same, and the value never falls below 0         pairs of actors with transfers
//	GSet            all elements are in the set                         elements
//	AWSet           add wins over remove                                elements in the set
//	RWSet           remove wins over add                                all elements ever added; Prune
//	LWWRegister     the latest by the clock wins, the others are lost   1
//	MVRegister      all values are kept until a write has seen them     values not yet overwritten
//	EWFlag          enable wins over disable                            1
//	Map             by field: Counter, Set, Register, Flag, or a Map;   its fields; for counters,
//	                a remove resets what it has seen                    each increment
//	Sequence        both inserts stay whole, one before the other       all elements ever inserted
//
// The types from AWSet to Map, except LWWRegister, also store a [Context]: one span for
// each actor that ever made a change, as long as no delta is missing. Every type has a
// method Size.
//
// # How the causal types work
//
// Each change gets a unique dot: an actor and a number. A state has a store, which maps
// dots to their meaning, and a context, the set of all dots ever seen. A dot that is in
// the context but not in the store was removed; a dot that is in neither is new. So a join
// keeps the dots that both stores have, and those that one store has and the other has
// never seen. Nothing else has to be stored about removed elements. Every change replaces
// the dots that it has seen by its own dot, or removes them. It cannot affect dots that it
// has not seen: this is what "wins" in the table means.
//
// A large set or map that was decoded keeps its elements in their encoded form. To decode it,
// change a few elements and encode it again costs one validating pass and a copy.
//
// # What the program must guarantee
//
// Actors. Each replica needs an actor of its own, and must not use it again if it may have
// forgotten changes. Otherwise it would assign a dot twice, and other replicas, which have
// seen that dot, would ignore the new change. A replica that was restored from a backup,
// or that lost its disk, must continue as a new actor. Save each change before you send
// it.
//
// Trust. Decoders refuse malformed bytes, so every decoded state can be joined. But a
// replica that lies about what it has seen can remove everything; no data type can prevent
// that.
//
// Invariants across replicas. Two replicas may each check an invariant and break it
// together. A [BoundedCounter] splits one such invariant in advance; for others, the
// replicas must coordinate first.
//
// No type is safe for concurrent use by several goroutines.
package crdt

import (
	"encoding"
	"fmt"
)

// A State is what every type here is, as a pointer: *GCounter, *AWSet and so
// on. Its zero value is the least state; Join makes the least that is above
// both; equal states have equal bytes. Deltas are states.
type State[T any] interface {
	*T
	Join(*T)
	Clone() *T
	Size() Size
	encoding.BinaryAppender
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
	fmt.Stringer
}
