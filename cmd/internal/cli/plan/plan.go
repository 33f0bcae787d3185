// Package plan is the command that recommends a protocol. It reads what is
// required from a file or from flags, and shows the plan; package plan makes it.
package plan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"althing/internal/terminal"
	"althing/internal/textfile"
	"althing/plan"
	"althing/plan/emit"
	"althing/plan/prove"
	"althing/plan/report"
)

// Command is "althing plan".
type Command struct {
	File string `arg:"" optional:"" name:"file"`
	requirements
	Schema  string `placeholder:"input|output"`
	Explain bool
	Prove   *bool    `negatable:""`
	Emit    string   `placeholder:"FORM"`
	Image   string   `placeholder:"NAME"`
	Hosts   []string `placeholder:"HOST,…"`
	Page    string   `placeholder:"FILE"`
	Output  string   `short:"o" enum:"text,json,yaml,md" default:"text"`

	proof prove.Options // tests have their own
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"file":    "Requirements in YAML or JSON; - is standard input. Without a file, use the flags.",
		"schema":  "Print the JSON Schema of the input or of the output, and exit.",
		"explain": "Also print how the decision table led to the plan.",
		"prove":   "Test the plan in the simulator under all fault scenarios (default: only on a terminal).",
		"emit":    "Print what starts the cluster instead: serve (command lines), compose or kubernetes.",
		"image":   "Container image of althing, for compose and kubernetes (default " + emit.DefaultImage + ").",
		"hosts":   "Addresses of the nodes, for serve: HOST or HOST:PORT (default n1, n2, …).",
		"page":    "Also write the plan as one HTML page to this file.",
		"output":  "text, json, yaml, or md (Markdown).",
	}
}

// Help has examples.
func (Command) Help() string {
	return `Five nodes in three regions that must survive the loss of any one of them:

  althing plan --problem consensus --nodes 5 --tolerate 2 \
    --consistency linearizable --regions VA,OR,IR --survive-region

The same from a file, whose fields have the names of the flags; --schema=input describes another form,
with sections. Flags override the file:

  problem: consensus
  nodes: 5
  tolerate: 2
  consistency: linearizable
  regions: VA, OR, IR
  survive-region: yes

  althing plan needs.yaml
  althing plan -o json - < needs.yaml

To print the commands or manifests that start the recommended cluster, if "althing serve" supports
its protocol:

  althing plan needs.yaml --emit serve --hosts 10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4,10.0.0.5
  althing plan needs.yaml --emit kubernetes --image registry.example/althing:1.2

On a terminal, or with --prove, the simulator runs the recommended protocol and the runner-up through
every fault scenario, and compares the results with the plan's claims.

If no protocol meets the requirements, it prints all reasons and exits with 2. If a run contradicts
the plan, it exits with 1.`
}

func names[T ~string](words []T) string {
	all := make([]string, len(words))
	for i, w := range words {
		all[i] = string(w)
	}
	return strings.Join(all, ", ")
}

// Run plans.
func (c *Command) Run(to *terminal.Output) error {
	if c.Schema != "" {
		return c.schema(to)
	}
	p, err := c.plan()
	if err != nil {
		return c.refuse(to, err)
	}
	if c.Emit != "" {
		return errors.Join(c.emit(to, p), c.page(p))
	}
	proved := c.prove(to, p)
	if proved != nil && !errors.Is(proved, prove.ErrContradicted) {
		return proved
	}
	return errors.Join(c.show(to, p), c.page(p), proved)
}

func (c *Command) page(p *plan.Plan) error {
	return terminal.WriteFile("page", c.Page, func(w io.Writer) error { return report.Page(w, p) })
}

