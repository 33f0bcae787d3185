package testfile

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"

	"althing/internal/nearest"
	"althing/internal/textfile"
	"althing/internal/units"
)

// maxValues bounds the values of a file, which aliases could multiply.
const maxValues = 100_000

// A decoder fills a Test from a syntax tree, and records the line of each value under its path, such as
// "nodes.0.run". The library's decoder keeps no lines, and its errors name Go types.
type decoder struct {
	lines   map[string]int
	anchors map[string]ast.Node
	values  int
}

func decode(text []byte, t *Test) (lines map[string]int, err error) {
	tree, err := parser.ParseBytes(textfile.YAML(text), 0)
	if e, ok := errors.AsType[yaml.Error](err); ok && e.GetToken() != nil {
		line, hint := e.GetToken().Position.Line, ""
		if all := strings.Split(string(text), "\n"); line <= len(all) && strings.Contains(all[max(line, 1)-1], "{{") {
			hint = "; a value that starts with {{, or has it between [] or {}, needs quotes"
		}
		return nil, fmt.Errorf("line %d: %s%s", line, e.GetMessage(), hint)
	} else if err != nil {
		return nil, err
	}
	documents := slices.DeleteFunc(tree.Docs, func(d *ast.DocumentNode) bool {
		return d.Body == nil || d.Body.Type() == ast.DirectiveType
	})
	if len(documents) != 1 {
		return nil, fmt.Errorf("line 1: the file has %d YAML documents: expected one; `althing test --example etcd` "+
			"prints an example", len(documents))
	}
	d := &decoder{lines: map[string]int{"": line(documents[0].Body)}, anchors: map[string]ast.Node{}}
	for _, n := range ast.Filter(ast.AnchorType, documents[0].Body) {
		d.anchors[n.(*ast.AnchorNode).Name.GetToken().Value] = n.(*ast.AnchorNode).Value
	}
	return d.lines, d.value(documents[0].Body, reflect.ValueOf(t).Elem(), "", "the file")
}

func line(n ast.Node) int {
	if m, ok := n.(*ast.MappingNode); ok && len(m.Values) > 0 {
		n = m.Values[0].Key
	}
	return n.GetToken().Position.Line
}

// resolve strips anchors and tags, and follows aliases.
func (d *decoder) resolve(n ast.Node) (ast.Node, error) {
	for {
		if d.values++; d.values > maxValues {
			return nil, fmt.Errorf("line %d: the file expands to more than %d values", line(n), maxValues)
		}
		switch v := n.(type) {
		case *ast.AnchorNode:
			n = v.Value
		case *ast.TagNode:
			n = v.Value
		case *ast.AliasNode:
			if n = d.anchors[v.Value.GetToken().Value]; n == nil {
				return nil, fmt.Errorf("line %d: there is no anchor for %s", line(v), v)
			}
		default:
			return n, nil
		}
	}
}

func (d *decoder) value(n ast.Node, to reflect.Value, path, name string) error {
	n, err := d.resolve(n)
	if err != nil || n.Type() == ast.NullType {
		return err
	}
	if to.Kind() == reflect.Pointer {
		to.Set(reflect.New(to.Type().Elem()))
		to = to.Elem()
	}
	list, isList := n.(*ast.SequenceNode)
	switch {
	case to.Kind() == reflect.Slice:
		items := []ast.Node{n} // A single item needs no list.
		if isList {
			items = list.Values
		}
		to.Set(reflect.MakeSlice(to.Type(), len(items), len(items)))
		for i, item := range items {
			at := join(path, strconv.Itoa(i))
			d.lines[at] = line(item)
			if err := d.value(item, to.Index(i), at, name); err != nil {
				return err
			}
		}
		return nil
	case to.Kind() == reflect.Map || to.Kind() == reflect.Struct && to.Type() != reflect.TypeFor[Duration]():
		return d.mapping(n, to, path, name)
	}
	text, ok := scalar(n)
	if !ok {
		return fmt.Errorf("line %d: %s: expected one value, and not a list or a mapping; put it in quotes if it "+
			"starts with {{ or contains \": \"", line(n), name)
	}
	if block, ok := n.(*ast.LiteralNode); ok && strings.HasPrefix(block.Start.Value, "|") {
		d.lines[path+blockSuffix] = line(n) + 1
	}
	if expected := assign(text, to); expected != "" {
		return fmt.Errorf("line %d: %s: %.60q: expected %s", line(n), name, text, expected)
	}
	return nil
}

