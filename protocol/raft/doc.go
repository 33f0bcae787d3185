// Package raft keeps a log identical on a group of servers, as long as a majority of them
// works. It implements Raft, the consensus algorithm in which an elected leader alone
// decides the order of the log.
//
// # Papers
//
// Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", extended
// version, 2014: cited as §. Ongaro, "Consensus: Bridging Theory and Practice", 2014:
// cited as thesis §. Names are those of Figure 2 where it has them.
//
// Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018: the
// repair of damaged logs.
//
// # Words
//
//	term         a numbered period with at most one leader
//	entry        one position of the log: an index, the term in which it was created, a request
//	committed    decided: the log of every later leader has it
//	applied      executed by the application, which the host does
//	match        the highest entry known to be durable on a server and equal to the leader's
//	round        one heartbeat to all servers, and the answers; numbered within a term
//	base         the entry before the first one in the log; the application's state covers the rest
//	joint        a group during a change: decisions need a majority of both the old and the new group
//
// # Messages
//
//	message           from, to              answered by       when
//	PreVote           pre-candidate, all    PreVoteReply      no leader was heard
//	RequestVote       candidate, all        Vote              it won a pre-vote
//	AppendEntries     leader, follower      AppendReply       new entries, or unclear progress
//	Heartbeat         leader, all           HeartbeatReply    the timer, a read, a new commit index
//	InstallSnapshot   leader, follower      AppendReply       it needs entries that the log no longer has
//	TimeoutNow        leader, follower      RequestVote       leadership is transferred
//	RepairQuery       damaged server, all   RepairReply       it lacks entries, and hears no leader
//	RepairSnapshot    any, damaged server                     it accepted the offer of a RepairReply
//
// On its disk a server has HardState (term and vote), Entries, and sometimes a Checkpoint,
// which replaces everything before it.
//
// # Steps
//
//  1. A follower that hears no leader for an election timeout asks all servers whether
//     they would vote for it (PreVote). Servers that hear a leader do not answer.
//     (PreVoteReply)
//  2. With a majority it begins a new term, saves its vote for itself, and requests votes.
//     A server votes once in a term, only for a log that is at least as complete as its
//     own, and saves its vote before it answers. (RequestVote, Vote)
//  3. The new leader appends an entry of its own term, and sends every follower the
//     entries that it lacks, without waiting for its own disk. (AppendEntries)
//  4. A follower checks that its log agrees with the leader's at the entry before the new
//     ones. If so, it replaces everything after that entry, saves, and answers when the
//     entries are durable. If not, it names the last entry that may agree, and the leader
//     continues from there. (AppendEntries, AppendReply)
//  5. An entry of the leader's term that is durable on a majority is committed, with all
//     entries before it. The leader counts itself when it receives a message to itself
//     that its own disk is done. (AppendReply)
//  6. A read is served when a majority has answered a round that began after the read
//     arrived, and an entry of this term is committed; or immediately, while an earlier
//     round still binds a majority (lease). (Heartbeat, HeartbeatReply)
//  7. A leader that has not heard from a majority for an election timeout steps down.
//     (Heartbeat, HeartbeatReply)
//
// An entry in the log changes the group, and takes effect as soon as it is in the log:
// directly if one voter changes, through a joint group if several do. To transfer
// leadership, the leader tells a server that has the whole log to start an election.
//
// # Early elections
//
// The host may report that the leader seems to be down (process.Suspect). A follower then
// answers pre-votes at once, and starts its own after a delay that grows with its rank
// among the voters. It repeats the pre-vote at short intervals for about an election
// timeout, because the others may notice later. A leader that a majority still hears keeps
// its office, as in step 1. With leases, the follower first waits until the shortest
// election timeout has passed since it last heard the leader, whatever the host reports.
//
// # Quiescence
//
// A host that runs many groups may suspend the timers of an idle one (process.Quiescer).
// The messages and the rules stay the same: a read still needs a round.
//
// # Storage faults
//
// The host keeps a Summary apart from the records: the term, the vote, and the index and
// term of every entry. A server that cannot read some entries, or whose application lost
// its state, is damaged. Its checkpoints are then Salvaged records.
//
//  1. It votes as if it could read its whole log, and does not campaign.
//  2. A leader repairs it like any follower that is behind.
//  3. Without a leader, it asks all peers for its first missing entry. Each answers with
//     what it can read, or offers its application state. (RepairQuery, RepairReply,
//     RepairSnapshot)
//  4. It discards the entry only if a majority of the other servers lack it, in a term in
//     which it has acknowledged nothing. Otherwise it waits.
//  5. If only an older Summary survived, it does not know where its log ended. It then
//     does not vote until it has caught up with a leader.
//
// # Differences from the papers
//
//   - In protocol-aware recovery a damaged server may be elected, and then repairs its log.
//     Here it repairs its log first, so a leader never has unreadable entries.
//   - The answer to a heartbeat is a separate message, because it need not wait for the
//     disk: a slow disk does not delay reads and elections.
//   - A server that answered a leader votes for no other one for the shortest election
//     timeout, even if it learns of a later term or restarts in the meantime. Leases need
//     that; the thesis has only the first half.
//   - A new server that receives the log from its beginning has no group until it finds
//     one in the log. Until then it votes, but does not start elections.
//   - A server whose disk was lost must return with a new ID, through a change of the
//     group: with the old one it could vote twice in a term. Hosts refuse it (package
//     member).
//   - If a disk lost entries that it had reported as durable, the follower's log ends
//     before its known match. It reports that with its answer to a heartbeat, and receives
//     the entries again.
//   - Client sessions belong to the application (package session), as in thesis §6.3: the
//     log may contain a request twice.
package raft
