// Package group is an explore.Model over real processes: a few replicas of any protocol,
// exactly as a node runs them, with the disk, network and crash rules of package process.
// Nothing is rewritten for the model checker.
//
// The Bounds say what may happen and how often: timers fire, requests and reads arrive,
// replicas crash with any prefix of their unsynced records and restart, applications are
// compacted, messages are duplicated or lost. Where a process makes a random choice, every
// outcome is tried.
//
// For a process.Repairer, some of the crashes may also be corruptions: the replica loses any
// one record, all records, its log with the latest Summaries, or its application's state.
// Nothing protects the last copy of an entry, because safety must hold without it too.
// A process.Rebuilder loses any one record, all records, or its data.
//
// Each step is checked like in package world (Agreement, Order, Validity, Staleness,
// Status, Contract, Codec, Panic). In addition, no read may return an older state than a
// client has already seen (Linearizability), and the protocol's own Monitor is asked, which
// must be a Historian. Model.Unchecked lists what a search leaves out.
//
// # Reductions that lose nothing
//
// A message that would change nothing is not delivered, because it could as well arrive
// later. On unordered links, a message may stay in transit forever, so it need not be
// lost. A crash and the restart after it are one event: a replica that stays down is the
// same as one that receives nothing. When no further crash is possible, disks forget their
// content, because nobody will read it. A replica's message to itself arrives as soon as
// its disk allows; with slow disks, that can be as late as possible.
//
// Three things are real limits of the model. Disks that are not slow are faster than any
// message. On ordered links, messages in transit to a crashing replica still arrive,
// unless they are Drops. And clocks promise nothing, as Model says.
//
// # Liars
//
// Bounds.Liar gives a replica a twin: a second copy under the same ID and key, with state,
// disk and clients of its own. Since any message may be late for ever, each of the others may
// deal with either of the two. What they do is not checked.
//
// # Performance
//
// A process in a known state reacts to a known event as before. So each state of a
// replica, each message and each past of the group is stored once, under a number,
// together with the results of its events. A state of the group is a few numbers, and most
// successors are only looked up.
//
// A counterexample is replayed in a world.World, event by event, and every process there
// is compared with the one here: two independent hosts agree on each step. The result is a
// trace, or a script for a golden test.
package group
