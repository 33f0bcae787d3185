package feeds

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func parsed(t *testing.T, text string) *Config {
	t.Helper()
	c, err := Parse([]byte(text))
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return c
}

// matches reports whether a value is the expected one, or an error has the text that follows "!".
func matches(value fmt.Stringer, err error, want string) bool {
	if text, fails := strings.CutPrefix(want, "!"); fails {
		return err != nil && strings.Contains(err.Error(), text)
	}
	return err == nil && value.String() == want
}

func TestExtract(t *testing.T) {
	const row = `format: csv, path: "$[?@.s=='B'].p"`
	for _, c := range [][3]string{
		{`path: $.a.b`, `{"a":{"b":1.005}}`, "1.01"},
		{`path: .a`, `{"a":" -1.005 "}`, "-1.01"},
		{`path: a`, `{"a":90071992547409931.12}`, "90071992547409931.12"}, // beyond float64
		{`path: "[-1]"`, "\ufeff[1,2E+3]\r\n", "2000.00"},
		{`path: "$[?@.id==7].p"`, `[{"id":6,"p":1},{"id":7,"p":"010"}]`, "10.00"},
		{`path: $, invert: yes, scale: 100`, `3`, "33.33"},
		{`path: $, invert: true`, `0`, "!cannot be inverted"},
		{`path: $`, `1e17`, "!too large"},
		{`path: $`, `1e999999999`, "!not a number"},
		{`path: $`, `"0x10"`, "!not a number"},
		{`path: $`, `"NaN"`, "!not a number"},
		{`path: $`, `"1,234"`, "!decimal_comma"},
		{`path: $, decimal_comma: true`, `"1.234"`, "!has a point"},
		{`path: a`, `{"a":null}`, "!is null"},
		{`path: a.b`, `{"a":{"c":1}}`, `!an object with ["c"]`},
		{`path: "$[*]"`, `[1,2]`, "!2 values"},
		{`path: a`, `{"a":1}{"a":2}`, "!more follows"},
		{`path: a`, `{"a":12`, "!not JSON"},
		{`path: a`, "\n<html>", "!HTML"},
		{`path: a`, "", "!empty"},
		{`path: $..a`, strings.Repeat("[", 33) + strings.Repeat("]", 33), "!32 levels"},
		{`path: a`, `{"a":1,"b":"\"` + strings.Repeat("[", 33) + `"}`, "1.00"},
		{`path: a`, "[" + strings.Repeat("1,", maxValues) + "1]", "!for less"},
		{row, strings.Repeat("1\n", maxValues+1), "!for less"},
		{row, "s,p\nA,1\nB,2", "2.00"},
		{row, "\ufeff# a; b; c\r\n\r\n\"s\", \"p\"\r\n,\r\nB , 2\r\n", "2.00"},
		{row, "s\tq\tp\nB\t\t2", "2.00"},
		{row + ", decimal_comma: true", "sep=;\ns;p\nB;2,5", "2.50"},
		{row, "s,p\nB,2,5", "!line 2"},
		{row, "s,p,p\nB,1,2", "!several columns"},
		{row, "s,p\nB,", "!not a number"},
		{row, "symbol,p\nB,1", `!["p" "symbol"]`},
	} {
		config := parsed(t, `feeds: [{name: x, decimals: 2, sources: [{url: "http://a", `+c[0]+`}]}]`)
		a := config.Feeds[0].Evaluate([]Content{config.Documents[0].Read(t.Context(), []byte(c[1]))}).Answers[0]
		if !matches(a.Value, a.Err, c[2]) {
			t.Errorf("%.80q: %v, %v", c, a.Value, a.Err)
		}
	}
}

func TestCombine(t *testing.T) {
	for _, c := range [][3]string{
		{"decimals: 0", "1,2,900,null,null", "2"},
		{"decimals: 0", "1,900,null,null,null", "!2 of 5"},
		{"decimals: 0, filters: {outliers: 3}", "90,99,100,101,101", "100"}, // see package aggregate
		{"decimals: 0, filters: {spread: 5%}", "100,900,900,null,null", "!2 of 5"},
		{"decimals: 0, filters: {min: 10}, min_sources: 1", "1,1,1,50,50", "!below min"},
		{"decimals: 0, filters: {max: 10}", "1,2,3,50,50", "3"},
		{"decimals: 0, aggregate: trimmed_mean", "0,10,10,40,900", "20"},
		{"decimals: 0, aggregate: Trimmed Mean, trim: 0, filters: {max: 99}", "0,10,10,40,900", "14"},
		{"decimals: 0, aggregate: weighted-median", "1,2,3,4,5", "4"},
		{"aggregate: majority", `"a","b","a",true,"a"`, "a"},
		{"aggregate: majority", `"a","b","a",null,null`, "!2 of 5"},
		{"aggregate: majority", `"a","b","a","b","c"`, "!no text"},
	} {
		var sources []string
		for i := range 5 {
			weight := ""
			if strings.Contains(c[0], "weighted") {
				weight = fmt.Sprint(", weight: ", i+1)
			}
			sources = append(sources, fmt.Sprintf(`{url: "http://a", path: "$[%d]"%s}`, i, weight))
		}
		config := parsed(t, fmt.Sprintf("feeds: [{name: x, %s, sources: [%s]}]", c[0], strings.Join(sources, ",")))
		r := config.Feeds[0].Evaluate([]Content{config.Documents[0].Read(t.Context(), []byte("["+c[1]+"]"))})
		if !matches(r.Value, r.Err, c[2]) {
			t.Errorf("%q: %v, %v", c, r.Value, r.Err)
		}
	}
}

