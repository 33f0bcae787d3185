# For each kind of system: what happens in each failure scenario, and how it recovers.
# Words in braces are replaced by numbers of the plan. Minority partition: a minority,
# with the leader, is cut off from the rest. Majority partition: no part has a quorum.
# An entry under the key of a system applies to it instead of the entry of its kind.

majority with a leader:
  leader crash:
    behavior: 'No command is answered until there is a new leader: {outage} on average. No acknowledged write is lost.'
    recovery: 'A follower that hears nothing for {timeout} to {timeout2} starts an election, and becomes leader with {election} of {n} votes. The crashed node returns as a follower.'
  follower crash:
    behavior: 'Commands continue while {quorum} of {n} nodes are up; the leader does not wait for the others.'
    recovery: 'The node replays its log, and receives the missing entries or a snapshot.'
  minority partition:
    behavior: 'A leader on the smaller side answers nothing more, and steps down after {timeout}; the larger side elects a new one. Reads on the smaller side are refused.'
    recovery: 'When the partition heals, the smaller side follows the new leader. Its uncommitted entries, which were never acknowledged, are dropped.'
  majority partition:
    behavior: 'No part has {quorum} of {n} nodes: writes and linearizable reads are not answered. Nothing is lost, and replicas do not diverge.'
    recovery: 'As soon as {election} nodes reach each other again, they elect a leader, within {timeout2} and a round of votes.'
  asymmetric partition:
    behavior: 'A leader that can send but not receive steps down, because no quorum answers it within {timeout}. Without that check it would block the group for good.'
    recovery: 'Another node is elected; nodes that cannot be heard do not disturb it (pre-vote).'
  slow node:
    behavior: 'The leader does not wait for a slow follower. A slow leader slows all commands, and is replaced if it is silent for {timeout}.'
    recovery: 'A slow follower catches up automatically; leadership can be transferred away from a slow leader.'
  slow disk:
    behavior: 'A slow disk of a follower does not matter while {quorum} other nodes answer. Commands do not wait for the leader''s own disk either, if enough others are durable; but its votes and answers to clients do.'
    recovery: 'Transfer the leadership; the node catches up when its disk does.'
  clock skew:
    behavior: 'No effect: safety does not depend on clocks, unless lease reads are enabled; then clocks must not drift by more than is configured.'
    recovery: 'No action is needed.'
  duplicated messages:
    behavior: 'No effect: each message carries its term and index, and sessions answer a retried command with its first result.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect: an append that does not fit the log is refused and sent again.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'A lost message is sent again with the next heartbeat, at most {heartbeat} later; many losses in a row look like a crash.'
    recovery: 'No action is needed below a loss of one in ten.'
  restart with lost disk:
    behavior: 'A node that lost its disk has forgotten its votes, so it must not return under its ID. The others continue with {quorum} of {n} nodes.'
    recovery: 'Remove the node and add a new member in its place, which receives a snapshot.'
  region loss:
    behavior: '{region}'
    recovery: '{regionback}'
  configuration change in flight:
    behavior: 'Old and new majorities overlap at each step, so commands continue. If the leader crashes, the change is either complete or has not happened.'
    recovery: 'The next leader continues the change; a change that was not committed must be requested again.'

quorums without a leader:
  leader crash:
    behavior: 'There is no leader to lose. Without the coordinator, commands are still committed while none collide; collisions wait for the next coordinator.'
    recovery: 'Another coordinator takes over within {timeout2}.'
  follower crash:
    behavior: 'While {quorum} of {n} nodes are up, fast rounds continue; with fewer, rounds are classic and take one message delay more.'
    recovery: 'The node replays its log and learns what it missed.'
  minority partition:
    behavior: 'The larger side continues, in classic rounds if it has no fast quorum; the smaller side answers nothing.'
    recovery: 'The smaller side learns what was decided.'
  majority partition:
    behavior: 'No part has a majority: nothing is decided. Nothing is lost.'
    recovery: 'Decisions continue as soon as a majority of the nodes reach each other.'
  asymmetric partition:
    behavior: 'The group does not wait for the votes of a node that cannot be heard, if a quorum remains.'
    recovery: 'The node learns what it missed.'
  slow node:
    behavior: 'A fast quorum has little slack: one slow node can delay every command, where a leader with a majority would not wait for it.'
    recovery: 'The coordinator switches to classic rounds.'
  slow disk:
    behavior: 'Same as a slow node: votes wait for disks.'
    recovery: 'The coordinator switches to classic rounds, which need fewer votes.'
  clock skew:
    behavior: 'No effect: safety does not depend on clocks.'
    recovery: 'No action is needed.'
  duplicated messages:
    behavior: 'No effect: a node votes once in a round.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'Commands that arrive in different orders collide, and take one more round.'
    recovery: 'The coordinator chooses one of them, following the votes.'
  lost messages:
    behavior: 'A lost vote may cost the fast round; it is requested again within {heartbeat}.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'A node that lost its disk has forgotten its votes, and must not return under its ID.'
    recovery: 'Found a new group with a new member in its place, from a snapshot: this protocol cannot change its members.'
  region loss:
    behavior: '{region}'
    recovery: '{regionback}'
  configuration change in flight:
    behavior: 'Not supported: a change of members is refused.'
    recovery: 'Take a snapshot, and found a group with the new members from it.'

