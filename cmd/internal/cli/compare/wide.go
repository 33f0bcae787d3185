package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"althing/confirm"
	"althing/internal/terminal"
	"althing/internal/webui"
	"althing/process"
	"althing/protocol"
	"althing/quorum"
	"althing/region"
	"althing/sim/wide"
	"althing/world"
)

// Wide has the flags about groups over a wide area.
type Wide struct {
	Wide     bool
	Attacker float64       `placeholder:"SHARE"`
	Risk     float64       `placeholder:"CHANCE"`
	Interval time.Duration `placeholder:"TIME"`
}

// FlagHelp implements terminal.FlagHelper.
func (Wide) FlagHelp() map[string]string {
	return map[string]string{
		"wide": "Compare decisions among up to 256 replicas (nakamoto: 4096) all over the world, without faults, " +
			"and what attackers of each size can do. Of the flags above, only --protocols, --nodes, --regions, " +
			"--flush and --seed change the result then.",
		"attacker": "With --wide: share of the hash power of an attacker against whom decisions of nakamoto are to " +
			"be safe (default 0.1).",
		"risk":     "With --wide: chance that such an attacker undoes one (default 0.001).",
		"interval": "With --wide: mean time from block to block (default 10m).",
	}
}

// defaults completes the flags, or says which one makes no sense.
func (w *Wide) defaults() error {
	switch {
	case !w.Wide && *w != Wide{}:
		return terminal.Wrong("wide", w.Wide, "expected --wide with --attacker, --risk or --interval")
	case w.Attacker < 0 || w.Attacker >= 0.5:
		return terminal.Wrong("attacker", w.Attacker, "expected a share of the power below 0.5")
	case w.Risk < 0 || w.Risk >= 1:
		return terminal.Wrong("risk", w.Risk, "expected a chance below 1, such as 0.001")
	case w.Interval < 0 || w.Interval > 0 && w.Interval < time.Second || w.Interval > 24*time.Hour:
		return terminal.Wrong("interval", w.Interval, "expected from 1s to 24h")
	}
	w.Attacker, w.Risk = cmp.Or(w.Attacker, 0.1), cmp.Or(w.Risk, 0.001)
	w.Interval = cmp.Or(w.Interval, 10*time.Minute)
	return nil
}

// A comparison is what the command prints.
type comparison struct {
	Nodes     int
	Regions   []region.Region
	Protocols []decided
	Sooner    *sooner `json:",omitempty"`
	Attackers []attacker

	chain confirm.Network
	risk  float64
}

// A decided is how long decisions took by one protocol.
type decided struct {
	Protocol string
	wide.Result
	Depth int `json:",omitempty"` // blocks that confirm a decision

	facts *process.Facts
}

// A sooner says by how much transactions that do not conflict are decided sooner by PnyxDB than by Tendermint.
type sooner struct {
	By    time.Duration // below 0: later
	Times float64       // how often the one time fits into the other
}

// An attacker controls some members, and the same share of the power where that counts.
type attacker struct {
	Members int
	Can     map[string]string // by protocol
	Undoes  float64           // the chance that it undoes what so many blocks confirm as the chain's row says
	Blocks  int               // until that chance is below the bound; 0: it never is
}

// sides are the protocols that are compared if none are named.
var sides = []string{"raft", "pbft", "hotstuff", "tendermint", "pnyx", "nakamoto"}

