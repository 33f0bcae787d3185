package feeds

import (
	"cmp"
	"math"
	"math/big"
	"regexp"
	"slices"
	"time"

	"althing/oracle"
	"althing/oracle/aggregate"
)

const (
	defaultDecimals  = 8
	defaultHeartbeat = time.Hour
	defaultTolerance = 2 * aggregate.Percent
	defaultTrim      = 34 * aggregate.Percent // one of three sources
	maxWeight        = 1_000_000_000
	// maxDocuments bounds the requests of a round, which all run simultaneously.
	maxDocuments = 1000
)

type feedEntry struct {
	Name, Unit, Decimals, Aggregate, Trim word
	Deviation, Heartbeat, Tolerance       word
	MinSources                            word `yaml:"min_sources"`
	MaxRounding                           word `yaml:"max_rounding"`
	Filters                               struct{ Min, Max, Spread, Outliers word }
	Sources                               []sourceEntry

	Expression word
	TWAP       *twapEntry `yaml:"twap"`
}

// feedName allows what needs no quotes in a shell, and stays the same in the path of a URL.
var feedName = regexp.MustCompile(`^[\pL\pN_][\pL\pN_.:-]*(/[\pL\pN_][\pL\pN_.:-]*)*$`)

func (p *parser) feeds(entries []feedEntry) {
	lines := map[string]int{}
	for i := range entries {
		e := &entries[i]
		if !e.Name.given() || len(e.Sources) == 0 && !e.computed() {
			p.fail(e.Name, "feed %d needs a name and sources, or an expression or a twap in their place", i+1)
		}
		p.expect(feedName.MatchString(e.Name.text) && len(e.Name.text) <= oracle.MaxName, e.Name, "name",
			"letters, digits and / . : _ -, at most %d bytes, such as ETH/USD", oracle.MaxName)
		if line, twice := lines[e.Name.text]; twice {
			p.fail(e.Name, "feed %s is in line %d already", e.Name.text, line)
		}
		lines[e.Name.text] = e.Name.line
		p.config.Feeds = append(p.config.Feeds, p.feed(e))
	}
	if len(entries) > oracle.MaxFeeds || len(p.config.Documents) > maxDocuments {
		p.fail(word{}, "it has %d feeds from %d documents, and a network takes at most %d from %d: divide them "+
			"between networks", len(entries), len(p.config.Documents), oracle.MaxFeeds, maxDocuments)
	}
	p.computations(entries)
}

func (p *parser) feed(e *feedEntry) Feed {
	f := Feed{Feed: oracle.Feed{Name: e.Name.text, Unit: e.Unit.text}}
	p.expect(oracle.Printable(f.Unit, oracle.MaxUnit), e.Unit, "unit", "at most %d bytes", oracle.MaxUnit)
	f.Deviation = p.share(e.Deviation, "deviation", 0)
	f.Heartbeat = p.duration(e.Heartbeat, "heartbeat", max(defaultHeartbeat, p.config.Period))
	p.expect(f.Heartbeat >= p.config.Period, e.Heartbeat, "heartbeat", "at least the period, %v", p.config.Period)
	f.Tolerance = p.share(e.Tolerance, "tolerance", defaultTolerance)
	f.Decimals = uint8(p.integer(e.Decimals, "decimals", 0, oracle.MaxDecimals, defaultDecimals))
	f.Aggregate = Aggregate(p.choice(e.Aggregate, "aggregate", string(Median), string(WeightedMedian),
		string(TrimmedMean), string(Majority)))
	f.Trim = p.share(e.Trim, "trim", defaultTrim)
	p.expect(f.Trim < 50*aggregate.Percent, e.Trim, "trim", "less than 50%%")
	f.MinSources = p.integer(e.MinSources, "min_sources", 1, len(e.Sources), len(e.Sources)/2+1)
	if len(e.Sources) > 0 && !slices.ContainsFunc(e.Sources, func(s sourceEntry) bool { return s.Drand == nil }) {
		randomDefaults(e, &f)
	}
	f.MaxRounding = p.share(e.MaxRounding, "max_rounding", defaultMaxRounding)
	p.expect(f.MaxRounding > 0 && f.MaxRounding <= aggregate.Whole, e.MaxRounding, "max_rounding",
		"more than 0%%, and at most 100%%")
	f.Filters = p.filters(e, f.Decimals)
	p.onlyIf(f.Aggregate == TrimmedMean, &f, e.Trim)
	p.onlyIf(f.Aggregate != Majority, &f, e.Decimals, e.Deviation, e.Tolerance, e.Filters.Min, e.Filters.Max,
		e.Filters.Spread, e.Filters.Outliers, e.MaxRounding)
	for i := range e.Sources {
		s := &e.Sources[i]
		if !s.URL.given() || !s.Path.given() && s.EVM == nil && s.Drand == nil {
			p.fail(cmp.Or(s.URL, s.Path, e.Name), "source %d of %s needs a url and a path, evm or drand", i+1, f.Name)
		}
		f.Sources = append(f.Sources, p.source(s, &f))
	}
	return f
}

// onlyIf refuses settings that the feed's aggregate would ignore.
func (p *parser) onlyIf(used bool, f *Feed, settings ...word) {
	if w := cmp.Or(settings...); !used && w.given() {
		p.fail(w, "the setting %q has no effect with aggregate %s: remove it, or choose another aggregate", w.text,
			f.Aggregate)
	}
}

func (p *parser) filters(e *feedEntry, decimals uint8) Filters {
	// A bound between two of the feed's values moves inwards, so that it rejects what the exact one would.
	bound := func(w word, key string, inwards int) *int64 {
		if !w.given() {
			return nil
		}
		n, err := scaled(w.text, decimals)
		if err != nil {
			p.fail(w, "%s: %v", key, err)
			return nil
		}
		exact, _ := number(w.text, false)
		if exact.Mul(exact, powerOfTen(int(decimals))).Cmp(big.NewRat(n, 1)) == inwards {
			p.expect(n != math.MaxInt64 && n != math.MinInt64, w, key, "at most 18 digits")
			n += int64(inwards)
		}
		return &n
	}
	f := Filters{Min: bound(e.Filters.Min, "min", 1), Max: bound(e.Filters.Max, "max", -1),
		Spread: p.share(e.Filters.Spread, "spread", 0)}
	p.expect(f.Spread > 0 || !e.Filters.Spread.given(), e.Filters.Spread, "spread", "more than 0%%")
	p.expect(f.Min == nil || f.Max == nil || *f.Min <= *f.Max, e.Filters.Max, "max", "at least min")
	if w := e.Filters.Outliers; w.given() {
		k, err := scaled(w.text, 9)
		p.expect(err == nil && k >= int64(aggregate.Whole), w, "outliers", "1 or more standard deviations, such as 3")
		f.Outliers = aggregate.Share(k)
	}
	return f
}
