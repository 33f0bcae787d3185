package manual

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"
)

// Reference returns every command and flag as a Markdown page.
func Reference(app *kong.Application, form kong.HelpValueFormatter) []byte {
	var b bytes.Buffer
	b.WriteString("# Command line\n\nThis page is generated from the command tree, like `althing help COMMAND` and " +
		"`althing man`.\nTo update it: `go test ./cmd/althing -run TestReference -update`.\n\n" +
		"| task | commands |\n|---|---|\n")
	for _, t := range tasks(app) {
		var links []string
		for _, n := range t.commands {
			links = append(links, fmt.Sprintf("[%s](#%s-%[1]s)", n.Name, app.Name))
		}
		fmt.Fprintf(&b, "| %s | %s |\n", t.title, strings.Join(links, ", "))
	}
	b.WriteString("\n| exit code | meaning |\n|---|---|\n")
	for _, e := range exits {
		fmt.Fprintf(&b, "| %d | %s |\n", e.code, e.when)
	}
	for _, t := range tasks(app) {
		for _, n := range t.commands {
			describe(&b, n, form)
		}
	}
	return b.Bytes()
}

// describe appends the section of a command, and those of its subcommands.
func describe(b *bytes.Buffer, n *kong.Node, form kong.HelpValueFormatter) {
	name := path(n)
	fmt.Fprintf(b, "\n%s althing %s\n\n%s\n", strings.Repeat("#", 2+strings.Count(name, " ")), name, cell(n.Help))
	if n.Leaf() {
		fmt.Fprintf(b, "\n    althing %s\n", n.Summary())
	}
	if n.Detail != "" {
		fmt.Fprintf(b, "\n```text\n%s\n```\n", wrap(n.Detail))
	}
	var rows, hidden []string
	for _, p := range n.Positional {
		rows = append(rows, fmt.Sprintf("| `%s` | %s |\n", p.Summary(), cell(p.Help)))
	}
	for _, f := range n.Flags {
		if f.Hidden {
			hidden = append(hidden, "`--"+f.Name+"`")
			continue
		}
		forms := "`" + strings.ReplaceAll(strings.ReplaceAll(f.String(), `"`, ""), "|", `\|`) + "`"
		rows = append(rows, fmt.Sprintf("| %s | %s |\n", forms, cell(form(f.Value))))
	}
	if len(rows) > 0 {
		b.WriteString("\n| argument or flag | meaning |\n|---|---|\n" + strings.Join(rows, ""))
	}
	if len(hidden) > 0 {
		fmt.Fprintf(b, "\n%s\n", wrap("Also accepted, but left out of the help: "+strings.Join(hidden, ", ")+"."))
	}
	for _, c := range n.Children {
		if !c.Hidden {
			describe(b, c, form)
		}
	}
}

// cell returns plain text as one line of a Markdown table.
func cell(text string) string {
	return strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`, "\n", " ").Replace(text)
}

// pageColumns is the width beyond which wrap breaks a line.
const pageColumns = 120

// wrap breaks long lines at spaces.
func wrap(text string) string {
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		for len(line) > pageColumns {
			i := strings.LastIndexByte(line[:pageColumns], ' ')
			if i <= 0 {
				break
			}
			lines, line = append(lines, line[:i]), line[i+1:]
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}