// besides measures the protocols, and prints them side by side.
func (c *Command) besides(to *terminal.Output) error {
	rs, err := c.places()
	switch {
	case err != nil:
		return err
	case c.Nodes < 1 || c.Nodes > world.MaxReplicas:
		return terminal.Wrong("nodes", c.Nodes, "expected from 1 to %d", world.MaxReplicas)
	case c.Output != "text" && c.Output != "json":
		return terminal.Wrong("output", c.Output, "expected text or json")
	case c.Flush <= 0 || c.Flush > time.Minute:
		return terminal.Wrong("flush", c.Flush, "expected a time up to 1m")
	}
	if len(rs) == 0 {
		rs = region.All()
	}
	a := comparison{Nodes: c.Nodes, Regions: rs, risk: c.Risk}
	o := wide.Options{Nodes: c.Nodes, Regions: rs, Flush: c.Flush, Seed: c.Seed, Every: every,
		Requests: len(rs) * max(1, min(8, 64/c.Nodes))} // messages grow with the square of the nodes
	a.chain = confirm.Network{Delay: spread(&o), Interval: c.Interval}
	depth, err := a.chain.Blocks(c.Attacker, c.Risk)
	if err != nil {
		return terminal.Wrong("attacker", c.Attacker, "%s", strings.TrimPrefix(err.Error(), "confirm: "))
	}
	ps, err := c.sides()
	if err != nil {
		return err
	}
	for _, p := range ps {
		o, d := o, decided{Protocol: p.Name, facts: &p.Facts}
		if p.Facts.Seals {
			d.Depth, o.Depth, o.Interval, o.Every = depth, depth, c.Interval, c.Interval
		}
		if terminal.Interactive(to.Err) && c.Nodes > 32 {
			fmt.Fprintf(to.Err, "%s …\n", p.Name)
		}
		if d.Result, err = wide.Measure(p, o); err != nil {
			return err
		}
		a.Protocols = append(a.Protocols, d)
	}
	a.compare()
	a.attack(depth)
	times, attackers := a.times(c.Attacker), a.attackers()
	if c.Output == "text" {
		printTable(to.Out, times, tabwriter.AlignRight)
		fmt.Fprintf(to.Out, "\n%s\n%s:\n", strings.Join(times.Text, ""), attackers.Title)
		printTable(to.Out, attackers, 0)
		fmt.Fprint(to.Out, "\n", attackers.Text[0])
	} else if err := to.JSON(a); err != nil {
		return err
	}
	return c.page("Protocols over a wide area", []webui.Section{times, attackers})
}

// sides returns the protocols to compare over a wide area.
func (c *Command) sides() (ps []process.Protocol, err error) {
	if len(c.Protocols) == 0 {
		c.Protocols = sides
	}
	for _, name := range c.Protocols {
		p, ok := protocol.Find(name)
		if !ok || !p.Facts.Serves() && !(p.Facts.Stores && p.Facts.Order == process.Partial) {
			return nil, terminal.Wrong("protocols", name, "expected some of %s", strings.Join(sides, ", "))
		}
		if most := wide.MaxNodes(p); c.Nodes > most {
			return nil, terminal.Wrong("nodes", c.Nodes, "expected from 1 to %d with %s; --protocols=nakamoto takes "+
				"up to %d", most, name, world.MaxReplicas)
		}
		ps = append(ps, p)
	}
	return ps, nil
}

// every is the time between two requests.
const every = 250 * time.Millisecond

// spread is the time until a block has reached all miners: it is announced, fetched and sent from peer to peer. Each
// miner has eight peers, or more.
func spread(o *wide.Options) time.Duration {
	steps := 1
	for reached := 8; reached < o.Nodes-1; reached *= 8 {
		steps++
	}
	return time.Duration(steps) * 3 * o.Round() / 2
}

func (a *comparison) find(name string) *decided {
	i := slices.IndexFunc(a.Protocols, func(d decided) bool { return d.Protocol == name })
	if i < 0 {
		return nil
	}
	return &a.Protocols[i]
}

func (a *comparison) compare() {
	if p, t := a.find("pnyx"), a.find("tendermint"); p != nil && t != nil {
		a.Sooner = &sooner{By: t.Mean - p.Mean, Times: float64(t.Mean) / float64(p.Mean)}
	}
}

// attack computes what attackers can do: from a single member to half of them, with the sizes at which something
// changes.
func (a *comparison) attack(depth int) {
	n, most := a.Nodes, quorum.MostFaults(a.Nodes, quorum.Byzantine)
	sizes := []int{1, n / 10, n / 5, most, most + 1, 2 * n / 5, (n + 1) / 2}
	slices.Sort(sizes)
	for _, size := range slices.Compact(sizes) {
		if size == 0 {
			continue
		}
		x := attacker{Members: size, Can: map[string]string{}}
		share := float64(size) / float64(n)
		x.Undoes, _ = a.chain.Risk(share, depth) // 1 if it always wins
		x.Blocks, _ = a.chain.Blocks(share, a.risk)
		for _, d := range a.Protocols {
			x.Can[d.Protocol] = a.can(d.facts, &x)
		}
		a.Attackers = append(a.Attackers, x)
	}
}

