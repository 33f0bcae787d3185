// Package twap computes time-weighted average prices: of a Series of observations, and of a
// constant-product Pool.
//
// A price counts for as long as it was the latest one. A price that is replaced at the time at which
// it was set has no weight, so a flash loan, which is repaid within one block, cannot move an average.
// Package attack computes what it costs to hold a false price for longer.
//
// The arithmetic mean is that of the prices. The geometric mean is the price of the mean Tick: a short,
// high peak moves it much less, and a short fall towards zero moves it more.
//
// Times are integers in a unit that the caller chooses. No result depends on the processor's
// floating point, so all replicas compute the same.
package twap

import (
	"errors"
	"fmt"
	"math/big"
	"sort"
)

// Errors of series and pools.
var (
	ErrOrder  = errors.New("twap: the time is before that of the last change")
	ErrWindow = errors.New("twap: the observations do not cover the window")
)

// A Series keeps the latest observations of one value.
type Series struct {
	capacity int
	maxAge   uint64
	points   []point // ascending by time
}

type point struct {
	time  uint64
	value int64
}

// NewSeries returns a series that keeps capacity observations. Each is valid until the next one, but
// no longer than maxAge: a source that has stopped must not look like a stable price.
func NewSeries(capacity int, maxAge uint64) (*Series, error) {
	if capacity < 1 || maxAge < 1 {
		return nil, fmt.Errorf("twap: capacity %d and age %d: both must be at least 1", capacity, maxAge)
	}
	return &Series{capacity: capacity, maxAge: maxAge}, nil
}

// Observe records that the value holds from time on. It replaces an observation of the same time.
func (s *Series) Observe(time uint64, value int64) error {
	switch n := len(s.points); {
	case n > 0 && time < s.points[n-1].time:
		return ErrOrder
	case n > 0 && time == s.points[n-1].time:
		s.points = s.points[:n-1]
	case n == s.capacity:
		s.points = s.points[1:]
	}
	s.points = append(s.points, point{time, value})
	return nil
}

// Mean returns the time-weighted mean over [from, to), rounded towards minus infinity. It returns
// ErrWindow unless each moment of the window has a valid observation.
func (s *Series) Mean(from, to uint64) (int64, error) {
	mean, err := s.ExactMean(from, to)
	if err != nil {
		return 0, err
	}
	return new(big.Int).Div(mean.Num(), mean.Denom()).Int64(), nil
}

// ExactMean is Mean without rounding.
func (s *Series) ExactMean(from, to uint64) (*big.Rat, error) {
	first := sort.Search(len(s.points), func(i int) bool { return s.points[i].time > from }) - 1
	if first < 0 || to <= from {
		return nil, fmt.Errorf("%w from %d to %d", ErrWindow, from, to)
	}
	sum := new(big.Int)
	for i := first; i < len(s.points) && s.points[i].time < to; i++ {
		p, end := s.points[i], to
		if i+1 < len(s.points) {
			end = min(to, s.points[i+1].time)
		}
		if end-p.time > s.maxAge {
			return nil, fmt.Errorf("%w: there is none between %d and %d", ErrWindow, p.time, end)
		}
		sum.Add(sum, times(big.NewInt(p.value), end-max(from, p.time)))
	}
	return new(big.Rat).SetFrac(sum, new(big.Int).SetUint64(to-from)), nil
}

// times returns x·n as a new number.
func times(x *big.Int, n uint64) *big.Int { return new(big.Int).Mul(x, new(big.Int).SetUint64(n)) }
