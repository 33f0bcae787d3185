package oracle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"althing/internal/terminal"
	"althing/oracle/feeds"
	"althing/server/oraclenode/client"
	"althing/server/oraclenode/fetch"
)

type testCommand struct {
	File string `arg:"" optional:""`
	outputFlag
}

// FlagHelp implements terminal.FlagHelper.
func (testCommand) FlagHelp() map[string]string {
	return map[string]string{
		"file": "Configuration of the network (default: feeds.yaml, or else oracle-data/feeds.yaml). It needs no " +
			"operators.",
	}
}

// tested is what the command found, as JSON has it.
type tested struct {
	Documents []testedDocument `json:"documents"`
	Feeds     []testedFeed     `json:"feeds"`
}

type testedDocument struct {
	URL          string `json:"url"`
	Reads        string `json:"reads,omitempty"`  // the call or the balance
	Origin       string `json:"origin,omitempty"` // the block or the beacon's round
	Status       int    `json:"status,omitempty"`
	Bytes        int    `json:"bytes"`
	Milliseconds int64  `json:"milliseconds"`
	Excerpt      string `json:"excerpt,omitempty"`
	Error        string `json:"error,omitempty"`
}

type testedFeed struct {
	Name      string          `json:"name"`
	Sources   []testedSource  `json:"sources"`
	Aggregate feeds.Aggregate `json:"aggregate"`
	Value     string          `json:"value,omitempty"`
	Unit      string          `json:"unit,omitempty"`
	Error     string          `json:"error,omitempty"`

	Computed     string `json:"computed,omitempty"`      // how; such a feed has no sources
	NeedsHistory bool   `json:"needs_history,omitempty"` // only a running operator has its value
}

type testedSource struct {
	Name     string    `json:"name"`
	Found    string    `json:"found,omitempty"`
	Value    string    `json:"value,omitempty"`
	Time     time.Time `json:"time,omitzero"` // of the value, if the source has a max_age
	TimeBy   string    `json:"time_by,omitempty"`
	Age      string    `json:"age,omitempty"`
	Rejected string    `json:"rejected,omitempty"`
	Error    string    `json:"error,omitempty"`
}

// Run does what an operator does at the beginning of a round. It fails if a feed has no value.
func (c *testCommand) Run(to *terminal.Output) error {
	config, file, err := load(c.File)
	if err != nil {
		return err
	} else if len(config.Feeds) == 0 {
		return badFile(file, "it has no feeds")
	}
	fetcher, err := fetch.New(config, os.Getenv)
	if err != nil {
		return badFile(file, "%w", err)
	}
	defer fetcher.Close()
	t, failed := evaluate(config, fetcher.Fetch(context.Background(), time.Now()))
	if c.Output == "json" {
		err = to.JSON(t)
	} else {
		err = t.print(to)
	}
	if failed > 0 {
		return fmt.Errorf("no value for %d of %d feeds", failed, len(t.Feeds))
	}
	return err
}

func evaluate(c *feeds.Config, responses []fetch.Response) (t tested, failed int) {
	for i, r := range responses {
		d := testedDocument{URL: c.Documents[i].URL, Origin: r.Origin, Status: r.Status, Bytes: r.Bytes,
			Milliseconds: r.Took.Milliseconds(), Excerpt: r.Excerpt}
		if e := c.Documents[i].EVM; e != nil && e.Data == "" {
			d.Reads = "balance of " + e.Address.String()
		} else if e != nil {
			d.Reads = fmt.Sprintf("call %.10s of %s", e.Data, e.Address)
		}
		if r.Err != nil {
			d.Error = r.Err.Error()
		}
		t.Documents = append(t.Documents, d)
	}
	contents := fetch.Contents(responses)
	results := make([]feeds.Result, len(c.Feeds))
	for i := range c.Feeds {
		results[i] = c.Feeds[i].Evaluate(contents)
	}
	c.Compute(results, 0, func(string) ([]feeds.Sample, bool) { return nil, false })
	for i, r := range results {
		f := &c.Feeds[i]
		shown := testedFeed{Name: f.Name, Aggregate: f.Aggregate, Value: r.Value.String(), Unit: f.Unit}
		if f.Computation != nil {
			shown.Computed, shown.Sources, shown.Aggregate = f.Computation.String(), []testedSource{}, "computed"
		}
		if errors.Is(r.Err, feeds.ErrNoHistory) {
			shown.Value, shown.NeedsHistory = "", true
		} else if r.Err != nil {
			shown.Value, shown.Error, failed = "", r.Err.Error(), failed+1
		}
		for j, a := range r.Answers {
			s := testedSource{Name: f.Sources[j].Name, Found: a.Found, Value: a.Value.String(), Rejected: a.Rejected}
			if !a.Stamp.Time.IsZero() {
				s.Time, s.TimeBy = a.Stamp.Time.UTC(), a.Stamp.By
				s.Age = contents[f.Sources[j].Document].Round.Sub(s.Time).Round(time.Second).String()
			}
			if a.Err != nil {
				s.Value, s.Error = "", a.Err.Error()
			}
			shown.Sources = append(shown.Sources, s)
		}
		t.Feeds = append(t.Feeds, shown)
	}
	return t, failed
}

func (t *tested) print(to *terminal.Output) error {
	for _, d := range t.Documents {
		name := d.URL
		for _, detail := range []string{d.Reads, d.Origin} {
			if detail != "" {
				name += ", " + detail
			}
		}
		if d.Error != "" {
			fmt.Fprintf(to.Out, "%s: FAILED: %s\n", name, client.Plain(d.Error))
		} else {
			fmt.Fprintf(to.Out, "%s: %d bytes in %d ms\n", name, d.Bytes, d.Milliseconds)
		}
		if d.Excerpt != "" {
			fmt.Fprintf(to.Out, "  %s\n", client.Plain(d.Excerpt))
		}
	}
	w := table(to)
	for _, f := range t.Feeds {
		fmt.Fprintf(w, "\n%s\n  %s\n", f.Name, cmp.Or(f.Computed, "source\tfound\tvalue\tfilters"))
		for _, s := range f.Sources {
			verdict := "passed"
			if s.Error != "" {
				verdict = "no value: " + client.Plain(s.Error)
			} else if s.Rejected != "" {
				verdict = "rejected: " + s.Rejected
			} else if s.Age != "" {
				verdict += fmt.Sprintf(", %s old by %s", s.Age, s.TimeBy)
			}
			fmt.Fprintf(w, "  %s\t%.40s\t%s\t%s\n", s.Name, client.Plain(s.Found), s.Value, verdict)
		}
		if f.NeedsHistory {
			fmt.Fprintln(w, "  not computed here: an average needs the reports that a running operator has")
		} else if f.Error != "" {
			fmt.Fprintf(w, "  NO VALUE: %s\n", f.Error)
		} else {
			fmt.Fprintf(w, "  %s: %s\n", f.Aggregate, strings.TrimSpace(f.Value+" "+f.Unit))
		}
	}
	return w.Flush()
}

func table(to *terminal.Output) *tabwriter.Writer {
	return tabwriter.NewWriter(to.Out, 0, 0, 3, ' ', 0)
}
