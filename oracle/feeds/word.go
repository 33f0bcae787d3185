package feeds

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml/ast"

	"althing/internal/units"
	"althing/oracle/aggregate"
)

// A word is one value of the file as it was typed, so that no number is rounded and each error has its line.
type word struct {
	text   string
	line   int  // 0: the file does not have it
	nested bool // a list or a mapping is in its place
}

// UnmarshalYAML implements yaml.NodeUnmarshaler.
func (w *word) UnmarshalYAML(n ast.Node) error {
	w.line = n.GetToken().Position.Line
	switch n := n.(type) {
	case *ast.AnchorNode:
		return w.UnmarshalYAML(n.Value)
	case *ast.TagNode:
		return w.UnmarshalYAML(n.Value)
	case *ast.LiteralNode:
		return w.UnmarshalYAML(n.Value)
	case ast.ScalarNode:
		w.text = strings.TrimSpace(n.GetToken().Value)
	default:
		w.nested = true
	}
	return nil
}

func (w word) given() bool { return w.line > 0 }

// A parser turns words into values. It keeps the first error, and goes on with whatever value.
type parser struct {
	config    Config
	documents map[string]int // index in config.Documents
	err       error
}

func (p *parser) fail(at word, format string, args ...any) {
	if p.err != nil {
		return
	}
	if p.err = fmt.Errorf(format, args...); at.given() {
		p.err = fmt.Errorf("line %d: %w", at.line, p.err)
	}
}

// expect notes an error about the word under a key, unless ok.
func (p *parser) expect(ok bool, w word, key, expected string, args ...any) {
	if w.nested {
		p.fail(w, "%s: expected one value, and not a list or a mapping; put it in quotes if it has brackets", key)
	} else if !ok {
		p.fail(w, "%s: %.80q: expected %s", key, w.text, fmt.Sprintf(expected, args...))
	}
}

func (p *parser) integer(w word, key string, low, high, otherwise int) int {
	if !w.given() {
		return otherwise
	}
	n, err := strconv.ParseFloat(w.text, 64)
	ok := err == nil && n == math.Trunc(n) && float64(low) <= n && n <= float64(high)
	if p.expect(ok, w, key, "a whole number from %d to %d", low, high); !ok {
		return otherwise
	}
	return int(n)
}

func (p *parser) duration(w word, key string, otherwise time.Duration) time.Duration {
	if !w.given() {
		return otherwise
	}
	d, err := units.Duration(w.text, 0)
	p.expect(err == nil && d > 0, w, key, "a time with its unit, such as 500ms, 30s or 1h")
	return d
}

// share requires the percent sign: 0.5 without it could mean either of two shares.
func (p *parser) share(w word, key string, otherwise aggregate.Share) aggregate.Share {
	if !w.given() {
		return otherwise
	}
	text, percent := strings.CutSuffix(w.text, "%")
	n, err := scaled(text, 7)
	p.expect(err == nil && (percent && n > 0 || n == 0), w, key, "a percentage, such as 0.5%%")
	return aggregate.Share(n)
}

// choice returns the first of the choices if the word is not given.
func (p *parser) choice(w word, key string, choices ...string) string {
	if !w.given() {
		return choices[0]
	}
	text := strings.NewReplacer("_", "-", " ", "-").Replace(strings.ToLower(w.text))
	p.expect(slices.Contains(choices, text), w, key, "one of %s", strings.Join(choices, ", "))
	return text
}

func (p *parser) flag(w word, key string) bool {
	text := p.choice(w, key, "false", "true", "no", "yes")
	return text == "true" || text == "yes"
}
