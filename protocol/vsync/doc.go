// Package vsync implements virtual synchrony: it sends messages to a group whose members
// agree on the membership. All members that are in two successive views have delivered the
// same messages between them. So a failure looks to all members as if it had happened at
// the same point between two messages. Here the messages are requests, and a delivery is
// never undone. The catalog has three rows. vsync has one order for all messages, and most
// of this page is about it; vsync-causal and vsync-fifo have weaker orders, see below.
//
// # Papers
//
// Birman and Joseph, "Exploiting Virtual Synchrony in Distributed Systems", SOSP 1987:
// cited as BJ. Birman, Schiper and Stephenson, "Lightweight Causal and Atomic Group
// Multicast", TOCS 1991: cited as BSS. Schiper and Sandoz, "Uniform Reliable Multicast in
// a Virtually Synchronous Environment", ICDCS 1993, for deliveries that a crash cannot
// undo. Chockler, Keidar and Vitenberg, "Group Communication Specifications", 2001: the
// names of properties. Lamport, "Paxos Made Simple", 2001, for the agreement on a view.
//
// # Words
//
//	view         the membership of the group from an entry of the log on. It is an Entry of kind
//	             Members: its Voters are the members of the view, its Learners are the replicas
//	             outside, which join when they have caught up
//	sequencer    the member that orders the messages of a view: the coordinator that proposed it first
//	cast         to assign a message its place in the order, and send it to all
//	stable       all members of the view have the message on their disks
//	deliver      to pass a stable message to the application
//	flush        to stop working in a view, and report one's messages of it
//	coordinator  the member that leads the agreement on the next view
//	ballot       an attempt at that agreement; it is also the ViewID of the coordinator's proposal,
//	             unless an earlier proposal may already be agreed on
//	majority     more than half of the members of the present view
//
// # Messages
//
//	message    from, to                   answered by   when
//	Cast       sequencer, all             Ack           new messages
//	Stable     sequencer, all             Here          the timer, a read, new stable messages
//	Suspect    member, the view           Agree         no sequencer was heard
//	Flush      coordinator, the view      Flushed       a majority hears none; the sequencer misses
//	                                                    a member, or a replica outside can join
//	Propose    coordinator, the view      Accept        a majority has flushed
//	View       coordinator, all           Ack           a majority has accepted
//	Fetch      replica, any other         State         its log lacks something
//	Reject     member, coordinator                      it has promised a later ballot
//	Newer      replica, any other         Fetch         the other is in an earlier view
//	HandOver   sequencer, a member        Flush         the next view should be its own
//
// Cast, View and State have the same form: entries, and the entry that they follow. On its
// disk a replica has Records. Each contains a change of the log, and repeats the small
// rest of the state: view, promise and vote. Sometimes a Checkpoint replaces everything
// before it.
//
// # Steps
//
//  1. The sequencer orders requests, and sends them to all members without waiting for its
//     own disk. A member saves them in order, and acknowledges them when they are durable.
//     (BSS §4) (Cast, Ack)
//  2. A message that all members of the view have is stable. The sequencer, which counts
//     itself by a message to itself, delivers it, and tells the others with the next Cast
//     or a Stable. The first message of a view to become stable is the entry that names
//     the view.
//  3. The sequencer starts a view change if it has not heard a member for an election
//     timeout, or its messages do not become stable for that long; also if a replica
//     outside has everything that was delivered. Other members that hear no sequencer ask
//     all whether they hear one, and start a view change if a majority does not.
//     (Suspect, Agree)
//  4. The coordinator takes a ballot above all that it knows. A member that promises it
//     stops: it accepts no more Casts of this view, and acknowledges nothing. It reports
//     the length of its log, and its vote. (The flush, BJ §3.3) (Flush, Flushed)
//  5. With the answers of a majority, and after a short wait for missing ones, the
//     coordinator takes the longest log, and fetches what it lacks of it. It proposes a
//     view that contains the members that answered, and the replicas that may join, and
//     that begins where that log ends. But if any member has voted, it proposes the vote
//     with the highest ballot. (Propose)
//  6. A member fetches what it lacks up to there, saves its vote, and accepts. A proposal
//     that a majority has accepted is agreed on. A member that hears of the agreement
//     drops its messages beyond the end of the old view, which no member delivers, and
//     enters the new view. (Accept, View)
//  7. A replica in an earlier view fetches the log, or the application's state if the log
//     is compacted. (The state transfer of a join, BJ §3.4) (Fetch, State)
//  8. A read is served when a majority of the view has answered a round that began after
//     the read arrived, and the entry that names the view is delivered. (Here)
//
// # Why it is correct
//
// Primary views. Let v be a view that is agreed on. The next view is a decree of Paxos,
// with the members of v as acceptors: at most one is agreed on, however many coordinators
// compete. So the views form a chain, and each has the consent of a majority of the
// previous one; a minority stops. A replica that was left out, and does not know it, is in
// a view of which a majority has durably promised a ballot.
//
// Safe delivery. A message that is delivered in v is on the disks of all members of v, and
// was there before any of them flushed, because a member sends no Ack after its flush. So
// each member of a majority that flushes has the message, and so does the longest log; if
// the coordinator adopts an older vote, that vote was made in the same way. Messages
// beyond the longest log of a majority are stable nowhere, and are not delivered. The
// entry after view v therefore fixes the content of v, identically for all. Every later
// view begins with a log that has that entry, because a member that promises anything
// about the view after w has the entry of w.
//
// One order. A view has one sequencer, in one of its lives: the replica whose ballot is
// the ViewID. After a restart it only follows, until another view is its own, because it
// may have sent Casts that its disk has lost. So logs of one view differ only in length.
//
// Reads. A view after v, and any delivery in it, needs the promises of a majority of v.
// The majority that answered the round had not promised, and the two majorities intersect.
// So when the round began, everything delivered anywhere had been delivered by the
// sequencer of v, which is always the first to deliver. A member that was left out gets no
// majority, serves nothing, and reports that within an election timeout.
//
// # Crashes
//
// A replica saves everything that others may rely on before it sends it, so a crash is
// only a loss of messages. A member that returns soon enough is still in the view, with
// its log. A member that was left out is outside, and joins again. If all replicas fail,
// the group works again as soon as a majority of the last view is back. Nobody needs to
// know which replica failed last, because the next ballot finds a view that a member knows
// only by its vote. Replicas outside the last view are not enough, because that view may
// have continued without them. (Facts.Shrinks)
//
// This is the price of views. Of five replicas, three can fail for good one after another,
// if the rest agrees on a view each time before the next failure. But if the last view has
// three members, the two that have left it are not enough to restart. Protocols with fixed
// majorities, such as Raft, behave the other way round.
//
// A replica that lost its disk has also lost its promises. The protocol cannot detect
// that: hosts refuse the replica (package member), and it returns with a new ID, through a
// change of the members.
//
// # FIFO and causal order
//
// In vsync-fifo and vsync-causal (CBCAST, BSS §5) every member of the view casts directly
// to all, and there is no sequencer; the member in its place only manages the view. Views,
// ballots and the flush are as above. The log contains only the views. Lane o of package
// lanes has the messages of member o, numbered across all views.
//
//		message    from, to                   answered by   when
//		Multicast  member, the view           Have          a request, or it was lost
//		Have       member, the view           Have          something is durable; it asks
//		Lack       replica, any other         Multicast,    messages are missing
//		                                      History
//		History    replica, any other                       the other was left out of a view
//
//	 1. A member saves its message, and sends it when that is durable; in causal order, with
//	    the vector of what it has delivered. A receiver saves the message, and tells all.
//	 2. A member puts a message that a majority of the view has on disk into its own
//	    delivery order, after the earlier messages of the same sender; in causal order,
//	    after everything in the message's vector. It delivers the message when that position
//	    is durable, so the order is the same after a crash.
//	 3. Flushed contains the number of messages received from each member; after it, a
//	    member sends no Have. The coordinator takes the maximum for each member, fetches
//	    what it lacks, and proposes the view with this vector, its cut. A member that
//	    accepts has everything up to the cut.
//	 4. A member that enters the view first delivers the remaining messages up to the cut,
//	    sorted by a rule that all compute identically, and that respects both orders. No
//	    member delivers messages beyond the cut; their sender casts them again in its next
//	    view.
//	 5. A replica that returns after views without it has an order of its own, and no other
//	    replica's state could continue it. So it receives the messages that it missed
//	    (History), view by view, and delivers them before it enters. These are kept until
//	    all members of the first group have delivered them; if one stays away too long, the
//	    others eventually answer Busy. No replica can join that was not in the first group.
//
// Why the cut contains every delivered message: a majority of the view sent its Have
// before it flushed, and any majority that flushed, or that made the adopted vote,
// includes one of them. Why the cut is causally closed: everything that a message of the
// cut depends on was delivered before the message was cast, and so is in the cut. Why all
// deliver the same set: all deliver everything up to the cut, and nothing beyond. A
// majority is enough, while total order needs all members, because no other member must be
// able to repeat a delivery order.
//
// These rows are simulated and explored, but not served, because replicas do not agree on
// a state. They accept only commands. Applications are not informed about views.
//
// # Differences from the papers
//
//   - The flush of the paper is all-to-all, and each member counts. Here unstable messages
//     go through the coordinator, which also handles its failure.
//   - In BJ the failure detector's decision is final, and a suspected member must leave.
//     Here it may be in the next view if it answers.
//   - Delivery waits for all members of a view (safe, uniform delivery): what a member
//     delivered before it failed, all others deliver, too. Because a view needs all its
//     members, a failed member must be removed before anything else is delivered. So a
//     crash of any member delays the group, while in Raft only the crash of a leader does.
//   - Members that an operator names become members of the next view if they flush, or
//     have caught up, and learners of it otherwise. There are no permanent learners: a
//     replica outside joins when it has caught up. A change may keep any of the present
//     members, even a single one, because a majority of the old view agrees on it, and
//     because nothing is delivered in the new view, nor the change answered, before all
//     its members have everything. A sequencer that is not in the new group leaves then.
//   - There is no lease: a read takes a round trip.
//   - Messages to several groups, overlapping groups (BSS §6) and lightweight groups are
//     not supported.
//   - Client sessions belong to the application (package session): the log may contain a
//     request twice.
package vsync
