// Package multileader lets every replica accept writes immediately, without asking the
// others. The replicas converge once they have exchanged their writes. Concurrent writes
// of a key are kept until a client that has seen them writes again, or are resolved by a
// rule.
//
// # The problem
//
// A replica that waits for a majority cannot write while it is cut off, and otherwise
// waits for distant replicas. A replica that answers alone avoids both. The price: two
// replicas may write the same key without knowing of each other, and neither order of the
// two writes is the right one. What can be promised is this:
//
//	always writable    a replica that is up answers, whatever happens to the others
//	causal             a replica shows a write only with all writes that it may depend on
//	convergent         replicas that have the same writes have equal states, byte for byte;
//	                   and in the end all have the same writes
//	no silent loss     each write is kept; or replaced by a client that has seen it; or, if
//	                   the rule drops writes, counted and reported as lost
//
// Not promised: that a read returns what another client has read before at another
// replica. The protocol is neither linearizable nor sequentially consistent. But with
// multileader-lww, for a single key, all clients see writes in the order of their times.
//
// # Words
//
// A dot identifies a write: the replica that accepted it, and its number there. seen is a
// version vector of all writes that a replica has. A version is a value that no write in
// seen replaces; several versions of a key are siblings. A token is a replica's seen as
// text, which clients pass on to other replicas. (Petersen and others, Flexible Update
// Propagation for Weakly Consistent Replication, 1997: Bayou's anti-entropy, without its
// primary. Dots: Almeida and others, Scalable and Accurate Causality Tracking for
// Eventually Consistent Stores, 2014. Causal and convergent: Lloyd and others, Don't
// Settle for Eventual, 2011.)
//
// # The rows of the catalog
//
//	multileader      a read returns all siblings
//	multileader-lww  a read returns the latest one; the next write drops the others
//
// Both store the same data: the rule applies only to reads and writes. [Row] makes a
// protocol with any other rule: crdt.MergeWith, crdt.Joined. Times come from a hybrid
// clock: later than everything that the replica has seen, and otherwise its own clock's.
// So a write never loses to one that it replaces; but of two concurrent writes, the one
// from a fast clock wins. The dot breaks ties. A time that is more than 30 s ahead does not
// stop the clock: the replica starts a new epoch above it, and goes by its own clock again.
//
// # Messages
//
//	Write   origin → all; any → a replica that lacks it   also the record of a write
//	Have    any → any                                     what is durable here; and what do you have?
//	State   any → a replica that needs more than the log  the whole state; also a record
//	Stored  to itself                                     everything up to here is durable
//
// # Steps
//
//  1. To write, a replica assigns a dot, records what it had seen before and which
//     versions the write replaces, saves the write, applies it, and sends it to all. It
//     answers when the write is durable.
//  2. A read returns what the rule makes of the versions. The answer also waits until
//     these versions are durable.
//  3. A replica that receives a write applies it once it has all writes that this one
//     depends on; until then it keeps it aside. When the write is durable, the replica
//     tells the sender: Have.
//  4. While some member is not known to have exactly the same writes, a timer repeats the
//     question. The answer contains the writes that the other lacks, whoever accepted
//     them, and asks for those that the sender lacks. So any two replicas that reach each
//     other repair all losses.
//  5. The log has only the latest writes. A replica that needs earlier ones receives a
//     State, and joins it with its own: a version stays if both have it, or if one has it
//     and the other has not seen its write.
//
// # Why replicas converge
//
// The state is a function of the set of writes seen: the versions are the writes that no
// other write of the set replaces, because each write names what it replaces. The order of
// arrival does not matter. Replicas with equal vectors have the same set, and step 4 ends
// only when the vectors are equal.
//
// # Why no dot is used twice
//
// While a replica runs, its numbers grow. After a crash it continues after the last
// durable number; no other replica has heard of anything later, because Send and the
// answers of steps 1 and 2 wait for the disk. A replica that lost its disk does not
// return, because an ID is never reused (package process). Its machine joins under a new
// ID, which is the new actor of its dots, receives a State, and the old ID is removed.
// Writes that only the lost disk had are lost, as with any asynchronous replication, and
// no replica applies writes that depend on them.
//
// # The group
//
// A change of the group is a write. The added and the removed members are sets that only
// grow, so replicas agree on the group whatever the order of the changes. A removed
// replica refuses requests, and passes on its writes. Two concurrent changes both take
// effect. So send all removals to one replica at a time, or two of them may together
// remove every member.
//
// # The topology
//
// All replicas send to all others: a write takes one message to each, and one delay. A
// ring or a star would need fewer links, but more delays; step 4 would work unchanged,
// because replicas pass on each other's writes. But two failures cut a ring, and the
// failure of its hub cuts a star, while this topology works as long as any path is left.
//
// # Limits
//
// There is no delete: a client writes the empty value. To forget a key, a replica would
// have to know that no other one can ever bring it back. The data are in memory, and a
// State contains them all in one message, so their size is limited (maxSize; then Busy).
// Sessions do not recognize retries: a repeated request is a second write. Transfers of
// leadership and opening sessions are Unsupported.
package multileader
