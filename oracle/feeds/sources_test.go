package feeds

import (
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"
)

// oneSource returns a configuration whose only feed has one source.
func oneSource(feed, source string) string {
	return fmt.Sprintf(`feeds: [{name: x, %s, sources: [{url: "http://a", %s}]}]`, feed, source)
}

func TestConversionKeepsTheMeaning(t *testing.T) {
	const comma, point = "path: $, thousands: comma", `path: $, thousands: ".", decimal_comma: true`
	for _, c := range [][4]string{
		{"decimals: 2", "path: $", "0.004", "!rounded to 0.00"},
		{"decimals: 2", "path: $", "-0.004", "!rounded to 0.00"},
		{"decimals: 2", "path: $", "0.014", "!a change of 28.6%"},
		{"decimals: 2", "path: $", "0.495", "!a change of 1.01%"},
		{"decimals: 2", "path: $", "0.505", "0.51"},
		{"decimals: 2", "path: $", "0.01", "0.01"},
		{"decimals: 2", "path: $", "-0.0e5", "0.00"},
		{"decimals: 18", "path: $", "1e-999", "!1e-999 would be rounded"},
		{"decimals: 0", "path: $", "-1e999", "!-1e+999 is too large"},
		{"decimals: 18", "path: $", "9.223372036854775807", "9.223372036854775807"},
		{"decimals: 18", "path: $", "9.2233720368547758075", "!too large"},
		{"decimals: 2", "path: $, invert: true", "2500", "!rounded to 0.00"},
		{"decimals: 2", "path: $, invert: true", "1e-20", "!too large"},
		{"decimals: 2", "path: $, scale: 1e-18", "2524.94", "!rounded to 0.00"},
		{"decimals: 2", "path: $, scale: 1e-18", "2524940000000000000000", "2524.94"},
		{"decimals: 2, max_rounding: 100%", "path: $", "-0.004", "0.00"},
		{"decimals: 2", comma, `"-1,234,567.5"`, "-1234567.50"},
		{"decimals: 2", comma, `"12,34,567"`, "1234567.00"},
		{"decimals: 2", comma, `"140.25"`, "140.25"},
		{"decimals: 2", comma, `"2,5"`, "!between its thousands"},
		{"decimals: 2", comma, `"0,125"`, "!between its thousands"},
		{"decimals: 2", comma, `"1.234,567"`, "!between its thousands"},
		{"decimals: 2", point, `"1.234,5"`, "1234.50"},
		{"decimals: 2", point, `"1234.5"`, "!between its thousands"},
		{"decimals: 2", point, `1.234`, "!has a point"},
		{"decimals: 2", "path: $, thousands: space", "\"1\u202f234.5\"", "1234.50"},
		{"decimals: 2", "path: $", `"2,500.10"`, "!thousands: comma"},
	} {
		config := parsed(t, oneSource(c[0], c[1]))
		r := config.Feeds[0].Evaluate([]Content{config.Documents[0].Read(t.Context(), []byte(c[2]))})
		if a := r.Answers[0]; !matches(a.Value, a.Err, c[3]) || (r.Err == nil) != (a.Err == nil) {
			t.Errorf("%q: %v, %v; the feed: %v", c, a.Value, a.Err, r.Err)
		}
	}
}

// TestUnfitNumbersKeepTheirRank: if the first number of the first case were dropped, the liar's 900 would be signed.
func TestUnfitNumbersKeepTheirRank(t *testing.T) {
	for _, c := range [][3]string{
		{"decimals: 0", "11.6,12,900", "12"},
		{"decimals: 0", "12,12.6,900", "!the median: 12.6 would be rounded"},
		{"decimals: 0", "100,101,1e30", "101"},
		{"decimals: 0, filters: {min: 0.001}", "0,0,0", "!0 of 3"},
		{"decimals: 0, filters: {max: 9.9}", "10,10,10", "!0 of 3"},
		{"decimals: 0, min_sources: 1", "1,1e30,1e30", "!too large"},
		{"decimals: 0, aggregate: trimmed-mean, trim: 0", "0,0,1", "!rounded to 0"},
		{"decimals: 0, aggregate: trimmed-mean, trim: 0", "100,100,1e30", "100"},
		{"decimals: 0, aggregate: trimmed-mean, trim: 0", "-100,-100,-101", "-100"},
		{"decimals: 0, aggregate: trimmed-mean, trim: 0", "9e18,9e18,9e18", "9000000000000000000"},
	} {
		const three = `path: "[0]"}, {url: "http://a", path: "[1]"}, {url: "http://a", path: "[2]"`
		config := parsed(t, oneSource(c[0], three))
		r := config.Feeds[0].Evaluate([]Content{config.Documents[0].Read(t.Context(), []byte("["+c[1]+"]"))})
		if !matches(r.Value, r.Err, c[2]) {
			t.Errorf("%q: %v, %v", c, r.Value, r.Err)
		}
	}
}

