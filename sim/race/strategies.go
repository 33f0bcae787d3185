package race

import (
	"fmt"
	"math"
	"time"

	"althing/confirm"
	"althing/sim/rng"
)

// A coin falls on one side with a certain chance.
type coin uint64

func newCoin(chance float64) coin { return coin(min(chance, 1-1e-16) * (1 << 63) * 2) }

func (c coin) toss(d *rng.Source) bool { return d.Uint64() < uint64(c) }

// poisson draws a Poisson variable whose chance to be 0 is none.
func poisson(d *rng.Source, none float64) (n int) {
	if none == 1 {
		return 0
	}
	for left := uniform(d); left > none; left *= uniform(d) {
		n++
	}
	return n
}

func uniform(d *rng.Source) float64 { return float64(d.Uint64()>>11) / (1 << 53) }

// private lets the attacker build its chain until it is as long as the honest one, or too far behind.
func (o *Options) private(d *rng.Source) (r Result, err error) {
	n := confirm.Network{Delay: o.Delay, Interval: o.Interval}
	if r.Expected, err = n.Risk(o.Attacker, o.Blocks); err != nil {
		return r, err
	}
	if r.Expected == 1 {
		return r, fmt.Errorf("race: an attacker with a share of %v reverses each payment in the end: want less than "+
			"the limit that calc confirmations prints", o.Attacker)
	}
	wait := o.Attacker * float64(o.Delay) / float64(o.Interval) // the attacker's blocks during a delay, on average
	load := wait + o.Attacker/(1-o.Attacker)
	if load > closest {
		return r, fmt.Errorf("race: an attacker with a share of %v catches up in nearly each race, or after very "+
			"long: want a smaller one", o.Attacker)
	}
	hopeless := int(math.Log(1e-7)/math.Log(load)) + 1 // who is so far behind comes back in one of ten million cases
	race := racers{mine: newCoin(o.Attacker), none: math.Exp(-wait), blocks: o.Blocks, hopeless: hopeless}
	wins := 0
	for range o.Runs {
		if race.run(d) {
			wins++
		}
	}
	r.interval(wins, o.Runs)
	return r, nil
}

// racers are an attacker and all others.
type racers struct {
	mine             coin    // the attacker finds the next block
	none             float64 // the chance that it finds none during a delay
	blocks, hopeless int
}

// run reports whether the attacker's chain was as long as the honest one when that had its blocks, or ever after.
func (r *racers) run(d *rng.Source) bool {
	for attacker, honest := 0, 0; honest-attacker < r.hopeless; {
		for attacker += poisson(d, r.none); r.mine.toss(d); {
			attacker++
		}
		if honest >= r.blocks && attacker >= honest {
			return true
		}
		if honest++; honest >= r.blocks && attacker >= honest {
			return true
		}
	}
	return false
}

// selfish lets a pool withhold blocks. A run begins and ends with everybody on one chain.
func (o *Options) selfish(d *rng.Source) (r Result, err error) {
	if r.Expected, err = confirm.Revenue(o.Attacker, o.Gamma); err != nil {
		return r, err
	}
	mine, behind := newCoin(o.Attacker), newCoin(o.Gamma)
	var pool, all, squares, products, allSquares float64
	for range o.Runs {
		p, h := episode(d, mine, behind)
		n := float64(p + h)
		pool, all = pool+float64(p), all+n
		squares, products, allSquares = squares+float64(p*p), products+float64(p)*n, allSquares+n*n
	}
	// The share is a ratio of two sums, and the runs are independent.
	r.Runs, r.Happened = o.Runs, pool/all
	spread := math.Sqrt(max(0, squares-2*r.Happened*products+r.Happened*r.Happened*allSquares)) / all
	r.Low, r.High = r.Happened-deviations*spread, r.Happened+deviations*spread
	return r, nil
}

// episode returns how many blocks of the pool and of the others are in the chain when the pool has nothing left to
// hide.
func episode(d *rng.Source, mine, behind coin) (pool, honest int) {
	if !mine.toss(d) {
		return 0, 1
	}
	if !mine.toss(d) { // one against one: the next block decides
		switch {
		case mine.toss(d):
			return 2, 0
		case behind.toss(d):
			return 1, 1
		}
		return 0, 2
	}
	for lead := 2; ; {
		switch {
		case mine.toss(d):
			lead++
		case lead == 2: // the pool publishes all that it has
			return pool + 2, 0
		default:
			pool, lead = pool+1, lead-1
		}
	}
}

// eclipse lets the payee see only what the attacker and the miners that are cut off with it find. The payment is undone
// as soon as it is over, if the others' chain is longer by then.
func (o *Options) eclipse(d *rng.Source) (r Result) {
	inside := o.Attacker + o.Eclipsed
	within := newCoin(inside)
	wins := 0
	for range o.Runs {
		outside := 0
		for seen := 0; seen < o.Blocks; {
			if within.toss(d) {
				seen++
			} else {
				outside++
			}
		}
		if outside > o.Blocks {
			wins++
		}
	}
	r.interval(wins, o.Runs)
	// The others have one block more before the payee has seen its last one.
	chance := 1.0 // that they find m blocks before
	r.Expected = 1
	for m := range o.Blocks + 1 {
		if m == 0 {
			chance = math.Exp(float64(o.Blocks) * math.Log(inside))
		} else {
			chance *= float64(o.Blocks+m-1) / float64(m) * (1 - inside)
		}
		r.Expected -= chance
	}
	r.Took = time.Duration(float64(o.Blocks) * float64(o.Interval) / inside)
	return r
}
