// Package optimistic decides claims that no program can fetch, such as "the flight was cancelled". A claim
// counts as true unless somebody disputes it, and both sides risk money. The design follows UMA's
// optimistic oracle.
//
// A Ledger is the deterministic state: accounts, assertions and votes. A Machine runs it on a replicated log.
//
// # Steps
//
//  1. Assert locks a bond. If nobody disputes it for Rules.DisputeTicks, the claim is True, and the bond returns.
//  2. Dispute locks an equal bond, and begins a vote. Voters are the accounts with a stake at that moment,
//     each with that stake as its weight.
//  3. Voters Commit to True or False for Rules.PhaseTicks, and then Reveal for as long.
//  4. A side with more than half of all weight wins. Of the loser's bond, the winner gets half, and the
//     voters of the winning side a quarter. The rest is burned, so a dispute with oneself has a price.
//  5. Without such a side the vote is repeated. After Rules.Rounds votes the claim is Undecided, and both
//     bonds return.
//
// # Slashing
//
// A stake is taken only for what anybody can check:
//
//   - all of it for two signed Statements with different values for one subject and round (Convict);
//   - a tenth for a signed commitment that the log shows was never opened.
//
// Unlike in UMA, a vote for the losing side costs no stake: it is no proof of a lie.
//
// # Time
//
// A log has no clock. Time is a count of ticks, and advances by one when a majority of Rules.Timekeepers
// have sent the next Tick. An honest timekeeper waits a fixed interval after it has seen a tick. So a
// minority can neither hurry nor stop time, and no deadline passes while the log is down.
//
// # Assumptions
//
// An honest account watches, has a bond for each false claim, and gets its commands into the log in time.
// More than half of the stake is honest. Any balance can become stake, and votes can be bought: package
// attack has the price.
package optimistic
