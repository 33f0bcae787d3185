package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/internal/connect"
	"althing/internal/printable"
	"althing/internal/terminal"
	"althing/protocol"
	"althing/server/dashboard"
	"althing/server/doctor"
	"althing/server/zones"
)

// DoctorCommand is "althing doctor".
type DoctorCommand struct {
	Endpoints []string      `default:"http://localhost:2379" placeholder:"URL"`
	Timeout   time.Duration `default:"5s" help:"Time limit for the answer of a member."`
	Output    string        `short:"o" enum:"text,json" default:"text" help:"text or json."`
	connect.Flags
}

// FlagHelp implements terminal.FlagHelper.
func (DoctorCommand) FlagHelp() map[string]string {
	return map[string]string{
		"endpoints": "Client URLs of members. They name the others.",
	}
}

// Help shows what is printed.
func (DoctorCommand) Help() string {
	return `It asks all members, including unlisted ones, and checks what they report: the size of the group, members
that do not answer or do not reach each other, leaders that change and why, clocks, disks, space, certificates,
versions, backups, locks, and the zones whose loss the placement survives.

  $ althing doctor --endpoints=http://10.0.0.1:2379
  2 of 3 members answer.

  CRITICAL  1 of 3 members do not answer: if one more fails, nothing can be written
            Start the members that do not answer.

It exits with 1 if anything is critical or a warning, with 0 if there is only advice, and with 3 if no member answers.`
}

// A Diagnosis is what doctor prints as JSON.
type Diagnosis struct {
	Members  []*doctor.Member `json:"members"`
	Findings []doctor.Finding `json:"findings"`
	Zones    *zones.Report    `json:"zones,omitempty"` // nil if no member has a zone
}

var errUnhealthy = errors.New("something is wrong with the cluster")

// Run asks the members, and prints what is wrong.
func (c *DoctorCommand) Run(to *terminal.Output) error {
	if c.Timeout <= 0 {
		return terminal.Wrong("timeout", c.Timeout, "expected more than 0")
	}
	urls, err := c.urls()
	if err != nil {
		return err
	}
	client, err := c.HTTP(c.Timeout)
	if err != nil {
		return err
	}
	defer client.CloseIdleConnections()
	ctx, stop := terminal.Interrupted()
	defer stop()
	d := Diagnosis{Members: doctor.Ask(ctx, client, urls)}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	answered := 0
	for _, m := range d.Members {
		if m.Error == "" {
			answered++
		}
	}
	cluster := &doctor.Cluster{Members: d.Members, Survives: tolerated}
	d.Findings, d.Zones = append([]doctor.Finding{}, doctor.Examine(cluster)...), cluster.Zones()
	for i := range d.Findings {
		d.Findings[i].Fix = c.withFlags(d.Findings[i].Fix)
	}
	if c.Output == "json" {
		err = to.JSON(&d)
	} else {
		fmt.Fprintf(to.Out, "%d of %d members answer.\n", answered, len(d.Members))
		if d.Zones != nil {
			fmt.Fprintln(to.Out, printable.String(d.Zones.Summary()))
		}
		err = printFindings(to.Out, d.Findings)
	}
	if answered == 0 {
		return cmp.Or(err, terminal.Ending(errors.New("no member answers, so nothing is known of the cluster"),
			terminal.ExitUnknown))
	}
	for _, f := range d.Findings {
		if f.Severity != doctor.Advice {
			return cmp.Or(err, errUnhealthy)
		}
	}
	return err
}

// recommended matches a command in advice that connects to the cluster, up to a redirection or its end.
var recommended = regexp.MustCompile("`(etcdctl|althing (member|why|ranges|ring|tx|proxy)) [^`>]*[^`> ]")

// withFlags adds the doctor's own connection flags to the commands that it recommends.
func (c *DoctorCommand) withFlags(advice string) string {
	return recommended.ReplaceAllStringFunc(advice, func(command string) string { return command + c.Args() })
}

func (c *DoctorCommand) urls() (all []string, err error) {
	for _, u := range strings.Split(strings.Join(c.Endpoints, ","), ",") {
		if u = strings.TrimSpace(u); !strings.Contains(u, "://") {
			u = c.Scheme() + u
		}
		all = append(all, strings.TrimSuffix(u, "/"))
	}
	_, err = flagutil.ParseURLs("endpoints", all)
	return all, err
}

// tolerated returns how many of n members may fail, or 0 for an unknown protocol.
func tolerated(name string, n int) int {
	p, ok := protocol.Find(name)
	if !ok {
		return 0
	}
	return dashboard.Survives(p.Facts, n)
}

func printFindings(to io.Writer, all []doctor.Finding) (err error) {
	if len(all) == 0 {
		_, err = fmt.Fprintln(to, "Nothing is wrong.")
	}
	for _, f := range all {
		if _, err = fmt.Fprintf(to, "\n%-9s %s\n          %s\n", strings.ToUpper(string(f.Severity)),
			printable.String(f.Text), printable.String(f.Fix)); err != nil {
			return err
		}
	}
	return err
}