primary and backups:
  leader crash:
    behavior: 'No write is answered until a backup is promoted: {outage} on average. {lossbehavior}'
    recovery: 'A majority promotes the backup with the longest log, in a new epoch. When the old primary returns, its epoch is refused, and it becomes a backup.'
  follower crash:
    behavior: 'Synchronous writes wait until the backup is removed from the in-sync set, at most a heartbeat or two of {heartbeat} each; asynchronous writes do not wait.'
    recovery: 'The backup catches up, and joins the in-sync set again when it has all writes.'
  minority partition:
    behavior: 'A primary on the smaller side loses its lease and answers nothing more; the larger side promotes another. {lossbehavior}'
    recovery: 'The old primary takes over the new one''s state, and reports which of its writes were rolled back.'
  majority partition:
    behavior: 'No part has a majority, so no backup is promoted, and no primary keeps its lease.'
    recovery: 'Promotion continues as soon as a majority of the nodes reach each other.'
  asymmetric partition:
    behavior: 'A primary that receives no answers loses its lease, and is replaced.'
    recovery: 'It returns as a backup.'
  slow node:
    behavior: 'Synchronous: the slowest in-sync backup sets the pace. Asynchronous: the backup lags.'
    recovery: 'The backup is removed from the in-sync set, and returns when it has caught up.'
  slow disk:
    behavior: 'Synchronous: each write waits for the disk while its node is in the in-sync set. The primary''s own disk slows every write in all modes.'
    recovery: 'Promote another node, or let the slow one leave the in-sync set.'
  clock skew:
    behavior: 'Leases depend on clocks that drift by no more than is configured; beyond that, two primaries could answer.'
    recovery: 'Keep clocks synchronized. In any case, backups refuse the old primary''s writes by their epoch.'
  duplicated messages:
    behavior: 'No effect: writes carry an index and an epoch, and sessions recognize retries.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect: a message that does not fit the log is refused and sent again.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'A lost message is sent again with the next heartbeat, at most {heartbeat} later.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'The node must not return under its ID; the others continue with a majority.'
    recovery: 'A new member starts from the primary''s state.'
  region loss:
    behavior: '{region}'
    recovery: '{regionback}'
  configuration change in flight:
    behavior: 'Not supported: the members of the group are fixed when it is founded.'
    recovery: 'Found a new group from a snapshot.'

