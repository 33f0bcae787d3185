package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/internal/connect"
	"althing/internal/printable"
	"althing/internal/terminal"
	"althing/server/member"
)

// WhyCommand is "althing why".
type WhyCommand struct {
	URLs    []string      `arg:"" name:"url" placeholder:"URL" default:"http://localhost:2379"`
	Cluster bool          `help:"Ask all members that the given ones know."`
	Timeout time.Duration `default:"5s" help:"Time limit for the answer of a member."`
	Output  string        `short:"o" enum:"text,json" default:"text" help:"text or json."`

	connect.Flags
}

// FlagHelp implements terminal.FlagHelper.
func (WhyCommand) FlagHelp() map[string]string {
	return map[string]string{
		"url": "Client or metrics URLs of members (default http://localhost:2379).",
	}
}

// Help shows what members answer.
func (WhyCommand) Help() string {
	return `Each member says what it waits for, and whom it does not hear:

  $ althing why --cluster http://10.0.0.1:2379
  n1: slot 812 has 2 of 3 Prepares; nothing heard of n3 for 14s; nothing heard of n4 for 14s
  n2: slot 812 has 2 of 3 Prepares; nothing heard of n3 for 14s; nothing heard of n4 for 14s
  n3: no answer: dial tcp 10.0.0.3:2379: connect: connection refused
  n4: no answer: dial tcp 10.0.0.4:2379: connect: connection refused

It exits with 1 if a member does not answer.`
}

// A respondent is a member that is asked: one line of the result.
type respondent struct {
	URL   string `json:"url"`
	Error string `json:"error,omitempty"`
	*member.Waiting
	name string // as other members report it
}

// Run asks all members at the same time, and prints their answers in order.
func (c *WhyCommand) Run(to *terminal.Output) error {
	if c.Timeout <= 0 {
		return terminal.Wrong("timeout", c.Timeout, "expected more than 0")
	}
	all, err := c.members()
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
	askAll(ctx, client, all)
	if c.Cluster {
		more := unaskedMembers(all)
		askAll(ctx, client, more)
		all = append(all, more...)
		slices.SortStableFunc(all, func(a, b *respondent) int { return strings.Compare(a.label(), b.label()) })
	}
	if c.Output == "json" {
		err = to.JSON(all)
	} else {
		printAnswers(to, all)
	}
	if slices.ContainsFunc(all, func(a *respondent) bool { return a.Error != "" }) {
		err = errors.Join(err, errors.New("not every member answers"))
	}
	return err
}

// members returns the members that the command line names, by URL or address.
func (c *WhyCommand) members() (all []*respondent, err error) {
	var list []string
	for _, u := range strings.Split(strings.Join(c.URLs, ","), ",") {
		if u = strings.TrimSpace(u); !strings.Contains(u, "://") {
			u = c.Scheme() + u
		}
		list = append(list, u)
	}
	urls, err := flagutil.ParseURLs("url", list)
	for _, u := range urls {
		if flagutil.IsUnix(u) {
			return nil, terminal.Wrong("url", u, "expected http:// or https://: a Unix socket serves only gRPC")
		}
		all = append(all, &respondent{URL: u.String()})
	}
	return all, err
}

// unaskedMembers returns the members that appear in the answers, but were not asked.
func unaskedMembers(all []*respondent) (more []*respondent) {
	known := make(map[string]bool)
	for _, a := range all {
		known[a.label()] = true
		for _, c := range a.contacts() {
			if slices.Contains(c.ClientURLs, a.URL) {
				known[c.Member] = true
			}
		}
	}
	for _, a := range all {
		for _, c := range a.contacts() {
			if !known[c.Member] && len(c.ClientURLs) > 0 {
				more = append(more, &respondent{URL: c.ClientURLs[0], name: c.Member})
				known[c.Member] = true
			}
		}
	}
	return more
}

func (a *respondent) contacts() []member.Contact {
	if a.Waiting == nil {
		return nil
	}
	return a.Members
}

// label returns the name of the member, or its URL if the name is not known.
func (a *respondent) label() string {
	if a.Waiting != nil {
		return a.Member
	}
	if a.name != "" {
		return a.name
	}
	return a.URL
}

func askAll(ctx context.Context, client *http.Client, all []*respondent) {
	var calls sync.WaitGroup
	for _, a := range all {
		calls.Go(func() {
			if err := a.ask(ctx, client); err != nil {
				a.Error, a.Waiting = err.Error(), nil
			}
		})
	}
	calls.Wait()
}

func (a *respondent) ask(ctx context.Context, client *http.Client) (err error) {
	if a.Waiting, err = member.AskWhy(ctx, client, a.URL); err == nil {
		a.Member, a.Text = printable.String(a.Member), printable.String(a.Text)
	}
	return err
}

// printAnswers prints a line for each member.
func printAnswers(to *terminal.Output, all []*respondent) {
	var first *respondent // the member that has applied the most
	for _, a := range all {
		if a.Waiting != nil && (first == nil || a.Applied > first.Applied) {
			first = a
		}
	}
	for _, a := range all {
		if a.Waiting == nil {
			fmt.Fprintf(to.Out, "%s: no answer: %s\n", a.label(), a.Error)
			continue
		}
		behind := ""
		switch n := first.Applied - a.Applied; n {
		case 0:
		case 1:
			behind = "; one entry behind " + first.Member
		default:
			behind = fmt.Sprintf("; %d entries behind %s", n, first.Member)
		}
		fmt.Fprintf(to.Out, "%s: %s%s\n", a.Member, a.Text, behind)
	}
}
