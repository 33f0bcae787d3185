package feeds

import (
	"errors"
	"fmt"
	"slices"

	"althing/oracle"
	"althing/oracle/aggregate"
)

// An Answer is what one source says of a feed.
type Answer struct {
	Found    string // at the path, before any conversion
	Value    oracle.Value
	Err      error  // why there is no Value
	Rejected string // why a filter rejects the Value; empty: none does
	Stamp    Stamp  // zero unless the source has a max_age
}

// A Result is an operator's value of a feed, and how it came about.
type Result struct {
	Answers []Answer // in the order of the sources
	Value   oracle.Value
	Err     error // why there is no Value
}

// Evaluate computes the feed's value from the contents of Config.Documents.
func (f *Feed) Evaluate(contents []Content) Result {
	answers := make([]Answer, len(f.Sources))
	for i := range f.Sources {
		s := &f.Sources[i]
		c := &contents[s.Document]
		a := s.answer(c, f)
		if a.Err != nil && c.Redact != nil {
			a.Found, a.Err = c.Redact(a.Found), redacted{c.Redact(a.Err.Error()), a.Err}
		}
		answers[i] = a
	}
	return f.Combine(answers)
}

// A redacted is an error with another text.
type redacted struct {
	text  string
	cause error
}

func (r redacted) Error() string { return r.text }
func (r redacted) Unwrap() error { return r.cause }

func (s *Source) answer(c *Content, f *Feed) (a Answer) {
	var found finding
	switch {
	case c.Err != nil:
		return Answer{Err: c.Err}
	case s.word != nil:
		found = s.word.find(c.words)
	default:
		found = c.found[s.place]
	}
	if a.Found, a.Err = found.text, found.err; a.Err == nil && s.maxAge > 0 {
		a.Stamp, a.Err = s.fresh(c)
	}
	if a.Err == nil {
		a.Value, a.Err = s.value(found, f)
	}
	return a
}

// Combine computes the feed's value from the answers of its sources, and marks those that are rejected.
//
// The filters decide whether there is a value: MinSources answers must pass. But rejected answers keep their rank in
// the aggregate, or liars could become the majority by making an honest source look like an outlier. So
// do numbers that the feed's decimals cannot express, but they are never the result.
func (f *Feed) Combine(answers []Answer) Result {
	r := Result{Answers: answers}
	var given []*Answer
	var weighted []aggregate.Weighted
	for i := range answers {
		a := &answers[i]
		if _, unfit := errors.AsType[unfitError](a.Err); a.Err == nil || unfit {
			given = append(given, a)
			weighted = append(weighted, aggregate.Weighted{Value: a.Value.Units, Weight: f.Sources[i].Weight})
		}
	}
	if f.Aggregate == Majority {
		r.Value, r.Err = f.vote(given)
	} else if len(given) > 0 {
		r.Value, r.Err = f.center(given, weighted)
	}
	passed := 0
	for _, a := range given {
		if a.Err == nil && a.Rejected == "" {
			passed++
		}
	}
	if passed < f.MinSources {
		r.Err = fmt.Errorf("%d of %d sources have a usable answer, and min_sources is %d", passed, len(answers),
			f.MinSources)
	}
	return r
}

// vote returns the text of the majority, and rejects all others.
func (f *Feed) vote(given []*Answer) (oracle.Value, error) {
	values := make([]oracle.Value, len(given))
	for i, a := range given {
		values[i] = a.Value
	}
	v, ok := aggregate.Majority(values, len(values))
	if !ok {
		return v, errors.New("no text has a majority of the answers")
	}
	for _, a := range given {
		if a.Value != v {
			a.Rejected = fmt.Sprintf("the majority says %q", v.Text)
		}
	}
	return v, nil
}

// center filters numbers, and returns their aggregate.
func (f *Feed) center(given []*Answer, weighted []aggregate.Weighted) (oracle.Value, error) {
	numbers := make([]int64, len(given))
	for i, a := range given {
		numbers[i] = a.Value.Units
	}
	units, _ := aggregate.Median(numbers)
	if f.Aggregate == WeightedMedian {
		units, _ = aggregate.WeightedMedian(weighted)
	}
	f.filter(given, numbers, units)
	if i := slices.Index(numbers, units); i >= 0 &&
		!slices.ContainsFunc(given, func(a *Answer) bool { return a.Err == nil && a.Value.Units == units }) {
		return oracle.Value{}, fmt.Errorf("the median: %w", given[i].Err)
	}
	if f.Aggregate == TrimmedMean {
		mean, err := f.trimmedMean(tamed(given, units))
		if err != nil {
			return oracle.Value{}, fmt.Errorf("the %s: %w", f.Aggregate, err)
		}
		units = mean.Units
	}
	if why := f.outside(units); why != "" {
		return oracle.Value{}, fmt.Errorf("the %s, %v, is %s", f.Aggregate, f.number(units), why)
	}
	return f.number(units), nil
}

// tamed returns the numbers with the median in place of each rejected one.
func tamed(given []*Answer, median int64) []int64 {
	numbers := make([]int64, len(given))
	for i, a := range given {
		if numbers[i] = a.Value.Units; a.Rejected != "" || a.Err != nil {
			numbers[i] = median
		}
	}
	return numbers
}

func (f *Feed) filter(given []*Answer, numbers []int64, median int64) {
	var outliers []bool
	if f.Filters.Outliers > 0 {
		outliers = aggregate.Outliers(numbers, f.Filters.Outliers)
	}
	for i, a := range given {
		switch a.Rejected = f.outside(numbers[i]); {
		case a.Rejected != "":
		case f.Filters.Spread > 0 && aggregate.Deviates(numbers[i], median, f.Filters.Spread):
			a.Rejected = fmt.Sprintf("%g%% or more from the median, %v",
				float64(f.Filters.Spread)/float64(aggregate.Percent), f.number(median))
		case outliers != nil && outliers[i]:
			a.Rejected = fmt.Sprintf("an outlier by more than %g standard deviations",
				float64(f.Filters.Outliers)/float64(aggregate.Whole))
		}
	}
}

// outside names the bound that a number is beyond, or is empty.
func (f *Feed) outside(units int64) string {
	switch low, high := f.Filters.Min, f.Filters.Max; {
	case low != nil && units < *low:
		return "below min, " + f.number(*low).String()
	case high != nil && units > *high:
		return "above max, " + f.number(*high).String()
	}
	return ""
}

func (f *Feed) number(units int64) oracle.Value {
	return oracle.Value{Units: units, Decimals: f.Decimals}
}
