package calc

import (
	"cmp"
	"errors"
	"io"

	"althing/internal/terminal"
	"althing/oracle/attack"
)

type bribeCommand struct {
	Voters  int     `short:"n" default:"101" help:"Number of voters."`
	Reward  money   `default:"100" help:"What a voter gets for agreeing with the result."`
	Penalty money   `default:"0" help:"What a voter loses otherwise."`
	Appeal  percent `default:"0%" help:"Probability that judges who are not bribed overturn a false result."`
	Promise *money  `placeholder:"AMOUNT" help:"A bribe for each voter; prints at which belief a voter takes it."`
	Profit  *money  `placeholder:"AMOUNT" help:"What the attacker gains if it succeeds."`
	form
}

// Help has examples.
func (bribeCommand) Help() string {
	return `Where a vote tips that pays voters for agreeing with its result. The attacker promises to pay those that
vote for the lie, but only if the lie loses (the P+epsilon attack). If all believe that, it never pays:

  althing calc bribe --voters 101 --reward 100
  althing calc bribe --reward 100 --penalty 5k --promise 4k
  althing calc bribe --penalty 5k --appeal 80% --profit 1M -o json

Voters are equal, and care only for these payments. The verdict is for a promise that always tips the vote.
With --appeal, its cost and profit are averages.` + aboutProfit
}

type bribe struct {
	Voters   int      `json:"voters"`
	Majority int      `json:"majority"`
	Dominant money    `json:"dominant_promise"`
	Escrow   money    `json:"escrow"`
	Promise  *money   `json:"promise,omitempty"`
	Tipping  *float64 `json:"tipping_belief,omitempty"`
	verdict
	appeal percent
}

// Run prices the promise.
func (c *bribeCommand) Run(to *terminal.Output) error {
	if err := cmp.Or(whole("voters", c.Voters, 1, 1e9), c.Appeal.within("appeal", 0, 1)); err != nil {
		return err
	}
	b, err := attack.Vote{Voters: c.Voters, Reward: float64(c.Reward), Penalty: float64(c.Penalty),
		Appeal: float64(c.Appeal)}.Bribe()
	if err != nil {
		return terminal.Usage(err)
	}
	a := bribe{Voters: c.Voters, Majority: b.Majority, Dominant: money(b.Dominant), Escrow: money(b.Escrow),
		Promise: c.Promise, appeal: c.Appeal}
	if c.Promise != nil {
		a.Tipping = new(rounded(b.Tipping(float64(*c.Promise))))
	}
	var profit *money
	if c.Profit != nil {
		profit = new(*c.Profit * money(1-c.Appeal))
	}
	a.verdict = judge(money(b.Expected), profit)
	if c.Appeal == 0 {
		a.advise("allow an appeal to other judges: without one, a penalty raises only the escrow, not the cost")
	} else if a.pays() {
		a.advise("raise the penalty above %v", *profit/money(c.Appeal)/money(b.Majority)-c.Reward)
	}
	a.advise("a voter that cannot prove its vote cannot claim the bribe; commit and reveal does not prevent that proof")
	return errors.Join(c.print(to, a), a.outcome())
}

func (a bribe) text(w io.Writer) {
	line(w, "tips at", "a promise above %v to each of %d of %s: to lie is then always better", a.Dominant, a.Majority,
		count(a.Voters, "voter"))
	if a.Promise != nil {
		line(w, "promise", "for %v, a voter lies if it gives the lie a chance above %s", *a.Promise, chance(*a.Tipping))
	}
	line(w, "escrow", "%v, which the attacker gets back if the lie wins", a.Escrow)
	if a.appeal > 0 {
		line(w, "appeal", "overturns the lie with a chance of %v; cost and gain are averages", a.appeal)
	}
	a.verdict.text(w)
}
