// Package chain replicates a log along a chain of replicas. Updates enter at the head and
// go from disk to disk; an update that has reached the tail is committed. Each replica
// sends to only one other, however many there are. The tail answers reads; in the second
// row of the catalog, chain-craq, every replica does.
//
// # Papers
//
// van Renesse and Schneider, "Chain Replication for Supporting High Throughput and
// Availability", OSDI 2004: cited as §. Terrace and Freedman, "Object Storage on CRAQ",
// USENIX ATC 2009: cited as CRAQ §. The papers assume a master that manages the chain.
// Here the replicas elect it, by votes and a comparison of logs, as in Raft (Ongaro and
// Ousterhout, 2014).
//
// # Words
//
//	chain        the replicas in order; each one feeds the next, its successor
//	head, tail   the first replica, which orders, and the last one, which commits
//	outside      not in the chain; a learner if the tail feeds it
//	epoch        a numbered period with one chain
//	master       decides the chain: the voters, by majority
//	in transit   sent on, and not known to be committed (Sent, in §3)
//	matched      up to here a log is known to equal the head's of this epoch
//	committed    in the tail's log, on its disk, with an entry of this epoch
//	clean        a log without uncommitted entries; otherwise it is dirty
//	round        a question to all voters whether the epoch is still the latest
//	lease        the time for which a majority has promised not to vote
//
// # Messages
//
//	message        from, to                  answered by      when
//	PreVote        pre-candidate, all        PreVoteReply     no head was heard
//	RequestVote    candidate, all            Vote             it won a pre-vote, or the head wants the next chain
//	Heartbeat      head, all                 HeartbeatReply   the timer
//	Update         predecessor, successor    Ack, if asked    new entries, or unclear progress
//	Ack            successor, predecessor    -                more is committed; an Update asked
//	Written        itself                    -                its disk has what was matched
//	Join           outside, tail             Update           it hears of a chain without it
//	InstallState   predecessor, successor    Ack              it needs entries that the log no longer has
//	Confirm        reader, all               Confirmed        a read, or a lease that should continue
//	Query          dirty replica, tail       Version          a read (chain-craq)
//	TimeoutNow     head, its successor       RequestVote      the head has stepped down for it
//
// On its disk a replica has HardState (epoch and vote), Entries, Lived (how often it was
// started), and sometimes a Checkpoint, which replaces everything before it.
//
// # Steps
//
//  1. A replica that hears no head for an election timeout asks all for their votes in the
//     next epoch, first without consequences. A replica votes once in an epoch, only for a
//     log at least as complete as its own (the epoch of the last entry, then its index),
//     and saves its vote before it answers. From then on it accepts no message of an
//     earlier epoch. (PreVote, PreVoteReply, RequestVote, Vote)
//  2. A candidate with a majority waits a moment for the other answers, and defines the
//     chain of its epoch: itself as the head, then the replicas that answered, in their
//     previous order. The chain begins with an entry of its epoch.
//  3. The head appends requests. Each replica saves the entries that it receives, and
//     sends them on when they are durable, as far as they are matched. So all replicas
//     before it in the chain have every entry that a replica has (Update Propagation
//     Invariant). (§3) (Update)
//  4. The tail commits what its disk has, if that ends in an entry of this epoch. It tells
//     its predecessor, which commits and passes the message on. The replica that received
//     the request answers when it commits. (§3) (Ack)
//  5. With each heartbeat every replica asks its successor for its progress, if anything
//     is in transit, and reports to the head. If a replica is silent, or made no progress
//     between two checks, the head starts an election for the next epoch without it, and
//     usually becomes head again. Each new successor reports where its log differs from
//     its predecessor's, and receives the rest: everything that was in transit. (§5)
//     (Heartbeat, HeartbeatReply)
//  6. A replica that returns asks the tail, which feeds it like a successor without
//     waiting for it. When it lacks little, the head adds it at the next check, as the
//     last one, and so as the tail. (§5.3) (Join)
//  7. A read is served from the version that was committed at the tail when the read
//     arrived, once the epoch is known to have been the latest at that time. In chain-craq
//     every replica in the chain serves reads: if it is clean, from its own state;
//     otherwise it asks the tail for the version, and waits until it has committed that
//     much. (CRAQ §2.3) (Confirm, Query)
//
// To transfer its role, a head accepts no new requests until everything that it has is
// committed, and then steps down for a replica of the chain, which starts an election.
//
// # Why no committed entry is lost
//
// Every chain contains at least a majority of the voters. Let entry i be committed in
// epoch e: all replicas of that chain had it on their disks in e, and the head's own first
// entry of e before it. The head of a later epoch has the votes of a majority, which
// includes a replica of that chain. This replica had i when it voted; it could not have
// passed it on later, because it had left the epoch. So the log that it voted for ends in
// epoch e and is at least as long, or ends in a later epoch, whose head had i by
// induction. Within an epoch each index has one entry, because one head made it, and a
// restarted replica is not head before the next epoch. It follows that a removed head
// commits nothing: in any chain with a majority, one replica has voted for the next epoch,
// and passes nothing on for the old one.
//
// # Why no read is stale
//
// A tail that was removed does not know it. So a read waits for a round: a majority
// confirms, after the read arrived, that it knows of no later epoch. None of these
// replicas had voted for a later epoch by then, so no later epoch had a head, and nothing
// was committed in one when the read arrived. And everything that is committed in this
// epoch is committed at its tail first: the tail's commit index, once it covers an entry
// of the epoch, is the version. Any other replica of the chain has everything on disk that
// the tail has; if its log has no uncommitted entries, its commit index is the version,
// too.
//
// With a lease no round is needed: a majority answered one recently, and promised not to
// vote for the shortest election timeout by its own clock. A replica that restarts does
// not know its promises, and does not vote for that long. Replicas give promises only
// while they hear a head that does not want the next epoch (Close). So leases expire
// before a chain must change, and delay the change by one or two election timeouts.
//
// A restarted tail may have answered reads with commits that its application has lost
// since. It answers nobody before it has committed as much as its log had of this epoch.
// Rounds and queries carry the number of its life, which is on its disk before it asks, so
// that answers to an earlier life do not count.
//
// # Caveats
//
//   - A chain of the paper works while one replica is left, because its master is a
//     separate service. Here the same replicas form the master: one of three may fail, not
//     two, as in any protocol with majorities. So no chain has fewer members than a
//     majority either; otherwise a series of repaired failures could leave committed
//     entries on a single disk, which then fails.
//   - A failure of any replica stops the chain until the master has noticed; with a leader
//     and a majority, only the leader's failure has an effect.
//   - A write takes a flush and a message for each replica in sequence, and as many
//     messages back. In the paper the tail answers the client; here the replica that
//     received the request does.
//   - Leases depend on clocks whose rates differ by no more than Config.Drift.
//   - CRAQ keeps versions of each object, and asks the tail only for reads of an object
//     that is being written. A replicated log has no objects: here a replica is dirty as a
//     whole.
//   - The successor of a failed head is not necessarily the next replica: of equally
//     complete logs, the first one to ask wins.
//   - The members of the group are fixed when it is founded: Members is refused as
//     Unsupported. A replica whose disk was lost must not return under its ID: it could
//     vote twice in an epoch, or for a head that lacks entries that it once had.
package chain
