package policy

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	yamltoken "github.com/goccy/go-yaml/token"

	"althing/internal/textfile"
	"althing/process"
)

// maxText bounds what Parse reads, in bytes: references in YAML can make much of little.
const maxText = 1 << 18

// verbs are the operations that a policy may allow.
var verbs = []string{"set", "append", "add", "multiply", "insert", "remove"}

// A word is a text in a file, and where it stands.
type word struct {
	text         string
	line, column int
	quoted       bool
}

// errNoBreak is for a pattern that would fit none of the keys that its author meant, and so leave them unprotected.
var errNoBreak = errors.New("the pattern has a no-break space (U+00A0): remove it, or put the pattern in quotes if " +
	"keys have one")

// UnmarshalYAML implements yaml.NodeUnmarshaler.
func (w *word) UnmarshalYAML(n ast.Node) error {
	at := n.GetToken().Position
	w.line, w.column = at.Line, at.Column
	switch n := n.(type) {
	case *ast.StringNode:
		w.text, w.quoted = n.Value, n.Token.Type != yamltoken.StringType
	case *ast.LiteralNode:
		w.text = n.Value.Value
	case *ast.IntegerNode, *ast.FloatNode:
		w.text = n.GetToken().Value
	default:
		return w.wrong(0, "expected a text")
	}
	return nil
}

// wrong returns an error with its position in the file.
func (w *word) wrong(after int, format string, args ...any) error {
	return fmt.Errorf("policy: line %d, column %d: "+format, append([]any{w.line, w.column + after}, args...)...)
}

type file struct {
	Members  map[string]uint16 `yaml:"members"`
	Roles    map[string][]word `yaml:"roles"`
	Policies []struct {
		Keys       word   `yaml:"keys"`
		Endorse    word   `yaml:"endorse"`
		Operations []word `yaml:"operations"`
		By         []word `yaml:"by"`
		Owner      bool   `yaml:"owner"`
		Min        word   `yaml:"min"`
		Max        word   `yaml:"max"`
		MaxBytes   int    `yaml:"max_bytes"`
	} `yaml:"policies"`
}

// Parse reads policies, in any encoding of package textfile; no-break spaces may stand for spaces. An error
// names the line and the column.
func Parse(text []byte) (*Policies, error) {
	if len(text) > maxText {
		return nil, fmt.Errorf("policy: the file is longer than %d bytes", maxText)
	}
	// A file that is valid as it stands keeps its exact meaning: all members must derive the same policies from it.
	if p, err := parse(text); err == nil {
		return p, nil
	}
	plain, err := textfile.ReadAll(bytes.NewReader(text), maxText)
	if err != nil {
		return nil, fmt.Errorf("policy: %w", err)
	}
	return parse(textfile.YAML(plain))
}

func parse(text []byte) (*Policies, error) {
	var f file
	if err := yaml.UnmarshalWithOptions(text, &f, yaml.Strict()); err != nil {
		var e yaml.Error
		if errors.As(err, &e) && e.GetToken() != nil {
			at := e.GetToken().Position
			return nil, (&word{line: at.Line, column: at.Column}).wrong(0, "%s", e.GetMessage())
		}
		return nil, err
	}
	p := &Policies{members: map[string]process.ID{}, named: map[process.ID]bool{}}
	names := map[string][]process.ID{}
	for _, name := range slices.Sorted(maps.Keys(f.Members)) {
		id := process.ID(f.Members[name])
		if id == 0 || p.Name(id) != "" || !speakable(name) {
			return nil, fmt.Errorf("policy: member %q: expected a name without spaces, brackets and commas, and a "+
				"number of its own from 1", name)
		}
		p.members[name], names[name] = id, []process.ID{id}
	}
	for _, role := range slices.Sorted(maps.Keys(f.Roles)) {
		if _, taken := names[role]; taken || !speakable(role) || len(f.Roles[role]) == 0 {
			return nil, fmt.Errorf("policy: role %q: expected a name that no member has, without spaces, brackets "+
				"and commas, and its members", role)
		}
		ids, err := p.listed(f.Roles[role], nil)
		if err != nil {
			return nil, err
		}
		names[role] = ids
	}
	for i := range f.Policies {
		x, err := p.policy(&f, i, names)
		if err != nil {
			return nil, err
		}
		p.all = append(p.all, x)
	}
	if len(p.all) == 0 {
		return nil, errors.New("policy: there is no policy: expected policies, a list of keys with their rules")
	}
	return p, nil
}

// speakable reports whether a name can stand in an expression.
func speakable(name string) bool {
	return name != "" && !strings.ContainsAny(name, "(), \t\n") && (name[0] < '0' || name[0] > '9') &&
		!slices.Contains([]string{"and", "or", "of"}, strings.ToLower(name))
}

// require notes that a role or a policy names some members, and returns them.
func (p *Policies) require(ids []process.ID) []process.ID {
	for _, id := range ids {
		p.named[id] = true
	}
	return ids
}

// listed returns the members in a list of names, ascending.
func (p *Policies) listed(words []word, roles map[string][]process.ID) (ids []process.ID, err error) {
	for _, w := range words {
		more := roles[w.text]
		if id, ok := p.members[w.text]; ok {
			more = []process.ID{id}
		}
		if more == nil {
			return nil, w.wrong(0, "%q is none of the members", w.text)
		}
		ids = append(ids, p.require(more)...)
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

func (p *Policies) policy(f *file, i int, names map[string][]process.ID) (x policy, err error) {
	g := &f.Policies[i]
	if x = (policy{keys: g.Keys.text, owner: g.Owner, maxBytes: g.MaxBytes}); x.keys == "" {
		return x, fmt.Errorf("policy: the %d. policy has no keys: expected, for example, keys: asset/*", i+1)
	}
	if at := slices.Index([]rune(x.keys), '\u00a0'); at >= 0 && !g.Keys.quoted && p.suspect == nil {
		p.suspect = g.Keys.wrong(at, "%w", errNoBreak)
	}
	if g.Endorse.text != "" {
		who := func(name string) []process.ID { return p.require(names[name]) }
		if x.endorse, err = parseExpression(g.Endorse.text, who); err != nil {
			var m *mistake
			errors.As(err, &m)
			return x, g.Endorse.wrong(m.at, "%s", m.text)
		}
	}
	for _, w := range g.Operations {
		if !slices.Contains(verbs, w.text) {
			return x, w.wrong(0, "%q is no operation: expected some of %s", w.text, strings.Join(verbs, ", "))
		}
		x.operations = append(x.operations, w.text)
	}
	if g.By != nil {
		if x.by, err = p.listed(g.By, names); err != nil {
			return x, err
		}
	}
	for _, bound := range []struct {
		word
		to **big.Rat
	}{{g.Min, &x.min}, {g.Max, &x.max}} {
		if bound.text == "" {
			continue
		}
		n, ok := number(bound.text)
		if !ok {
			return x, bound.wrong(0, "%q is no number", bound.text)
		}
		*bound.to = n
	}
	if x.owner && len(p.members) == 0 {
		return x, g.Keys.wrong(0, "owner needs the names of the members")
	}
	return x, nil
}
