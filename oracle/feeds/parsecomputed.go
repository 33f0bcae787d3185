package feeds

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"althing/internal/nearest"
)

// These bound the work of a round, and the samples that an operator keeps in memory.
const (
	maxAllExpressionBytes = 256 << 10
	maxAllWindowRounds    = 100_000
)

type twapEntry struct{ Feed, Window word }

func (e *feedEntry) computed() bool { return e.Expression.given() || e.TWAP != nil }

// computations links the computed feeds to their inputs, when all feeds are known.
func (p *parser) computations(entries []feedEntry) {
	c, index := &p.config, map[string]int{}
	for i := range c.Feeds {
		index[c.Feeds[i].Name] = i
	}
	var bytes int
	var rounds time.Duration
	for i := range entries {
		if e := &entries[i]; e.computed() && p.err == nil {
			x := p.computation(e, index)
			c.Feeds[i].Computation = x
			bytes, rounds = bytes+len(e.Expression.text), rounds+x.Window/c.Period
			if bytes > maxAllExpressionBytes {
				p.fail(e.Name, "the expressions have more than %d bytes in all: divide the feeds between networks",
					maxAllExpressionBytes)
			} else if rounds > maxAllWindowRounds {
				p.fail(e.Name, "the windows span more than %d periods in all: shorten them, or lengthen the period",
					maxAllWindowRounds)
			}
		}
	}
	done := map[int]bool{}
	for i := range entries {
		p.order(i, nil, done, entries)
	}
}

func (p *parser) computation(e *feedEntry, index map[string]int) *Computation {
	if len(e.Sources) > 0 || e.Expression.given() && e.TWAP != nil {
		p.fail(e.Name, "%s: expected only one of sources, expression and twap", e.Name.text)
	} else if w := cmp.Or(e.Aggregate, e.MinSources, e.Filters.Spread, e.Filters.Outliers); w.given() {
		p.fail(w, "the setting %q has no effect on a computed feed: remove it", w.text)
	}
	if e.TWAP != nil {
		return p.average(e, index)
	}
	p.expect(e.Expression.text != "", e.Expression, "expression", `one such as feed("ETH/USD") / feed("BTC/USD")`)
	expression, names, err := compile(e.Expression.text)
	if err != nil {
		p.fail(e.Expression, "expression: %v", err)
	}
	x := &Computation{text: strings.Join(strings.Fields(e.Expression.text), " "), expression: expression}
	for _, name := range names {
		if i := p.input(e.Expression, name, index); !slices.Contains(x.Inputs, i) {
			x.Inputs = append(x.Inputs, i)
		}
	}
	return x
}

func (p *parser) average(e *feedEntry, index map[string]int) *Computation {
	c, t := &p.config, e.TWAP
	if !t.Feed.given() || !t.Window.given() {
		p.fail(e.Name, "%s: twap needs a feed and a window, as in {feed: ETH/USD, window: 1h}", e.Name.text)
	}
	i, window := p.input(t.Feed, t.Feed.text, index), p.duration(t.Window, "window", 0)
	p.expect(window >= c.Period && window%time.Millisecond == 0, t.Window, "window",
		"whole milliseconds, and at least the period, %v", c.Period)
	input := &c.Feeds[i]
	if unit := e.Unit.text; unit != "" && unit != input.Unit {
		p.fail(e.Unit, "the average is in %q, and %s is in %q: convert it with an expression", unit, input.Name,
			input.Unit)
	}
	// A heartbeat is reported in the next round, unless Byzantine leaders spoil theirs.
	late := 2 * c.Period
	if c.Network != nil {
		late += time.Duration(c.Network.Faults()) * c.Period
	}
	return &Computation{Inputs: []int{i}, Window: window, MaxAge: input.Heartbeat + late,
		text: fmt.Sprintf("twap of %s over %v", input.Name, window)}
}

// input returns the index of a feed that has numbers.
func (p *parser) input(at word, name string, index map[string]int) int {
	i, ok := index[name]
	if !ok && p.err == nil {
		p.fail(at, "the file has no feed %.80q%s", name, nearest.Question(name, slices.Sorted(maps.Keys(index))))
	} else if p.config.Feeds[i].Aggregate == Majority {
		p.fail(at, "%s has texts, by aggregate %s: an input must have numbers", name, Majority)
	}
	return i
}

// order appends a computed feed to Config.computed, after its inputs. path has the feeds that wait for it.
func (p *parser) order(i int, path []string, done map[int]bool, entries []feedEntry) {
	f := &p.config.Feeds[i]
	if f.Computation == nil || done[i] || p.err != nil {
		return
	}
	if first := slices.Index(path, f.Name); first >= 0 {
		p.fail(entries[i].Name, "%s depends on itself: %s → %[1]s", f.Name, strings.Join(path[first:], " → "))
		return
	}
	for _, input := range f.Computation.Inputs {
		p.order(input, append(path, f.Name), done, entries)
	}
	done[i], p.config.computed = true, append(p.config.computed, i)
}
