// Package check implements "althing check history", which checks recorded histories against a consistency model.
package check

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"althing/history"
	"althing/history/format"
	"althing/history/judge"
	"althing/internal/terminal"
	"althing/internal/textfile"
)

// Command is "althing check history".
type Command struct {
	Files []string `arg:"" name:"file" placeholder:"FILE"`

	Model       string        `default:"register" placeholder:"MODEL"`
	Consistency string        `placeholder:"GUARANTEE"`
	Format      string        `default:"auto" placeholder:"FORMAT"`
	Timeout     time.Duration `default:"1m"`
	Order       string        `placeholder:"FILE"`
	Certificate string        `placeholder:"FILE"`
	Page        string        `placeholder:"FILE"`
}

// FlagHelp implements terminal.FlagHelper.
func (Command) FlagHelp() map[string]string {
	return map[string]string{
		"file": "Recorded histories, each checked separately; - is standard input.",
		"model": "Type of the objects: register, cas, kv, queue, set, lock, counter, bank, fenced-lock; or of the " +
			"transactions: list-append, rw-register.",
		"consistency": "Consistency model to check: linearizable (the default); for a register or kv also " +
			"sequential, causal, causal-convergence, causal-memory, pram, read-your-writes, monotonic-reads, " +
			"monotonic-writes, writes-follow-reads or convergence; for transactions read-committed, " +
			"monotonic-atomic-view, read-atomic, causal, repeatable-read, snapshot-isolation, serializable or " +
			"strict-serializable; for a counter bounded; for a bank conservation or no-overdraft; for a " +
			"fenced-lock fencing; for a set, counter, bank or list-append also durable.",
		"format": "Format of the files: json, edn, log (of Jepsen, or its history.txt), itf; for transactions also " +
			"plume, awdit; auto: detected from the first lines.",
		"timeout": "Time limit for each object; beyond it the verdict is unknown.",
		"order":   "Write an order of the operations that explains the history to a file; only with one history.",
		"certificate": "Write the proof of the verdict to a file, as JSON lines; only with one history. It is " +
			"verified in any case.",
		"page": "Draw the history, with its order or its violation, as an HTML file; only with one history.",
	}
}

// SampleHistory is the example in the help. It violates linearizability: 1 was overwritten before it was read.
const SampleHistory = `{"process": 0, "type": "invoke", "f": "write", "key": "x", "value": 1}
{"process": 0, "type": "ok",     "f": "write", "key": "x", "value": 1}
{"process": 0, "type": "invoke", "f": "write", "key": "x", "value": 2}
{"process": 0, "type": "ok",     "f": "write", "key": "x", "value": 2}
{"process": 1, "type": "invoke", "f": "read",  "key": "x"}
{"process": 1, "type": "ok",     "f": "read",  "key": "x", "value": 1}
`

// Help describes the format of a history.
func (Command) Help() string {
	return `A history has a line for each call of a client, and one for its outcome: ok; fail, if it did not take place;
or info, if nobody knows. Times are optional ("time", in nanoseconds). Here a read returns an old value:

` + "  " + strings.ReplaceAll(strings.TrimSpace(SampleHistory), "\n", "\n  ") + `

  althing check --model kv history.jsonl
  althing check --model kv --consistency sequential history.jsonl

A transaction is a list of actions, in JSON or as in Jepsen's EDN:

  {:process 0, :type :ok, :f :txn, :value [[:append x 1] [:r y [2 3]]]}

  althing check --model list-append --consistency serializable history.edn

It exits with 0 if the guarantee holds, 1 if it is violated, 2 if the history cannot be read, and 3 if there is no
verdict, for example because the search did not finish.`
}

// Run checks each file, and exits with the worst verdict.
func (c *Command) Run(to *terminal.Output) error {
	if err := c.validate(); err != nil {
		return err
	}
	worst, why := history.OK, "the reason is printed above"
	for _, file := range c.Files {
		j := judge.New(c.Model)
		clients, err := c.read(file, j.Add)
		if err != nil {
			return terminal.Ending(fmt.Errorf("%s: %w", file, err), terminal.ExitUsage)
		}
		began := time.Now()
		v := j.Judge(c.Consistency, c.Timeout)
		took := time.Since(began)
		if v.Verdict == history.Unknown && took >= c.Timeout {
			why = "the search did not finish; try a longer --timeout"
		}
		if len(v.Reasons) > 0 && len(clients) > 0 {
			v.Reasons = append(v.Reasons, legend(clients))
		}
		c.print(to, file, &v, took)
		if err := c.writeFiles(file, &v, clients); err != nil {
			return err
		}
		if v.Verdict == history.Illegal || worst == history.OK {
			worst = v.Verdict
		}
	}
	switch worst {
	case history.OK:
		return nil
	case history.Illegal:
		return errors.New("the history violates the guarantee")
	}
	return terminal.Ending(errors.New("no verdict: "+why), terminal.ExitUnknown)
}

