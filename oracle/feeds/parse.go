package feeds

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	syntax "github.com/goccy/go-yaml/parser"

	"althing/internal/nearest"
	"althing/internal/signing"
	"althing/internal/textfile"
	"althing/oracle"
	"althing/oracle/evm"
)

// MaxFileBytes bounds a configuration: 4 KB for each of the most feeds.
const MaxFileBytes = 16 << 20

// defaultPeriod is slow enough for most public APIs, and for operators all over the world.
const defaultPeriod = 10 * time.Second

type file struct {
	Network, Period word
	Epoch           word
	Operators       []struct{ Name, Key, Peer, API, EVM word }
	Targets         []targetEntry
	Allow           []word
	Feeds           []feedEntry
}

// knownKeys are proposed for one that is mistyped.
var knownKeys = strings.Fields(`epoch targets evm chain_id address
	network period operators name key peer api allow feeds unit decimals aggregate trim
	filters min max spread outliers min_sources deviation heartbeat tolerance sources url format path scale invert
	expression twap feed window
	weight timeout every headers decimal_comma`)

// Parse reads a configuration in YAML or JSON. An error names the line, and what is expected there.
func Parse(text []byte) (*Config, error) {
	f, err := decode(textfile.YAML(text))
	if err != nil {
		return nil, located(err)
	}
	if len(f.Operators)+len(f.Feeds) == 0 {
		return nil, errors.New("it has no operators and no feeds; althing oracle up writes an example")
	}
	p := parser{documents: map[string]int{}}
	p.config.Period = p.duration(f.Period, "period", defaultPeriod)
	p.expect(p.config.Period%time.Millisecond == 0, f.Period, "period", "whole milliseconds")
	if len(f.Operators) > 0 {
		p.operators(&f)
	}
	p.config.Epoch = uint64(p.integer(f.Epoch, "epoch", 1, maxExactInteger, 1))
	p.targets(f.Targets)
	for _, w := range f.Allow {
		p.allow(w)
	}
	p.feeds(f.Feeds)
	if p.err != nil {
		return nil, p.err
	}
	return &p.config, nil
}

// decode refuses a key that a mapping has twice, but lets it replace one that comes with "<<". The library's decoder
// alone can only do both or neither.
func decode(text []byte) (f file, err error) {
	tree, err := syntax.ParseBytes(text, 0)
	if err != nil {
		return f, err
	}
	documents := slices.DeleteFunc(tree.Docs, func(d *ast.DocumentNode) bool {
		return d.Body == nil || d.Body.Type() == ast.DirectiveType
	})
	if len(documents) > 1 {
		return f, errors.New("it has several documents, with --- between them: expected one")
	} else if len(documents) == 0 {
		return f, nil
	}
	for _, n := range ast.Filter(ast.MappingType, documents[0].Body) {
		pairs := n.(*ast.MappingNode).Values
		if i := slices.IndexFunc(pairs, func(p *ast.MappingValueNode) bool { return p.Key.IsMergeKey() }); i > 0 {
			pairs[0], pairs[i] = pairs[i], pairs[0] // the last of two keys counts
		}
	}
	err = yaml.NodeToValue(documents[0].Body, &f, yaml.Strict(), yaml.AllowDuplicateMapKey())
	return f, err
}

// located gives an error of the YAML library the form of the others. The library would quote the lines around it, which
// may have secrets.
func located(err error) error {
	var e yaml.Error
	if !errors.As(err, &e) || e.GetToken() == nil {
		return err
	}
	hint := ""
	if _, ok := errors.AsType[*yaml.UnknownFieldError](err); ok {
		hint = nearest.Question(e.GetToken().Value, slices.Concat(knownKeys, sourceKeys))
	}
	return fmt.Errorf("line %d: %s%s", e.GetToken().Position.Line, e.GetMessage(), hint)
}

func (p *parser) operators(f *file) {
	var all []oracle.Operator
	p.config.Addresses, p.config.Signers = map[string]Addresses{}, map[string]evm.Address{}
	for i, o := range f.Operators {
		if !o.Name.given() || !o.Key.given() {
			p.fail(o.Name, "operator %d needs a name, and the key that althing keys new printed", i+1)
		}
		_, twice := p.config.Addresses[o.Name.text]
		p.expect(!twice && o.Name.text != "" && oracle.Printable(o.Name.text, oracle.MaxName), o.Name, "name",
			"one that no other operator has, of at most %d bytes", oracle.MaxName)
		var key signing.Public
		p.expect(key.UnmarshalText([]byte(o.Key.text)) == nil, o.Key, "key", "the 43 letters that althing keys prints")
		all = append(all, oracle.Operator{Name: o.Name.text, Key: key[:]})
		p.config.Addresses[o.Name.text] = Addresses{p.peer(o.Peer), p.api(o.API)}
		p.signer(o.Name.text, o.EVM)
	}
	if !f.Network.given() {
		p.fail(f.Network, "the network has no name: add a line such as \"network: prices\"")
	}
	var err error
	if p.config.Network, err = oracle.NewNetwork(f.Network.text, all); err != nil {
		p.fail(word{}, "%v", err)
	}
}

func (p *parser) peer(w word) string {
	host, port, _ := net.SplitHostPort(w.text)
	number, err := strconv.ParseUint(port, 10, 16)
	p.expect(!w.given() || host != "" && err == nil && number > 0, w, "peer", "HOST:PORT, without http://")
	return w.text
}

func (p *parser) api(w word) string {
	if !w.given() {
		return ""
	}
	text := strings.TrimRight(w.text, "/")
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	_, ok := webAddress(text)
	p.expect(ok, w, "api", "http://HOST:PORT")
	return text
}

func webAddress(text string) (*url.URL, bool) {
	u, err := url.Parse(text)
	return u, err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != ""
}

// hostName has a last label that begins with a letter, so that a mistyped address is not taken for a name.
var hostName = regexp.MustCompile(`^([\w-]+\.)*[a-z][\w-]*$`)

func (p *parser) allow(w word) {
	a := &p.config.Allow
	if address, err := netip.ParseAddr(w.text); err == nil {
		a.Networks = append(a.Networks, netip.PrefixFrom(address.Unmap(), address.Unmap().BitLen()))
	} else if network, err := netip.ParsePrefix(w.text); err == nil {
		a.Networks = append(a.Networks, network)
	} else {
		host := strings.TrimSuffix(strings.ToLower(w.text), ".")
		p.expect(hostName.MatchString(host), w, "allow", "a host name, an address, or a network such as 10.1.0.0/16, "+
			"without a port")
		a.Hosts = append(a.Hosts, host)
	}
}