chain:
  leader crash:
    behavior: 'The head is lost: writes wait until the master has removed it, {timeout} to {timeout2}. The next node becomes the head, and has every write that was passed on.'
    recovery: 'The node returns as the tail, after it has caught up.'
  follower crash:
    behavior: 'The failure of any node stops writes until the master has removed it; a failure of the tail also stops reads.'
    recovery: 'The node before the failed one sends the missing updates to the node after it. The failed node returns as the tail.'
  minority partition:
    behavior: 'The master, on the larger side, removes the other nodes from the chain. Removed nodes neither answer reads nor commit.'
    recovery: 'They return as tails, one by one.'
  majority partition:
    behavior: 'The master has no majority, so the chain stays unchanged: it works only if all its nodes reach each other.'
    recovery: 'The master continues as soon as a majority of the nodes reach each other.'
  asymmetric partition:
    behavior: 'A link of the chain that works in only one direction stops everything, until the master removes the node at one end.'
    recovery: 'The node returns as the tail.'
  slow node:
    behavior: 'Every write passes through the slow node, so it sets the pace.'
    recovery: 'Remove it from the chain.'
  slow disk:
    behavior: 'Same as a slow node: each write waits for all disks.'
    recovery: 'Remove the node from the chain.'
  clock skew:
    behavior: 'The tail reads under a lease from the master; clocks must not drift by more than is configured.'
    recovery: 'No action is needed within that limit.'
  duplicated messages:
    behavior: 'No effect: updates are numbered.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect: an update that arrives too early waits, or the missing one is requested again.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'A lost update stops the chain until it is sent again, at most {heartbeat} later.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'The node must not return under its ID; the chain continues without it.'
    recovery: 'A new member joins as the tail, with the state of its predecessor.'
  region loss:
    behavior: '{region}'
    recovery: '{regionback}'
  configuration change in flight:
    behavior: 'Each configuration of the chain has an epoch, and messages of another epoch are ignored: a change takes effect completely or not at all.'
    recovery: 'The master''s next leader continues the change.'

group views:
  leader crash:
    behavior: 'The group stops, agrees on a view without the failed member, and delivers the same messages to all remaining members first: {timeout} to {timeout2} and two rounds.'
    recovery: 'The member joins again with the state of another member.'
  follower crash:
    behavior: 'Same as a crash of the sequencer: every member must acknowledge, so each failure causes a view change.'
    recovery: 'The member joins again with the state of another member.'
  minority partition:
    behavior: 'The larger side forms the next view; the smaller side stops (primary partition).'
    recovery: 'Its members join again; messages that they sent and that were not delivered are sent again.'
  majority partition:
    behavior: 'No part has a majority of the last view: all members stop.'
    recovery: 'When enough members of the last view reach each other again, the view continues.'
  asymmetric partition:
    behavior: 'A member that cannot be heard is removed from the view.'
    recovery: 'It joins again.'
  slow node:
    behavior: 'All members wait for its acknowledgement: the slowest member sets the pace, until it is removed.'
    recovery: 'Remove it; it joins again when it has recovered.'
  slow disk:
    behavior: 'Same as a slow node.'
    recovery: 'Same as a slow node.'
  clock skew:
    behavior: 'No effect: views, not clocks, decide which members may act.'
    recovery: 'No action is needed.'
  duplicated messages:
    behavior: 'No effect: messages are numbered within their view.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect: messages are delivered in order.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'A lost message is sent again within {heartbeat}; many losses in a row look like a crash, and cause a view change.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'The node has forgotten its views, and must join as a new member.'
    recovery: 'It joins with the state of another member.'
  region loss:
    behavior: '{region}'
    recovery: '{regionback}'
  configuration change in flight:
    behavior: 'A join is a view change; after a crash in the middle, either the old or the new view is in force.'
    recovery: 'The coordinator of the remaining members proposes the next view.'

quorums among liars:
  leader crash:
    behavior: 'Requests wait until there is a new primary: {outage}. A primary that lies does no more harm than one that crashed.'
    recovery: 'The next primary proves with messages of {quorum} nodes which requests were prepared.'
  follower crash:
    behavior: 'Up to {f} of {n} nodes may be silent or lie, and the other {quorum} still answer.'
    recovery: 'The node receives a checkpoint that {fplus} nodes have certified.'
  minority partition:
    behavior: 'With up to {f} of {n} nodes cut off, the others continue; the smaller side answers nothing. Each primary in a row that is cut off doubles the wait. If neither side has {quorum} nodes, both stop.'
    recovery: 'The other side catches up from checkpoints.'
  majority partition:
    behavior: 'No part has {quorum} of {n} nodes: nothing is decided, and replicas do not diverge.'
    recovery: 'Views continue as soon as {quorum} nodes reach each other.'
  asymmetric partition:
    behavior: 'A primary that cannot be heard is replaced; a primary that hears nobody cannot decide anything.'
    recovery: 'A view change replaces the primary.'
  slow node:
    behavior: 'The group does not wait for a slow node, unless it is the primary.'
    recovery: 'A view change replaces a slow primary.'
  slow disk:
    behavior: 'Same as a slow node: votes wait for disks, because a node that forgot its votes in a crash could vote twice.'
    recovery: 'No action is needed.'
  clock skew:
    behavior: 'No effect: safety does not depend on clocks, and the timeouts of views grow until they suffice.'
    recovery: 'No action is needed.'
  duplicated messages:
    behavior: 'No effect: a vote counts once, and requests are recognized by client and number.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect: votes count in any order.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'Lost messages are sent again; if the primary does not order a request, the replicas start a view change.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'A node that forgot its votes could vote twice: it counts as one of the {f} of {n} nodes that may lie.'
    recovery: 'It joins with a new key.'
  region loss:
    behavior: '{region}'
    recovery: '{regionback}'
  configuration change in flight:
    behavior: 'A change is a command like any other: the old members order it, and it takes effect after a checkpoint. A new node gets its state from the others, even if they have no quorum without it.'
    recovery: 'The next view continues the change.'

