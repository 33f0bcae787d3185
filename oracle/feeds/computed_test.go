package feeds

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"althing/oracle"
)

const computedInputs = `period: 10s
feeds:
- {name: ETH/USD, decimals: 2, heartbeat: 1m, sources: [{url: "https://a.example", path: eth}]}
- {name: BTC/USD, decimals: 2, sources: [{url: "https://a.example", path: btc}]}
- {name: state, aggregate: majority, sources: [{url: "https://a.example", path: state}]}
`

// computeFirst returns the value or the error of the first of some computed feeds. ETH/USD is 2526.04 unless it is
// stale, and BTC/USD is 67123.45. The reports of ETH/USD are written as SECOND=VALUE.
func computeFirst(t *testing.T, feeds string, stale bool, second uint64, reports string) string {
	t.Helper()
	c, err := Parse([]byte(computedInputs + feeds))
	if err != nil {
		return err.Error()
	}
	results := make([]Result, len(c.Feeds))
	results[0].Value = oracle.Value{Units: 252604, Decimals: 2}
	results[1].Value = oracle.Value{Units: 6712345, Decimals: 2}
	if stale {
		results[0].Err = errors.New("stale")
	}
	var samples []Sample
	for _, report := range strings.Fields(reports) {
		var s Sample
		if _, err := fmt.Sscanf(report, "%d=%s", &s.Round, &s.Value); err != nil {
			t.Fatal(err)
		}
		s.Round *= 1000
		samples = append(samples, s)
	}
	c.Compute(results, 1000*second, func(feed string) ([]Sample, bool) { return samples, reports != "" })
	if err := results[3].Err; err != nil {
		return err.Error()
	}
	return "=" + results[3].Value.String() + "."
}

// The expected numbers are from Python's fractions and decimal modules.
func TestExpressions(t *testing.T) {
	const eth, btc = `feed("ETH/USD")`, `feed("BTC/USD")`
	for expression, want := range map[string]string{
		eth + " / " + btc:                          "=0.037632749806513223.",
		eth + " / 3000 / 7 * 21":                   "=2.526040000000000000.", // no intermediate rounding
		"0.1 + 0.2 + 0 * " + eth:                   "=0.300000000000000000.",
		"1.000000000000000001 + 0 * " + eth:        "=1.000000000000000001.", // more digits than a float64 has
		"-(0.6*" + eth + " + .04*" + btc + ")/1e3": "=-4.200562000000000000.",
		"max(1, min(" + eth + "/1_000, 2, 3))":     "=2.000000000000000000.",
		"1 / (" + eth + " - 2526.04)":              "divides by zero",
		eth:                                        "too large",
		eth + " / 1e30":                            "decimals",
		eth + strings.Repeat(" * 1e300", 5):        "more than 4096 bits",
		eth + strings.Repeat(" + 1", 2000):         "more than 4096 bytes",
		eth + " ** 2":                              "line 8: expression: at character 17: expected",
		eth + " // 2":                              "single /",
		eth + " + 0x10":                            "at character 19",
		"map(1..1000000, # * 2)":                   "expected feed",
		"ETH/USD":                                  `expected feed("NAME")`,
		eth + " +":                                 "unexpected token",
		"1 + 2":                                    "no input",
		`feed("ETH/USE")`:                          "ETH/USD",
		`feed("state")`:                            "has texts",
		`feed("x")`:                                "x depends on itself: x → x",
	} {
		got := computeFirst(t, "- name: x\n  decimals: 18\n  expression: '"+expression+"'", false, 0, "")
		if !strings.Contains(got, want) {
			t.Errorf("%.80s: %s, expected %s", expression, got, want)
		}
	}
}

func TestComputedFeeds(t *testing.T) {
	const (
		cross   = "- name: x\n  expression: feed('ETH/USD') / feed('BTC/USD')\n"
		average = "- {name: avg, decimals: 4, twap: {feed: ETH/USD, window: 90s}}\n"
		twice   = "- {name: y, decimals: 4, expression: 2 * feed('avg')}\n"
		steady  = "800=1.00 880=2500.00 940=2510.01 960=2490.50 1000=9999.00"
	)
	for _, c := range []struct {
		feeds   string
		stale   bool
		reports string
		want    string
	}{
		{cross, true, "", "input ETH/USD has no value: stale"},
		{cross + "  filters: {min: 1}", false, "", "below min"},
		{average, false, steady, "=2498.0022."}, // (30·2500 + 20·2510.01 + 40·2490.5) / 90
		{twice + average, false, steady, "=4996.0044."},
		{twice + average, true, steady, "input ETH/USD has no value: stale"},
		{twice + average, false, "", ErrNoHistory.Error()},
		{average, false, "900=1.00 980=4.00", "=1.6667."}, // the heartbeat, and two periods
		{average, false, "900=1.00 990=4.00", "gap of more than 1m20s"},
		{average, false, "890=1.00 910=4.00", "gap of more than 1m20s"},
		{average, false, "920=1.00 980=4.00", "do not cover"},
		{average, false, "900=1.00 950=1.0", "other decimals"},
		{average, false, "850=1.0 910=1.00 950=1.00", "=1.0000."},
		{twice + "- {name: avg, twap: {feed: y, window: 1m}}", false, "", "y → avg → y"},
		{"- {name: x, twap: {feed: ETH/USD}}", false, "", "needs a feed and a window"},
		{"- {name: x, twap: {feed: ETH/USD, window: 1s}}", false, "", "at least the period"},
		{"- {name: x, twap: {feed: ETH/USD, window: 1000h}}", false, "", "more than 100000 periods"},
		{"- {name: x, unit: EUR, twap: {feed: ETH/USD, window: 1h}}", false, "", "convert it"},
		{cross + "  twap: {feed: ETH/USD, window: 1h}", false, "", "only one of"},
		{cross + "  aggregate: majority", false, "", "no effect"},
	} {
		if got := computeFirst(t, c.feeds, c.stale, 1000, c.reports); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
