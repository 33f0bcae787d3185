package feeds

import (
	"cmp"
	"fmt"
	"maps"
	"net/textproto"
	"regexp"
	"slices"
	"strings"

	"github.com/theory/jsonpath"
	"golang.org/x/net/http/httpguts"
)

type sourceEntry struct {
	Name, URL, Format, Path     word
	Unit, Scale, Invert, Weight word
	Timeout, Every              word
	Time, Thousands             word
	TimeZone                    word `yaml:"time_zone"`
	MaxAge                      word `yaml:"max_age"`
	DecimalComma                word `yaml:"decimal_comma"`
	Headers                     map[string]word
	EVM                         *evmEntry
	Drand                       *drandEntry
}

// sourceKeys are proposed, with knownKeys, for a key that is mistyped.
var sourceKeys = strings.Fields(`time time_zone max_age max_rounding thousands evm chain_id lag interval balance call to
	data function args word signed time_word drand chain info public_key scheme genesis_time`)

func (p *parser) source(e *sourceEntry, f *Feed) Source {
	s := Source{Weight: uint64(p.integer(e.Weight, "weight", 1, maxWeight, 1))}
	p.onlyIf(f.Aggregate == WeightedMedian, f, e.Weight)
	p.conversion(e, &s, f)
	p.freshness(e, &s)
	u, ok := webAddress(Variable.ReplaceAllString(e.URL.text, "0"))
	if !ok || strings.Contains(e.URL.text, " ") {
		p.fail(e.URL, "url: expected https://HOST/PATH or http://HOST/PATH, with %%20 for a space")
	}
	var d Document
	switch ignored := cmp.Or(e.Path, e.Format, e.Time, e.Every, e.DecimalComma, e.Thousands); {
	case e.EVM == nil && e.Drand == nil:
		s.path = p.path(e.Path, "path")
		d.CSV = p.choice(e.Format, "format", "json", "csv") == "csv" ||
			ok && !e.Format.given() && strings.HasSuffix(strings.ToLower(u.Path), ".csv")
	case e.EVM != nil && e.Drand != nil:
		p.fail(e.URL, "a source has either evm or drand")
	case ignored.given():
		p.fail(ignored, "a source with evm or drand takes no path, format, time, every, decimal_comma or thousands: "+
			"remove %q", ignored.text)
	case e.EVM != nil:
		d.EVM = p.chainRead(e, &s, f)
	default:
		d.Drand = p.drand(e, f)
	}
	if p.err != nil {
		return s
	}
	s.Name, s.Document = cmp.Or(e.Name.text, u.Host), p.document(e, d)
	shared := &p.config.Documents[s.Document]
	s.place, s.timePlace = shared.place(s.path), shared.place(s.timePath)
	for _, other := range f.Sources {
		if other.Document == s.Document && other.selector() == s.selector() {
			p.fail(e.URL, "%s has this source already: it would count twice", f.Name)
		}
		if other.Name == s.Name {
			s.Name = fmt.Sprintf("%s #%d", s.Name, len(f.Sources)+1)
		}
	}
	return s
}

// place adds a path to those that are searched, and returns its index; 0 for nil.
func (d *Document) place(path *jsonpath.Path) int {
	if path == nil {
		return 0
	}
	d.paths = append(d.paths, path)
	return len(d.paths) - 1
}

// selector tells apart the sources of one document.
func (s *Source) selector() string {
	switch {
	case s.path != nil:
		return s.path.String()
	case s.word != nil:
		return fmt.Sprint(s.word.value)
	}
	return ""
}

// path also takes a path without its $, as jq has it.
func (p *parser) path(w word, key string) *jsonpath.Path {
	text := w.text
	if !strings.HasPrefix(text, "$") {
		if text = strings.TrimPrefix(text, "."); text != "" && text[0] != '[' {
			text = "." + text
		}
		text = "$" + text
	}
	path, err := jsonpath.Parse(text)
	p.expect(err == nil, w, key, "a JSONPath, such as $.data[0].price or $['ETH-USD'].last (%v)", err)
	return path
}

// Variable matches the place of a secret in a URL or a header; its one group is the name.
var Variable = regexp.MustCompile(`\$\{(\w+)\}`)

// bareVariable matches what a shell would replace, and what would be sent here as it stands.
var bareVariable = regexp.MustCompile(`\$[A-Z][A-Z0-9_]+\b`)

// document returns the index of the source's document, which it adds unless another source has it.
func (p *parser) document(e *sourceEntry, d Document) int {
	most := MaxTimeout(p.config.Period)
	d.URL, d.Headers = e.URL.text, map[string]string{}
	d.Timeout, d.Every = p.duration(e.Timeout, "timeout", most), p.duration(e.Every, "every", 0)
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
	key := fmt.Sprintf("%q %q %t %v %v", d.URL, d.Headers, d.CSV, d.EVM, d.Drand)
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
