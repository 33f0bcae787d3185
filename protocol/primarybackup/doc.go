// Package primarybackup replicates a log from one primary to its backups. The operator
// chooses what an answer waits for: all backups, some of them, or none; this page says
// what each choice can lose.
//
// # Papers
//
// Alsberg and Day, "A Principle for Resilient Sharing of Distributed Resources", ICSE
// 1976: one primary orders the requests, and answers when its backups have them.
// Budhiraja, Marzullo, Schneider and Toueg, "The Primary-Backup Approach", 1993: the best
// that such a service can promise. Lin, Yang, Zhang and Zhou, "PacificA", 2008: promotion
// by agreement, and the fencing of old primaries. The modes are those of databases:
// MySQL's semi-synchronous replication, PostgreSQL's synchronous_commit.
//
// # Words
//
//	epoch        a numbered period with at most one primary
//	promotion    the election of a primary by a majority
//	in step      in-sync: answers wait for this backup, in the synchronous mode
//	committed    applied by a primary, and so answered
//	settled      durable on a majority, under a primary of its own epoch: every later
//	             primary has it
//	undone       committed, but not in the log of a later primary: lost
//	parted       cut off a log although it was, or may have been, committed: undone once
//	             something else is settled in its place
//	astray       the replica's application contains entries that were undone
//	match        the highest entry known to be durable at a replica and equal to
//	             the primary's
//	round        one heartbeat to all, and its answers
//	lease        the time for which a majority has promised not to promote another
//
// # Modes
//
//	row                      an answer waits for                 may be undone
//	primarybackup            all backups in step                 nothing
//	primarybackup-semisync   any Config.Acks backups (1)         if Acks+1 replicas and a majority need not intersect
//	primarybackup-async      the primary's own disk              entries that no majority had
//
// With three replicas, one acknowledgement is enough that nothing is undone; with five,
// two are. The possible loss is limited: a primary refuses requests when 65,536 entries
// are not settled. The mode never changes silently: a semi-synchronous primary without
// enough backups keeps its clients waiting.
//
// # Messages
//
//	message         from, to             answered by      when
//	PreVote         pre-candidate, all   PreVoteReply     no primary was heard
//	RequestVote     candidate, all       Vote             it won a pre-vote
//	AppendEntries   primary, backup      AppendReply      new entries, or unclear progress
//	Heartbeat       primary, all         HeartbeatReply   the timer, a read, a new commit index
//	InstallState    primary, backup      AppendReply      it needs entries that the log no longer has, or is astray
//	TimeoutNow      primary, backup      RequestVote      the primary has stepped down for it
//	Founded         itself               -                its first record is durable
//
// On its disk a replica has HardState (epoch and vote), Entries, and sometimes a
// Checkpoint, which replaces everything before it.
//
// # Steps
//
//  1. Two replicas cannot distinguish a failed primary from one that is cut off, and a
//     backup that promotes itself could become a second primary. So the replicas vote: a
//     backup that hears no primary for an election timeout asks all, first without
//     consequences, then in a new epoch. A replica votes once in an epoch, only for a log
//     at least as complete as its own (the epoch of the last entry, then its index), and
//     saves its vote before it answers. (PreVote, PreVoteReply, RequestVote, Vote)
//  2. A backup with a majority is promoted, and appends an entry of its own epoch. It
//     commits nothing until that entry is settled: so entries that it lacks are lost now,
//     and do not return with a later primary.
//  3. The primary appends requests, and sends them on when its own disk has them. A backup
//     replaces entries that differ, saves, and answers when the new ones are durable.
//     (AppendEntries, AppendReply)
//  4. The primary commits the entries that the replicas required by the mode have (held),
//     and tells each backup the part of that which is durable there.
//  5. Synchronous mode: at first all voters are in step. If a backup still lacks, at one
//     check, the entries that it lacked at the previous one, and received nothing in
//     between, the primary no longer waits for it; but at least a majority always stays in
//     step. A backup that has everything committed is in step again. So committed entries
//     are settled.
//  6. In the other modes, only its clock tells a primary that it is the only one: it
//     commits only under a lease. Voters that heard it do not vote for another replica for
//     the shortest election timeout. A deposed primary learns that from the later epoch in
//     any answer, and is a backup from then on. (Heartbeat, HeartbeatReply)
//  7. The number of a session is the index of its entry, and must never be assigned twice:
//     its answer, and those after it, wait until the entry is settled.
//  8. A replica whose log was replaced below the entries that its application has applied
//     is astray. It reports that in its answers to heartbeats, and receives the primary's
//     state. Until then it votes and keeps its log, but does not start elections, because
//     it has no valid state to continue from. If all replicas are up, one of them can
//     always be promoted: consider the logs that end in the latest epoch. That epoch's
//     primary has one of the longest, because an entry leaves it only when it is on its
//     own disk (step 3). And it is not astray, because only a later primary could have
//     replaced its log, and then a log would contain that one's own entry.
//  9. An entry leaves the log only after it is settled and applied. So a log always
//     reaches back to where it differs from another one, and an installed state removes
//     nothing that was settled.
//  10. A replica reports which of its committed entries are undone (process.Output.Undone)
//     once a majority has something else in their place; until then a later primary may
//     still restore them. With each record that it saves, it remembers how far it had
//     committed; of later entries, a restarted replica reports that they may have been
//     committed. If the log starts anew, it compares with the epochs of the primary's
//     history, which come with the state: entries with equal index and epoch are
//     identical.
//
// # Caveats
//
//   - A majority promotes, so two of three replicas are needed, not one of two as in
//     textbooks: those assume an external service that detects failures.
//   - In the modes that may lose entries, a group may have to wait for one particular
//     replica, if the primary fails while it repairs replicas that are astray.
//   - Leases depend on clocks whose rates differ by no more than Config.Drift.
//   - The primary authorizes reads. In the modes that may lose entries, a read may return
//     data that are undone later. If a host lets every member answer from its own state at
//     that index, a member that is astray and not yet repaired may also return data that
//     are already undone.
//   - The members of the group are fixed when it is founded: Members is refused as
//     Unsupported.
//   - A synchronous write first reaches the primary's disk, then the backups': two
//     flushes, not one.
//   - A replica whose disk was lost must not return under its ID.
package primarybackup
