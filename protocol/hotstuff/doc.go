// Package hotstuff keeps a log identical on a group of replicas, of which up to a third may be Byzantine: send
// anything to anybody, or nothing. It implements chained HotStuff with the commit rule of Jolteon.
// Leaders take turns, block by block. Each block carries the proof that a quorum voted for the one
// before it, so that one kind of vote does the work of all phases, and only leaders collect votes: the
// number of messages grows with the replicas, not with their square.
//
// # Papers
//
// Yin, Malkhi, Reiter, Golan Gueta and Abraham, "HotStuff: BFT Consensus in the Lens of Blockchain", PODC
// 2019. Gelashvili, Kokoris-Kogias, Sonnino, Spiegelman and Xiang, "Jolteon and Ditto: Network-Adaptive
// Efficient Consensus with Asynchronous Fallback", arXiv 2106.10362: the rules for votes, decisions and
// timeouts.
//
// # Words
//
//	f            how many replicas may be Byzantine: ⌊(n-1)/3⌋ of n
//	quorum       ⌊(n+f)/2⌋+1 replicas: any two quorums share an honest one
//	round        a number. In each round one leader proposes one block; the paper's view
//	certificate  the votes of a quorum for one block. There is one for each round at most
//	timeouts     those of a quorum, which ended a round without a certificate
//	high         the certificate of the latest round that a replica has seen
//	open         a block that is not decided yet
//	spare        a block that a replica has neither voted for nor seen a certificate of; it is not saved
//	decided      a block that all later ones follow, whoever leads
//	slot         the place of a block in the chain
//	line         the order in which replicas lead. Each block has it, so all who follow it agree
//	epoch        the rounds since the last lost one. The same replicas take turns in all of it
//	bundle       what clients asked of one replica at one time; signed by it
//	stable       a quorum signed the same state after a slot; what came before may go
//
// # Messages
//
//	message      from, to                  when
//	Request      replica, all              clients asked something: a bundle
//	Proposal     leader, all               a block; it is also the leader's vote for it
//	Vote         replica, next leader      it saved the block, and votes for no other in the round
//	Advance      next leader, all          it has a certificate, and nobody waits for another block
//	Timeout      replica, all              the round brought nothing, or f+1 others say so
//	Status       replica, all              regularly: how far it is, and which block it has lacked for a heartbeat
//	Blocks       replica, one that lacks   the block, and some before it
//	Blocks       replica, leader           another replica's bundle has waited a heartbeat for a proposal: a relay
//	Checkpoint   replica, all              each 16 slots, or if one is far behind: the digest of its state
//	State        replica, one far behind   the last stable checkpoint, with the application's state
//
// # Steps
//
//  1. A replica that is asked something tells all. While requests wait, each sets a timer for the round.
//  2. The leader makes a block of all requests that are in no open block before it. It saves the block,
//     and sends it in a Proposal, with the certificate of the round before.
//  3. A replica votes for the first block of a round, if it has not ended the round, and if the block
//     follows a certificate of the very round before. It saves the block before it votes.
//  4. The next leader collects a quorum of votes. It is the certificate, and begins the next round.
//  5. Two blocks of consecutive rounds that both have a certificate decide the first of them, and all
//     before it. Decided blocks are executed in order.
//  6. If requests are in an open block, the leader proposes even if there are no new ones. Otherwise it
//     shows the certificate alone, in an Advance, and the group falls silent.
//  7. When the timer ends, the replica votes no more in the round, and sends a Timeout with its high
//     certificate. It repeats that until the next round. With f+1 Timeouts it joins.
//  8. A quorum of Timeouts begins the next round, too. Its block must follow a certificate that is as high
//     as all that these replicas had seen: one of them knows what is decided.
//  9. The timer is twice as long after each round that was lost in a row, up to 8 times.
//
// # Who leads
//
// The n-2f replicas at the front of the line take turns. One of them at least is honest, so no request is
// left out for long. A round is lost by its leader, or by the next one, who was to collect the votes:
// both go to the end of the line. So replicas that are down, or stay silent, cost one round, and then
// lead no more until others have cost one. With turns for all, a group of four of which one is down would
// lose two rounds of each four, and decide one block in them.
//
// To its host a replica names one of those that take turns as the leader, the same for a whole epoch: hosts
// leave to the leader what one replica is to do, such as to end leases.
//
// # What differs from the papers
//
// HotStuff decides a block with three certificates in a row, and Jolteon with two, as here. In both, the
// number of a round alone says who leads it.
//
// A replica votes only if it has the block before, because the line is in it. So whoever lacks a block finds
// it at f+1 honest replicas. A block that comes too early or too late for a vote stays in memory, and is saved
// when its certificate is seen.
//
// If more than 64 rounds have passed since the last decided block, blocks must be empty until one is
// decided: what a replica keeps is bounded, however long the network does not do its work.
//
// The clients of the papers sign their requests. Here a replica signs for its clients, who trust it. It
// numbers its bundles, and a block that repeats a bundle, or has one with a lower number than an executed
// one, executes it to nothing: its replica asks again under a new number. A read waits until a bundle that
// was sent after it is executed.
//
// A replica that sees two votes of another one for different blocks of a round has a proof that the other one
// equivocated; see process.Accuser.
//
// # Limits
//
// A replica votes only for a block whose batch leaves room in a frame for certificates; see signed.Limits. Each
// proposer has its own share of the spare blocks.
//
// The group of an instance is fixed: package reconfig starts another one for each new group. A leader may use all
// the time until the timer ends for each of its blocks, and keeps its turn.
package hotstuff
