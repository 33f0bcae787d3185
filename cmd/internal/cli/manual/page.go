package manual

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"althing/internal/terminal"
)

// exits has the meaning of each exit code.
var exits = []struct {
	code int
	when string
}{
	{terminal.ExitOK, "Success."},
	{terminal.ExitBad, "A bad result: a member failed, a simulation found a violation, or requests failed."},
	{terminal.ExitUsage, "A wrong command line, or wrong input."},
	{terminal.ExitUnknown, "A check ended without a verdict."},
}

// page returns the manual page, in the language of man(7).
func page(app *kong.Application, version string, form kong.HelpValueFormatter) []byte {
	var b bytes.Buffer
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line(`'\" -*- coding: UTF-8 -*-`)
	line(`.TH %s 1 "" "%s %s" "User Commands"`, strings.ToUpper(app.Name), app.Name, escape(version))
	line(".nh\n.ad l") // a flag that is broken apart cannot be copied
	line(".SH NAME\n%s \\- run, simulate and check consensus protocols", app.Name)
	line(".SH SYNOPSIS\n.B %s\n.I command\n.RI [ flags ]", app.Name)
	line(".SH DESCRIPTION\n%s", escape(app.Help))
	line(".SH COMMANDS")
	for _, n := range app.Leaves(true) {
		line(".SS \"%s\"\n%s", escape(app.Name+" "+n.Summary()), escape(n.Help))
		if n.Detail != "" {
			line(".PP\n.EX\n%s\n.EE", escape(n.Detail))
		}
		for _, p := range n.Positional {
			line(".TP\n.I %s\n%s", escape(p.Name), escape(p.Help))
		}
		for _, f := range n.Flags {
			if !f.Hidden && f.Name != "help" {
				line(".TP\n.B \"%s\"\n%s", escape(strings.ReplaceAll(f.String(), `"`, "")),
					escape(form(f.Value)))
			}
		}
	}
	line(".SH EXIT STATUS")
	for _, e := range exits {
		line(".TP\n.B %d\n%s", e.code, escape(e.when))
	}
	line(".SH SEE ALSO\n.BR etcdctl (1)")
	return b.Bytes()
}

// escape returns text whose characters mean nothing to troff.
func escape(text string) string {
	lines := strings.Split(strings.NewReplacer(`\`, `\e`, "-", `\-`, `"`, `\(dq`).Replace(text), "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, ".") || strings.HasPrefix(l, "'") {
			lines[i] = `\&` + l
		}
	}
	return strings.Join(lines, "\n")
}
