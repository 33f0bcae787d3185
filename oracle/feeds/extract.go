package feeds

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/theory/jsonpath"
	"github.com/theory/jsonpath/spec"

	"althing/internal/textfile"
	"althing/oracle"
)

// A Content is a fetched document, or the reason why there is none.
type Content struct {
	Err  error
	root any // as encoding/json decodes it, with json.Number
}

// Read parses the body of an answer. A table in CSV becomes a list with one object for each row.
func (d *Document) Read(body []byte) (c Content) {
	text, err := io.ReadAll(textfile.NewReader(bytes.NewReader(body)))
	switch start := bytes.TrimSpace(text); {
	case err != nil:
		c.Err = err
	case len(start) == 0:
		c.Err = errors.New("the answer is empty")
	case start[0] == '<':
		c.Err = errors.New("the answer is HTML or XML: expected JSON or CSV")
	case d.CSV:
		c.root, c.Err = readCSV(text)
	default:
		c.root, c.Err = readJSON(text)
	}
	return c
}

func readJSON(text []byte) (root any, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if err = d.Decode(&root); err == nil && len(bytes.TrimSpace(text[d.InputOffset():])) > 0 {
		err = errors.New("more follows the first value")
	}
	if err != nil {
		return nil, fmt.Errorf("the answer is not JSON (%w); a table needs format: csv", err)
	}
	return root, nil
}

// readCSV takes the first row for the names of the columns. It skips comments and empty rows.
func readCSV(text []byte) (any, error) {
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma, r.Comment, r.FieldsPerRecord = delimiter(text), '#', -1
	r.TrimLeadingSpace = r.Comma != '\t'
	var names []string
	rows := []any{}
	for {
		cells, err := r.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		} else if err != nil {
			return nil, fmt.Errorf("the answer is not CSV: %w", err)
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		switch line, _ := r.FieldPos(0); {
		case slices.Max(cells) == "", names == nil && strings.HasPrefix(cells[0], "sep="):
		case names == nil:
			names = cells
		case len(cells) != len(names):
			return nil, fmt.Errorf("line %d of the table has %d columns, and its first row has %d", line, len(cells),
				len(names))
		default:
			rows = append(rows, object(names, cells))
		}
	}
}

// delimiter returns the one that the first row has most often.
func delimiter(text []byte) rune {
	for line := range bytes.Lines(text) {
		if len(bytes.TrimSpace(line)) > 0 && line[0] != '#' {
			return slices.MaxFunc([]rune(";\t,|"), func(a, b rune) int {
				return bytes.Count(line, []byte{byte(a)}) - bytes.Count(line, []byte{byte(b)})
			})
		}
	}
	return ','
}

// ambiguous stands for the cells of several columns with one name.
type ambiguous struct{}

func object(names, cells []string) map[string]any {
	row := make(map[string]any, len(names))
	for i, name := range names {
		if _, twice := row[name]; twice {
			row[name] = ambiguous{}
		} else {
			row[name] = cells[i]
		}
	}
	return row
}

// find returns the one value at the source's path.
func (s *Source) find(c Content) (string, error) {
	if c.Err != nil {
		return "", c.Err
	}
	found := s.path.Select(c.root)
	if len(found) == 0 {
		return "", fmt.Errorf("the answer has nothing at %s; %s", s.path, s.nearest(c.root))
	} else if len(found) > 1 {
		return "", fmt.Errorf("the answer has %d values at %s: expected one", len(found), s.path)
	}
	switch v := found[0].(type) {
	case string, json.Number, bool:
		return fmt.Sprint(v), nil
	}
	return "", fmt.Errorf("%s is %s: expected a number or a text", s.path, describe(found[0]))
}

// nearest describes the deepest place on the path that the document has.
func (s *Source) nearest(root any) string {
	segments := s.path.Query().Segments()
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
