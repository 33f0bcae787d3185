package sim

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"reflect"
	"runtime"
	"strings"
	"unicode/utf8"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/process"
	"althing/trace"
	"althing/trace/diagram"
	"althing/trace/itf"
	"althing/trace/replay"
	"althing/trace/shiviz"
)

// TraceCommands are the subcommands of "althing trace".
type TraceCommands struct {
	Text     textCommand     `cmd:"" help:"Draw a trace as plain text."`
	Mermaid  mermaidCommand  `cmd:"" help:"Convert a trace to a Mermaid sequence diagram."`
	Plantuml plantumlCommand `cmd:"" help:"Convert a trace to a PlantUML sequence diagram."`
	Shiviz   shivizCommand   `cmd:"" help:"Convert a trace to a ShiViz log."`
	Check    checkShiviz     `cmd:"" help:"Check a ShiViz log, and print the errors of each line."`
	Itf      itfCommand      `cmd:"" help:"Convert a trace to a sequence of states in ITF, the format of Apalache."`
	Go       goCommand       `cmd:"" help:"Convert a trace to a Go test that replays it."`
	Follow   followCommand   `cmd:"" help:"Check whether the TLA+ specification of its protocol allows a run."`
}

// diagramFlags are the arguments that all diagrams share.
type diagramFlags struct {
	File string `arg:"" help:"A trace, as written by althing sim --trace."`
	From uint64 `placeholder:"SEQ" help:"Number of the first event to draw (default 1)."`
	To   uint64 `placeholder:"SEQ" help:"Number of the last event to draw (default: the last event)."`
}

type textCommand struct{ diagramFlags }

// Run draws it.
func (c *textCommand) Run(to *terminal.Output) error { return c.draw(to, diagram.Text) }

type mermaidCommand struct{ diagramFlags }

// Run prints the diagram, and warns if it is too large for Mermaid.
func (m *mermaidCommand) Run(to *terminal.Output) error {
	c := &countingWriter{to: to.Out}
	err := m.draw(&terminal.Output{Out: c, Err: to.Err}, diagram.Mermaid)
	if err == nil && c.characters > diagram.MaxMermaid {
		fmt.Fprintf(to.Err, "The diagram has %d characters, and Mermaid draws %d. Select a part with --from and --to, "+
			`or configure Mermaid with {"maxTextSize": %d}: mmdc --configFile, or mermaid.initialize in a page.`+"\n",
			c.characters, diagram.MaxMermaid, c.characters+1)
	}
	return err
}

// A countingWriter counts the characters that are written.
type countingWriter struct {
	to         io.Writer
	characters int
}

// Write passes them on.
func (c *countingWriter) Write(p []byte) (int, error) {
	c.characters += utf8.RuneCount(p)
	return c.to.Write(p)
}

type plantumlCommand struct{ diagramFlags }

// Run draws it.
func (p *plantumlCommand) Run(to *terminal.Output) error { return p.draw(to, diagram.PlantUML) }

func (d *diagramFlags) draw(to *terminal.Output, l diagram.Language) error {
	return readTrace(d.File, func(t *trace.Reader) error {
		return diagram.Write(to.Out, t, diagram.Window{From: d.From, To: d.To}, l)
	})
}

// readTrace opens a trace and calls use with it.
func readTrace(file string, use func(*trace.Reader) error) error {
	f, err := os.Open(file)
	if err != nil {
		return terminal.Usage(fmt.Errorf("open the trace: %w", err))
	}
	defer f.Close()
	t, err := trace.NewReader(textfile.NewReader(f))
	if err != nil {
		return terminal.Usage(fmt.Errorf("%s: %w", file, err))
	}
	if err := use(t); err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

type shivizCommand struct {
	File string `arg:"" help:"A trace, as written by althing sim --trace."`
}

// Run exports the trace.
func (s *shivizCommand) Run(to *terminal.Output) error {
	return readTrace(s.File, func(t *trace.Reader) error { return shiviz.Export(to.Out, t) })
}

type checkShiviz struct {
	File       string `arg:""`
	Expression string `placeholder:"REGEXP"`
	Between    string `placeholder:"REGEXP"`
}

// FlagHelp implements terminal.FlagHelper.
func (checkShiviz) FlagHelp() map[string]string {
	return map[string]string{
		"file": "A ShiViz log.",
		"expression": "Regular expression that parses an entry, with the groups host, clock and event (default: the " +
			"first line of the log, or ShiViz's default).",
		"between": "Regular expression for the lines between two executions (default: the second line of the log).",
	}
}

// Run prints the problems, and returns an error if there are any.
func (c *checkShiviz) Run(to *terminal.Output) error {
	f, err := os.Open(c.File)
	if err != nil {
		return terminal.Usage(fmt.Errorf("open the log: %w", err))
	}
	defer f.Close()
	report, err := shiviz.Form{Entry: c.Expression, Delimiter: c.Between}.Check(textfile.NewLenient(f))
	if err != nil {
		return terminal.Usage(fmt.Errorf("%s: %w", c.File, err))
	}
	for _, p := range report.Problems {
		fmt.Fprintf(to.Out, "%s:%d: %s\n", c.File, p.Line, p.Text)
	}
	if len(report.Problems) > 0 {
		return fmt.Errorf("%d problems in %s", len(report.Problems), c.File)
	}
	fmt.Fprintf(to.Out, "no problems: every vector clock agrees with the events before it (%d events)\n",
		report.Entries)
	return nil
}

type itfCommand struct {
	File string `arg:"" help:"A trace, as written by althing sim --trace."`
}

// Run exports the trace.
func (c *itfCommand) Run(to *terminal.Output) error {
	return readTrace(c.File, func(t *trace.Reader) error { return itf.Write(to.Out, t) })
}

type goCommand struct {
	File    string `arg:"" help:"A trace, as written by althing sim --short or explore --trace."`
	Package string `placeholder:"NAME" help:"Package of the test (default: the protocol's, with _test appended)."`
	Name    string `default:"Replay" placeholder:"NAME" help:"Name of the test, without the prefix Test."`
	Expect  string `default:"kept" enum:"kept,violated"`
}

// FlagHelp implements terminal.FlagHelper.
func (goCommand) FlagHelp() map[string]string {
	return map[string]string{
		"expect": "kept: the test passes if no guarantee is violated; violated: it passes as long as the trace " +
			"still shows its violation.",
	}
}

// Run writes the test.
func (c *goCommand) Run(to *terminal.Output) error {
	t, p, err := loadTrace(c.File)
	if err != nil {
		return err
	}
	g := replay.GoTest{Package: c.Package, Name: c.Name, Still: c.Expect == "violated"}
	if v := t.Violation(); v != nil {
		g.Broken = v.Name
	}
	if g.Still && g.Broken == "" {
		return terminal.Wrong("expect", c.Expect, "expected with a trace that ends in a violation")
	}
	if g.Package == "" {
		g.Package = packageOf(p) + "_test"
	}
	err = g.Write(to.Out, t)
	if errors.Is(err, replay.ErrLong) || errors.Is(err, replay.ErrWorld) {
		return terminal.Usage(fmt.Errorf("%s: %w", c.File, err))
	}
	return err
}

// packageOf returns the name of the package that defines a protocol, from the name of its constructor.
func packageOf(p process.Protocol) string {
	name := path.Base(runtime.FuncForPC(reflect.ValueOf(p.New).Pointer()).Name())
	name, _, _ = strings.Cut(name, ".")
	return name
}
