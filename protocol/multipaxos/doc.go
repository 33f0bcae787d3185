// Package multipaxos keeps a log identical on a group of replicas, as long as a majority
// of them works. It implements Multi-Paxos: an instance of Paxos decides each position of
// the log, and a stable leader does the first phase for all instances together.
//
// # Papers
//
// Lamport, "Paxos Made Simple", 2001: cited as §, above all §2.2 (one instance) and §3
// (the log). Chandra, Griesemer and Redstone, "Paxos Made Live", 2007, for leases,
// snapshots and disks. Howard, Malkhi and Spiegelman, "Flexible Paxos", 2016, for the
// sizes of quorums. Lamport, Malkhi and Zhou, "Reconfiguring a State Machine", 2010, for
// changes of the group.
//
// # Words
//
//	ballot       an attempt to lead: a round, and the ID of its proposer; only that proposer uses it
//	slot         a position of the log, numbered from 1: an instance of Paxos
//	value        the content of a slot: an entry, with the ballot in which it was first proposed
//	promised     the highest ballot that an acceptor has heard of; it takes part in no lower one
//	vote         the value that an acceptor accepted last in a slot, and its ballot
//	chosen       a quorum of the second phase accepted the value in one ballot
//	decided      a replica knows the chosen value of this slot and of all slots before it
//	committed    passed to the application
//	in force     the group that decides the next slot
//	round        one heartbeat to all replicas, and the answers; numbered within a ballot
//
// # Messages
//
//	message     from, to                answered by       when
//	Ask         asking, acceptors       Willing           no leader was heard
//	Prepare     preparing, acceptors    Promise           phase 1a: a quorum was willing, or the group changed
//	Accept      leader, all             Accepted          phase 2a: new slots, or unclear progress
//	Chosen      leader, all                               slots were decided
//	Heartbeat   leader, all             HeartbeatReply    the timer, a read
//	State       leader, a replica       Accepted          it needs entries that the log no longer has
//	Reject      acceptor, proposer                        a message has a ballot below its promise
//	HandOver    leader, a replica       Prepare           leadership is transferred
//
// On its disk a replica has each Prepare that it promised, each Accept that it accepted,
// and sometimes a Checkpoint, which replaces everything before it.
//
// # Steps
//
//  1. A replica that hears no leader for an election timeout asks all replicas whether
//     they would promise it a ballot. Replicas that hear a leader do not answer.
//     (Ask, Willing)
//  2. If a quorum would, the replica takes a ballot above all that it knows, saves its own
//     promise, and sends Prepare for all slots after those that it knows to be decided. An
//     acceptor saves its promise, and answers with its votes in these slots, in as many
//     messages as necessary, and with the decided slots that it knows. (Promise)
//  3. With the promises of a quorum, the replica is the leader. In each slot it proposes
//     the reported value with the highest ballot, or a no-op where no value was reported
//     but a later slot has one. The slots after these are free for requests.
//  4. A leader proposes slots without waiting for earlier ones, many in one message, and
//     accepts them itself. Acceptors accept in any order. They answer when a value is
//     durable, with the highest slot up to which none is missing. (Accept, Accepted)
//  5. A slot is chosen when a quorum has all slots up to it. The leader commits it and
//     tells the others, which commit what they accepted in its ballot. (Chosen)
//  6. The leader proposes a slot again to each replica that lacks it, decided or not. If
//     its log no longer has the slot, it sends the application's state.
//  7. A read is served when a quorum has answered a round that began after the read
//     arrived, and everything that phase 1 found is decided; or immediately, while an
//     earlier round still binds a quorum (lease). (Heartbeat, HeartbeatReply)
//  8. A leader that has not heard from a quorum for an election timeout stops leading.
//     (Heartbeat, HeartbeatReply)
//
// # Changes of the group
//
// A group is in force from the slot after the one that names it. So that slot must be
// decided before anybody may propose in a later one. Other implementations delay the
// effect of a change by α slots, which always limits the number of open proposals. Here a
// leader stops only behind a change (α is 1 there, and unlimited elsewhere), and holds
// requests back while it waits. Then it runs phase 1 with the new group, which may have
// any members, takes over what that reports, and proposes again; a no-op, if there is
// nothing else.
//
// Why no slot is decided by a quorum of the wrong group: the slots that a leader counts up
// to slot s were accepted in its ballot, or decided, including all slots before s. So when
// it decides s, it has decided these as it proposed them, and none of them was a change of
// the group. A new leader that finds a change proposes the slots behind it only after that
// change is decided and the group that it names has answered phase 1.
//
// A change is committed when the new group has decided the slot behind it. By then a
// quorum of the new group has everything up to the change, which it accepted before that
// slot, and knows from the same records that the change is decided. So when the client
// gets its answer, removed replicas may be switched off for good, and new replicas need no
// state from them. Before that, a removed replica may still start an election: it may be
// the only one that knows of the change.
//
// # Differences from the papers
//
//   - Acceptors report up to which slot nothing is missing, where the paper counts each
//     slot separately. Commits are in order, so this costs nothing except while a message
//     is lost; and changes of the group depend on it.
//   - A saved Accept contains the slots that the acceptor knew to be decided, instead of
//     those that the leader knew. So a restarted replica knows them again.
//   - A proposer that lacks slots which acceptors have compacted gets no promise: some
//     other replica has them, and becomes the leader. Only a leader sends states.
//   - An acceptor that answered a leader promises no other replica for the shortest
//     election timeout, unless the leader itself transferred its leadership. Acceptors
//     never have to promise, so this is always safe; it keeps the system live because an
//     unheard leader does not last forever. Leases need it (in Chandra et al. §5.2
//     replicas refuse others, too).
//   - With quorums other than majorities (Flexible), rounds and leases use a quorum of the
//     second phase: it intersects every quorum of the first one.
//   - A replica whose disk was lost must return with a new ID, through a change of the
//     group. In Chandra et al. §5.1 it may return as a learner until it has seen a full
//     instance of what it may have promised; here hosts refuse it (package member).
//   - There are no external learners and no separate roles: every replica is proposer,
//     acceptor and learner. Learners of a process.Group receive everything, and do not
//     count in quorums.
//   - Client sessions belong to the application (package session): the log may contain a
//     request twice.
package multipaxos