// blockSuffix marks the path under which the first line of a literal block is recorded.
const blockSuffix = ".|"

func join(path, key string) string { return strings.TrimPrefix(path+"."+key, ".") }

func scalar(n ast.Node) (text string, ok bool) {
	switch n := n.(type) {
	case *ast.LiteralNode:
		return n.Value.Value, true
	case *ast.StringNode:
		return n.Value, true
	case ast.ScalarNode:
		return n.GetToken().Value, true
	}
	return "", false
}

// assign parses a scalar. If it cannot, it returns what was expected.
func assign(text string, to reflect.Value) (expected string) {
	switch to.Kind() {
	case reflect.String:
		to.SetString(text)
	case reflect.Bool:
		is, ok := map[string]bool{"true": true, "yes": true, "false": false, "no": false}[strings.ToLower(text)]
		if to.SetBool(is); !ok {
			return "true or false"
		}
	case reflect.Int:
		n, err := strconv.ParseInt(strings.TrimSuffix(text, "%"), 10, 32)
		if to.SetInt(n); err != nil {
			return "a whole number"
		}
	case reflect.Uint64:
		n, err := strconv.ParseUint(text, 10, 64)
		if to.SetUint(n); err != nil {
			return "a whole number that is not negative"
		}
	default:
		length, err := units.Duration(text, 0)
		if to.Set(reflect.ValueOf(Duration{length})); err != nil || length <= 0 {
			return "a time with its unit, such as 500ms, 30s or 5m"
		}
	}
	return ""
}

func (d *decoder) mapping(n ast.Node, to reflect.Value, path, name string) error {
	fields, keys := map[string]reflect.Value{}, []string(nil)
	if to.Kind() == reflect.Struct {
		for field, value := range to.Fields() {
			fields[field.Tag.Get("yaml")], keys = value, append(keys, field.Tag.Get("yaml"))
		}
	} else if to.IsNil() {
		to.Set(reflect.MakeMap(to.Type()))
	}
	m, ok := n.(*ast.MappingNode)
	if !ok && keys != nil {
		return fmt.Errorf("line %d: %s: expected a mapping with the keys %s", line(n), name, strings.Join(keys, ", "))
	} else if !ok {
		return fmt.Errorf("line %d: %s: expected a mapping, with a line NAME: VALUE for each entry", line(n), name)
	}
	pairs := slices.Clone(m.Values)
	if i := slices.IndexFunc(pairs, func(p *ast.MappingValueNode) bool { return p.Key.IsMergeKey() }); i >= 0 {
		if err := d.value(pairs[i].Value, to, path, name); err != nil { // first, so that the other keys override it
			return err
		}
		pairs = slices.Delete(pairs, i, i+1)
	}
	for _, p := range pairs {
		key, _ := scalar(p.Key)
		field, known := fields[key]
		if keys == nil {
			field = reflect.New(to.Type().Elem()).Elem()
		} else if !known {
			return fmt.Errorf("line %d: %s has no key %q%s Its keys are %s", line(p.Key), name, key,
				orPeriod(nearest.Question(key, keys)), strings.Join(keys, ", "))
		}
		d.lines[join(path, key)] = line(p.Key)
		if err := d.value(p.Value, field, join(path, key), key); err != nil {
			return err
		}
		if keys == nil {
			to.SetMapIndex(reflect.ValueOf(key), field)
		}
	}
	return nil
}

func orPeriod(question string) string {
	if question == "" {
		return "."
	}
	return question
}
