package webui

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
)

//go:embed static/style.css
var style string

// Style returns the style sheet of all pages, for a page that is a single file.
func Style() template.CSS { return template.CSS(style) }

// A Document is a report as one HTML file, without scripts. All of its strings are shown as text.
type Document struct {
	Title    string
	Sections []Section
}

// A Section is one card of a Document. Its parts appear in the order of the fields; empty ones are left out.
type Section struct {
	Title   string
	Half    bool // another such section may stand beside it
	Text    []string
	Columns []string // the head of the table
	Rows    [][]Cell // the first cell names its row
	Items   []string
}

// A Cell is one of a table.
type Cell struct {
	Text   string
	Code   string  // a command, below the text
	Amount float64 // above 0: it is drawn as a bar, in proportion to the largest of its column
	Bad    bool
}

// Cells returns a row of plain texts.
func Cells(texts ...string) []Cell {
	row := make([]Cell, len(texts))
	for i, text := range texts {
		row[i].Text = text
	}
	return row
}

// barPercent returns the length of the bar for an amount in a column.
func barPercent(rows [][]Cell, column int, amount float64) string {
	most := amount
	for _, row := range rows {
		if column < len(row) {
			most = max(most, row[column].Amount)
		}
	}
	return fmt.Sprintf("%.1f", 100*amount/most)
}

//go:embed document.html
var documentText string

var document = template.Must(template.New("document").
	Funcs(template.FuncMap{"style": Style, "bar": barPercent}).Parse(documentText))

// Write writes the file.
func (d *Document) Write(w io.Writer) error {
	if err := document.Execute(w, d); err != nil {
		return fmt.Errorf("write the page: %w", err)
	}
	return nil
}
