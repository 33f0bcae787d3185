// Package ranges implements the commands for sharded clusters: "althing ranges" and "althing sim ranges".
package ranges

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/connect"
	"althing/internal/terminal"
	"althing/server/mode/sharded/admin"
	"althing/server/ranges"
)

// Commands are the commands of althing ranges.
type Commands struct {
	clientFlags

	List  listCommand  `cmd:"" default:"withargs" help:"Show the ranges, and where they are (the default command of ranges)."`
	Set   setCommand   `cmd:"" help:"Shard a running cluster into ranges, or change its settings."`
	Split splitCommand `cmd:"" help:"Split a range at a key."`
	Pin   pinCommand   `cmd:"" help:"Give the keys of a prefix a range of their own."`
	Unpin unpinCommand `cmd:"" help:"Let the range of a prefix be split again."`
	Move  moveCommand  `cmd:"" help:"Put a range on some members, and keep it there."`
	Drain drainCommand `cmd:"" help:"Move all ranges away from a member."`
	Keep  keepCommand  `cmd:"" help:"Let a member that was drained have ranges again."`
}

// clientFlags are the flags that all commands have.
type clientFlags struct {
	Endpoints []string `default:"http://localhost:2379" placeholder:"URL" help:"Client URLs of members."`
	connect.Flags
	Wait    bool          `help:"Wait until no split or move is in progress, and every range has a leader."`
	Timeout time.Duration `default:"10m" help:"Time limit, with --wait."`
	Output  string        `short:"o" enum:"text,json" default:"text" help:"text or json."`
}

type listCommand struct{}

// Help shows what is printed.
func (listCommand) Help() string {
	return `A range has the keys from FROM up to the next one. Its members keep one copy each:

  $ althing ranges
  RANGE  FROM         LEADER  MEMBERS   SIZE    REQUESTS/S
  2      (sequencer)  n1      n1 n2 n3
  3      ""           n2      n1 n2 n3  12 MiB  210
  4      "n"          n3      n1 n2 n3  10 MiB  180

See docs/operating/sharding.md.`
}

func (c *listCommand) Run(to *terminal.Output, at *Commands) error {
	return at.do(to, &admin.Request{Verb: admin.List})
}

type setCommand struct {
	Ranges     *int     `placeholder:"N"`
	Copies     *int     `placeholder:"N"`
	SplitBytes *int64   `placeholder:"SIZE"`
	SplitRate  *float64 `placeholder:"N"`
	Order      *string  `enum:"sequencer,clock"`
}

// FlagHelp implements terminal.FlagHelper.
func (setCommand) FlagHelp() map[string]string {
	return map[string]string{
		"ranges":      "Split the largest range until there are this many. Ranges are never merged.",
		"copies":      "Replicas of each range (initially 3).",
		"split-bytes": "Split a range that exceeds this size, including old versions (initially 512MiB).",
		"split-rate":  "Split a range that exceeds this many requests per second for ten seconds (initially 2500).",
		"order":       "Source of revisions: sequencer or clock. Only when the cluster is first sharded.",
	}
}

func (c *setCommand) Run(to *terminal.Output, at *Commands) error {
	var s admin.Settings
	whole := ranges.DefaultSettings(1) // with the flags, also those that are 0
	changes := take(c.Ranges, &s.Ranges, &whole.Ranges) + take(c.Copies, &s.Copies, &whole.Copies) +
		take(c.SplitBytes, &s.SplitBytes, &whole.SplitBytes) + take(c.SplitRate, &s.SplitRate, &whole.SplitRate)
	if c.Order != nil {
		s.Clock, s.Sequencer = *c.Order == "clock", *c.Order != "clock"
	}
	if changes == 0 && c.Order == nil {
		return terminal.Usage(errors.New("expected a setting, such as --ranges=8"))
	}
	if err := whole.Check(); err != nil {
		return terminal.Usage(err)
	}
	return at.do(to, &admin.Request{Verb: admin.Set, Settings: s})
}

// take copies the value of a flag, and returns 1 if it was given.
func take[T any](flag *T, to ...*T) int {
	if flag == nil {
		return 0
	}
	for _, p := range to {
		*p = *flag
	}
	return 1
}

