package feeds

import (
	"cmp"
	"fmt"
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/theory/jsonpath"
	"golang.org/x/net/http/httpguts"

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
	Filters                               struct{ Min, Max, Spread, Outliers word }
	Sources                               []sourceEntry

	Expression word
	TWAP       *twapEntry `yaml:"twap"`
}

type sourceEntry struct {
	Name, URL, Format, Path     word
	Unit, Scale, Invert, Weight word
	Timeout, Every              word
	DecimalComma                word `yaml:"decimal_comma"`
	Headers                     map[string]word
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
	f.Filters = p.filters(e, f.Decimals)
	p.onlyIf(f.Aggregate == TrimmedMean, &f, e.Trim)
	p.onlyIf(f.Aggregate != Majority, &f, e.Decimals, e.Deviation, e.Tolerance, e.Filters.Min, e.Filters.Max,
		e.Filters.Spread, e.Filters.Outliers)
	for i := range e.Sources {
		s := &e.Sources[i]
		if !s.URL.given() || !s.Path.given() {
			p.fail(cmp.Or(s.URL, s.Path, e.Name), "source %d of %s needs a url and a path", i+1, f.Name)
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
	bound := func(w word, key string) *int64 {
		if !w.given() {
			return nil
		}
		n, err := scaled(w.text, decimals)
		if err != nil {
			p.fail(w, "%s: %v", key, err)
		}
		return &n
	}
	f := Filters{Min: bound(e.Filters.Min, "min"), Max: bound(e.Filters.Max, "max"),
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

func (p *parser) source(e *sourceEntry, f *Feed) Source {
	s := Source{Weight: uint64(p.integer(e.Weight, "weight", 1, maxWeight, 1)), path: p.path(e.Path),
		invert: p.flag(e.Invert, "invert"), decimalComma: p.flag(e.DecimalComma, "decimal_comma")}
	p.onlyIf(f.Aggregate == WeightedMedian, f, e.Weight)
	p.onlyIf(f.Aggregate != Majority, f, e.Scale, e.Invert, e.DecimalComma)
	if e.Scale.given() {
		var err error
		s.scale, err = number(e.Scale.text, false)
		p.expect(err == nil && s.scale.Sign() != 0, e.Scale, "scale", "a factor, such as 0.01")
	} else if e.Unit.given() && e.Unit.text != f.Unit && !s.invert {
		p.fail(e.Unit, "the source answers in %q, and the feed is in %q: add the factor between them, as in \"scale: "+
			"0.01\"", e.Unit.text, f.Unit)
	}
	u, ok := webAddress(Variable.ReplaceAllString(e.URL.text, "0"))
	if !ok || strings.Contains(e.URL.text, " ") {
		p.fail(e.URL, "url: expected https://HOST/PATH or http://HOST/PATH, with %%20 for a space")
	}
	if p.err != nil {
		return s
	}
	s.Name, s.Document = cmp.Or(e.Name.text, u.Host), p.document(e, strings.HasSuffix(strings.ToLower(u.Path), ".csv"))
	d := &p.config.Documents[s.Document]
	s.place, d.paths = len(d.paths), append(d.paths, s.path)
	for _, other := range f.Sources {
		if other.Document == s.Document && other.path.String() == s.path.String() {
			p.fail(e.URL, "%s has this source already: it would count twice", f.Name)
		}
		if other.Name == s.Name {
			s.Name = fmt.Sprintf("%s #%d", s.Name, len(f.Sources)+1)
		}
	}
	return s
}

// path also takes a path without its $, as jq has it.
func (p *parser) path(w word) *jsonpath.Path {
	text := w.text
	if !strings.HasPrefix(text, "$") {
		if text = strings.TrimPrefix(text, "."); text != "" && text[0] != '[' {
			text = "." + text
		}
		text = "$" + text
	}
	path, err := jsonpath.Parse(text)
	p.expect(err == nil, w, "path", "a JSONPath, such as $.data[0].price or $['ETH-USD'].last (%v)", err)
	return path
}

// Variable matches the place of a secret in a URL or a header; its one group is the name.
var Variable = regexp.MustCompile(`\$\{(\w+)\}`)

// bareVariable matches what a shell would replace, and what would be sent here as it stands.
var bareVariable = regexp.MustCompile(`\$[A-Z][A-Z0-9_]+\b`)

// document returns the index of the source's document, which it adds unless another source has it.
func (p *parser) document(e *sourceEntry, namedCSV bool) int {
	most := MaxTimeout(p.config.Period)
	d := Document{URL: e.URL.text, Headers: map[string]string{},
		CSV:     p.choice(e.Format, "format", "json", "csv") == "csv" || namedCSV && !e.Format.given(),
		Timeout: p.duration(e.Timeout, "timeout", most), Every: p.duration(e.Every, "every", 0)}
	p.expect(d.Timeout <= most, e.Timeout, "timeout", "at most a fifth of the period, %v, or a longer period", most)
	p.braced(e.URL)
	for _, name := range slices.Sorted(maps.Keys(e.Headers)) {
		w := e.Headers[name]
		if w.nested || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(w.text) {
			p.fail(w, "header %q: expected a name without spaces, and one line as its value", name)
		}
		p.braced(w)
		d.Headers[textproto.CanonicalMIMEHeaderKey(name)] = w.text
	}
	key := fmt.Sprintf("%q %q %t", d.URL, d.Headers, d.CSV)
	i, shared := p.documents[key]
	if !shared {
		i = len(p.config.Documents)
		p.documents[key], p.config.Documents = i, append(p.config.Documents, d)
	}
	all := &p.config.Documents[i]
	all.Timeout, all.Every = min(all.Timeout, d.Timeout), min(all.Every, d.Every)
	return i
}

func (p *parser) braced(w word) {
	if v := bareVariable.FindString(w.text); v != "" {
		p.fail(w, "write %s as ${%s}, to take it from the environment", v, v[1:])
	}
}