pnyxdb:
  leader crash:
    behavior: 'There is no leader. Transactions that the crashed node left open delay those that conflict with them.'
    recovery: 'After {timeout} the others decide whether to keep or drop each of them.'
  follower crash:
    behavior: 'Transactions continue while {quorum} of {n} nodes endorse them, unless a policy needs the failed node.'
    recovery: 'The node receives the transactions that it missed.'
  minority partition:
    behavior: 'With up to {f} of {n} nodes cut off, the others continue. The smaller side completes no transaction, and its reads are stale.'
    recovery: 'The smaller side catches up.'
  majority partition:
    behavior: 'No part has {quorum} of {n} nodes: no transaction completes, and reads may be stale. Replicas do not diverge.'
    recovery: 'Transactions continue as soon as {quorum} nodes reach each other.'
  asymmetric partition:
    behavior: 'A node that receives nothing cannot complete its transactions; the others continue without it.'
    recovery: 'The node catches up.'
  slow node:
    behavior: 'The others do not wait for it, unless a policy needs its endorsement. Its own clients do.'
    recovery: 'The node catches up.'
  slow disk:
    behavior: 'Same as a slow node: endorsements and locks wait for disks.'
    recovery: 'No action is needed.'
  clock skew:
    behavior: 'No effect: safety does not depend on clocks.'
    recovery: 'No action is needed.'
  duplicated messages:
    behavior: 'No effect: an endorsement counts once.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'Conflicting transactions that arrive in different orders take longer.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'Lost messages are sent again.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'A node that forgot its endorsements counts as one of the {f} of {n} nodes that may be Byzantine.'
    recovery: 'Found a new cluster from an export (althing tx export): members cannot be replaced.'
  region loss:
    behavior: '{region}'
    recovery: '{regionback}'
  configuration change in flight:
    behavior: 'Not supported: members and policies are fixed.'
    recovery: 'Found a new cluster from an export (althing tx export).'

replicas that answer alone:
  leader crash:
    behavior: 'There is no leader; clients use another node.'
    recovery: 'The node returns, and receives what it missed.'
  follower crash:
    behavior: 'The other nodes answer, and keep the writes that the failed node misses.'
    recovery: 'Anti-entropy brings the node up to date.'
  minority partition:
    behavior: 'Both sides accept reads and writes, {nrwside}; they differ until the partition heals.'
    recovery: 'The sides exchange their writes. Concurrent writes are detected, and merged or kept side by side.'
  majority partition:
    behavior: 'Same as any partition: each part continues, {nrwside}.'
    recovery: 'The parts converge when they reach each other again.'
  asymmetric partition:
    behavior: 'The side that can receive gets the other''s writes; the other side lags.'
    recovery: 'Anti-entropy compares in both directions.'
  slow node:
    behavior: 'Other nodes answer first.'
    recovery: 'The node catches up.'
  slow disk:
    behavior: 'Other nodes answer first, if writes wait for fewer than all.'
    recovery: 'The node catches up.'
  clock skew:
    behavior: '{skew}'
    recovery: 'Keep clocks synchronized; hybrid clocks refuse a time that is too far ahead.'
  duplicated messages:
    behavior: 'No effect: merging twice changes nothing.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect: merges work in any order; where causal order is promised, a write waits for those that it depends on.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'A replica lags until anti-entropy finds the difference.'
    recovery: 'Anti-entropy.'
  restart with lost disk:
    behavior: 'The node must return with a new identity for its versions: a version number that is used twice would hide a write.'
    recovery: 'The node receives its data from the others; writes that no other node had are lost.'
  region loss:
    behavior: 'The other regions continue; writes that the lost region had not sent yet are lost with it.'
    recovery: 'Its nodes receive their data from the others.'
  configuration change in flight:
    behavior: 'Reads and writes go to the old and the new owners until the keys have moved; nothing stops.'
    recovery: 'Anti-entropy finishes an interrupted move.'

