// Package tendermint keeps a log identical on a group of replicas, of which up to a third may be Byzantine: send
// anything to anybody, or nothing. It implements the consensus algorithm of Tendermint. The replicas
// decide one batch of requests after the other, and take turns in proposing, also when nothing fails:
// so there is no leader to replace, and no view change.
//
// # Papers
//
// Buchman, Kwon and Milosevic, "The latest gossip on BFT consensus", arXiv 1807.04938, 2018: its
// Algorithm 1 is cited by its lines. Castro and Liskov, "Practical Byzantine Fault Tolerance", OSDI
// 1999: the checkpoints.
//
// # Words
//
//	f            how many replicas may be Byzantine: ⌊(n-1)/3⌋ of n
//	quorum       ⌊(n+f)/2⌋+1 replicas: any two quorums share an honest one
//	height       a position in the order of batches; one is decided at a time
//	round        an attempt to decide a height, from 1. The proposer of round r at height h is replica
//	             number (h+r) mod n of the group
//	bundle       what clients asked of one replica at one time; signed by it
//	certificate  the equal votes of a quorum
//	locked       the replica precommitted a batch, and prevotes another one at this height only if a
//	             quorum prevoted that in the same round or later
//	valid        the batch of the latest certificate of Prevotes at this height. It is proposed again
//	stable       a quorum signed the same state after a height; what came before may go
//
// # Messages
//
//	message      from, to                  when
//	Request      replica, all              clients asked something: a bundle
//	Proposal     proposer, all             its round begins, and a request waits or a batch is valid
//	Prevote      replica, all              it accepts the proposal; or no batch in this round
//	Precommit    replica, all              it has the certificate of Prevotes; or will not wait for one
//	Checkpoint   replica, all              each 16 heights, or if a replica is far behind: the digest of its state
//	Status       replica, all              regularly: how far it is
//	Locked       replica, one that lacks   the valid batch with its Prevotes
//	Locked       replica, proposer         another replica's bundle has waited a heartbeat for a proposal: a relay
//	Decided      replica, one that lacks   the batch of a height with its Precommits
//	State        replica, one far behind   the last stable checkpoint, with the application's state
//
// # Steps
//
//  1. A replica that is asked something tells all. The timer for a proposal starts. (Line 21)
//  2. The proposer puts all requests that wait into a batch, saves its digest, and proposes it. If a
//     batch is valid, it proposes that, with the certificate. (Lines 14 to 19)
//  3. A replica prevotes the proposal, or nothing if the lock forbids it or the timer ends. (Lines 22
//     to 33, 57 to 60)
//  4. With a certificate of Prevotes it saves the batch, which is valid from now on, locks it and
//     precommits it. If a quorum prevoted, but not one batch, it waits a little and then precommits
//     nothing. (Lines 34 to 46, 61 to 64)
//  5. With a quorum of Precommits for a batch, of whatever round, the height is decided. (Lines 49 to 54)
//  6. If a quorum precommitted, but not one batch, the replica waits a little, and goes on to the next
//     round. It also goes to a round that f+1 others have reached. (Lines 47, 48, 55, 56, 65 to 67)
//
// All that a replica signs is on its disk before it leaves. So it signs no other proposal or vote for
// the same height and round, in any of its lives.
//
// # What differs from the paper
//
// All replicas have the same voting power.
//
// The paper relies on gossip: what one honest replica has received, all receive. Here messages go
// straight to all replicas, and may be lost. A proposal of a valid batch has the certificate with it,
// and each replica says regularly how far it is. The others answer with what it lacks.
//
// A height without requests does not begin: nobody proposes, no timer runs, and only Status messages
// are sent. One vote of another replica in the present round is enough to take part.
//
// A replica does not wait for a proposer from which nothing has come, not even a Status, for as long as the propose
// timeout of the round: it prevotes nil at once, and enters the next round as soon as a quorum has precommitted nil. So
// a crashed replica costs two message delays in each of its turns, instead of a timeout. Once the network is timely, an
// honest proposer is never silent for that long, and its rounds have the timeouts of the paper. A Byzantine replica
// that keeps sending Status messages can still use up the timeout in each of its turns.
//
// The timeouts of a round count a replica that has gone on to a later round as one that voted.
//
// The clients of the paper send transactions to all. Here a replica signs for its clients, who trust it;
// see package pbft, which takes in and executes requests in the same way.
//
// A replica that compares two votes of another one for the same height and round, and finds different digests, has
// evidence that the other one equivocated; see process.Accuser.
//
// A replica ignores the proposal of a new batch that leaves no room in a frame for a certificate; see signed.Limits.
//
// The group of an instance is fixed. Package reconfig starts another instance for each new group.
package tendermint
