// Package fastpaxos keeps a log identical on a group of replicas, with one message delay
// less than a protocol with a leader: the replica that receives a request sends it
// directly to all acceptors. This works as long as no two requests compete for the same
// position of the log.
//
// # Papers
//
// Lamport, "Fast Paxos", MSR-TR-2005-112, 2005: cited as §. Lamport, "Paxos Made Simple",
// 2001.
//
// # Words
//
//	instance     one position of the log: a separate agreement
//	round        a number that a coordinator begins; see below
//	base         a round without votes; promises are made for a base
//	vote         an acceptor accepts a value in a round of an instance; at most once
//	fast round   a round in which an acceptor votes for the first value that any replica proposes
//	classic      a round in which an acceptor votes for the coordinator's value
//	fast quorum  so large that any two intersect within any majority: 3 of 3, 3 of 4, 4 of 5
//	chosen       a quorum of its round voted for the value
//	collision    a fast round in which no value can be chosen any more
//	any          the coordinator's message that allows votes in a fast round
//	value        a request with the replica that proposed it, which is the epoch of its entry; 0 if the value
//	             fills a gap
//
// Rounds come in groups of four, which belong to one coordinator. The first is a base, and
// is promised for all instances together. The second is fast. The third is fast, too: in
// it acceptors vote to recover from a collision without the coordinator. The fourth is
// classic.
//
// # Messages
//
//	message    from, to                   answered by    when
//	Scout      replica, acceptors         Second         no coordinator was heard
//	Prepare    coordinator, acceptors     Promise, Nack  a round begins: phase 1a
//	Promise    acceptor, coordinator      -              phase 1b, with its votes
//	Any        coordinator, all           Alive, Nack    the timer; phase 2a of the fast round
//	Heartbeat  coordinator, all           Alive, Nack    the same, if there is no fast round
//	Propose    replica, acceptors         Voted          a request; in a classic round to the coordinator
//	Accept     coordinator, acceptors     Voted, Nack    phase 2a of the classic round
//	Voted      acceptor, all              -              phase 2b
//	Ask        replica, one that is ahead Learn, Install it lacks entries that others have
//	Query      replica, acceptors         Answer         a read
//
// On its disk a replica has the Prepare of its promises, its Voted, a Decided where the
// chosen value differs from its vote, and sometimes a Checkpoint that replaces these.
//
// # Steps
//
//  1. A replica that hears no coordinator asks whether others do (Scout). If a majority
//     does not, it saves a round above all known ones, and asks for promises.
//     (Second, Prepare)
//  2. It leads when it has the promises of a majority, and knows everything that these
//     replicas know to be chosen. Where the promises contain votes, it selects the value
//     by rule O4, fills gaps with no-ops, and proposes these in the classic round. If
//     enough acceptors for a fast quorum seem to be up, it allows votes in all later
//     instances: Any. (Promise)
//  3. A replica with a request chooses the next instance of which it has heard nothing,
//     and sends the request to all acceptors. In a classic round it sends it to the
//     coordinator, which proposes it if it has not proposed anything in that instance yet.
//     (Propose)
//  4. An acceptor votes for the first value that it receives, saves the vote, and tells
//     all replicas. (Voted)
//  5. A replica that has received the votes of a quorum for one value knows that it is
//     chosen. It passes a chosen value to the application once all earlier instances are
//     chosen. (Voted)
//  6. If another value is chosen, a replica proposes its request in a later instance. A
//     request is proposed in only one instance at a time, so it is never chosen twice,
//     although no replica keeps a list of requests.
//  7. After a collision the coordinator proposes, in the classic round, the value that O4
//     selects from the votes of a majority. A vote of the fast round counts as a promise,
//     because there is only one vote in a round (§3.2, coordinated recovery). In the other
//     row of the catalog, the acceptors, which receive all votes, first select the value
//     themselves, and vote in the third round (uncoordinated recovery). (Accept)
//  8. If an instance is not decided, the coordinator proposes again, recovers, and finally
//     begins another round: a classic one if it hears no fast quorum, and a fast one when
//     a fast quorum has been up again for a while. (Alive)
//
// Rule O4: take the votes of a majority Q in the latest round k that they contain. If k is
// fast, a value v may have been chosen in it only if all acceptors in Q of some fast
// quorum voted for v; that is the case if at most n - |fast quorum| of all acceptors did
// not. At most one value satisfies this. If none does, any value is safe: the rule takes
// the one with the most votes, so that replicas that recover independently are likely to
// agree. §2.2.2
//
// A read asks a majority for the highest instance in which they voted, and is served when
// the log has reached it: everything chosen before the read has a vote among these.
//
// # Limits
//
//   - The group does not change, and there is no leadership to transfer: unsupported.
//   - There are no leases: a read takes a round trip, at any replica.
//   - With three replicas, a fast quorum needs all of them. When one is down, rounds are
//     classic, and take one delay more.
//   - A replica that received an application state does not know the outcome of its
//     requests in the instances that the state covers. It does not answer them; their
//     clients ask again, and sessions (package session) prevent a second execution.
//   - A replica whose disk was lost must not return under its ID. Hosts refuse it.
//
// # Differences from the paper
//
// Any replica that has received the votes may recover from a collision. The paper uses
// round i+1 for that; here i+1 and i+2 are used. A proposer names the instance, while the
// paper's acceptors take the next free one; so a lost message does not make two acceptors
// disagree forever. Votes go to all replicas, because each is a learner.
package fastpaxos
