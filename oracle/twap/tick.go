package twap

import (
	"fmt"
	"math/big"
	"sort"
)

// MaxTick bounds ticks in both directions, as in Uniswap v3: prices are from about 2⁻¹²⁸ to 2¹²⁸.
const MaxTick = 887272

// precisionBits leaves more than 150 correct bits after the 20 squarings that MaxTick needs.
const precisionBits = 192

// Tick returns the largest tick whose Price is at most price: its logarithm to the base 1.0001.
func Tick(price *big.Rat) (int64, error) {
	p := new(big.Float).SetPrec(precisionBits).SetRat(price)
	above := sort.Search(2*MaxTick+2, func(i int) bool { return power(int64(i)-MaxTick).Cmp(p) > 0 })
	tick := int64(above) - 1 - MaxTick
	if tick < -MaxTick || tick > MaxTick {
		return 0, fmt.Errorf("twap: the price %.6g is not between 2^-128 and 2^128", p)
	}
	return tick, nil
}

// Price returns 1.0001 to the power of tick, to 45 digits.
func Price(tick int64) (*big.Rat, error) {
	if tick < -MaxTick || tick > MaxTick {
		return nil, fmt.Errorf("twap: tick %d is beyond ±%d", tick, MaxTick)
	}
	price, _ := power(tick).Rat(nil)
	return price, nil
}

func power(tick int64) *big.Float {
	step := big.NewRat(10001, 10000)
	if tick < 0 {
		step, tick = step.Inv(step), -tick
	}
	square := new(big.Float).SetPrec(precisionBits).SetRat(step)
	product := new(big.Float).SetPrec(precisionBits).SetInt64(1)
	for ; tick > 0; tick >>= 1 {
		if tick&1 == 1 {
			product.Mul(product, square)
		}
		square.Mul(square, square)
	}
	return product
}