// prove tests the plan in the simulator: with --prove, or on a terminal without
// --no-prove.
func (c *Command) prove(to *terminal.Output, p *plan.Plan) error {
	wanted := terminal.Interactive(to.Out)
	if c.Prove != nil {
		wanted = *c.Prove
	}
	if !wanted {
		return nil
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	return prove.Prove(ctx, p, c.proof, progress(to.Err))
}

// progress returns what draws a bar on a terminal, and nil where nobody watches.
func progress(w io.Writer) func(done, total int) {
	if !terminal.Interactive(w) {
		return nil
	}
	return func(done, total int) {
		const width = 40
		full := width * done / total
		bar := strings.Repeat("█", full) + strings.Repeat("░", width-full)
		fmt.Fprintf(w, "\rproving %s %d of %d", bar, done, total)
		if done == total {
			fmt.Fprint(w, "\r\033[K") // the line is for what comes next
		}
	}
}

// emit writes what starts the cluster. It depends on nothing but its input, so every
// error is a usage error.
func (c *Command) emit(to *terminal.Output, p *plan.Plan) error {
	for _, note := range p.Unmet() {
		fmt.Fprintln(to.Err, "Warning:", note)
	}
	return terminal.Usage(emit.Write(to.Out, p, c.Emit, emit.Options{Image: c.Image, Hosts: c.Hosts}))
}

func (c *Command) schema(to *terminal.Output) error {
	schemas := map[string][]byte{"input": plan.InputSchema, "output": plan.OutputSchema}
	text, ok := schemas[c.Schema]
	if !ok {
		return terminal.Wrong("schema", c.Schema, "expected input or output")
	}
	_, err := to.Out.Write(text)
	return err
}

// plan reads what is required, from the file first and then from the flags, and
// plans for it.
func (c *Command) plan() (*plan.Plan, error) {
	text, err := c.read()
	if err != nil {
		return nil, err
	}
	flags := c.requirements.flags()
	if c.File != "" && len(bytes.TrimSpace(text)) == 0 && len(flags) == 0 {
		return nil, terminal.Usage(c.explain(fmt.Errorf("%s is empty", c.File)))
	}
	if len(text) == 0 && len(flags) == 0 {
		return nil, terminal.Usage(errors.New("no requirements: name a file, or use at least --problem and --nodes"))
	}
	r, err := plan.ParseOver(text, flags)
	if err != nil {
		return nil, terminal.Usage(c.explain(err))
	}
	p, err := plan.Make(r)
	var refusal *plan.Refusal
	if errors.As(err, &refusal) {
		return nil, terminal.Usage(err)
	}
	return p, err
}

// explain adds a small correct file to what is wrong with the form of one.
func (c *Command) explain(err error) error {
	var refusal *plan.Refusal
	form := !errors.As(err, &refusal) || slices.ContainsFunc(refusal.Broken, func(w plan.Wrong) bool {
		return strings.HasPrefix(w.Rule, "schema")
	})
	if c.File == "" || !form {
		return err
	}
	return fmt.Errorf("%w\nA small file that works (--schema=input describes the others):\n\n    %s", err,
		strings.ReplaceAll(strings.TrimSpace(plan.Example), "\n", "\n    "))
}

// maxFile is above the limit of plan.Parse, which reports files that are too large.
const maxFile = 2 << 20

func (c *Command) read() ([]byte, error) {
	if c.File == "" {
		return nil, nil
	}
	text, err := textfile.ReadFile(c.File, maxFile)
	if err != nil {
		return nil, terminal.Usage(fmt.Errorf("read the requirements: %w", err))
	}
	return textfile.YAML(text), nil
}

// refuse prints the reasons for a refusal as JSON, with --output=json.
func (c *Command) refuse(to *terminal.Output, err error) error {
	var refusal *plan.Refusal
	if c.Output == "json" && errors.As(err, &refusal) {
		return errors.Join(err, to.JSON(refusal))
	}
	return err
}

func (c *Command) show(to *terminal.Output, p *plan.Plan) (err error) {
	switch c.Output {
	case "json":
		err = to.JSON(p)
	case "yaml":
		err = asYAML(to.Out, p)
	case "md":
		err = report.Markdown(to.Out, p)
	default:
		err = report.Text(to.Out, p)
	}
	if c.Explain && err == nil {
		w := to.Out
		if c.Output == "json" || c.Output == "yaml" {
			w = to.Err // or it would be no document
		}
		fmt.Fprintln(w, "\nPath through the decision table")
		for _, step := range p.Path {
			fmt.Fprintln(w, "  "+step)
		}
	}
	return err
}

// asYAML writes the same as JSON, with the names and in the order of JSON.
func asYAML(w io.Writer, p *plan.Plan) error {
	var b bytes.Buffer
	if err := (&terminal.Output{Out: &b}).JSON(p); err != nil {
		return err
	}
	text, err := yaml.JSONToYAML(b.Bytes())
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return err
}
