package calc

import (
	"cmp"
	"errors"
	"io"
	"time"

	"althing/internal/terminal"
	"althing/oracle/attack"
)

// poolFlags describe a pool and the average of its price.
type poolFlags struct {
	Reserve  money         `default:"10M" help:"Value of one side of the pool: half of its liquidity."`
	Fee      percent       `default:"0.3%" help:"Fee of the pool for a trade."`
	Window   time.Duration `default:"30m" help:"Time over which the price is averaged; whole blocks count."`
	Interval time.Duration `default:"12s" help:"Time from block to block."`
	Profit   *money        `placeholder:"AMOUNT" help:"What the attacker gains if it succeeds."`
}

const aboutPool = "\n\nThe pool has a constant product over all prices. Concentrated liquidity can be much cheaper " +
	"to move far." + aboutProfit

func (f poolFlags) check() error {
	switch {
	case f.Reserve == 0:
		return terminal.Wrong("reserve", f.Reserve, "expected above 0")
	case f.Interval <= 0:
		return terminal.Wrong("interval", f.Interval, "expected above 0s")
	case f.Window < f.Interval || f.Window/f.Interval > attack.MaxBlocks:
		return terminal.Wrong("window", f.Window, "expected 1 to %d blocks of %v", attack.MaxBlocks, f.Interval)
	}
	return f.Fee.within("fee", 0, 0.5)
}

func (f poolFlags) pool() attack.Pool {
	return attack.Pool{Reserve: float64(f.Reserve), Fee: float64(f.Fee)}
}

func (f poolFlags) average(geometric bool) attack.Average {
	return attack.Average{Blocks: int(f.Window / f.Interval), Geometric: geometric}
}

func checkMove(move percent) error {
	if move <= -1 || 1+move == 1 || move > 1e9 {
		return terminal.Wrong("move", move, "expected a change above -100%% and up to %v, and not 0%%", percent(1e9))
	}
	return nil
}

type flashloanCommand struct {
	Move    *percent `placeholder:"PERCENT" help:"Change of the price; for a fall write --move=-50% (default 100%)."`
	Loan    *money   `placeholder:"AMOUNT" help:"Amount that the attacker borrows and buys with, instead of --move."`
	LoanFee percent  `default:"0.05%" help:"Fee of the lender."`
	poolFlags
	form
}

// Help has examples.
func (flashloanCommand) Help() string {
	return `An attacker borrows, moves the price of a pool, lets a victim read it, trades back and repays, all in
one transaction. What that costs, and what it does to the price and to its average:

  althing calc flashloan --reserve 10M --move 100%
  althing calc flashloan --reserve 10M --loan 50M --profit 1M
  althing calc flashloan --move=-50% --fee 0.05% -o json` + aboutPool
}

type flashloan struct {
	Loan     money   `json:"loan"`
	Factor   float64 `json:"spot_factor"`
	PoolFees money   `json:"pool_fees"`
	LoanFee  money   `json:"loan_fee"`
	Held     struct {
		Arithmetic float64 `json:"arithmetic_factor"`
		Geometric  float64 `json:"geometric_factor"`
		Cost       money   `json:"cost"`
	} `json:"held_for_one_block"`
	verdict
	blocks int
}

// Run prices the trade there and back.
func (c *flashloanCommand) Run(to *terminal.Output) error {
	move := *cmp.Or(c.Move, new(percent(1)))
	if err := cmp.Or(c.check(), checkMove(move), c.LoanFee.within("loan-fee", 0, 1)); err != nil {
		return err
	}
	factor := 1 + float64(move)
	if c.Loan != nil {
		if c.Move != nil {
			return terminal.Wrong("loan", *c.Loan, "expected without --move: one follows from the other")
		}
		if *c.Loan < c.Reserve/1e9 || *c.Loan > c.Reserve*1e9 {
			return terminal.Wrong("loan", *c.Loan, "expected from %v to %v", c.Reserve/1e9, c.Reserve*1e9)
		}
		factor = c.pool().Factor(float64(*c.Loan))
	}
	push, err := c.pool().Push(factor)
	if err != nil {
		return terminal.Usage(err)
	}
	a := flashloan{Loan: money(push.Capital), Factor: rounded(factor), PoolFees: money(push.RoundTrip),
		LoanFee: money(push.Capital) * money(c.LoanFee), blocks: c.average(false).Blocks}
	a.Held.Arithmetic = rounded(c.average(false).Moved(factor, 1))
	a.Held.Geometric = rounded(c.average(true).Moved(factor, 1))
	a.Held.Cost = money(push.Arbitraged)
	a.verdict = judge(a.PoolFees+a.LoanFee, c.Profit)
	a.advise("never use the spot price: this attack needs no capital, and costs %.3g%% of the reserve",
		float64(100*a.Cost/c.Reserve))
	a.advise("use a median of several markets, or an average; althing calc twap prices the attack on that")
	return errors.Join(c.print(to, a), a.outcome())
}

