// Package ranges builds one strictly serializable store from many replicated groups (multi-Raft). Each group holds one
// range of the keys in a kv.Store. Transactions may span ranges, and all revisions are totally ordered.
//
// A Node is one member's part. Like a process it is pure: it has no goroutine, clock or connection, and acts only
// through its Host. Package server/mode/sharded runs it in a member, and package sim/cluster in a simulation.
//
// # Papers
//
// Corbett et al., "Spanner", 2012: two-phase commit over groups, safe time, commit wait. Peng and Dabek, "Percolator",
// 2010: a timestamp oracle with batching, and the decision in a primary participant. Gray and Lamport, "Consensus on
// Transaction Commit", 2006.
//
// # Terms
//
//	meta group    the group of all members; it has members, users, leases and the directory, and no keys
//	directory     maps keys to groups, and groups to members; see Directory
//	sequencer     the timestamp oracle: a group without keys that hands out numbers, which become revisions
//	gateway       the node that received a client's request
//	leader        the only node that orders the steps of a group
//	leader epoch  starts with an entry in the group's log; steps of an earlier epoch have no effect
//	passed        a number has passed if every number that is fetched from now on is higher
//	closed        a range is closed up to t if it has applied or prepared every change at or below t
//	primary       the first range of a transaction, whose log records the decision
//
// # A write to one range
//
//  1. The gateway sends it to the leader, and retries at that group until it learns the outcome.
//  2. The leader fetches numbers for all waiting writes, with one request for all the ranges that its node leads.
//  3. The sequencer confirms its leadership with a quorum, and answers. Its log reserves numbers in blocks, and the
//     next leader starts above the last block. With three replicas, the leader and the replica on the asking member
//     form a quorum. The request then carries that replica's term, and needs no other confirmation.
//  4. The leader proposes the writes with their numbers as one entry. The store refuses a number that is not above its
//     revision, keys outside its range, and keys that a transaction has locked.
//
// A write that starts after another was acknowledged fetches its number later, and so gets a higher one.
//
// # A read
//
//  1. The gateway fetches the latest number t. No acknowledged write has a higher one.
//  2. Each leader confirms its leadership with a quorum, so a later leader fetches its numbers after t has passed. Once
//     its own entries up to t are applied, the range is closed up to t.
//  3. The store answers as of t. If a prepared transaction may change the keys at or below t, the read waits for it.
//
// The leader's answer includes its applied index, which makes it a closed timestamp: every replica that has applied
// this index is also closed up to t. The gateway's own replica then serves further reads (follower reads). A large
// batch of reads asks the leader only for the closed timestamp.
//
// A watch repeatedly reads the events up to the latest number; see Node.Events.
//
// # A cross-range transaction
//
//  1. The gateway prepares the ranges one at a time, in key order. So a transaction waits only for those that have come
//     at least as far, and there is no deadlock. Each range votes with the outcomes of the comparisons on its keys.
//  2. The gateway chooses the branches and fetches a number.
//  3. The primary records the decision and executes its part. Then the other ranges execute theirs.
//  4. A leader that finds a transaction prepared for too long asks the primary to record an abort, and follows whatever
//     decision the primary has. Every range records the decision, so a late prepare is refused.
//
// New prepares queue behind the requests that wait for a lock, so that these do not starve. A repeated prepare of a
// transaction that has its locks skips the queue. A prepare that has waited for Config.Timeout is refused, which bounds
// how long the transactions of a failed gateway block a key.
//
// Decisions are deleted once all ranges are compacted beyond them. A prepare that started before that is refused for
// its age.
//
// # Leases
//
// Before the first key of a range is attached to a lease, the meta group registers that range for the lease. If there
// is only one range, that happens with the grant. A write carries a proof of the registration, from its gateway's
// replica if that has one. A lease ends in three steps: the meta group marks it, a transaction deletes its keys in the
// registered ranges, and the meta group removes it.
//
// # Splits and moves
//
// The leader of the meta group writes the intended change into the directory; see Balance. The leader of the range
// carries it out and reports, and the directory then records its completion. Either leader may fail at any point,
// because its successor continues from the directory. A store knows its own span, so a gateway with a stale directory
// is refused, and routes again with the next version.
//
// A replica that receives a snapshot instead of a split makes no store for the new group, and gets that by a snapshot
// too. Until then the new group has fewer copies, and only one if all other replicas have skipped the split.
//
// # Zones and leader priorities
//
// Balance spreads the replicas of each group as evenly over the zones as the members allow, and balances the load only
// among such placements. If a group must depend on one zone, that is the one with the most members. In a cluster with
// zones, a move swaps the old and the new voter by joint consensus, so a group survives the loss of a zone throughout.
// Among the healthy replicas of a group, one with the highest priority leads.
//
// # Partial partitions and full disks
//
// Members tell each other which of their links work. A packet for a member without a working link is relayed by a
// common neighbor. A member transfers its leaderships if its disk is nearly full, or if it has no link to the leader of
// the meta group. It keeps those that no healthier member can take. A range without a quorum that has free space
// refuses puts, until Balance has moved a replica.
//
// # Timestamps from clocks
//
// With Settings.Clock, a node takes numbers from the upper bound of its own clock instead, and delays each answer until
// that time has certainly passed (commit wait). This gives the same order without a sequencer, as long as every clock
// is within its stated uncertainty. A node whose uncertainty is unknown leads no range and answers no client.
package ranges
