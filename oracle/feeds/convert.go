package feeds

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"althing/oracle"
	"althing/oracle/aggregate"
)

// defaultMaxRounding lets every number of 50 or more of a feed's smallest unit pass.
const defaultMaxRounding = aggregate.Percent

// An unfitError is about a number that a feed's decimals cannot express.
type unfitError struct{ error }

// value converts what was found to the form of the feed.
func (s *Source) value(found finding, f *Feed) (v oracle.Value, err error) {
	text := found.text
	if f.Aggregate == Majority {
		if v.Text = strings.TrimSpace(text); v.Text == "" || !v.Valid() {
			return v, fmt.Errorf("%.40q: expected one line of 1 to %d bytes", text, oracle.MaxText)
		}
		return v, nil
	}
	if s.thousands != "" && !found.literal {
		if text, err = ungrouped(text, s.thousands); err != nil {
			return v, err
		}
	}
	r, err := number(text, s.decimalComma)
	if err != nil {
		return v, err
	}
	r.Quo(r, powerOfTen(s.shift))
	if s.invert {
		if r.Sign() == 0 {
			return v, errors.New("0 cannot be inverted")
		}
		r.Inv(r)
	}
	if s.scale != nil {
		r.Mul(r, s.scale)
	}
	return f.Fit(r)
}

// Fit rounds a number to the feed's decimals. It returns an error if the number is too large, or if rounding changes it
// by more than MaxRounding. The value is then the nearest one, which must not be signed.
func (f *Feed) Fit(exact *big.Rat) (oracle.Value, error) {
	units, err := round(exact, f.Decimals)
	if err != nil {
		return f.number(int64(exact.Sign()) * math.MaxInt64), unfitError{err}
	}
	v := f.number(units)
	if exact.Sign() == 0 {
		return v, nil
	}
	change := new(big.Rat).SetInt64(units)
	change.Quo(change, powerOfTen(int(f.Decimals))).Sub(change, exact).Quo(change, exact).Abs(change)
	if change.Cmp(big.NewRat(int64(cmp.Or(f.MaxRounding, defaultMaxRounding)), int64(aggregate.Whole))) > 0 {
		share, _ := change.Float64()
		return v, unfitError{fmt.Errorf("%s would be rounded to %v, a change of %.3g%%: give the feed more decimals, "+
			"or a higher max_rounding", approximately(exact), v, 100*share)}
	}
	return v, nil
}

// trimmedMean is aggregate.TrimmedMean with the rounding of Fit. Less than half is trimmed, so a number is left.
func (f *Feed) trimmedMean(numbers []int64) (oracle.Value, error) {
	slices.Sort(numbers)
	drop := int(uint64(len(numbers)) * uint64(f.Trim) / uint64(aggregate.Whole))
	rest, mean := numbers[drop:len(numbers)-drop], new(big.Rat)
	for _, n := range rest {
		mean.Add(mean, big.NewRat(n, int64(len(rest))))
	}
	return f.Fit(mean.Quo(mean, powerOfTen(int(f.Decimals))))
}

func powerOfTen(n int) *big.Rat {
	return new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil))
}

func approximately(r *big.Rat) string { return new(big.Float).SetRat(r).Text('g', 6) }

// separators has the characters of each setting of thousands.
var separators = map[string]string{",": ",", "comma": ",", ".": ".", "point": ".", "'": "'’", "apostrophe": "'’",
	"": spaces, "space": spaces}

const spaces = " \u00a0\u2009\u202f"

// grouped matches a number with _ between groups of three digits, or of two and a last of three as in India.
var grouped = regexp.MustCompile(`^[-+]?[1-9](\d{0,2}(_\d{3})+|\d?(_\d\d)+_\d{3})([.,]\d*)?$`)

// ungrouped removes separators of thousands. It refuses them elsewhere: 2,5 and 0,125 have a decimal comma.
func ungrouped(text, separator string) (string, error) {
	text = strings.TrimSpace(text)
	if !strings.ContainsAny(text, separator) {
		return text, nil
	}
	marked := strings.Map(func(r rune) rune {
		if strings.ContainsRune(separator, r) {
			return '_'
		}
		return r
	}, text)
	if strings.Contains(text, "_") || !grouped.MatchString(marked) {
		return "", fmt.Errorf("%.40q is not a number with %.1q between its thousands", text, separator)
	}
	return strings.ReplaceAll(marked, "_", ""), nil
}

// conversion reads the settings that turn a source's text into a number.
func (p *parser) conversion(e *sourceEntry, s *Source, f *Feed) {
	s.invert, s.decimalComma = p.flag(e.Invert, "invert"), p.flag(e.DecimalComma, "decimal_comma")
	p.onlyIf(f.Aggregate != Majority, f, e.Scale, e.Invert, e.DecimalComma, e.Thousands)
	if w := e.Thousands; w.given() {
		s.thousands = separators[strings.ToLower(w.text)]
		p.expect(s.thousands != "", w, "thousands", "comma, point, space or apostrophe")
		p.expect(s.thousands != "," || !s.decimalComma, w, "thousands", "another separator than the decimal comma")
		p.expect(s.thousands != "." || s.decimalComma, w, "thousands", "decimal_comma: true with it")
	}
	if e.Scale.given() {
		var err error
		s.scale, err = number(e.Scale.text, false)
		p.expect(err == nil && s.scale.Sign() != 0, e.Scale, "scale", "a factor, such as 0.01")
	} else if e.Unit.given() && e.Unit.text != f.Unit && !s.invert {
		p.fail(e.Unit, "the source answers in %q, and the feed is in %q: add the factor between them, as in \"scale: "+
			"0.01\"", e.Unit.text, f.Unit)
	}
}
