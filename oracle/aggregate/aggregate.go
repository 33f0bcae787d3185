// Package aggregate computes one value from several, of which some may be lies.
//
//	function         the result lies between two honest values if
//	Median           fewer than half of the values lie
//	WeightedMedian   less than half of the weight lies
//	TrimmedMean      no more values lie than are trimmed at each end
//	Majority         at most half of the voters lie; it is an honest value then
//
// Numbers are integers: a price is counted in its smallest unit. No function uses floating point, overflows, or
// changes its arguments, and no result depends on their order, so all replicas compute the same.
//
// Outliers names the values that are far from the others. Do not remove them before a median: of 90, 99, 100 from
// honest sources and 101, 101 from liars the median is 100, but without the outlier 90 it is the liars' 101.
package aggregate

import (
	"cmp"
	"math/big"
	"math/bits"
	"slices"
)

// Median returns the middle value. Of two middle values it returns the higher one, and not their mean: the result is
// always a value that somebody gave. ok is false if there are no values.
func Median[T cmp.Ordered](values []T) (median T, ok bool) {
	if len(values) == 0 {
		return median, false
	}
	return sorted(values)[len(values)/2], true
}

func sorted[T cmp.Ordered](values []T) []T {
	s := slices.Clone(values)
	slices.Sort(s)
	return s
}

// A Weighted is a value with its weight.
type Weighted struct {
	Value  int64
	Weight uint64
}

// WeightedMedian returns the lowest value that has more than half of the weight at or below it. With equal weights that
// is the Median. ok is false if all weights are 0.
func WeightedMedian(values []Weighted) (median int64, ok bool) {
	values = slices.Clone(values)
	slices.SortFunc(values, func(a, b Weighted) int { return cmp.Compare(a.Value, b.Value) })
	var total, twice wide
	for _, v := range values {
		total = total.plus(v.Weight)
	}
	for _, v := range values {
		if twice = twice.plus(v.Weight).plus(v.Weight); twice.compare(total) > 0 {
			return v.Value, true
		}
	}
	return 0, false
}

// A Share is a part of a whole, in billionths.
type Share uint64

// Whole is 100 %, and Percent 1 %.
const (
	Whole   Share = 1e9
	Percent       = Whole / 100
)

// TrimmedMean drops the ⌊trim·k⌋ lowest and as many highest of k values, and returns the mean of the rest, rounded
// down. ok is false if no value is left.
func TrimmedMean(values []int64, trim Share) (mean int64, ok bool) {
	drop := int(uint64(len(values)) * uint64(min(trim, Whole)) / uint64(Whole))
	if 2*drop >= len(values) {
		return 0, false
	}
	rest := sorted(values)[drop : len(values)-drop]
	var sum, term big.Int
	for _, v := range rest {
		sum.Add(&sum, term.SetInt64(v))
	}
	return sum.Div(&sum, term.SetInt64(int64(len(rest)))).Int64(), true
}

// Majority returns the value that more than half of all voters gave. Voters without a value count against it.
func Majority[T comparable](values []T, voters int) (value T, ok bool) {
	votes := make(map[T]int, 1)
	for _, v := range values {
		if votes[v]++; 2*votes[v] > max(voters, len(values)) {
			return v, true
		}
	}
	return value, false
}

// Outliers reports for each value whether it is more than k standard deviations from the median; k = 3*Whole is usual.
// The standard deviation is estimated as 1.4826 times the median of the distances from the median, which liars cannot
// inflate. If that is 0, because most values are equal, no value is an outlier.
func Outliers(values []int64, k Share) []bool {
	median, _ := Median(values)
	distances := make([]uint64, len(values))
	for i, v := range values {
		distances[i] = distance(v, median)
	}
	usual, _ := Median(distances)
	limit := new(big.Int).SetUint64(usual)
	limit.Mul(limit, new(big.Int).SetUint64(uint64(k))).Mul(limit, big.NewInt(14826))
	limit.Div(limit, big.NewInt(10000*int64(Whole)))
	far := make([]bool, len(values))
	for i, d := range distances {
		far[i] = usual > 0 && limit.IsUint64() && d > limit.Uint64()
	}
	return far
}

// Deviates reports whether value differs from base by the share of base, or by more. Equal values never deviate, and
// from a base of 0 all others do.
func Deviates(value, base int64, by Share) bool {
	return value != base && times(distance(value, base), Whole).compare(times(distance(base, 0), by)) >= 0
}

func distance(a, b int64) uint64 { return uint64(max(a, b)) - uint64(min(a, b)) }

// A wide is an unsigned integer of 128 bits.
type wide struct{ high, low uint64 }

func times(a uint64, b Share) (w wide) {
	w.high, w.low = bits.Mul64(a, uint64(b))
	return w
}

func (w wide) plus(a uint64) wide {
	low, carry := bits.Add64(w.low, a, 0)
	return wide{w.high + carry, low}
}

func (w wide) compare(o wide) int {
	return cmp.Or(cmp.Compare(w.high, o.high), cmp.Compare(w.low, o.low))
}
