package feeds

import (
	"errors"
	"fmt"
	"math/big"
	"time"

	"althing/oracle"
	"althing/oracle/twap"
)

// A Computation derives a feed from other feeds: by an expression, or as the time-weighted average of one.
type Computation struct {
	Inputs []int // indexes in Config.Feeds
	// Window is that of an average, and 0 for an expression. A report of the input counts until the next one, but
	// for no longer than MaxAge.
	Window, MaxAge time.Duration

	text       string
	expression term
}

// String returns the expression, or describes the average.
func (c *Computation) String() string { return c.text }

// A Sample is the entry of a feed in the report of a round.
type Sample struct {
	Round uint64
	oracle.Entry
}

// ErrNoHistory says that an average cannot be computed, because the earlier reports of its input are not at hand.
var ErrNoHistory = errors.New("the earlier reports that an average needs are not loaded")

// Compute fills in the results of the computed feeds for a round. The results are in the order of Config.Feeds, and
// have those of the feeds with sources. past returns the samples of a feed by ascending round, or false if they are not
// at hand.
//
// A computed feed has no value unless each of its inputs has one in this round.
func (c *Config) Compute(results []Result, round uint64, past func(feed string) ([]Sample, bool)) {
	for _, i := range c.computed {
		f := &c.Feeds[i]
		exact, err := c.exact(f.Computation, results, round, past)
		if results[i] = (Result{Err: err}); err == nil {
			results[i].Value, results[i].Err = f.rounded(exact)
		}
	}
}

// A missingInput names the feed at the root of a chain of computed feeds without a value.
type missingInput struct {
	feed string
	why  error
}

func (m missingInput) Error() string { return fmt.Sprintf("input %s has no value: %v", m.feed, m.why) }
func (m missingInput) Unwrap() error { return m.why }

func (c *Config) exact(x *Computation, results []Result, round uint64,
	past func(string) ([]Sample, bool)) (*big.Rat, error) {
	values := make(map[string]*big.Rat, len(x.Inputs))
	for _, i := range x.Inputs {
		r := &results[i]
		if root, ok := errors.AsType[missingInput](r.Err); ok {
			return nil, root
		} else if r.Err != nil {
			return nil, missingInput{c.Feeds[i].Name, r.Err}
		}
		values[c.Feeds[i].Name] = fromUnits(big.NewRat(r.Value.Units, 1), r.Value.Decimals)
	}
	if x.Window == 0 {
		return x.expression(func(feed string) *big.Rat { return values[feed] })
	}
	input := &c.Feeds[x.Inputs[0]]
	samples, ok := past(input.Name)
	if !ok {
		return nil, ErrNoHistory
	}
	return x.average(input, samples, round)
}

// average returns the mean of a feed's reports over the window that ends at a round.
func (c *Computation) average(input *Feed, samples []Sample, round uint64) (*big.Rat, error) {
	series, err := twap.NewSeries(len(samples)+1, uint64(c.MaxAge.Milliseconds()))
	if err != nil {
		return nil, err
	}
	from := round - min(round, uint64(c.Window.Milliseconds()))
	for i, s := range samples {
		if s.Round >= round || i+1 < len(samples) && samples[i+1].Round <= from {
			continue
		}
		v, ok := oracle.Number(s.Value)
		if !ok || v.Decimals != input.Decimals || s.Unit != input.Unit {
			return nil, fmt.Errorf("the window has a report of %s with another unit or other decimals", input.Name)
		}
		if err := series.Observe(s.Round, v.Units); err != nil {
			return nil, err
		}
	}
	mean, err := series.ExactMean(from, round)
	if err != nil {
		return nil, fmt.Errorf("the reports of %s do not cover the last %v: they begin later, or have a gap of more "+
			"than %v", input.Name, c.Window, c.MaxAge)
	}
	return fromUnits(mean, input.Decimals), nil
}

// fromUnits divides r by 10^decimals, and returns it.
func fromUnits(r *big.Rat, decimals uint8) *big.Rat { return r.Quo(r, powerOfTen(int(decimals))) }

// rounded returns the value of a computed feed. This is the only rounding of a computation.
func (f *Feed) rounded(exact *big.Rat) (oracle.Value, error) {
	v, err := f.Fit(exact)
	if err != nil {
		return oracle.Value{}, err
	} else if why := f.outside(v.Units); why != "" {
		return oracle.Value{}, fmt.Errorf("the result, %v, is %s", v, why)
	}
	return v, nil
}
