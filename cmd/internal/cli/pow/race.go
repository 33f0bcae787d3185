package pow

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"althing/confirm"
	"althing/internal/terminal"
	"althing/sim/race"
)

// Race has the flags of sim for races between miners.
type Race struct {
	Attacker float64       `placeholder:"SHARE"`
	Strategy string        `placeholder:"NAME"`
	Runs     int           `placeholder:"N"`
	Blocks   int           `short:"z" placeholder:"N"`
	Gamma    float64       `placeholder:"SHARE"`
	Eclipsed float64       `placeholder:"SHARE"`
	Delay    time.Duration `placeholder:"TIME"`
	Interval time.Duration `placeholder:"TIME"`
}

// FlagHelp implements terminal.FlagHelper.
func (Race) FlagHelp() map[string]string {
	return map[string]string{
		"attacker": "Attacker's share of the hash power on a proof-of-work chain, to run races without messages and " +
			"compare them with the formulas; only with nakamoto.",
		"strategy": "What the attacker does: private (a chain of its own, to reverse a payment), selfish (it " +
			"withholds blocks, for a larger share), or eclipse (it cuts off the payee).",
		"runs":   "Number of races (default 100000).",
		"blocks": "Confirmations that the payee waits for (default 6).",
		"gamma": "With selfish: the share of the other miners that continue the attacker's block, if there are two " +
			"at the same time.",
		"eclipsed": "With eclipse: the share of the hash power that is cut off together with the payee.",
		"delay":    "With private: the time until a block has reached all honest miners.",
		"interval": "Mean time from block to block (default 10m).",
	}
}

// Wanted reports whether there are flags for a race.
func (r *Race) Wanted() bool { return *r != Race{} }

// options returns what is raced, with what the flags leave out.
func (r *Race) options(protocol string, seed uint64) (o race.Options, err error) {
	o = race.Options{Attacker: r.Attacker, Strategy: race.Strategy(r.Strategy), Runs: r.Runs, Seed: seed,
		Blocks: r.Blocks, Gamma: r.Gamma, Eclipsed: r.Eclipsed, Delay: r.Delay, Interval: r.Interval}
	var names []string
	known := r.Strategy == ""
	for _, s := range race.Strategies {
		names = append(names, string(s))
		known = known || o.Strategy == s
	}
	for _, v := range []struct {
		to     *int
		normal int
	}{{&o.Runs, 100_000}, {&o.Blocks, 6}} {
		if *v.to == 0 {
			*v.to = v.normal
		}
	}
	if o.Interval == 0 {
		o.Interval = 10 * time.Minute
	}
	if o.Strategy == "" {
		o.Strategy = race.Private
	}
	switch {
	case protocol != "nakamoto":
		err = terminal.Wrong("attacker", r.Attacker, "expected with nakamoto: %s has no proof of work", protocol)
	case !known:
		err = terminal.Wrong("strategy", r.Strategy, "expected one of %s", strings.Join(names, ", "))
	case !(r.Attacker > 0 && r.Attacker < 1):
		err = terminal.Wrong("attacker", r.Attacker, "expected a share of the power, above 0 and below 1")
	case r.Gamma != 0 && o.Strategy != race.Selfish:
		err = terminal.Wrong("gamma", r.Gamma, "expected with --strategy selfish")
	case r.Eclipsed != 0 && o.Strategy != race.Eclipse:
		err = terminal.Wrong("eclipsed", r.Eclipsed, "expected with --strategy eclipse")
	case r.Delay != 0 && o.Strategy != race.Private:
		err = terminal.Wrong("delay", r.Delay, "expected with --strategy private")
	}
	return o, err
}

// Race runs the races, and prints what happened beside the formula.
func (r *Race) Race(protocol string, seed uint64, to *terminal.Output) error {
	o, err := r.options(protocol, seed)
	if err != nil {
		return err
	}
	began := time.Now()
	result, err := race.Run(o)
	if err != nil {
		return terminal.Usage(errors.New(strings.TrimPrefix(err.Error(), "race: ")))
	}
	fmt.Fprintf(to.Out, "nakamoto: %s, an attacker with %s of the power: %d races in %v\n", o.Strategy,
		percent(o.Attacker), result.Runs, time.Since(began).Round(time.Millisecond))
	what, formula := meaning(&o)
	within := "within the interval"
	if !result.Agrees() {
		within = "OUTSIDE the interval, as for one seed of a thousand"
	}
	fmt.Fprintf(to.Out, "  happened   %s %s\n", percent(result.Happened), what)
	fmt.Fprintf(to.Out, "  interval   %s to %s, with a confidence of 99.9%%\n", percent(result.Low),
		percent(result.High))
	fmt.Fprintf(to.Out, "  formula    %s (%s): %s\n", percent(result.Expected), formula, within)
	switch o.Strategy {
	case race.Selfish:
		threshold, err := confirm.Threshold(o.Gamma)
		if err != nil {
			return err
		}
		fmt.Fprintf(to.Out, "  honest     %s would be its share; withholding pays above %s of the power\n",
			percent(o.Attacker), percent(threshold))
	case race.Eclipse:
		fmt.Fprintf(to.Out, "  duration   %v on average, until the payee has seen %d blocks\n",
			result.Took.Round(time.Second), o.Blocks)
	}
	return nil
}

// meaning says what the share of a result is of, and whose formula gives it.
func meaning(o *race.Options) (what, formula string) {
	switch {
	case o.Strategy == race.Selfish:
		return "of the blocks in the chain are the attacker's", "Eyal and Sirer"
	case o.Strategy == race.Eclipse:
		return "were reversed as soon as the payee saw the others' chain", "negative binomial"
	}
	what, formula = fmt.Sprintf("of the payments with %d blocks were reversed", o.Blocks), "Rosenfeld"
	if o.Delay > 0 {
		formula = fmt.Sprintf("Rosenfeld, with a delay of %v and a block every %v", o.Delay, o.Interval)
	}
	return what, formula
}

func percent(share float64) string { return fmt.Sprintf("%.4g%%", 100*share) }
