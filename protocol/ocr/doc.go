// Package ocr lets the operators of an oracle network agree on signed reports of what they observe, although up to a
// third of them are Byzantine. A round has at most one report, and each number in it lies between the observations of
// two honest operators in that round.
//
// # Paper
//
// Breidenbach, Cachin, Coventry, Juels and Miller, "Chainlink Off-chain Reporting Protocol", 2021.
//
// # Words
//
//	f             how many operators may be Byzantine: ⌊(n-1)/3⌋ of n
//	quorum        ⌊(n+f)/2⌋+1 operators: any two quorums share an honest one
//	round         one attempt at a report; its number is its time. The host begins one in each period
//	leader        the operator that collects the observations of a round. Operators take turns
//	observation   one operator's values of all its feeds in one round, signed
//	due           the value has moved far enough since its last report, that report is old, or a vote for a later one
//	              has brought no report
//	report        the agreed values of the feeds that are due, signed by a quorum
//
// # Messages
//
//	message       from, to             when
//	Observation   operator, leader     the host has fetched the values; again to the next leader, if none proposes
//	Proposal      leader, all          it has all observations, or those of a quorum and has waited for the rest
//	Vote          operator, leader     it has computed the same report from the observations
//	Report        leader, all          a quorum has voted; also to an operator that lacks the report
//	Status        operator, another    in each round: the last report that it has of each feed
//
// # Steps
//
//  1. The host submits an operator's values for a round. The operator marks those that are due, and sends its
//     Observation to the leader of the round.
//  2. An operator that gets no Proposal in time sends its Observation to the next operator in turn.
//  3. An operator to which a quorum has sent Observations of one round is a leader. It computes the report, saves the
//     round, and sends all Observations with its own Vote as a Proposal.
//  4. A feed has an agreed value if 2f+1 operators observed it in the same form: the median of numbers, or the text of
//     the majority. It is in the report if f+1 of them say that it is due.
//  5. An operator checks that the Proposal has a quorum of Observations for this round and this leader, and computes
//     the report itself. Unless it has voted in this round or a later one, it saves the round and sends its Vote.
//  6. With a quorum of Votes the leader sends the Report. An operator keeps it as long as it is the latest of a feed.
//  7. An operator answers a Status with the Reports that the sender lacks.
//
// # What differs from the paper
//
// Rounds follow the clock, so there are no epochs, and no messages that change the leader. A round that fails is not
// repeated: the next one has fresher values. A leader that is down delays its rounds (step 2). One that lies, or is
// down with its successor, can spoil them, so at most f of any n rounds in a row. Clocks that differ by more than a
// part of the period cost rounds, but cannot make a report wrong.
//
// A report needs a quorum of signatures, and not f+1. So a round has only one, without a contract on a chain that
// takes the first.
//
// The report is a function of the Observations alone. Operators need not agree on earlier reports, nor on their lists
// of feeds: a feed is added or changed at one operator after another, while they run (Reconfigure).
//
// Operators do not echo a Report to all. Step 7 takes n messages in a round and not n², and also serves an operator
// that was down.
//
// The group is fixed. Other operators are another network, whose rounds continue those of the old one because they are
// times.
package ocr
