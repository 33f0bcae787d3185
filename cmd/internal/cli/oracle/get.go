package oracle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/oracle"
	"althing/server/oraclenode/client"
)

type getCommand struct {
	Feed string `arg:"" optional:"" help:"Name of a feed (default: all)."`
	readerFlags
	History int `placeholder:"N" help:"Print this many reports of the feed, the newest first."`
	ageFlag
	outputFlag
}

// FlagHelp implements terminal.FlagHelper.
func (getCommand) FlagHelp() map[string]string {
	return map[string]string{
		"output": "text, or json with the signatures.",
	}
}

type ageFlag struct {
	MaxAge *time.Duration `placeholder:"TIME" help:"Fail if a report is older than this."`
}

// fresh returns an error if a report is older than the flag allows.
func (f *ageFlag) fresh(documents ...*oracle.Document) error {
	for _, d := range documents {
		if f.MaxAge != nil && time.Since(d.Time).Abs() > *f.MaxAge {
			return fmt.Errorf("the report of %s is %v old, and --max-age is %v", d.Values[0].Feed, age(d.Time),
				*f.MaxAge)
		}
	}
	return nil
}

func age(t time.Time) time.Duration { return time.Since(t).Round(100 * time.Millisecond) }

// Run prints only what a quorum has signed.
func (g *getCommand) Run(to *terminal.Output) error {
	if g.History < 0 || g.History > 0 && g.Feed == "" {
		return terminal.Wrong("history", g.History, "expected a number of reports, and the name of a feed")
	}
	c, reader, err := g.connect()
	if err != nil {
		return err
	}
	documents, err := g.read(context.Background(), reader)
	if err != nil {
		return err
	} else if len(documents) == 0 {
		return errors.New("there is no report: althing oracle status shows whether the operators agree")
	}
	latest := documents
	if g.History > 0 {
		latest = documents[:1]
	}
	switch err := g.fresh(latest...); {
	case err != nil:
		return err
	case g.Output == "text":
		return printValues(c.Network, documents, to)
	case g.Feed != "" && g.History == 0:
		return to.JSON(documents[0])
	}
	return to.JSON(documents)
}

func (g *getCommand) read(ctx context.Context, reader *client.Client) (documents []*oracle.Document, err error) {
	if g.History > 0 {
		return reader.History(ctx, g.Feed, g.History)
	}
	var asked []string
	if g.Feed != "" {
		asked = []string{g.Feed}
	}
	latest, err := reader.Latest(ctx, asked...)
	if err == nil && len(latest) < len(asked) {
		return reader.History(ctx, g.Feed, 1) // whose error has the operators' reasons
	}
	for _, feed := range slices.Sorted(maps.Keys(latest)) {
		documents = append(documents, latest[feed])
	}
	return documents, err
}

// printValues prints a line for each value of documents that are verified.
func printValues(n *oracle.Network, documents []*oracle.Document, to *terminal.Output) error {
	w := table(to)
	fmt.Fprintln(w, "feed\tvalue\ttime\tage\tsigned by")
	for _, d := range documents {
		var signers []string
		for _, s := range d.Signatures {
			signers = append(signers, n.Operator(s.Operator).Name)
		}
		slices.Sort(signers)
		for _, v := range d.Values {
			fmt.Fprintf(w, "%s\t%s\t%s\t%v\t%s\n", v.Feed, strings.TrimSpace(v.Value+" "+v.Unit),
				d.Time.Format(time.RFC3339Nano), age(d.Time), strings.Join(signers, ", "))
		}
	}
	return w.Flush()
}
