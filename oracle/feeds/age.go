package feeds

import (
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"time"
)

// maxAhead is how far a source's clock may be ahead of the operator's. Without a bound, one wrong timestamp would keep
// an answer fresh indefinitely.
const maxAhead = time.Minute

// A Receipt says when an answer came, and what its HTTP headers say of its age.
type Receipt struct {
	Asked             time.Time // the round in which it was fetched
	Took              time.Duration
	Age, LastModified string // empty: the answer has no such header
}

// A Stamp is the time of an answer's value.
type Stamp struct {
	Time time.Time
	By   string // what gave the time
}

// stamp returns the time of a source's value: the one in the answer if there is one, or else that of its headers.
func (s *Source) stamp(c *Content) (Stamp, error) {
	switch {
	case s.timePath != nil:
		f := c.found[s.timePlace]
		if f.err != nil {
			return Stamp{}, f.err
		}
		t, err := timestamp(f.text, s.zone)
		return Stamp{t, "its timestamp"}, err
	case s.word != nil && s.word.time >= 0:
		t, err := timestamp(s.word.timestamp(c.words), nil)
		return Stamp{t, "its timestamp"}, err
	case !c.dated.IsZero():
		return Stamp{c.dated, "the time of " + c.Origin}, nil
	}
	return c.Receipt.stamp()
}

// stamp returns the earlier of the times that the headers give.
func (r *Receipt) stamp() (Stamp, error) {
	s := Stamp{r.Asked, "its request alone"}
	if r.Age != "" {
		first, _, _ := strings.Cut(r.Age, ",") // RFC 9111, 5.1
		seconds, err := strconv.ParseUint(strings.TrimSpace(first), 10, 32)
		if err != nil {
			return s, fmt.Errorf("the Age header, %.40q, is not a number of seconds", r.Age)
		}
		s = Stamp{r.Asked.Add(-time.Duration(seconds) * time.Second), "its Age header"}
	}
	if r.LastModified != "" {
		t, err := timestamp(r.LastModified, time.UTC)
		if err != nil {
			return s, fmt.Errorf("the Last-Modified header: %w", err)
		}
		if r.Age == "" || t.Before(s.Time) {
			s = Stamp{t, "its Last-Modified header"}
		}
	}
	return s, nil
}

// fresh returns the time of a source's value, with an error unless that is recent enough for the content's round.
func (s *Source) fresh(c *Content) (Stamp, error) {
	stamp, err := s.stamp(c)
	if err != nil {
		return Stamp{}, fmt.Errorf("the age is unknown: %w", err)
	}
	if ahead := stamp.Time.Sub(c.Receipt.Asked.Add(c.Receipt.Took)); ahead > maxAhead {
		return stamp, fmt.Errorf("from the future: %v ahead by %s; check the clocks and the time zone",
			ahead.Round(time.Second), stamp.By)
	}
	if age := c.Round.Sub(stamp.Time); age > s.maxAge {
		if rounded := age.Round(time.Second); rounded > s.maxAge {
			age = rounded
		}
		return stamp, fmt.Errorf("%w: %v old by %s, and max_age is %v", ErrStale, age, stamp.By, s.maxAge)
	}
	return stamp, nil
}

// ErrStale says that an answer is older than the max_age of its source.
var ErrStale = errors.New("stale")

// Layouts of times. None takes the abbreviation of a zone but GMT and UTC: package time would read any other as UTC.
var (
	zonedLayouts = []string{time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04:05Z0700",
		"2006-01-02 15:04:05Z07", "2006-01-02T15:04:05Z07",
		"2006-01-02T15:04Z07:00", "2006-01-02 15:04:05 UTC", "Mon, 2 Jan 2006 15:04:05 -0700",
		"Mon, 2 Jan 2006 15:04:05 GMT", "Mon, 2 Jan 2006 15:04:05 UTC", "Monday, 02-Jan-06 15:04:05 GMT"}
	localLayouts = []string{"2006-01-02T15:04:05", time.DateTime, "2006-01-02T15:04", "2006-01-02 15:04", time.DateOnly,
		time.ANSIC}
)

// timestamp reads a time. zone is that of a time that names none; if it is nil, such a time is refused.
func timestamp(text string, zone *time.Location) (time.Time, error) {
	text = strings.TrimSpace(text)
	if n, err := number(text, false); err == nil {
		return unixTime(n, text)
	}
	upper := strings.ToUpper(text) // RFC 3339 allows t and z
	for _, layout := range zonedLayouts {
		if t, err := time.Parse(layout, upper); err == nil {
			return t, nil
		}
	}
	for _, layout := range localLayouts {
		if _, err := time.Parse(layout, upper); err == nil && zone == nil {
			return time.Time{}, fmt.Errorf("%.40q has no time zone: add time_zone, such as UTC or +02:00", text)
		} else if err == nil {
			return time.ParseInLocation(layout, upper, zone)
		}
	}
	return time.Time{}, fmt.Errorf("%.40q is not a time: expected RFC 3339 (2026-01-31T12:00:00Z), an HTTP date or a "+
		"Unix time", text)
}

// unixTime takes the unit in which n is between 2001 and 2286. That is one at most: the span is a factor of 10, and the
// units are a factor of 1,000 apart.
func unixTime(n *big.Rat, text string) (time.Time, error) {
	for _, perSecond := range []int64{1, 1e3, 1e6, 1e9} {
		ms := new(big.Rat).Mul(n, big.NewRat(1e3, perSecond))
		if ms.Cmp(big.NewRat(1e12, 1)) >= 0 && ms.Cmp(big.NewRat(1e13, 1)) < 0 {
			return time.UnixMilli(new(big.Int).Quo(ms.Num(), ms.Denom()).Int64()), nil
		}
	}
	return time.Time{}, fmt.Errorf("%.40q is not a Unix time after 2001: expected 10 digits for seconds, 13 for "+
		"milliseconds, 16 or 19", text)
}

// freshness reads the settings of a source's age.
func (p *parser) freshness(e *sourceEntry, s *Source) {
	s.maxAge = p.duration(e.MaxAge, "max_age", 0)
	if e.Time.given() {
		if s.timePath = p.path(e.Time, "time"); !e.MaxAge.given() {
			p.fail(e.Time, "time has no effect without max_age: add one, such as \"max_age: 5m\"")
		}
	}
	if w := e.TimeZone; w.given() {
		if !e.Time.given() {
			p.fail(w, "time_zone has no effect without time: add the path of the source's timestamp")
		}
		t, err := time.Parse("Z07:00", strings.Replace(strings.ToUpper(w.text), "UTC", "Z", 1))
		p.expect(err == nil, w, "time_zone", "UTC, or an offset such as +02:00")
		_, offset := t.Zone()
		s.zone = time.FixedZone("", offset)
	}
}
