// Package reconfig adds membership changes to a Byzantine fault-tolerant protocol whose group is fixed. It runs one
// instance of the protocol per group, in sequence, as in Lamport, Malkhi and Zhou, "Reconfiguring a State Machine",
// SIGACT News 2010.
//
// # Terms
//
//	era        the period of one configuration of the group, numbered from 1
//	the end    the entry that changes the group. Nothing is executed after it in its era
//	link       how an era follows the one before: the next group, the index of the end and the digest of the
//	           application's state there, signed by a quorum of the group before
//
// # Messages
//
//	message    from, to                  when
//	Succeed    replica, its group        it has executed the end: its vote for the link
//	Link       replica, both groups      a quorum signed it; or another replica reports that it lags
//	Lacks      replica, all it knows     it has no state with which it could take part
//
// # Steps
//
//  1. When the end is executed, a replica saves which group it was, and only then gives the entry to the
//     application: after a crash it could not learn the group from there.
//  2. It has the application's state certified, and votes for the link. In the old era it still serves
//     replicas that lag, but executes nothing more.
//  3. With a quorum of votes it saves the link, sends it to both groups, and starts an instance of the
//     protocol for the new group, if it belongs to it. What its clients wait for moves there.
//  4. It answers messages of the era before, until the application has the end on the disk. So a replica
//     that is a few slots behind needs no state transfer.
//  5. A replica that is further behind, or new, says what it lacks. It is sent the latest link, and the
//     application's state: that of a stable checkpoint, or that at the end, or one that f+1 replicas offer.
//     The last two need no quorum, so a joiner can complete one.
//
// # Safety
//
// Two quorums of a group share an honest replica, and that votes only for what it has executed. So there is
// one link for each era. Of a group so many must stay that one of them is honest and has the state: see
// signed.Group.Change.
//
// A signature counts in its era only. A replica that is further behind than one era believes a link that f+1
// of its own group signed, and a new one what f+1 of those signed that its operator named: process.Config has
// them. One of these is honest. f is that of the whole group, which includes the joiner. A replica that sends a
// link as its latest counts like one that signed it, so a link needs no votes whose keys the receiver lacks.
// Only links that are believed are stored and relayed. A group can therefore grow only so far in one change that
// f+1 of the new group were in the old one.
package reconfig