const sample = `network: net
period: 2s
operators:
  - {name: a, key: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA, peer: "a:1", api: "a:2"}
  - {name: b, key: BAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA}
allow: [10.0.0.0/8, Prices.Internal]
feeds:
  - name: x
    unit: USD
    deviation: &usual 0.5%
    sources:
      - &first
        url: https://a/all.json
        headers: {x-key: "${KEY}"}
        path: x
  - name: y
    deviation: *usual
    sources:
      - path: y
        <<: *first
        timeout: 300 ms
      - url: https://a/all.CSV?day=1
        path: "[0].y"
`

func TestSample(t *testing.T) {
	c := parsed(t, sample)
	y := c.Feeds[1]
	if len(c.Documents) != 2 || c.Documents[0].Timeout != 300*time.Millisecond || !c.Documents[1].CSV ||
		y.Deviation != 5e6 || y.Sources[0].Document != 0 || y.Sources[0].path.String() != `$["y"]` ||
		y.Sources[1].Name != "a #2" || c.Addresses["a"].API != "http://a:2" || c.Allow.Hosts[0] != "prices.internal" {
		t.Errorf("%+v", c)
	}
}

func TestMistakes(t *testing.T) {
	for _, c := range [][3]string{
		{sample, "# nothing\n", "no operators and no feeds"},
		{"feeds:", "---\nfeeds:", "several documents"},
		{"network: net", "", "no name"},
		{"2s", "2", `line 2: period: "2": expected a time with its unit`},
		{"key: B", "key: A", "the same key"},
		{"key: B", "key: ", "line 5: key"},
		{"name: b", "name: a", "line 5: name"},
		{`"a:1"`, `"http://a:1"`, "without http://"},
		{"10.0.0.0/8", "10.0.0.256", "line 6: allow"},
		{"name: y", "name: x", "in line 8 already"},
		{"name: y", "name: a/../b", "line 16: name"},
		{"0.5%", "0.5", "a percentage"},
		{"0.5%", "0,5%", "a percentage"},
		{"0.5%", "-1%", "a percentage"},
		{"unit: USD", "hartbeat: 1h", "did you mean heartbeat"},
		{"unit: USD", "heartbeat: 1s", "at least the period"},
		{"unit: USD", "unit: USD\n    unit: EUR", "line 10"},
		{"unit: USD", "unit: [USD]", "not a list"},
		{"unit: USD", "decimals: 19", "from 0 to 18"},
		{"unit: USD", "min_sources: 2", "from 1 to 1"},
		{"unit: USD", "aggregate: mean", "trimmed-mean"},
		{"unit: USD", "filters: {min: 2, max: 1}", "at least min"},
		{"${KEY}", "$KEY", "as ${KEY}"},
		{"https://a/all.json", "file:///a", "line 13: url"},
		{"path: x", "path: x[", "line 15: path"},
		{"path: x", "", "needs a url and a path"},
		{"path: x", "path: x\n      - *first", "count twice"},
		{"300 ms", "2s", "a fifth of the period"},
		{"timeout: 300 ms", "weight: 2", "no effect with aggregate median"},
		{"timeout: 300 ms", "unit: cent", "scale"},
	} {
		if _, err := Parse([]byte(strings.Replace(sample, c[0], c[1], 1))); !matches(nil, err, "!"+c[2]) {
			t.Errorf("%.40q: %v", c, err)
		}
	}
}

func FuzzFeeds(f *testing.F) {
	f.Add(sample, `{"x":1,"y":"2.5"}`)
	f.Add(sample, "x,y\n1,2\n")
	f.Fuzz(func(t *testing.T, text, body string) {
		c, err := Parse([]byte(text))
		if err != nil {
			return
		}
		var contents []Content
		for _, d := range c.Documents {
			contents = append(contents, d.Read(t.Context(), []byte(body)))
		}
		for _, feed := range c.Feeds {
			if r := feed.Evaluate(contents); r.Err == nil && !r.Value.Valid() {
				t.Errorf("%+v would be refused by the other operators", r.Value)
			}
		}
	})
}
