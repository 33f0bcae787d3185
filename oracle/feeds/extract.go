package feeds

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theory/jsonpath"
	"github.com/theory/jsonpath/spec"
)

// A Content is what the sources of a document have found in it, or the reason why there is no document.
type Content struct {
	Err     error
	Origin  string // the block or the beacon's round that was read
	Receipt Receipt
	Round   time.Time // at which ages are judged; later than Receipt.Asked if the answer is used again
	// Redact, if set, hides the secrets of the request in a text. An answer may repeat them.
	Redact func(string) string

	found []finding // for each of Document.paths; of a beacon, the randomness
	words []byte    // of a chain
	dated time.Time // of the block or the beacon's round
}

// A finding is what a document has at one place.
type finding struct {
	text    string
	literal bool // a number of JSON, whose point is never a separator of thousands
	err     error
}

// Read finds the values of all sources in the body of an answer. It gives up when ctx ends.
func (d *Document) Read(ctx context.Context, body []byte) Content {
	root, err := d.parse(body)
	if err != nil {
		return Content{Err: err}
	}
	found := make([]finding, len(d.paths))
	for i, path := range d.paths {
		if ctx.Err() != nil {
			return Content{Err: fmt.Errorf("the answer could not be fetched and searched within %v", d.Timeout)}
		}
		found[i] = find(path, root)
	}
	return Content{found: found}
}

// find returns the one value at a path.
func find(path *jsonpath.Path, root any) finding {
	found := path.Select(root)
	if len(found) == 0 {
		return finding{err: fmt.Errorf("the answer has nothing at %s; %s", path, deepest(path, root))}
	} else if len(found) > 1 {
		return finding{err: fmt.Errorf("the answer has %d values at %s: expected one", len(found), path)}
	}
	switch v := found[0].(type) {
	case json.Number:
		return finding{text: v.String(), literal: true}
	case string, bool:
		return finding{text: fmt.Sprint(v)}
	}
	return finding{err: fmt.Errorf("%s is %s: expected a number or a text", path, describe(found[0]))}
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
