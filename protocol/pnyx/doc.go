// Package pnyx keeps a store identical on the members of a consortium, of which up to a third may be Byzantine. There
// is no leader, and no common log: a transaction is done as soon as a quorum has endorsed and locked it, and only
// transactions that conflict have an order. It repairs PnyxDB, whose published form is not safe against Byzantine
// members.
//
// # Papers
//
// Bonniot, Neumann and Taïani, "PnyxDB: a Lightweight Leaderless Democratic Byzantine Fault Tolerant Replicated
// Datastore", arXiv 1911.03291, 2019: endorsements with conditions. Buchman, Kwon and Milosevic, "The latest gossip
// on BFT consensus", 2018: the decision about a single transaction, in protocol/internal/signed/singleshot.
//
// # Words
//
//	f            how many replicas may be Byzantine: ⌊(n-1)/3⌋ of n
//	quorum       ⌊(n+f)/2⌋+1 replicas: any two quorums share an honest one
//	transaction  operations on keys, and what they require of keys; done as a whole, or not at all
//	conflict     two transactions do to one key what does not commute: see the table below
//	senior       of two transactions of one kind, the one with the lower number, or else of the lower replica
//	endorsement  the signed word of a replica that it accepts a transaction, once only
//	condition    of an endorsement: a junior transaction that must be dropped. That of a barrier is another
//	             barrier. That of a change is another change, which must be finished
//	dependency   of an endorsement: a transaction that is done before
//	settled      an endorsement whose conditions are dropped here, and whose dependencies are done here;
//	             those that the last barrier covers do not count
//	certificate  settled endorsements of a quorum, which also meet the policies
//	lock         the promise of a replica to keep to a certificate
//	barrier      a transaction that conflicts with all others: directly after it, all replicas have the same data.
//	             It is senior to ordinary transactions
//	era          the period of one Configuration: the members, and a document from which their rules follow
//	approval     the word of a member's operator that exactly this Configuration may follow the present one
//	change       a barrier that carries the next Configuration, and ends its era. It is senior to all else
//
// # What commutes
//
//	add with add, multiply with multiply, insert with insert, remove with remove
//	insert with remove of another element
//	what only requires something (equal, at) with what only requires something
//
// Every other pair of operations on one key conflicts. Numbers are exact decimals, so their sums and products do
// not depend on the order.
//
// # Messages
//
//	message      from, to                  when
//	Transaction  submitter, all            a client asks for it, and nothing is known that conflicts with it
//	Endorsement  replica, all              it accepts the transaction
//	Refusal      replica, submitter        why it does not, or not yet
//	Lock         replica, all              it has a certificate, which comes with the message
//	Pledge       replica, all              it will never lock the transaction
//	Proposal     proposer, all             in the decision about one transaction: to keep it, with its certificate;
//	                                       or to drop it, with the pledges of a quorum
//	Prevote, Precommit   replica, all      see package singleshot
//	Report       replica, all              regularly: what it knows and said of a transaction that is not finished
//	Status       replica, all              regularly: what is finished here
//	Decision     replica, one that lacks   what became of a transaction, with the proof
//	Checkpoint   replica, all              the digest of its data after a barrier
//	State        replica, one far behind   these data, with the signatures of a quorum; or an offer of them
//	Fetch        one far behind, replica   it was offered data that it has not received in a State
//	Chunk        replica, one far behind   the next part of these data
//	Approval     replica, all              regularly, once its operator has approved a change or withdrawn that
//	Lacks        replica, latest members   it is new, late or removed: the changes and data that it needs
//
// # Steps
//
//  1. A replica endorses a transaction if its policies and what it requires allow that. What it has endorsed before
//     and conflicts with it must be finished. If that takes too long, and is junior, it becomes a condition. What
//     is done and conflicts becomes a dependency. (Transaction, Endorsement, Refusal)
//  2. With a certificate, a replica locks the transaction, unless it has pledged not to. (Lock)
//  3. With the locks of a quorum and a certificate of its own, it does the transaction. (Lock)
//  4. If a transaction takes too long, or f+1 replicas say so, those without a certificate pledge never to lock it.
//     One instance of Tendermint decides to keep or to drop it. Nothing else drops a transaction.
//     (Pledge, Proposal, Prevote, Precommit)
//  5. A client whose transaction was dropped because of others is served by another one.
//  6. When a quorum has approved the same Configuration, the approvers take turns to submit the change. A replica
//     endorses it only if its own operator has approved it, and once the other kinds of transaction that it has
//     endorsed are finished. Meanwhile it endorses no further ones. It takes in one change of each submitter in a
//     round of turns, and the rounds double in length. (Approval, Transaction)
//  7. A replica that does the change discards what is unfinished, and submits it again in the next era for the clients
//     that wait. If it is no member there, it refuses them, and helps until a quorum of the members has gone on.
//     (Lacks, Status)
//  8. A replica of an earlier era is sent the change that ended it, learns the next members from that, and asks those.
//     It catches up by decisions if it can, and else by an image. A joiner starts from an image.
//     (Status, Decision, Lacks, State)
//
// All that a replica signs is on its disk before it leaves. Times are counted in ticks of each replica's own clock.
// They matter for progress only.
//
// # Why it is safe
//
// The certificates of two transactions that conflict share an honest replica. It endorsed one of them first, and
// named that in the endorsement of the other: as a condition, then it was dropped; or as a dependency, then it is
// done first everywhere. A transaction is dropped only if a quorum pledged never to lock it: then it can have no
// quorum of locks. What a transaction requires is looked at once more when it is done, where all replicas have the
// same values of its keys.
//
// A change conflicts with everything, and no honest replica endorses anything of its era after it. So every transaction
// that is done in an era is done before its change, an era has one change, and what is unfinished at a replica that
// does the change is never done anywhere. Of two changes, one is a condition or a dependency of the other, which is
// settled only where the first is finished and the era goes on. The era is a part of each ID, and every signed
// statement covers an ID or the digest of an image, or names its era: none counts in another era. The Decision of a
// change proves the next Configuration to whoever trusts the present one.
//
// # Memory
//
// After some transactions a replica submits a barrier. Once a quorum has signed the data after it, the decisions
// before it are forgotten. Of each submitter a replica knows up to which number all is finished, and takes in only
// a window beyond: so nothing is done twice. A replica that is behind a barrier is sent the data. It does not learn
// what became of the transactions that the barrier covers, and need not: the barrier orders them before all later ones.
//
// The replicas take turns to submit the barrier, and keep a number free for it. It goes first as a change does (step
// 6): what is in its way expires early, and a replica endorses nothing new meanwhile. Until the barrier is done, a
// replica takes in one of each submitter in a round of turns, less one turn. These rounds do not grow.
//
// Bytes are bounded too: a transaction has at most a quarter of a frame, and a submitter's unfinished transactions half
// a frame. Dropped and large transactions bring the next barrier sooner. A barrier that covers too little is refused.
//
// The configurations and the Decisions of the changes are kept for ever: at most 4,096, of 64 MiB together.
//
// # State transfer
//
// An image names every transaction that was done before its barrier. If it exceeds a frame, the receiver fetches it in
// chunks from one replica at a time, and turns to another if the source is too slow or the digest is wrong. It trusts
// a digest that has the certificate of a quorum, or for which f+1 replicas have voted: of the latest members that it
// knows, or of those that the operator of a joiner has named in process.Config.Known. A replica that has data first
// gives the others time to send it a change that it has missed, before it takes the word of f+1. The certificate of an
// ended era counts only for an image of that era, and only if the latest members have vouched for none for a while.
//
// A member that was removed gets no image and no transaction of a later era. It does get the later changes.
//
// An image has all configurations. The certificate of a change differs between replicas, so the receiver fetches each
// Decision afterwards, as a message that its host verifies with the keys that it has learned by then.
//
// # What differs from the paper
//
// There, a transaction is done with one round of endorsements, and dropped by a vote in which one word is enough.
// One Byzantine replica makes two honest replicas disagree. Here a lock comes between, and dropping needs a quorum's
// pledges and an agreement.
//
// There, committed transactions have no order. Here dependencies order those that conflict, and what reads a key
// conflicts with what writes it.
//
// A policy there replaces the quorum of endorsements. Here it adds to it: see package policy.
//
// # Limits
//
// A change needs a quorum, and most members must stay (see signed.Group.Change). A consortium that has lost its quorum
// can only be founded again with its data: see Founded. A joiner counts as faulty until it has the data. A member that
// missed changes needs one honest replica of each of those eras that still runs, and trusts each era to have had at
// most f Byzantine members, counting those whose keys leaked later. Beyond that, former members can forge the data of a
// replica only while it is cut off from the honest members: f+1 of the latest group that it knows, or a quorum of an
// era that it has not left. They can at once if that group has a quorum of them, or if a joiner's Known names them: it
// must be the voters of the era that adds the joiner.
//
// A change that is in flight holds up all transactions. While fewer than a quorum of honest members have approved it, a
// Byzantine member can use that to delay them: the operators should complete their approvals, or withdraw them.
// After that it can still spoil an attempt with a change of its own, but gets no more attempts than an honest member.
//
// Writes wait for a barrier once 1,023 transactions or three frames follow the last; changes do at 1,024. Until
// then, a Byzantine member can spoil each barrier: it signs a junior barrier and an ordinary transaction with one ID,
// and has the latter kept. From then on no ordinary transaction is endorsed, and it can spoil only some of the turns.
// So it can pause the writes, but not stop them, if a transaction is dropped within 16 ticks. That time does not grow
// for barriers: with f > 1, Byzantine members that propose in succession can exceed it, and may then veto barriers and
// with them changes. Members of release 0.2 give a barrier no precedence, so all of this needs a quorum of honest
// members of a later release.
//
// Keys that many write at one time are slow: one of the writers succeeds, and the others try
// again. A barrier holds up all transactions for three message delays. The data are in memory. A Byzantine replica can
// delay transactions that conflict with its own.
package pnyx
