package webui

import (
	"strings"
	"testing"
)

// Every string of a document stays text, and bars are in proportion within their column.
func TestDocument(t *testing.T) {
	const markup = `"><script>x</script>`
	all := []string{markup}
	d := Document{Title: markup, Sections: []Section{{Title: markup, Text: all, Columns: all, Items: all,
		Rows: [][]Cell{{{Text: markup}, {Text: markup, Code: markup, Amount: 1}, {Amount: 900}}, {{}, {Amount: 4}}}}}}
	var b strings.Builder
	if err := d.Write(&b); err != nil {
		t.Fatal(err)
	}
	for part, want := range map[string]int{"<script": 0, "&lt;script": 10, "width:25.0%": 1, "width:100.0%": 2} {
		if got := strings.Count(b.String(), part); got != want {
			t.Errorf("%s is there %d times, want %d", part, got, want)
		}
	}
}
