// Package race lets miners with proof of work race against an attacker, many times and without messages: each block is
// found by the attacker or by somebody else, and that is all that is drawn. Beside what happened stands what the
// formulas of package confirm say.
//
// The same seed gives the same races.
package race

import (
	"errors"
	"fmt"
	"math"
	"time"

	"althing/confirm"
	"althing/sim/rng"
)

// Strategy is what the attacker does with its blocks.
type Strategy string

// The strategies.
const (
	// Private builds a chain without a payment, and publishes it when that payment has its confirmations and the chain
	// is as long as the honest one. The attacker has a block in advance, or wins ties: as in [confirm.Rosenfeld].
	Private Strategy = "private"
	// Selfish withholds blocks, so that others work in vain: as in [confirm.Revenue].
	Selfish Strategy = "selfish"
	// Eclipse controls all connections of the payee, and of some miners. They see the payment and its confirmations,
	// while everybody else builds a chain without them (Heilman, Kendler, Zohar and Goldberg, Eclipse Attacks on
	// Bitcoin's Peer-to-Peer Network, 2015, §1.1).
	Eclipse Strategy = "eclipse"
)

// Strategies are all of them.
var Strategies = []Strategy{Private, Selfish, Eclipse}

// Options say who races. Shares are of the whole power.
type Options struct {
	Attacker float64
	Strategy Strategy
	Runs     int
	Seed     uint64

	Blocks   int     // confirmations that the payee waits for
	Gamma    float64 // Selfish: the share of the honest power that continues the attacker's branch of two
	Eclipsed float64 // Eclipse: the share of the miners that are cut off together with the payee

	Delay    time.Duration // Private: until a block has reached all honest miners
	Interval time.Duration // from block to block, on average
}

// A Result has what happened and what was to be expected.
type Result struct {
	Runs      int
	Happened  float64       // share of the payments that were reversed; for Selfish, of the blocks that it found
	Low, High float64       // the interval that has the true share in 99.9% of the cases
	Expected  float64       // by the formula
	Took      time.Duration // Eclipse: until the payee has seen its confirmations, on average
}

// Agrees reports whether the formula is within the interval.
func (r *Result) Agrees() bool { return r.Expected >= r.Low && r.Expected <= r.High }

// MaxRuns bounds how long a simulation takes.
const MaxRuns = 100_000_000

// closest is how near the attacker may be to where it always wins, as a share of that: with more, single races take
// millions of blocks.
const closest = 0.97

// Run races.
func Run(o Options) (r Result, err error) {
	sum := o.Attacker + o.Eclipsed
	switch {
	case o.Runs < 1 || o.Runs > MaxRuns:
		return r, fmt.Errorf("race: %d runs: want 1 to %d", o.Runs, MaxRuns)
	case !(o.Attacker > 0 && o.Attacker < 1) || !(o.Eclipsed >= 0 && sum < 1):
		return r, errors.New("race: want an attacker with a share above 0, and less than the whole power")
	case o.Blocks < 1 || o.Blocks > confirm.MaxDelayed:
		return r, fmt.Errorf("race: %d confirmations: want 1 to %d", o.Blocks, confirm.MaxDelayed)
	case o.Interval <= 0 || o.Delay < 0:
		return r, errors.New("race: want an interval above 0, and a delay of at least 0")
	}
	d := rng.New(o.Seed, 0)
	switch o.Strategy {
	case Private:
		return o.private(&d)
	case Selfish:
		return o.selfish(&d)
	case Eclipse:
		return o.eclipse(&d), nil
	}
	return r, fmt.Errorf("race: there is no strategy %q", o.Strategy)
}

// deviations are the standard ones within which 99.9% of a normal distribution lie.
const deviations = 3.2905

// interval sets the share that was observed, and Wilson's interval around it.
func (r *Result) interval(wins, runs int) {
	const z = deviations
	n := float64(runs)
	p := float64(wins) / n
	middle := (p + z*z/(2*n)) / (1 + z*z/n)
	half := z / (1 + z*z/n) * math.Sqrt(p*(1-p)/n+z*z/(4*n*n))
	r.Runs, r.Happened, r.Low, r.High = runs, p, middle-half, middle+half
}