func TestTableHeaders(t *testing.T) {
	config := parsed(t, oneSource("decimals: 0", `format: csv, path: "$[?@.symbol=='B'].price"`))
	for _, c := range [][2]string{
		{"Report,,\n,,\nsymbol,name,price\nB,b,2", "2"},
		{"Prices, in \"USD\", of today\nPrice\nsymbol;price\nB;2", "2"},
		{"Symbol:,B\nSYMBOL,Price\nB,2", "2"},
		{",symbol,price\n0,B,2", "2"},
		{"symbol,PRICE,price\nB,1,2", "2"},
		{"symbol,PRICE,Price\nB,1,2", "!several columns"},
		{"symbol,price\nb,2", "!nothing at"},
		{"Report\n\nsymbol,price\nB,2,500", "!line 4"},
	} {
		a := config.Feeds[0].Evaluate([]Content{config.Documents[0].Read(t.Context(), []byte(c[0]))}).Answers[0]
		if !matches(a.Value, a.Err, c[1]) {
			t.Errorf("%q: %v, %v", c, a.Value, a.Err)
		}
	}
}

var noon = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC) // 1798804800

func TestMaxAge(t *testing.T) {
	const field = ", time: t"
	for _, c := range []struct{ source, time, age, modified, want string }{
		{field, `"2027-01-01T11:55:00Z"`, "", "", "1"},
		{field, `"2027-01-01t11:54:59.9z"`, "", "", "!stale: 5m0.1s old by its timestamp"},
		{field, `"2027-01-01T13:58:00+02:00"`, "", "", "1"},
		{field, `"2027-01-01T12:01:00Z"`, "", "", "1"},
		{field, `"2027-01-01T12:01:01Z"`, "", "", "!from the future"},
		{field, `"9999-01-01T00:00:00Z"`, "", "", "!from the future"},
		{field, `"0001-01-01T00:00:00Z"`, "", "", "!stale: 2562047h"},
		{field, `"Fri, 01 Jan 2027 11:59:00 GMT"`, "", "", "1"},
		{field, `"Fri, 01 Jan 2027 11:59:00 JST"`, "", "", "!not a time"},
		{field, `"2027-01-01 11:59:00"`, "", "", "!time_zone"},
		{field + ", time_zone: utc", `"2027-01-01 11:59:00"`, "", "", "1"},
		{field + ", time_zone: +02:00", `"2027-01-01 11:59:00"`, "", "", "!stale: 2h1m0s"},
		{field + ", time_zone: +02:00", `"Fri Jan  1 11:59:00 2027"`, "", "", "!stale: 2h1m0s"},
		{"", "0", "", "Fri Jan  1 11:59:00 2027", "1"},
		{field, `1798804799.5`, "", "", "1"},
		{field, `"1798804799000"`, "", "", "1"},
		{field, `1798804799000000000`, "", "", "1"},
		{field, `1798804000000`, "", "", "!stale: 13m20s"},
		{field, `17988047990`, "", "", "!not a Unix time"},
		{field, `20270101`, "", "", "!not a Unix time"},
		{field, `"01/01/2027"`, "", "", "!not a time"},
		{field, `null`, "", "", "!the age is unknown"},
		{"", "0", "", "", "1"},
		{"", "0", "300", "", "1"},
		{"", "0", "301", "Fri, 01 Jan 2027 11:59:00 GMT", "!by its Age header"},
		{"", "0", "1", "Friday, 01-Jan-27 11:00:00 GMT", "!by its Last-Modified header"},
		{"", "0", "", "Sat, 02 Jan 2027 11:00:00 GMT", "!from the future"},
		{"", "0", "-1", "", "!not a number of seconds"},
	} {
		config := parsed(t, oneSource("decimals: 0", "path: p, max_age: 5m"+c.source))
		content := config.Documents[0].Read(t.Context(), []byte(`{"p":1,"t":`+c.time+"}"))
		content.Round, content.Receipt = noon, Receipt{Asked: noon, Age: c.age, LastModified: c.modified}
		if a := config.Feeds[0].Evaluate([]Content{content}).Answers[0]; !matches(a.Value, a.Err, c.want) {
			t.Errorf("%q: %v, %v", c, a.Value, a.Err)
		}
	}
}

