package attack

import (
	"errors"
	"fmt"
	"math"
)

const (
	// MaxFactor bounds how far a price is moved, up or down. It takes 10¹⁵ times the reserve to get there.
	MaxFactor = 1e30
	// MaxBlocks bounds a window, because CheapestHold tries each number of blocks.
	MaxBlocks = 1_000_000
)

// ErrUnreachable is returned if no price within MaxFactor has the wanted effect.
var ErrUnreachable = errors.New("attack: no price of the pool has that effect")

// A Pool is a constant-product pool at the true price, with liquidity over all prices. Both assets are
// valued at the true price, so a factor and its inverse cost the same.
type Pool struct {
	Reserve float64 // value of one side
	Fee     float64 // share of what is paid in
}

// A Push is one trade that multiplies the price of a pool by a factor.
type Push struct {
	Factor     float64
	Capital    float64 // paid in
	RoundTrip  float64 // lost if the attacker itself trades back
	Arbitraged float64 // lost if others trade back first
}

// Factor returns by how much the price of an asset rises when capital is spent on it.
func (p Pool) Factor(capital float64) float64 {
	x := capital / p.Reserve
	return (1 + x) * (1 + (1-p.Fee)*x)
}

// Push returns the trade that multiplies the price by factor.
func (p Pool) Push(factor float64) (Push, error) {
	if !isAmount(p.Reserve) || p.Reserve == 0 || !(p.Fee >= 0 && p.Fee < 1) {
		return Push{}, fmt.Errorf("attack: a pool needs a reserve above 0, up to %g, and a fee below 1", MaxAmount)
	}
	if !(factor >= 1/MaxFactor && factor <= MaxFactor) {
		return Push{}, ErrUnreachable
	}
	return p.push(factor), nil
}

func (p Pool) push(factor float64) Push {
	// With reserves of 1, x buys γx/(1+γx), and the price becomes (1+x)(1+γx). These forms of the root and
	// of the losses subtract no numbers that are nearly equal.
	gamma, rise := 1-p.Fee, max(factor, 1/factor)-1
	x := 2 * rise / (1 + gamma + math.Sqrt((1+gamma)*(1+gamma)+4*gamma*rise))
	capital := x * p.Reserve
	return Push{
		Factor:     factor,
		Capital:    capital,
		RoundTrip:  capital * p.Fee * (1 + gamma) / (1 + gamma*gamma*x),
		Arbitraged: capital * (p.Fee + gamma*x) / (1 + gamma*x),
	}
}

// An Average is a time-weighted mean of a pool's price.
type Average struct {
	Blocks    int // in its window
	Geometric bool
}

// Moved returns the factor of the average if the price is multiplied by spot for some of its blocks.
func (a Average) Moved(spot float64, blocks int) float64 {
	share := float64(blocks) / float64(a.Blocks)
	if a.Geometric {
		return math.Pow(spot, share)
	}
	return 1 + (spot-1)*share
}

// spot is the inverse of Moved.
func (a Average) spot(moved float64, blocks int) float64 {
	times := float64(a.Blocks) / float64(blocks)
	if a.Geometric {
		return math.Pow(moved, times)
	}
	return 1 + (moved-1)*times
}

// A Hold keeps a false price at the end of some blocks. Its Capital cannot be a flash loan. An attacker
// that can keep all other trades out until it trades back loses only RoundTrip.
type Hold struct {
	Push
	Blocks int
	Cost   float64 // if arbitrage restores the price in each block
}

// Hold returns the attack that multiplies an average by factor, with one false price in so many blocks.
// It takes the price in the other blocks to be the true one.
func (p Pool) Hold(a Average, factor float64, blocks int) (Hold, error) {
	if blocks < 1 || blocks > a.Blocks || a.Blocks > MaxBlocks || !(factor > 0) {
		return Hold{}, fmt.Errorf("attack: expected a factor above 0, and 1 ≤ blocks ≤ window ≤ %d", MaxBlocks)
	}
	first, err := p.Push(a.spot(factor, blocks))
	if err != nil {
		return Hold{}, err
	}
	// Arbitrage pays the fee too. It leaves the price wrong by that much, and later pushes begin there.
	again := max(0, first.Arbitraged-p.push(1-p.Fee).Arbitraged)
	return Hold{first, blocks, first.Arbitraged + float64(blocks-1)*again}, nil
}

// CheapestHold returns the Hold of least Cost, over all numbers of blocks.
func (p Pool) CheapestHold(a Average, factor float64) (Hold, error) {
	best, err := p.Hold(a, factor, a.Blocks)
	if err != nil {
		return Hold{}, err
	}
	for blocks := a.Blocks - 1; blocks > 0; blocks-- {
		if h, err := p.Hold(a, factor, blocks); err == nil && h.Cost < best.Cost {
			best = h
		}
	}
	return best, nil
}