type splitCommand struct {
	At string `arg:"" placeholder:"KEY" help:"The first key of the new range."`
}

func (c *splitCommand) Run(to *terminal.Output, at *Commands) error {
	return at.do(to, &admin.Request{Verb: admin.Split, Key: []byte(c.At)})
}

type pinCommand struct {
	Prefix string `arg:"" help:"A prefix of keys, such as /registry/events/."`
}

func (c *pinCommand) Run(to *terminal.Output, at *Commands) error {
	return at.do(to, &admin.Request{Verb: admin.Pin, Key: []byte(c.Prefix)})
}

type unpinCommand struct {
	Prefix string `arg:"" help:"A prefix that is pinned."`
}

func (c *unpinCommand) Run(to *terminal.Output, at *Commands) error {
	return at.do(to, &admin.Request{Verb: admin.Unpin, Key: []byte(c.Prefix)})
}

type moveCommand struct {
	Range       uint32   `arg:""`
	Members     []string `arg:"" optional:""`
	IgnoreZones bool
}

// FlagHelp implements terminal.FlagHelper.
func (moveCommand) FlagHelp() map[string]string {
	return map[string]string{
		"range":        "Number of the range, as althing ranges shows it.",
		"members":      "Names of its members; the first leads. Without any, placement is automatic again.",
		"ignore-zones": "Allow members on which the range does not survive the loss of a zone.",
	}
}

func (c *moveCommand) Run(to *terminal.Output, at *Commands) error {
	return at.do(to, &admin.Request{Verb: admin.Move, Range: c.Range, Members: names(c.Members),
		IgnoreZones: c.IgnoreZones})
}

type drainCommand struct {
	Members []string `arg:"" help:"Names of members."`
}

func (c *drainCommand) Run(to *terminal.Output, at *Commands) error {
	return at.do(to, &admin.Request{Verb: admin.Drain, Members: names(c.Members)})
}

type keepCommand struct {
	Members []string `arg:"" help:"Names of members."`
}

func (c *keepCommand) Run(to *terminal.Output, at *Commands) error {
	return at.do(to, &admin.Request{Verb: admin.Keep, Members: names(c.Members)})
}

// names reads members that are separated by spaces or commas.
func names(args []string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(args, " "), ",", " "))
}

// do makes a request, waits if that is asked for, and prints the ranges.
func (c *clientFlags) do(to *terminal.Output, q *admin.Request) error {
	if c.Timeout <= 0 {
		return terminal.Wrong("timeout", c.Timeout, "expected more than 0")
	}
	ctx, stop := terminal.Interrupted()
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	client, err := c.Members(ctx, c.Endpoints)
	if err != nil {
		return err
	}
	defer client.Close()
	l, err := admin.Ask(ctx, client.ActiveConnection(), q)
	if c.Wait && q.Verb == admin.List && status.Code(err) == codes.Unavailable {
		l, err = new(admin.Listing), nil
	}
	if err == nil && c.Wait {
		l, err = await(ctx, client.ActiveConnection(), l, to.Err)
	}
	switch s := status.Convert(err); {
	case s.Code() == codes.Unimplemented:
		return errors.New("the server knows no ranges: it is no member of Althing, or of an earlier release")
	case err != nil:
		return errors.New(strings.TrimPrefix(s.Message(), "etcdserver: "))
	case c.Output == "json":
		return to.JSON(l)
	}
	return show(to.Out, l)
}

// awaitEvery is how often --wait asks.
const awaitEvery = 100 * time.Millisecond

// await returns the ranges when no change is under way.
func await(ctx context.Context, c grpc.ClientConnInterface, l *admin.Listing, progress io.Writer) (*admin.Listing,
	error) {
	said := time.Now()
	for !l.Settled {
		select {
		case <-time.After(awaitEvery):
		case <-ctx.Done():
			return nil, fmt.Errorf("the change goes on, but was not done in time (%s): %w", open(l), ctx.Err())
		}
		if time.Since(said) > 2*time.Second {
			fmt.Fprintf(progress, "Waiting: %s.\n", open(l))
			said = time.Now()
		}
		next, err := admin.Ask(ctx, c, &admin.Request{Verb: admin.List})
		if err == nil {
			l = next
		} else if status.Code(err) != codes.Unavailable && ctx.Err() == nil {
			return nil, err
		}
	}
	return l, nil
}

