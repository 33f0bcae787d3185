package feeds

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theory/jsonpath"
	"github.com/theory/jsonpath/spec"

	"althing/oracle"
)

// A Content is what the sources of a document have found in it, or the reason why there is no document.
type Content struct {
	Err     error
	answers []Answer // with Found or Err, for each of Document.paths
}

// Read finds the values of all sources in the body of an answer. It gives up when ctx ends.
func (d *Document) Read(ctx context.Context, body []byte) Content {
	root, err := d.parse(body)
	if err != nil {
		return Content{Err: err}
	}
	answers := make([]Answer, len(d.paths))
	for i, path := range d.paths {
		if ctx.Err() != nil {
			return Content{Err: fmt.Errorf("the answer could not be fetched and searched within %v", d.Timeout)}
		}
		answers[i].Found, answers[i].Err = find(path, root)
	}
	return Content{answers: answers}
}

// find returns the one value at a path.
func find(path *jsonpath.Path, root any) (string, error) {
	found := path.Select(root)
	if len(found) == 0 {
		return "", fmt.Errorf("the answer has nothing at %s; %s", path, deepest(path, root))
	} else if len(found) > 1 {
		return "", fmt.Errorf("the answer has %d values at %s: expected one", len(found), path)
	}
	switch v := found[0].(type) {
	case string, json.Number, bool:
		return fmt.Sprint(v), nil
	}
	return "", fmt.Errorf("%s is %s: expected a number or a text", path, describe(found[0]))
}

// deepest describes the deepest place on the path that the document has.
func deepest(path *jsonpath.Path, root any) string {
	segments := path.Query().Segments()
	for n := len(segments) - 1; n > 0; n-- {
		path := jsonpath.New(spec.Query(true, segments[:n]...))
		if found := path.Select(root); len(found) > 0 {
			return fmt.Sprintf("%s is %s", path, describe(found[0]))
		}
	}
	return "it is " + describe(root)
}

func describe(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case ambiguous:
		return "the name of several columns"
	case map[string]any:
		if len(v) > 100 {
			return fmt.Sprintf("an object with %d members", len(v))
		}
		names := slices.Sorted(maps.Keys(v))
		if len(names) > 8 {
			names = append(names[:8], "…")
		}
		return fmt.Sprintf("an object with %.30q", names)
	case []any:
		if len(v) > 0 {
			if first, ok := v[0].(map[string]any); ok {
				return fmt.Sprintf("a list of %d that begins with %s", len(v), describe(first))
			}
		}
		return fmt.Sprintf("a list of %d", len(v))
	}
	return fmt.Sprintf("%.40q", fmt.Sprint(v))
}

// value converts what was found to the form of the feed.
func (s *Source) value(text string, f *Feed) (v oracle.Value, err error) {
	if f.Aggregate == Majority {
		if v.Text = strings.TrimSpace(text); v.Text == "" || !v.Valid() {
			return v, fmt.Errorf("%.40q: expected one line of 1 to %d bytes", text, oracle.MaxText)
		}
		return v, nil
	}
	r, err := number(text, s.decimalComma)
	if err != nil {
		return v, err
	}
	if s.invert {
		if r.Sign() == 0 {
			return v, errors.New("0 cannot be inverted")
		}
		r.Inv(r)
	}
	if s.scale != nil {
		r.Mul(r, s.scale)
	}
	v.Decimals = f.Decimals
	v.Units, err = round(r, f.Decimals)
	return v, err
}
