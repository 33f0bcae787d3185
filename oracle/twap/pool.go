package twap

import (
	"errors"
	"fmt"
	"math/big"
)

// An Asset is one side of a pool. A price is the amount of Quote for one unit of Base.
type Asset uint8

// The two sides of a pool.
const (
	Base Asset = iota
	Quote
)

const (
	// reserveBits bounds reserves and is the number of binary places of a price, as in Uniswap v2. So
	// no price rounds to zero, and each has a tick.
	reserveBits = 112
	million     = 1_000_000
)

// ErrAmount is returned for an amount that a pool cannot hold.
var ErrAmount = errors.New("twap: amounts and reserves must be above 0 and below 2^112")

// A Pool trades two assets so that the product of its reserves never falls, and sums its price over time.
type Pool struct {
	reserves [2]*big.Int // by Asset
	feePPM   uint64
	last     Reading // at the time of the last trade
}

// A Reading has the sums of a pool up to a time. Two readings give the Average between them.
type Reading struct {
	Time     uint64
	PriceSum *big.Int // of price·2¹¹²·duration
	TickSum  *big.Int // of tick·duration
}

// NewPool returns a pool that opens at time. It keeps feePPM millionths of what is paid in: 3000 is 0.3%.
func NewPool(time uint64, base, quote *big.Int, feePPM uint64) (*Pool, error) {
	if !fits(base) || !fits(quote) {
		return nil, ErrAmount
	}
	if feePPM >= million {
		return nil, fmt.Errorf("twap: a fee of %d millionths leaves nothing to trade", feePPM)
	}
	reserves := [2]*big.Int{new(big.Int).Set(base), new(big.Int).Set(quote)}
	return &Pool{reserves, feePPM, Reading{time, new(big.Int), new(big.Int)}}, nil
}

func fits(amount *big.Int) bool { return amount.Sign() > 0 && amount.BitLen() <= reserveBits }

// Reserve returns how much of an asset the pool has.
func (p *Pool) Reserve(a Asset) *big.Int { return new(big.Int).Set(p.reserves[a]) }

// Spot returns the present price. Anybody with a loan can choose it: do not use it as an oracle.
func (p *Pool) Spot() *big.Rat { return new(big.Rat).SetFrac(p.reserves[Quote], p.reserves[Base]) }

// Sell pays an amount of one asset into the pool, and returns the amount of the other that comes out,
// rounded down. Trades of one block have the same time.
func (p *Pool) Sell(time uint64, a Asset, amount *big.Int) (*big.Int, error) {
	in, other := p.reserves[a], p.reserves[1-a]
	if !fits(amount) || !fits(new(big.Int).Add(in, amount)) {
		return nil, ErrAmount
	}
	before, err := p.Read(time) // the time that has passed belongs to the price before the trade
	if err != nil {
		return nil, err
	}
	p.last = before
	net := times(amount, million-p.feePPM)
	out := new(big.Int).Mul(net, other)
	out.Div(out, net.Add(net, times(in, million)))
	in.Add(in, amount)
	other.Sub(other, out)
	return out, nil
}

// Read returns the sums up to time, which must not be before the last trade.
func (p *Pool) Read(time uint64) (Reading, error) {
	if time < p.last.Time {
		return Reading{}, ErrOrder
	}
	tick, err := Tick(p.Spot())
	if err != nil {
		return Reading{}, err
	}
	price := new(big.Int).Lsh(p.reserves[Quote], reserveBits)
	price.Div(price, p.reserves[Base])
	prices, ticks := times(price, time-p.last.Time), times(big.NewInt(tick), time-p.last.Time)
	return Reading{time, prices.Add(prices, p.last.PriceSum), ticks.Add(ticks, p.last.TickSum)}, nil
}

// Average returns the mean prices between two readings of one pool. The geometric one is rounded down
// twice to a tick, so it is too low by less than 0.02%.
func Average(from, to Reading) (arithmetic, geometric *big.Rat, err error) {
	if to.Time <= from.Time {
		return nil, nil, fmt.Errorf("%w from %d to %d", ErrWindow, from.Time, to.Time)
	}
	duration := new(big.Int).SetUint64(to.Time - from.Time)
	ticks := new(big.Int).Sub(to.TickSum, from.TickSum)
	if geometric, err = Price(ticks.Div(ticks, duration).Int64()); err != nil {
		return nil, nil, err
	}
	prices := new(big.Int).Sub(to.PriceSum, from.PriceSum)
	return new(big.Rat).SetFrac(prices, duration.Lsh(duration, reserveBits)), geometric, nil
}
