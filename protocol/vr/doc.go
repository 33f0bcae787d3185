// Package vr keeps a log identical on a group of replicas, as long as a majority of them
// works. It implements Viewstamped Replication, the first published protocol of this kind,
// older in print than Paxos. A primary orders the requests, and backups follow; when the
// primary is not heard, a view change makes the next replica the primary.
//
// # Papers
//
// Liskov and Cowling, "Viewstamped Replication Revisited", MIT-CSAIL-TR-2012-021: cited as
// §. Oki and Liskov, "Viewstamped Replication", PODC 1988: cited as VR. Michael, Ports,
// Sharma and Szekeres, "Recovering Shared Objects Without Stable Storage", DISC 2017:
// cited as DISC'17.
//
// # Words
//
//	view          a numbered period with one primary. Replicas take turns: with n replicas, the
//	              primary of view v is the one at v mod n
//	epoch         a numbered period with one group. Its views are numbered after those of all
//	              earlier epochs, so one number identifies both
//	op-number     the position of an entry in the log
//	viewstamp     an entry's view and op-number; unique
//	commit-number everything up to here is committed: every later view has it
//	matched       up to here the log is known to equal the primary's
//	status        normal, view-change or recovering
//	f             the number of replicas that may fail, of 2f+1
//
// # Messages
//
//	message            from, to                  answered by          when
//	Prepare            primary, all              PrepareOk            new entries
//	Commit             primary, all              CommitOk             the timer, a read, a new commit-number
//	StartViewChange    replica, all              StartViewChange      no primary was heard
//	DoViewChange       replica, next primary     StartView            f others want the next view, too
//	StartView          new primary, all          PrepareOk            f+1 are in the view
//	GetState           replica, primary          NewState             its log lacks entries
//	Recovery           recovering replica, all   RecoveryResponse     it restarted, diskless
//	RecoveryResponse   primary, that replica     GetState
//	StartEpoch         any, of the next epoch    EpochStarted         an epoch begins; a replica is behind
//	EpochStarted       replica, sender
//
// Prepare, StartView, NewState and StartEpoch have the same form: entries, and the entry
// that they follow. On its disk a replica has Lived (its view, how often it was started,
// and the group, if it is diskless). If it is not diskless, it also has Entries, and
// sometimes a Checkpoint, which replaces everything before it.
//
// # Steps
//
//  1. The primary assigns op-numbers to requests, and sends them to all replicas, without
//     waiting for its own disk. (§4.1) (Prepare)
//  2. A backup checks that its log agrees with the primary's at the entry before the new
//     ones, saves the entries, and answers when they are durable. If its log does not
//     agree, it requests everything after the last entry that certainly does. (§4.1, §5.2)
//     (PrepareOk, GetState, NewState)
//  3. An entry that f+1 replicas have is committed. The primary counts itself when it
//     receives a message to itself that its own disk is done. It tells the others with the
//     next Prepare, or with a Commit.
//  4. A replica that hears no primary for an election timeout tells all that it wants the
//     next view. This is not binding yet. When f others want it, too, the replica enters
//     the view: it saves that, accepts no more messages of earlier views, and tells the
//     next primary where its log ends. (§4.2) (StartViewChange, DoViewChange)
//  5. With f+1 such messages, including its own, the next primary knows which log to use:
//     the longest of those whose last entry has the latest view. If that is not its own
//     log, it requests the missing part from the owner. Then it begins the view with an
//     entry of it, which the others accept as in step 2. (StartView)
//  6. A read is served when f+1 replicas have answered a round of Commits that began after
//     the read arrived, and an entry of this view is committed; or immediately, while an
//     earlier round still binds them (lease, §6.2). (CommitOk)
//
// # Changes of the group
//
// A Reconfiguration is a request that replaces the whole group by any other one. §7
//
//  1. The primary makes it an entry, and accepts no requests after it. The old group
//     decides it like any other entry. If the view changes first, the next primary that
//     finds it at the end of its log replaces it by an entry of its own view, which is
//     then the entry that begins the view. (§7.1, step 1)
//  2. The epoch of a replica ends when it commits that entry. The entry becomes the first
//     one of the next epoch, with view 0, identical in every log whichever view committed
//     it; it contains the new group. StartEpoch informs all members of both groups, and
//     names a view to begin with: the old primary's, if it stays. (§7.1, steps 2 and 3)
//  3. A replica enters an epoch only with everything that was committed before it. It
//     requests what it lacks from the sender, and applies that completely, as entries or
//     as the application's state, or not at all. Until then it stays in its own epoch. So
//     a replica of an earlier epoch never counts in a later one; it is answered with
//     StartEpoch. A replica reports that it is in the epoch once its disk has that. (§7.1,
//     steps 4 and 5)
//  4. View 0 has no primary. The new group changes to a view as usual, and begins it when
//     f'+1 of its members are in the epoch. (Steps 4 and 5 above)
//  5. A replica that does not vote in an epoch informs its voters until f'+1 of them have
//     answered, or it hears a primary. After that, the old group may be switched off.
//     (§7.1, step 6)
//
// An epoch decides nothing after the entry that ends it: a primary proposes nothing there,
// and a view begins with that very entry. Once it is committed, f+1 replicas have it, and
// so does the log with which any later view of the epoch begins. That view can commit
// nothing else, and reaches the same end. So neither the epochs nor their groups need to
// overlap.
//
// # A group without disks
//
// A diskless replica that crashed looks for the primary of a view that is not before its
// own. It copies everything that this primary's log had when the question arrived (the
// question has a unique nonce), and takes part in nothing until it has that. §4.3
//
// This loses no entry. Suppose that replica p helped to commit entry j in view u, crashed,
// and copies the log of the primary of view V, which is not before u. If V is u, that log
// contains j, because its primary proposed it. If V is later, f+1 replicas entered it, and
// f+1 acknowledged j in u. One of them did both, in this order, because its view survives
// crashes. So it reported a log with j to the primary of V; by induction over recoveries,
// even if it crashed in between. This holds for any number of crashes: when more than f
// replicas are down at the same time, the group stops for good, but never diverges.
//
// With epochs, the argument is the same within each one. A recovering replica remembers
// its view, and with it the epoch and its group, which it asks. In epochs after its own it
// has promised nothing; in view 0 of its own, it has promised only to have what was
// committed before. It may learn both from any replica of that epoch. A group must not
// lose its f+1 memories before f'+1 members of the next group have started.
//
// # Errors in the published protocol, and their corrections
//
//   - Forgotten promises. In §4.3 a replica recovers its view from the others. If it
//     crashes during a view change, it can recover into the previous view, and help to
//     commit an entry there that the view change does not know (DISC'17). VR kept the view
//     on disk. This package does the same, before DoViewChange leaves; so it needs neither
//     crash-consistent quorums, the remedy of DISC'17, nor answers of f+1 replicas.
//   - State transfer. In §5.2 a replica truncates its log to its commit-number when it
//     hears of a later view. But it may have promised the removed entries, and its short
//     log then wins a view change, because its view is the latest. Here a replica drops
//     nothing before it has the replacement.
//   - Comparing logs. §4.2 compares logs by the view in which a replica was last normal,
//     and by length. A replica is normal before it has the whole log; so here logs are
//     compared by the viewstamp of the last entry, as in VR. An entry of an earlier view
//     does not count as committed before one of the primary's own view does: each view
//     begins with one (NoOp).
//   - With n replicas, views v and v+n have the same primary. What a backup knows about
//     its log in the first says nothing about the second: a view starts from what is
//     committed (setView).
//   - A primary that crashed and kept its view would reuse op-numbers that its disk has
//     lost. After a restart no replica is primary before the next view change. View 0 has
//     no primary, so every primary has saved the view that it leads.
//
// # Other differences
//
//   - StartViewChange is not binding, and replicas that hear a primary ignore it: so a
//     replica that was cut off does not disturb the others when it returns. A replica that
//     has entered a later view tells the primary, which then enters it, too.
//   - DoViewChange does not contain the log, and StartView not all of it (§5.3): missing
//     parts are requested, in pieces that the window limits.
//   - Transfer enters the next view of the named replica.
//   - In §7 a replica that hears of the next epoch leaves its own immediately, to fetch
//     what it lacks. If the sender then fails, the old group may be one replica short of
//     deciding again what nobody else knows. Here the replica stays until it has
//     everything.
//   - In §7 view-numbers start again with each epoch, and messages carry both. Here one
//     number serves for both, so that logs of two epochs compare like those of two views.
//   - A learner of the group (§7.3 warms replicas up before they join) receives
//     everything, and counts for nothing. It is not promoted while it lacks more than a
//     tenth of the log.
//   - A joint group that decides with majorities of both groups (Outgoing), as in Raft, is
//     unnecessary, and refused: every change replaces the whole group in one step.
//   - Client sessions belong to the application (package session): the log may contain a
//     request twice.
package vr
