package tx

import (
	"context"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"althing/internal/printable"
	"althing/internal/terminal"
	"althing/server/consortium/api"
	"althing/server/consortium/client"
)

type configCommand struct {
	clientFlags
	Output string `short:"o" enum:"text,json,keys,policies" default:"text" placeholder:"FORMAT"`
}

// FlagHelp implements terminal.FlagHelper.
func (configCommand) FlagHelp() map[string]string {
	return map[string]string{
		"output": "text or json; keys prints a value for --member-keys, and policies the file in force.",
	}
}

// Run prints the configuration.
func (c *configCommand) Run(to *terminal.Output) error {
	return c.run(nil, func(ctx context.Context, member *client.Client) error {
		config, err := member.Configuration(ctx)
		if err != nil {
			return err
		}
		switch c.Output {
		case "json":
			return to.JSON(config)
		case "policies":
			_, err = to.Out.Write(config.PoliciesFile())
			return err
		case "keys":
			var keys []string
			for _, m := range config.Members {
				keys = append(keys, printable.String(m.Name)+"="+m.Key.String())
			}
			_, err = fmt.Fprintln(to.Out, strings.Join(keys, ","))
			return err
		}
		return printConfiguration(to.Out, config)
	})
}

func printConfiguration(out io.Writer, c *api.Configuration) error {
	line := func(format string, args ...any) { fmt.Fprintln(out, printable.String(fmt.Sprintf(format, args...))) }
	line("Era %d of cluster %s, as %s knows it. A change needs %d of %d members.", c.Era, c.Cluster, c.Member, c.Quorum,
		len(c.Members))
	if !c.Settled {
		line("The last change is not complete at this member, which is %s.", c.Standing)
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\nNAME\tNUMBER\tREPLICA\tKEY\tCLIENT URLS")
	for _, m := range c.Members {
		urls := printable.String(strings.Join(m.ClientURLs, ","))
		if urls == "" {
			urls = "(not started)"
		}
		fmt.Fprintf(table, "%s\t%d\t%d\t%s\t%s\n", printable.String(m.Name), m.Number, m.Replica, m.Key, urls)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if fmt.Fprintln(out); c.Policies == "" {
		line("There are no policies.")
	} else {
		line("Policies %s:", c.Fingerprint)
	}
	for text := range strings.Lines(c.Policies) {
		line("  %s", text)
	}
	if fmt.Fprintln(out); len(c.Pending) == 0 {
		line("No change is pending.")
	}
	for _, p := range c.Pending {
		line("Approved by %s (%d of %d): %s", strings.Join(p.ApprovedBy, ", "), len(p.ApprovedBy), c.Quorum, p.Change)
	}
	return nil
}

type historyCommand struct{ clientFlags }

// Help says what the history is for.
func (historyCommand) Help() string {
	return `The history has the signed decision of each change of the members or policies. It links a receipt to the
keys of a later time, and need not come from a trusted source:

  althing tx history > history.json
  althing tx receipt receipt.json --history=history.json --member-keys n1=KEY,n2=KEY,n3=KEY,n5=KEY`
}

// Run prints the history.
func (c *historyCommand) Run(to *terminal.Output) error {
	return c.run(nil, func(ctx context.Context, member *client.Client) error {
		b, err := member.History(ctx)
		if err == nil {
			_, err = to.Out.Write(b)
		}
		return err
	})
}
