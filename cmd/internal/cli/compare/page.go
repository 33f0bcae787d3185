package compare

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"althing/internal/terminal"
	"althing/internal/webui"
)

// page writes the sections to the file that --page names, if it names one.
func (c *Command) page(title string, sections []webui.Section) error {
	return terminal.WriteFile("page", c.Page, (&webui.Document{Title: title, Sections: sections}).Write)
}

// printTable prints the table of a section. With tabwriter.AlignRight, its last column is aligned, too.
func printTable(w io.Writer, s webui.Section, flags uint) {
	t, end := tabwriter.NewWriter(w, 0, 0, 2, ' ', flags), "\n"
	if flags&tabwriter.AlignRight != 0 {
		end = "\t\n"
	}
	fmt.Fprint(t, strings.Join(s.Columns, "\t"), end)
	for _, row := range s.Rows {
		texts := make([]string, len(row))
		for i := range row {
			texts[i] = row[i].Text
		}
		fmt.Fprint(t, strings.Join(texts, "\t"), end)
	}
	t.Flush()
}

func timeCell(d time.Duration) webui.Cell { return webui.Cell{Text: brief(d), Amount: float64(d)} }

func numberCell(x float64, decimals int) webui.Cell {
	return webui.Cell{Text: fmt.Sprintf("%.*f", decimals, x), Amount: x}
}
