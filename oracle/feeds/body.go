package feeds

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"althing/internal/textfile"
)

// A source must not be able to keep an operator busy, or fill its memory. All tickers of a large exchange are a third
// of maxValues.
const (
	maxValues = 200_000 // in a document of JSON, or cells in a table
	maxDepth  = 32
)

var errTooComplex = fmt.Errorf("the answer has more than %d values or %d levels: ask the source for less", maxValues,
	maxDepth)

// parse returns a body as encoding/json decodes it, with json.Number. A table becomes a list with an object for each
// row.
func (d *Document) parse(body []byte) (any, error) {
	text, err := io.ReadAll(textfile.NewReader(bytes.NewReader(body)))
	switch start := bytes.TrimSpace(text); {
	case err != nil:
		return nil, err
	case len(start) == 0:
		return nil, errors.New("the answer is empty")
	case start[0] == '<':
		return nil, errors.New("the answer is HTML or XML: expected JSON or CSV")
	case d.CSV:
		return readCSV(text, d.columns())
	case !modest(text):
		return nil, errTooComplex
	}
	return readJSON(text)
}

// modest reports whether a text of JSON is within the limits.
func modest(text []byte) bool {
	values, depth, quoted := 0, 0, false
	for i := 0; i < len(text) && depth <= maxDepth; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == ',':
			values++
		case c == '[' || c == '{':
			values, depth = values+1, depth+1
		case c == ']' || c == '}':
			depth--
		}
	}
	return values <= maxValues && depth <= maxDepth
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

// readCSV skips titles, comments and empty rows. wanted has the columns by which the header is known.
func readCSV(text []byte, wanted []string) (any, error) {
	title := titleBytes(text, wanted)
	// Empty lines take the title's place, so that errors have the right line.
	text = append(bytes.Repeat([]byte("\n"), bytes.Count(text[:title], []byte("\n"))), text[title:]...)
	r := csv.NewReader(bytes.NewReader(text))
	r.Comma, r.Comment, r.FieldsPerRecord = delimiter(text), '#', -1
	r.TrimLeadingSpace = r.Comma != '\t'
	if bytes.Count(text, []byte{byte(r.Comma)})+bytes.Count(text, []byte("\n")) > maxValues {
		return nil, errTooComplex
	}
	var names [][]string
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
			names = spellings(cells, wanted)
		case len(cells) != len(names):
			return nil, fmt.Errorf("line %d of the table has %d columns, and its header has %d", line, len(cells),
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

func object(names [][]string, cells []string) map[string]any {
	row := make(map[string]any, len(names))
	for i, keys := range names {
		for _, name := range keys {
			if _, twice := row[name]; twice {
				row[name] = ambiguous{}
			} else {
				row[name] = cells[i]
			}
		}
	}
	return row
}
