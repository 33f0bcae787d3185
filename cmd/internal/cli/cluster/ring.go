package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"althing/cmd/internal/flagutil"
	"althing/internal/connect"
	"althing/internal/printable"
	"althing/internal/terminal"
	"althing/server/mode/dynamo"
)

// RingCommand is "althing ring".
type RingCommand struct {
	URL     string        `arg:"" placeholder:"URL" default:"http://localhost:2379"`
	Without []string      `placeholder:"NAME" help:"Also show what would move if these members were removed."`
	With    int           `placeholder:"N" help:"Also show what would move if this many members were added."`
	Wait    bool          `help:"Wait until all members have joined the ring and have their data."`
	Timeout time.Duration `default:"5s" help:"Time limit for the answer of the member."`
	Output  string        `short:"o" enum:"text,json" default:"text" help:"text or json."`

	connect.Flags
}

// FlagHelp implements terminal.FlagHelper.
func (RingCommand) FlagHelp() map[string]string {
	return map[string]string{
		"url": "Client or metrics URL of a member.",
	}
}

// Help shows what is printed.
func (RingCommand) Help() string {
	return `With --protocol=dynamo the data are in partitions on a ring of members. PARTS are the replicas that a
member holds, LEAVING those that it hands off, and HINTS the keys that it keeps for hinted handoff to members that
are down:

  $ althing ring http://10.0.0.1:2379 --without=n2
  MEMBER  PARTS  LEAVING  HINTS
  n1      39     0        0
  n2      35     0        0
  n3      41     0        0
  n4      38     0        0

  Without n2 and with 0 new members, 35 of 192 copies of partitions move:
    n2 → n1  12
    n2 → n3  11
    n2 → n4  12

Nothing is changed by this command. Add and remove members with etcdctl, or with althing member.`
}

// Run prints which members hold the partitions.
func (c *RingCommand) Run(to *terminal.Output) error {
	if c.Timeout <= 0 {
		return terminal.Wrong("timeout", c.Timeout, "expected more than 0")
	}
	if c.With < 0 {
		return terminal.Wrong("with", c.With, "expected 0 or more")
	}
	if !strings.Contains(c.URL, "://") {
		c.URL = c.Scheme() + c.URL
	}
	if _, err := flagutil.ParseURLs("url", []string{c.URL}); err != nil {
		return err
	}
	client, err := c.HTTP(c.Timeout)
	if err != nil {
		return err
	}
	defer client.CloseIdleConnections()
	ctx, stop := terminal.Interrupted()
	defer stop()
	r, err := c.ask(ctx, client)
	for said := ""; err == nil && c.Wait && pendingRebalance(r) != ""; r, err = c.ask(ctx, client) {
		if text := pendingRebalance(r); text != said {
			fmt.Fprintln(to.Err, printable.String(text)+".")
			said = text
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err != nil {
		return err
	}
	for _, m := range r.Members {
		if m.Draining {
			fmt.Fprintf(to.Err, "The removal of member %s has begun and cannot be undone. Finish it with "+
				"`althing member remove %[1]s --endpoints=%s%s`.\n", printable.String(m.Name), c.URL, c.Args())
		}
	}
	for _, text := range r.Shortages {
		fmt.Fprintf(to.Err, "The %s. Start members with that --zone, or copy the keys to another bucket.\n",
			printable.String(text))
	}
	if c.Output == "json" {
		return to.JSON(r)
	}
	return c.print(to.Out, r)
}

// pendingRebalance returns why rebalancing is not complete, or "". A member of release 0.2 does not report that, so its
// counts decide.
func pendingRebalance(r *dynamo.Ring) string {
	parts := 0
	for i := range r.Members {
		parts += r.Members[i].Leaving
	}
	if r.Pending != "" || parts == 0 {
		return r.Pending
	}
	return fmt.Sprintf("%d parts are still to be handed over", parts)
}

func (c *RingCommand) ask(ctx context.Context, client *http.Client) (*dynamo.Ring, error) {
	query := url.Values{"without": c.Without}
	if c.With > 0 {
		query.Set("with", strconv.Itoa(c.With))
	}
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL+dynamo.RingPath+"?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	answer, err := client.Do(q)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(io.LimitReader(answer.Body, maxAnswer))
	switch {
	case err != nil:
		return nil, err
	case answer.StatusCode == http.StatusNotFound:
		return nil, fmt.Errorf("the member at %s has no ring: only clusters with --protocol=dynamo do", c.URL)
	case answer.StatusCode != http.StatusOK:
		return nil, errors.New(printable.String(strings.TrimSpace(string(b))))
	}
	r := new(dynamo.Ring)
	return r, json.Unmarshal(b, r)
}

func (c *RingCommand) print(w io.Writer, r *dynamo.Ring) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	zoned, head := slices.ContainsFunc(r.Members, func(m dynamo.RingMember) bool { return m.Zone != "" }), "MEMBER"
	if zoned {
		head += "\tZONE"
	}
	fmt.Fprintln(t, head+"\tPARTS\tLEAVING\tHINTS")
	for _, m := range r.Members {
		if zoned {
			m.Name += "\t" + cmp.Or(printable.String(m.Zone), "-")
		}
		if m.Reached {
			fmt.Fprintf(t, "%s\t%d\t%d\t%d\n", m.Name, m.Parts, m.Leaving, m.Hints)
		} else {
			fmt.Fprintf(t, "%s\tno answer\t\t\n", m.Name)
		}
	}
	if err := t.Flush(); err != nil || len(c.Without) == 0 && c.With == 0 {
		return err
	}
	fmt.Fprintf(w, "\nWithout %s and with %d new members, %d of %d copies of partitions move:\n",
		cmp.Or(strings.Join(c.Without, ", "), "nobody"), c.With, len(r.Moves), r.Partitions*r.Copies)
	count := make(map[string]int)
	for _, m := range r.Moves {
		count[fmt.Sprintf("%s → %s", cmp.Or(m.From, "(none)"), cmp.Or(m.To, "(none)"))]++
	}
	for _, way := range slices.Sorted(maps.Keys(count)) {
		fmt.Fprintf(t, "  %s\t%d\n", way, count[way])
	}
	return t.Flush()
}

// maxAnswer bounds the answer of a member, in bytes.
const maxAnswer = 1 << 20
