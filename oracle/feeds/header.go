package feeds

import (
	"bytes"
	"encoding/csv"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The header of a table is looked for in its first lines and bytes.
const (
	maxTitleLines = 50
	maxTitleBytes = 64 << 10
)

// member matches a name in the normal form of a JSONPath.
var member = regexp.MustCompile(`\[("(?:[^"\\]|\\.)*")\]`)

// columns returns the names that the document's paths use.
func (d *Document) columns() (names []string) {
	for _, path := range d.paths {
		for _, m := range member.FindAllStringSubmatch(path.String(), -1) {
			if name, err := strconv.Unquote(m[1]); err == nil {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// titleBytes returns the length of what precedes a table's header: the first line with the most of the wanted columns.
// A line with a single cell loses a tie, for a title may be the name of a column.
func titleBytes(text []byte, wanted []string) (length int) {
	best, offset, lines := 0, 0, 0
	for line := range bytes.Lines(text[:min(len(text), maxTitleBytes)]) {
		r := csv.NewReader(bytes.NewReader(line))
		r.Comma, r.Comment, r.LazyQuotes = delimiter(line), '#', true
		r.TrimLeadingSpace = r.Comma != '\t'
		cells, _ := r.Read() // a line that is not CSV is no header
		cells = slices.DeleteFunc(cells, func(cell string) bool { return strings.TrimSpace(cell) == "" })
		score := 0
		for _, name := range wanted {
			named := func(cell string) bool { return strings.EqualFold(strings.TrimSpace(cell), name) }
			if slices.ContainsFunc(cells, named) {
				score += 2
			}
		}
		if score > 0 && len(cells) > 1 {
			score++
		}
		if score > best {
			best, length = score, offset
		}
		if offset, lines = offset+len(line), lines+1; lines == maxTitleLines {
			break
		}
	}
	return length
}

// spellings returns the keys of each column in a row's object. A column takes the spelling of the paths that name it in
// another letter case, unless the header has exactly that spelling too.
func spellings(header, wanted []string) [][]string {
	keys := make([][]string, len(header))
	for _, name := range wanted {
		exact := slices.Contains(header, name)
		for i, column := range header {
			if column == name || !exact && strings.EqualFold(column, name) {
				keys[i] = append(keys[i], name)
			}
		}
	}
	for i := range keys {
		if keys[i] == nil {
			keys[i] = header[i : i+1]
		}
	}
	return keys
}
