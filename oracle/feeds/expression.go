package feeds

import (
	"errors"
	"fmt"
	"math/big"
	"regexp"
	"strings"

	"github.com/expr-lang/expr/ast"
	exprfile "github.com/expr-lang/expr/file"
	exprparser "github.com/expr-lang/expr/parser"
)

const (
	// maxExpressionBytes leaves room for a basket of more than a hundred feeds.
	maxExpressionBytes = 4096
	// maxFractionBits bounds the numerator and the denominator of each intermediate result, and so the time of a step.
	maxFractionBits = 4096
)

// A term is a compiled expression. It gets the value of a feed from input, and changes none.
type term func(input func(feed string) *big.Rat) (*big.Rat, error)

// An operation sets z from two operands, and returns it. The result is nil if it is undefined.
type operation func(z, x, y *big.Rat) *big.Rat

var (
	arithmetic = map[string]operation{"+": (*big.Rat).Add, "-": (*big.Rat).Sub, "*": (*big.Rat).Mul, "/": quotient}
	extremes   = map[string]operation{"min": extreme(-1), "max": extreme(1)}
)

func quotient(z, x, y *big.Rat) *big.Rat {
	if y.Sign() == 0 {
		return nil
	}
	return z.Quo(x, y)
}

func extreme(order int) operation {
	return func(z, x, y *big.Rat) *big.Rat {
		if x.Cmp(y) == order {
			return z.Set(x)
		}
		return z.Set(y)
	}
}

// A compiler takes the syntax tree of the expr language, and accepts only its arithmetic. The library's own evaluator
// is not used, because it computes with floating point.
type compiler struct {
	text   []rune
	inputs []string
	err    error
}

var quoted = regexp.MustCompile(`"[^"]*"|'[^']*'`)

// compile returns an expression, and the feeds that it names.
func compile(text string) (term, []string, error) {
	if len(text) > maxExpressionBytes {
		return nil, nil, fmt.Errorf("it has more than %d bytes: divide it between feeds", maxExpressionBytes)
	}
	// The library would skip a comment, and so turn a mistyped division into a wrong value.
	if bare := quoted.ReplaceAllString(text, ""); strings.Contains(bare, "//") || strings.Contains(bare, "/*") {
		return nil, nil, errors.New("it has // or /*: divide with a single /, and put comments in the YAML")
	}
	tree, err := exprparser.Parse(text)
	if e, ok := errors.AsType[*exprfile.Error](err); ok {
		return nil, nil, fmt.Errorf("%s, at character %d", e.Message, e.From+1)
	} else if err != nil {
		return nil, nil, err
	}
	c := compiler{text: []rune(text)}
	t := c.term(tree.Node)
	if c.err == nil && len(c.inputs) == 0 {
		c.err = errors.New(`it has no input, such as feed("ETH/USD")`)
	}
	return t, c.inputs, c.err
}

func (c *compiler) term(node ast.Node) term {
	switch n := node.(type) {
	case *ast.IntegerNode, *ast.FloatNode: // read again from the text: the tree has a float64
		r, err := number(strings.ReplaceAll(string(c.text[n.Location().From:n.Location().To]), "_", ""), false)
		if err == nil {
			return constant(r)
		}
	case *ast.UnaryNode:
		if n.Operator == "-" || n.Operator == "+" {
			return combine(arithmetic[n.Operator], constant(new(big.Rat)), c.term(n.Node))
		}
	case *ast.BinaryNode:
		if op := arithmetic[n.Operator]; op != nil {
			return combine(op, c.term(n.Left), c.term(n.Right))
		}
	case *ast.BuiltinNode:
		if op := extremes[n.Name]; op != nil && len(n.Arguments) > 1 {
			t := c.term(n.Arguments[0])
			for _, argument := range n.Arguments[1:] {
				t = combine(op, t, c.term(argument))
			}
			return t
		}
	case *ast.CallNode:
		if name, ok := feedCall(n); ok {
			c.inputs = append(c.inputs, name)
			return func(input func(string) *big.Rat) (*big.Rat, error) { return input(name), nil }
		}
	}
	if c.err == nil {
		c.err = fmt.Errorf(`at character %d: expected feed("NAME"), decimal numbers, + - * /, parentheses, min(a, b) `+
			"or max(a, b)", node.Location().From+1)
	}
	return nil
}

// feedCall returns the name in feed("NAME").
func feedCall(n *ast.CallNode) (string, bool) {
	if callee, ok := n.Callee.(*ast.IdentifierNode); !ok || callee.Value != "feed" || len(n.Arguments) != 1 {
		return "", false
	}
	name, ok := n.Arguments[0].(*ast.StringNode)
	if !ok {
		return "", false
	}
	return name.Value, true
}

func constant(r *big.Rat) term {
	return func(func(string) *big.Rat) (*big.Rat, error) { return r, nil }
}

func combine(op operation, left, right term) term {
	return func(input func(string) *big.Rat) (*big.Rat, error) {
		x, err := left(input)
		if err != nil {
			return nil, err
		}
		y, err := right(input)
		if err != nil {
			return nil, err
		}
		z := op(new(big.Rat), x, y)
		if z == nil {
			return nil, errors.New("the expression divides by zero")
		} else if max(z.Num().BitLen(), z.Denom().BitLen()) > maxFractionBits {
			return nil, fmt.Errorf("an intermediate result has more than %d bits: divide the expression between feeds",
				maxFractionBits)
		}
		return z, nil
	}
}
