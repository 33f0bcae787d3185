// Package page draws a history as a self-contained HTML file: a row for each client, a bar
// for each operation from its call to its response, and the faults on the same time axis.
// If an order explains the history, each operation has a point where it may have taken
// effect, and the points follow that order. If none does, the operations that cannot be
// explained are highlighted.
//
// The axis has one step for each call, response and fault, in their order, so that short
// operations stay readable next to long ones; times stand below it, and the exact ones in the
// tooltips. If a guarantee is violated, only the affected object is shown, with all
// operations that cannot be explained in view. A page shows at most MaxBars operations, around
// the important ones, and says what it leaves out. So its size stays below a few hundred
// kilobytes, however long the history is.
package page

import (
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"strings"
	"time"

	"althing/history"
	"althing/internal/webui"
)

// MaxBars is the most that one page shows.
const MaxBars = 1000

// A Bar is one operation of one client.
type Bar struct {
	Client int
	Call   time.Duration
	Return time.Duration // not before Call; meaningless while Open
	Open   bool          // no response came
	Reads  bool          // it changes nothing
	Object string        // that it is on; "" if on several
	Label  string        // in few letters
	Text   string        // in full
}

// A Page is a history and what was found out about it. Bars are told by their
// index.
type Page struct {
	Title   string
	Verdict history.Verdict
	Why     []string // line by line
	Bars    []Bar
	Order   []int32 // explains the history: of all that took effect; nil if there is none
	Core    []int32 // what cannot be explained
	Marks   []history.Mark
	Counted bool     // the history has no times: they are numbers of events
	Clients []string // the names of the clients, if they have any
}

// Ops makes bars of operations.
func Ops(ops []history.Op) []Bar {
	bars := make([]Bar, len(ops))
	for i := range ops {
		o := &ops[i]
		label := strings.TrimSpace(o.Kind.String() + " " + shorter(o.Key))
		switch o.Kind {
		case history.Get, history.Dequeue, history.Members:
			if !o.Open && !o.Blind {
				label += " " + brief(o.Result)
			}
		case history.CAS:
			label += " " + brief(o.Old) + "→" + brief(o.Arg)
		case history.Acquire, history.Release:
		default:
			label += " " + brief(o.Arg)
		}
		if (o.Kind == history.CAS || o.Kind == history.Acquire || o.Kind == history.Release) && o.Result == "0" &&
			!o.Open && !o.Blind {
			label += " refused"
		}
		reads := o.Kind == history.Get || o.Kind == history.Contains || o.Kind == history.Members
		bars[i] = Bar{Client: o.Client, Call: o.Call, Return: o.Return, Open: o.Open, Reads: reads, Object: o.Key,
			Label: label, Text: o.String()}
	}
	return bars
}

// brief is a value in few letters.
func brief(v string) string {
	v = strings.TrimSuffix(strings.ReplaceAll(v, "\x00", " "), " ") // the items of a set
	if v == "" {
		return "∅"
	}
	return shorter(v)
}

// shorter is a text in few letters.
func shorter(v string) string {
	const most = 12
	if r := []rune(v); len(r) > most {
		v = string(r[:most-1]) + "…"
	}
	return v
}

//go:embed page.html
var text string

var tmpl = template.Must(template.New("page").Funcs(template.FuncMap{"style": webui.Style}).Parse(text))

// Write writes the page. Its error is w's.
func (p *Page) Write(w io.Writer) error {
	if err := tmpl.Execute(w, p.draw()); err != nil {
		return fmt.Errorf("write the page: %w", err)
	}
	return nil
}