const holder = "0x00000000219ab540356cBB839Cbe05303d7705Fa"

func callSource(call string) string {
	return "evm: {chain_id: 1, lag: 1m, decimals: 2, call: {to: " + holder + ", " + call + "}}"
}

func TestCallData(t *testing.T) {
	zeros := strings.Repeat("0", 62)
	for call, want := range map[string]string{
		`data: 0x00d25bcd`:           "0x00d25bcd",
		`data: 0x` + zeros + "01":    "0x" + zeros + "01",
		`function: "latestAnswer()"`: "0x50d25bcd",
		`function: "balanceOf(address owner)", args: [` + holder + `]`: "0x70a08231" + zeros[:24] +
			strings.ToLower(holder[2:]),
		`function: "baz(uint32, bool)", args: [69, true]`: "0xcdcd77c0" + zeros + "45" + zeros + "01",
	} {
		if got := parsed(t, oneSource("unit: U", callSource(call))).Documents[0].EVM.Data; got != want {
			t.Errorf("%s: %s", call, got)
		}
	}
	if b, err := argument("int8", "-128"); err != nil || fmt.Sprintf("%x", b) != strings.Repeat("f", 62)+"80" {
		t.Errorf("%x, %v", b, err)
	}
}

func TestWords(t *testing.T) {
	var result []byte
	minus := new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 256), big.NewInt(250))
	for _, n := range []*big.Int{big.NewInt(12345), minus, big.NewInt(noon.Unix() - 7200), new(big.Int).Rsh(minus, 1)} {
		result = append(result, n.FillBytes(make([]byte, wordBytes))...)
	}
	for call, want := range map[string]string{
		"word: 0": "123.45", "word: 1, signed: true": "-2.50", "word: 1": "!signed: true", "word: 3": "!too large",
		"word: 4": "!no word 4", "time_word: 2": "!stale: 2h", "time_word: 9": "!no word 9",
	} {
		config := parsed(t, oneSource("decimals: 2", "max_age: 1h, "+callSource("data: 0x01020304, "+call)))
		content := ChainContent(result, 7, noon.Add(-time.Minute))
		content.Round, content.Receipt.Asked = noon, noon
		if a := config.Feeds[0].Evaluate([]Content{content}).Answers[0]; !matches(a.Value, a.Err, want) {
			t.Errorf("%s: %v, %v", call, a.Value, a.Err)
		}
	}
}

func TestSourceMistakes(t *testing.T) {
	plain := callSource("data: 0x01020304")
	for source, want := range map[string]string{
		"path: p, time: t":                              "without max_age",
		"path: p, maxage: 1h":                           "did you mean max_age",
		"path: p, time: t, max_age: 1h, time_zone: CET": "an offset",
		"path: p, thousands: point":                     "decimal_comma",
		"path: p, thousands: x":                         "apostrophe",
		"every: 1m, " + plain:                           "takes no path",
		"max_age: 1m, " + plain:                         "more than the lag",
		"evm: {chain_id: 1, balance: " + holder + "}":   "a lag",
		"evm: {}": "chain_id",
		strings.Replace(plain, "decimals: 2,", "", 1):   "needs the decimals",
		strings.Replace(plain, "cBB", "cbB", 1):         "an address",
		callSource("data: 0x123"):                       "at least 4 bytes",
		callSource(`function: "f(uint8)"`):              "takes 1 arguments",
		callSource(`function: "f(uint8)", args: [256]`): "range of its type",
		callSource(`function: "f(string)", args: [a]`):  "data in place of function",
		"drand: {chain: fastnet}":                       "quicknet or default",
		"drand: {public_key: 00}":                       "needs one of",
		"drand: {info: '{}'}":                           "info:",
	} {
		if _, err := Parse([]byte(oneSource("unit: U", source))); !matches(nil, err, "!"+want) {
			t.Errorf("%s: %v", source, err)
		}
	}
}