// can says what an attacker can do to a protocol.
func (a *comparison) can(f *process.Facts, x *attacker) string {
	if f.Faults == process.Crash {
		return "anything"
	}
	if f.Seals {
		if x.Blocks == 0 {
			return "undo " + percent(x.Undoes)
		}
		return fmt.Sprintf("undo %s; below %s after %s", percent(x.Undoes), percent(a.risk),
			short(time.Duration(x.Blocks)*a.chain.Interval))
	}
	most := quorum.MostFaults(a.Nodes, quorum.Byzantine)
	need, _ := quorum.ByzantineSize(a.Nodes, most) // so many agree in each decision
	switch {
	case x.Members >= 2*need-a.Nodes: // two quorums may share nobody else
		return "stop, divide"
	case x.Members > most:
		return "stop"
	}
	return "nothing"
}

// percent is a chance in two digits.
func percent(chance float64) string {
	if chance >= 0.1 {
		return fmt.Sprintf("%.0f%%", 100*chance)
	}
	return fmt.Sprintf("%.2g%%", 100*chance)
}

// short is a time without zeros at its end.
func short(d time.Duration) string {
	s := d.Round(time.Second).String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// times returns how long decisions took. Those of a chain have no bars: the others' would be too short to see.
func (a *comparison) times(share float64) webui.Section {
	t := webui.Section{Title: "Time to a decision", Columns: []string{"protocol", "mean", "p50", "p99", "messages"}}
	for _, d := range a.Protocols {
		row := webui.Cells(d.Protocol, long(d.Mean), long(d.P50), long(d.P99))
		if !d.facts.Seals {
			row[1].Amount, row[2].Amount, row[3].Amount = float64(d.Mean), float64(d.P50), float64(d.P99)
		}
		t.Rows = append(t.Rows, append(row, numberCell(d.Messages, 0)))
	}
	say := func(format string, args ...any) { t.Text = append(t.Text, fmt.Sprintf(format, args...)) }
	say("%d replicas in %d regions. Time from a request to its answer, at the same replica; messages\n"+
		"of all replicas per answer. No request conflicts with another, and nothing fails.\n", a.Nodes,
		min(a.Nodes, len(a.Regions)))
	if d := a.find("nakamoto"); d != nil {
		say("nakamoto answers after %d blocks, one every %s: an attacker with %s of the power undoes\n"+
			"less than %s of the answers then.\n", d.Depth, short(a.chain.Interval), percent(share), percent(a.risk))
	}
	if s := a.Sooner; s != nil {
		word, by := "sooner", s.By
		if by < 0 {
			word, by = "later", -by
		}
		say("\npnyx decides transactions that do not conflict %s %s than tendermint: %.2f times as fast.\n",
			brief(by), word, s.Times)
	}
	return t
}

// attackers returns what they can do, with one column for all protocols of which the same is true.
func (a *comparison) attackers() webui.Section {
	var heads []string // names of protocols, with commas
	var firsts []string
	for _, d := range a.Protocols {
		i := slices.IndexFunc(firsts, func(name string) bool {
			return !slices.ContainsFunc(a.Attackers, func(x attacker) bool { return x.Can[name] != x.Can[d.Protocol] })
		})
		if i < 0 {
			heads, firsts = append(heads, d.Protocol), append(firsts, d.Protocol)
		} else {
			heads[i] += ", " + d.Protocol
		}
	}
	t := webui.Section{Title: "What an attacker can do", Columns: append([]string{"members"}, heads...), Text: []string{
		"anything: each member is believed; stop: nothing is decided any more; divide: members decide\n" +
			"differently; undo: that share of the answers, and less if one waits for longer. Who has a share of\n" +
			"the members has the same share of the power.\n"}}
	for _, x := range a.Attackers {
		row := webui.Cells(fmt.Sprintf("%d (%.3g%%)", x.Members, 100*float64(x.Members)/float64(a.Nodes)))
		for _, name := range firsts {
			row = append(row, webui.Cell{Text: x.Can[name]})
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// long is a time as brief prints it, or in minutes and hours.
func long(d time.Duration) string {
	if d < time.Minute {
		return brief(d)
	}
	return short(d.Round(time.Minute))
}
