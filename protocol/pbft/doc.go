// Package pbft keeps a log identical on a group of replicas, of which up to a third may be Byzantine: send
// anything to anybody, or nothing. It implements Practical Byzantine Fault Tolerance with
// signatures. A primary orders batches of requests, the others check each of its steps, and when
// it does not do its work, a view change makes the next replica the primary.
//
// # Papers
//
// Castro and Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999: cited as §. Castro and
// Liskov, "Practical Byzantine Fault Tolerance and Proactive Recovery", TOCS 2002.
//
// # Words
//
//	f            how many replicas may be Byzantine: ⌊(n-1)/3⌋ of n
//	quorum       ⌊(n+f)/2⌋+1 replicas: any two quorums share an honest one
//	view         a numbered period with one primary. Replicas take turns
//	bundle       what clients asked of one replica at one time; signed by it
//	slot         a position in the order of batches; the paper's sequence number
//	accepted     the replica voted for one digest in a slot and view, and votes for no other
//	prepared     a quorum accepted the digest in the same view: the votes are the certificate
//	decided      a quorum has such a certificate on its disks, so every later view keeps the digest
//	stable       a quorum signed the same state after a slot; what came before may go
//
// # Messages
//
//	message      from, to                  when
//	Request      replica, all              clients asked something: a bundle
//	PrePrepare   primary, all              a batch gets a slot; it is also the primary's Prepare
//	Prepare      replica, all              it accepted the proposal
//	Commit       replica, all              it has the certificate
//	Checkpoint   replica, all              each 16 slots, or if a replica is far behind: the digest of its state
//	ViewChange   replica, all              the primary did not do its work, or f+1 others say so
//	NewView      next primary, all         a quorum wants the view
//	Status       replica, all              regularly: how far it is, and what it lacks
//	Decided      replica, one that lacks   it knows the slot to be decided; f+1 of these are enough
//	Batch        replica, one that lacks   the content of a slot
//	Batch        backup, primary           its timer expired once: the bundles for which it waits
//	State        replica, one far behind   the last stable checkpoint, with the application's state
//	State        replica, one that is late it repeats a Checkpoint that is stable here: only the certificate
//
// # Steps
//
//  1. A replica that is asked something tells all. Each starts a timer, which ends when a request
//     of that replica is executed. (§4.1, §4.4)
//  2. The primary puts all requests that wait into a batch, saves its slot and digest, and
//     proposes it in a PrePrepare. Several proposals may be on their way. (§4.2)
//  3. A replica accepts the first PrePrepare for a slot, saves it, and sends Prepare to all. (§4.2)
//  4. With a quorum of equal Prepares it saves the certificate, and sends Commit. (§4.2)
//  5. With a quorum of equal Commits the slot is decided. Slots are executed in order. (§4.2)
//  6. When the timer ends, the replica stops voting in the view, and sends a ViewChange with its
//     last stable checkpoint and all certificates since. It repeats that until the new view
//     begins. With f+1 ViewChanges for later views it joins the earliest of these. (§4.4, §4.5)
//  7. The next primary sends a quorum of ViewChanges to all. From them each replica computes what
//     is proposed again: for each slot the digest of the certificate with the highest view, or
//     else an empty batch. (§4.4)
//  8. The timer for a new view starts when a quorum wants it, and is twice as long each time. While
//     the view executes slots it shortens again. (§4.5.2)
//
// # What differs from the paper
//
// The clients of the paper sign their requests. Here a replica signs for its clients, who trust
// it. It numbers its bundles, and a batch that repeats a bundle, or has one with a lower number
// than an executed one, executes it to nothing: its replica asks again under a new number.
//
// The paper's replicas execute at most once what is in their log. Here the application's sessions
// see to that when a client asks two replicas; see process.Request.
//
// The paper's timer ends a view whose oldest request is not executed in time. Here it waits for any bundle of one
// origin, and then of the next, because a Byzantine origin can make the primary's pool differ from a backup's. Under
// load a request may wait for long although the primary does its work, so the timer also begins anew with each of the
// first slots that pass the request.
//
// The paper's backups relay every request that they get from a client. Here a backup relays only when its timer expires
// while the primary is alive, and then waits once more.
//
// A replica that lacks the state of a checkpoint signs it if f+1 others keep voting for it without a quorum. They
// then send it the state. It does not sign while they offer its next slot and no stable checkpoint covers that slot:
// only one honest replica may have executed it, and a view change must be able to propose it again.
//
// A read waits until a bundle that was sent after it is executed. So it sees all that any client
// was told before.
//
// A replica that compares two votes of another one for the same slot and view, and finds different digests, has
// evidence that the other one equivocated; see process.Accuser.
//
// The group of an instance is fixed. Package reconfig starts another instance for each new group.
package pbft
