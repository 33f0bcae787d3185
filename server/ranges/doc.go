// Package ranges makes one strictly serializable store of many replicated groups. Each group has one range of the keys
// in a kv.Store; transactions may span ranges, and all revisions are in one order.
//
// A Node is the part of one member. It is pure like a process: it has no goroutine, clock or connection, and acts only
// through its Host. Package server/mode/sharded runs it in a member, and package sim/cluster in a simulation.
//
// # Papers
//
// Corbett et al., "Spanner", 2012: two-phase commit over groups, safe time, commit wait. Peng and Dabek, "Percolator",
// 2010: an oracle that hands out numbers in batches, and a decision in the first participant. Gray and Lamport,
// "Consensus on Transaction Commit", 2006.
//
// # Words
//
//	home       the group of all members: it has members, users, leases and the directory, and no keys
//	directory  says which group has which keys, on which members; see Directory
//	sequencer  a group without keys that hands out revisions
//	gateway    the node that a client has asked
//	leader     the node that reigns over a group: it alone orders the group's steps
//	reign      begins with an entry of the group's log; steps of an earlier reign are void
//	passed     a number has passed if every number that is fetched from now on is higher
//	closed     a range is closed up to t if it has applied all that it will ever have up to t, or has prepared it
//	anchor     the first range of a transaction: its log has the decision
//
// # A write to one range
//
//  1. The gateway sends it to the leader, and again until that group says what became of it.
//  2. The leader fetches numbers for all writes that wait, with one request for all its ranges: a wave.
//  3. The sequencer confirms with a quorum that it still reigns, and answers. Its log reserves numbers in blocks, and
//     the next reign begins above the last block. Of three replicas, the one on the asking member and the leader are a
//     quorum: then the request names that replica's term, and needs no other confirmation.
//  4. The leader proposes the writes with their numbers, as one entry. The store refuses a number that is not above
//     its revision, keys that are not its own, and keys that a transaction has locked.
//
// A write that begins after another was answered fetches its number later, so it has a higher one.
//
// # A read
//
//  1. The gateway fetches the last number t. No write that was answered has a higher one.
//  2. Each leader confirms with a quorum that it still reigns. A later reign therefore fetches its numbers after t has
//     passed. When its own entries up to t are applied, the range is closed up to t.
//  3. The store answers as of t, unless a prepared transaction may change the keys at or below t. Then the read waits.
//
// The leader's answer names the index that it had applied: a closure. Every replica that has applied this index is
// closed up to t as well, so the gateway's own replica answers further reads. Many reads ask the leader only for that.
//
// A watch is a repeated read of the events up to the last number: see Node.Events.
//
// # A transaction over several ranges
//
//  1. The gateway has each range prepare its part, one after the other in the order of the keys. So a transaction waits
//     only for such that have come at least as far, and there is no deadlock. Each range says what the comparisons
//     find in its keys.
//  2. The gateway chooses the branches and fetches a number.
//  3. The anchor records the decision and does its part. Then the others do theirs.
//  4. A leader that finds a transaction prepared for too long asks the anchor to record an abort, and follows whatever
//     the anchor has recorded. Every range records the end, so a late prepare is refused.
//
// Ends are forgotten when all ranges are compacted beyond them. A prepare that began before is refused for its age.
//
// # Leases
//
// Before the first key of a range is attached to a lease, the home group notes that range; a single range already with
// the grant. A write brings the proof of that, from its gateway's replica if this has one. A lease ends in the home
// group first, then by a transaction over the ranges that were noted, and then the home group removes it.
//
// # Splits and moves
//
// The leader of the home group writes what is to happen into the directory; see Balance. The leader of the range does
// it and reports, and the directory is completed. Either may fail at any point, for the next one finds the directory.
// A store knows its own keys, so a gateway with an old directory is refused, and routes again with the next one.
//
// # Partial partitions and full disks
//
// Members tell each other which of their links work. A packet for a member without a working link goes through a common
// neighbor. A member hands over the groups that it leads if its disk is nearly full, or if it has no link to the leader
// of the home group; it keeps serving those that no better member can take. Puts are refused for a range that has no
// quorum with free space, until Balance has moved a replica.
//
// # External time
//
// With Settings.Clock a node takes numbers from its own clock instead: the latest time that it may be. An answer waits
// until that time has surely passed. That gives the same order without a sequencer, as long as every clock is within
// its stated uncertainty. A node whose uncertainty is unknown leads no range, and answers no client.
package ranges