func (c *Command) validate() error {
	guarantees, formats := judge.Promises(c.Model), []string{}
	for _, f := range format.Formats {
		formats = append(formats, string(f))
	}
	if c.Consistency == "" {
		c.Consistency = judge.Default(c.Model)
	}
	switch {
	case guarantees == nil:
		return terminal.Wrong("model", c.Model, "expected one of %s", strings.Join(judge.Models(), ", "))
	case !slices.Contains(guarantees, c.Consistency):
		return terminal.Wrong("consistency", c.Consistency, "expected one of these for model %s: %s", c.Model,
			strings.Join(guarantees, ", "))
	case !slices.Contains(formats, c.Format):
		return terminal.Wrong("format", c.Format, "expected one of %s", strings.Join(formats, ", "))
	case c.Timeout <= 0:
		return terminal.Wrong("timeout", c.Timeout, "expected more than 0")
	case c.Order != "" && len(c.Files) > 1:
		return terminal.Wrong("order", c.Order, "works only with one file")
	case c.Certificate != "" && len(c.Files) > 1:
		return terminal.Wrong("certificate", c.Certificate, "works only with one file")
	case c.Page != "" && len(c.Files) > 1:
		return terminal.Wrong("page", c.Page, "works only with one file")
	}
	return nil
}

// read passes the events of a file to add; - is standard input. It returns the names of the clients, if they have any.
func (c *Command) read(file string, add func(*history.Event) error) (clients []string, err error) {
	var from io.Reader = os.Stdin
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		from = f
	}
	w := eventCounter{add: add, open: map[int]bool{}}
	if err := format.Read(textfile.NewLenient(from), format.Format(c.Format), w.record); err != nil {
		return nil, err
	}
	return w.names, w.validate()
}

// print prints a verdict and its reasons.
func (c *Command) print(to *terminal.Output, file string, v *judge.Verdict, took time.Duration) {
	word := map[history.Verdict]string{history.OK: "holds", history.Illegal: "VIOLATED",
		history.Unknown: "unknown"}[v.Verdict]
	fmt.Fprintf(to.Out, "%s: %s: %s (%s, %v)\n", file, c.Consistency, word, v.How, took.Round(time.Millisecond))
	for _, line := range v.Reasons {
		fmt.Fprintln(to.Out, "  "+line)
	}
	switch {
	case v.Verdict == history.Unknown:
	case v.Direct && c.Certificate != "":
		fmt.Fprintln(to.Out, "  certificate: none is written, because this invariant is evaluated directly")
	case v.Direct:
	case v.Proof == nil && c.Certificate != "":
		fmt.Fprintf(to.Out, "  certificate: verified and written to %s\n", c.Certificate)
	case v.Proof == nil && v.Verdict == history.OK:
		fmt.Fprintln(to.Out, "  certificate: verified (--certificate writes it to a file)")
	case v.Proof == nil:
		fmt.Fprintln(to.Out, "  certificate: verified")
	default:
		fmt.Fprintf(to.Out, "  certificate: not verified: %v\n", v.Proof)
	}
}

// writeFiles writes the order, the certificate and the page to the files that the flags name.
func (c *Command) writeFiles(file string, v *judge.Verdict, clients []string) error {
	if c.Order != "" && v.Order != nil {
		if err := os.WriteFile(c.Order, []byte(strings.Join(v.Order(), "\n")+"\n"), 0o644); err != nil {
			return terminal.Wrong("order", c.Order, "%v", err)
		}
	}
	if c.Certificate != "" && v.Certificate != nil {
		if err := create("certificate", c.Certificate, v.Certificate); err != nil {
			return err
		}
	}
	if c.Page == "" {
		return nil
	}
	p := v.Page()
	p.Title, p.Clients = file+": "+c.Consistency, clients
	return create("page", c.Page, p.Write)
}

// create writes the file that a flag names.
func create(flag, path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err == nil {
		err = errors.Join(write(f), f.Close())
	}
	if err != nil {
		return terminal.Wrong(flag, path, "%v", err)
	}
	return nil
}