saga:
  leader crash:
    behavior: 'There is no leader. If the coordinator of a saga fails, the saga stops half done, and others can see that state.'
    recovery: 'Another coordinator reads the saga''s log, and continues after the last recorded step; repeating a step does no harm.'
  follower crash:
    behavior: 'Sagas with a step at that service wait, or are compensated after a deadline; others continue.'
    recovery: 'Steps are retried with the same keys.'
  minority partition:
    behavior: 'Steps across the partition wait; sagas within one side continue.'
    recovery: 'Steps are retried. Those that passed their deadline were compensated, and are refused by their key.'
  majority partition:
    behavior: 'Same as any partition: only sagas within one part continue.'
    recovery: 'Steps are retried when the parts reach each other again.'
  asymmetric partition:
    behavior: 'A step may be done while its answer is lost: the coordinator then considers it not done.'
    recovery: 'The retry receives the first result, by its key.'
  slow node:
    behavior: 'Sagas with a step there take longer, and stay half done for longer.'
    recovery: 'After a deadline the saga is compensated.'
  slow disk:
    behavior: 'Each step waits for the log of its saga.'
    recovery: 'No action is needed.'
  clock skew:
    behavior: 'Deadlines expire too early or too late; every saga still ends complete or compensated.'
    recovery: 'No action is needed.'
  duplicated messages:
    behavior: 'No effect: a step is recognized by its key.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect within a saga, which takes one step after the other. A compensation that arrives before its step must leave a mark that makes the service refuse the step.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'The step is retried.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'If the only log of a saga is lost, the saga stays half done, and no coordinator knows of it.'
    recovery: 'Replicate the log of sagas; otherwise compare the records of the services.'
  region loss:
    behavior: 'Sagas with steps there wait or are compensated; sagas whose only log was there stay half done.'
    recovery: 'Coordinators elsewhere continue from the replicated log.'
  configuration change in flight:
    behavior: 'A step goes to the current owner of the service; its key moves with the data.'
    recovery: 'Steps are retried.'

one node:
  leader crash:
    behavior: 'Nothing is answered until the node is back. If its disk is lost, all data are.'
    recovery: 'Bring the node back, or restore a backup: writes since that backup are lost. Three nodes would continue.'
  follower crash:
    behavior: 'There is no other node that could crash.'
    recovery: 'No action is needed.'
  minority partition:
    behavior: 'Clients that do not reach the node get no answer. Nothing is lost.'
    recovery: 'No action is needed.'
  majority partition:
    behavior: 'Clients that do not reach the node get no answer. Nothing is lost.'
    recovery: 'No action is needed.'
  asymmetric partition:
    behavior: 'Clients that do not reach the node get no answer. Nothing is lost.'
    recovery: 'No action is needed.'
  slow node:
    behavior: 'Every request is slow: there is no other node to ask.'
    recovery: 'Move the data to a faster machine.'
  slow disk:
    behavior: 'Every write waits for the disk.'
    recovery: 'Replace the disk, after a backup.'
  clock skew:
    behavior: 'No effect on the data; leases expire by the clock of this node.'
    recovery: 'No action is needed.'
  duplicated messages:
    behavior: 'No effect: a retried request is answered with its first result.'
    recovery: 'No action is needed.'
  reordered messages:
    behavior: 'No effect: a client waits for the answer to each request.'
    recovery: 'No action is needed.'
  lost messages:
    behavior: 'The client tries again after its timeout.'
    recovery: 'No action is needed.'
  restart with lost disk:
    behavior: 'All data are lost.'
    recovery: 'Restore a backup: writes since that backup are lost.'
  region loss:
    behavior: 'Nothing is answered until the node is back. If its disk is lost, all data are.'
    recovery: 'Bring the node back, or restore a backup: writes since that backup are lost. Three nodes would continue.'
  configuration change in flight:
    behavior: 'A second node makes every write wait for both; only a third makes the group survive a failure.'
    recovery: 'Add two nodes, one after the other.'