// open says what is under way.
func open(l *admin.Listing) string {
	var moving, splitting, leaderless int
	for _, r := range l.Ranges {
		switch {
		case r.Leader == "":
			leaderless++
		case r.Moving:
			moving++
		case r.SplitAt != nil:
			splitting++
		}
	}
	switch {
	case len(l.Ranges) == 0:
		return "no member has listed the ranges yet"
	case moving+splitting+leaderless == 0:
		return "a further move, split or change of leader is due"
	}
	return fmt.Sprintf("of %d groups, %d move, %d split, and %d have no leader", len(l.Ranges), moving, splitting,
		leaderless)
}

func show(out io.Writer, l *admin.Listing) error {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	zoned := slices.ContainsFunc(l.Ranges, func(r admin.Range) bool { return len(r.Zones) > 0 })
	heading := "MEMBERS"
	if zoned {
		heading += "\tZONES"
	}
	fmt.Fprintf(w, "RANGE\tFROM\tLEADER\t%s\tSIZE\tREQUESTS/S\t\n", heading)
	for _, r := range l.Ranges {
		from, size, rate, leader := fmt.Sprintf("%q", r.First), size(r.Bytes), fmt.Sprint(r.Rate), r.Leader
		if r.Sequencer {
			from, size, rate = "(sequencer)", "", ""
		}
		if leader == "" {
			leader, size, rate = "(none)", "", ""
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Range, from, leader, members(&r), size, rate, notes(&r))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for line := range strings.Lines(b.String()) {
		fmt.Fprintln(out, strings.TrimRight(line, " \n"))
	}
	s, order := l.Settings, "the sequencer"
	if s.Clock {
		order = "the members' clocks"
	}
	fmt.Fprintf(out, "\nA range has %d copies, and splits above %s or %.0f requests per second. Revisions come "+
		"from %s.\n",
		s.Copies, size(s.SplitBytes), s.SplitRate, order)
	if len(l.Draining) > 0 {
		fmt.Fprintf(out, "Drained: %s.\n", strings.Join(l.Draining, ", "))
	}
	if !l.Settled {
		fmt.Fprintln(out, "Changes are under way: --wait waits for them.")
	} else {
		showShortfalls(out, l)
	}
	return nil
}

// members returns the cell with the members of a range, and that with their zones if there are any.
func members(r *admin.Range) string {
	text, separator := strings.Join(r.Members, " "), "\t"
	for _, zone := range r.Zones {
		text, separator = text+separator+cmp.Or(zone, "-"), " "
	}
	return text
}

// showShortfalls says where a cluster has settled for less than its settings ask for.
func showShortfalls(out io.Writer, l *admin.Listing) {
	short := func(r admin.Range) bool { return !r.Placed && len(r.Members) < l.Settings.Copies }
	if i := slices.IndexFunc(l.Ranges, short); i >= 0 {
		fmt.Fprintf(out, "Too few members can have copies, so range %d has only %d: add a member, or keep a drained "+
			"one.\n",
			l.Ranges[i].Range, len(l.Ranges[i].Members))
	}
	if n := len(l.Ranges) - 1; n < l.Settings.Ranges {
		fmt.Fprintf(out, "Only %d of %d ranges exist: the others come with more keys, or by althing ranges split.\n",
			n, l.Settings.Ranges)
	}
}

func notes(r *admin.Range) string {
	var all []string
	for _, note := range []struct {
		holds bool
		text  string
	}{
		{r.Pinned, "pinned"}, {r.Placed, "placed"}, {r.Moving && len(r.Leaving) == 0, "moving"},
		{len(r.Leaving) > 0, "moving from " + strings.Join(r.Leaving, " ")},
		{r.SplitAt != nil, fmt.Sprintf("splitting at %q", r.SplitAt)},
		{r.FatalZone != "", "needs zone " + r.FatalZone},
	} {
		if note.holds {
			all = append(all, note.text)
		}
	}
	return strings.Join(all, ", ")
}

func size(bytes int64) string {
	if bytes < 1<<20 {
		return fmt.Sprintf("%d KiB", (bytes+1023)>>10)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", float64(bytes)/(1<<20)), ".0") + " MiB"
}