func (a flashloan) text(w io.Writer) {
	line(w, "spot price", "×%.6g with a loan of %v", a.Factor, a.Loan)
	line(w, "fees", "%v to the pool, %v to the lender", a.PoolFees, a.LoanFee)
	line(w, "average", "not moved: the loan is repaid before the block ends")
	line(w, "if held", "for 1 of %s, with own capital: arithmetic mean ×%.5g, geometric ×%.5g; arbitrage takes %v",
		count(a.blocks, "block"), a.Held.Arithmetic, a.Held.Geometric, a.Held.Cost)
	a.verdict.text(w)
}

type twapCommand struct {
	Move       percent `default:"5%" help:"Change of the average; for a fall write --move=-5%."`
	Mean       string  `enum:"arithmetic,geometric" default:"arithmetic"`
	Controlled int     `default:"0" help:"Number of blocks in a row that the attacker makes; it matters from 2."`
	poolFlags
	form
}

// FlagHelp implements terminal.FlagHelper.
func (twapCommand) FlagHelp() map[string]string {
	return map[string]string{
		"mean": "arithmetic, as in Uniswap v2, or geometric, as in v3.",
	}
}

// Help has examples.
func (twapCommand) Help() string {
	return `The attacker holds a false price for one block, or a less false one for longer:

  althing calc twap --reserve 10M --window 30m --move 5%
  althing calc twap --mean geometric --move=-20% --profit 2M
  althing calc twap --controlled 2 -o json

A price counts only if it stands at the end of a block, and arbitrage then takes the attacker's money.
An attacker that makes several blocks in a row keeps arbitrage out, and pays only the pool's fees.` + aboutPool
}

type averageAttack struct {
	Mean       string  `json:"mean"`
	Move       percent `json:"move"`
	Blocks     int     `json:"window_blocks"`
	OneBlock   *hold   `json:"one_block"` // null: no price is enough
	Cheapest   *hold   `json:"cheapest"`  // against arbitrage
	Controlled *hold   `json:"controlled"`
	verdict
	inARow int
}

type hold struct {
	Blocks  int     `json:"blocks"`
	Factor  float64 `json:"spot_factor"`
	Capital money   `json:"capital"`
	Cost    money   `json:"cost"`
}

func newHold(h attack.Hold, cost float64) *hold {
	return &hold{h.Blocks, rounded(h.Factor), money(h.Capital), money(cost)}
}

// Run prices the ways to hold a false price.
func (c *twapCommand) Run(to *terminal.Output) error {
	if err := cmp.Or(c.check(), checkMove(c.Move), whole("controlled", c.Controlled, 0, attack.MaxBlocks)); err != nil {
		return err
	}
	pool, average, factor := c.pool(), c.average(c.Mean == "geometric"), 1+float64(c.Move)
	best, err := pool.CheapestHold(average, factor)
	if err != nil {
		return terminal.Usage(err)
	}
	a := averageAttack{Mean: c.Mean, Move: c.Move, Blocks: average.Blocks, Cheapest: newHold(best, best.Cost),
		inARow: c.Controlled}
	cost := best.Cost
	// The last of the attacker's blocks is for the trade back.
	if h, err := pool.Hold(average, factor, min(c.Controlled-1, average.Blocks)); err == nil {
		a.Controlled, cost = newHold(h, h.RoundTrip), min(cost, h.RoundTrip)
	}
	a.verdict = judge(money(cost), c.Profit)
	if h, err := pool.Hold(average, factor, 1); err == nil {
		a.OneBlock = newHold(h, h.Cost)
		if c.Controlled < 2 && h.RoundTrip < cost {
			a.advise("a maker of two blocks in a row with %v pays only %v: add --controlled=2 if there can be one",
				money(h.Capital), money(h.RoundTrip))
		}
	}
	if a.pays() && cost > 0 {
		a.advise("use a pool with a reserve above %v: the cost grows in proportion", *c.Profit/a.Cost*c.Reserve)
	}
	if !average.Geometric && c.Move > 0 {
		a.advise("--mean=geometric makes a short peak need more capital, but a short fall less")
	}
	a.advise("compare the average with other markets; a longer window also lags more (now %v)", c.Window/2)
	return errors.Join(c.print(to, a), a.outcome())
}

func (a averageAttack) text(w io.Writer) {
	one := func(name string, h *hold, lost string) {
		if h == nil {
			line(w, name, "out of reach: no price moves the average that far")
			return
		}
		line(w, name, "price ×%.4g for %s, with %v of capital: %v %s", h.Factor, count(h.Blocks, "block"), h.Capital,
			h.Cost, lost)
	}
	line(w, "aim", "move the %s mean of %s by %v", a.Mean, count(a.Blocks, "block"), a.Move)
	one("one block", a.OneBlock, "lost to arbitrage")
	one("cheapest", a.Cheapest, "lost to arbitrage")
	if a.inARow > 1 {
		one("controlled", a.Controlled, "in fees")
	}
	a.verdict.text(w)
}
