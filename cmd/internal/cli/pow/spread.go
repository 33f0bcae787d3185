package pow

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"althing/confirm"
	"althing/internal/terminal"
	"althing/protocol/nakamoto"
	"althing/region"
	"althing/sim/race"
	"althing/sim/wide"
	"althing/world"
)

// Network has the flags of sim for a network of miners that pass blocks on to each other.
type Network struct {
	Regions []string `placeholder:"LIST"`
	Height  int      `placeholder:"N"`
}

// FlagHelp implements terminal.FlagHelper.
func (Network) FlagHelp() map[string]string {
	return map[string]string{
		"regions": "With nakamoto: run --nodes miners (default 1000, up to 4096) in these regions, or in all, " +
			"without faults, and print how fast blocks spread. With --attacker, races with that delay follow.",
		"height": "With --regions: number of blocks to measure (default 30).",
	}
}

const defaultMiners, defaultHeight = 1000, 30

// Wanted reports whether there are flags for a network.
func (n *Network) Wanted() bool { return len(n.Regions) > 0 || n.Height != 0 }

// options checks the flags.
func (n *Network) options(protocol string, nodes int, seed uint64, r *Race) (o wide.Options, err error) {
	o = wide.Options{Nodes: cmp.Or(nodes, defaultMiners), Flush: time.Millisecond, Seed: seed,
		Interval: cmp.Or(r.Interval, 10*time.Minute)}
	list := strings.Join(n.Regions, ",")
	switch {
	case list == "":
		return o, terminal.Wrong("height", n.Height, "expected with --regions, such as --regions=all")
	case protocol != nakamoto.Protocol.Name:
		return o, terminal.Wrong("regions", list, "expected with nakamoto; for %s, use althing sim compare", protocol)
	case o.Nodes < 2 || o.Nodes > world.MaxReplicas:
		return o, terminal.Wrong("nodes", nodes, "expected from 2 to %d", world.MaxReplicas)
	case n.Height < 0 || n.Height > wide.MaxHeight:
		return o, terminal.Wrong("height", n.Height, "expected from 1 to %d", wide.MaxHeight)
	case o.Interval < time.Second || o.Interval > 24*time.Hour:
		return o, terminal.Wrong("interval", o.Interval, "expected from 1s to 24h")
	case r.Delay != 0:
		return o, terminal.Wrong("delay", r.Delay, "with --regions the delay is measured: leave out one of the two")
	case r.Strategy != "" && r.Strategy != string(race.Private):
		return o, terminal.Wrong("strategy", r.Strategy, "expected private with --regions: the others have no delay")
	case list == "all":
		o.Regions = region.All()
		return o, nil
	}
	for _, name := range n.Regions {
		place, err := region.Parse(name)
		if err != nil {
			return o, terminal.Wrong("regions", name, "%s", strings.TrimPrefix(err.Error(), "region: "))
		}
		o.Regions = append(o.Regions, place)
	}
	return o, nil
}

// Spread runs the miners, and prints how fast blocks reach them. With an attacker, races with that delay follow.
func (n *Network) Spread(protocol string, nodes int, seed uint64, r Race, to *terminal.Output) error {
	o, err := n.options(protocol, nodes, seed, &r)
	races := r != Race{Interval: r.Interval}
	if err == nil && races {
		_, err = r.options(protocol, seed)
	}
	if err != nil {
		return err
	}
	height, began, shown := cmp.Or(n.Height, defaultHeight), time.Now(), newMeter(nil, 0, to)
	s, err := wide.MeasureSpread(nakamoto.Protocol, o, height, func(h int) {
		if shown.to != nil {
			fmt.Fprintf(shown.to, "\rblock %d of %d ", h, height)
		}
	})
	if shown.end(); err != nil {
		return err
	}
	limit, err := confirm.Tolerable(s.Longest, o.Interval)
	if err != nil {
		return err
	}
	ms := func(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
	fmt.Fprintf(to.Out, "nakamoto: %d miners in %d regions, a block every %v: %d blocks in %v\n", o.Nodes,
		min(o.Nodes, len(o.Regions)), o.Interval, height, ms(time.Since(began)))
	fmt.Fprintf(to.Out, "  delay      half of the miners have a block after %v, 90%% after %v, all after %v\n",
		ms(s.Half), ms(s.Most), ms(s.All))
	fmt.Fprintf(to.Out, "  stale      %d of %d blocks, %s\n", s.Stale, s.Sealed,
		percent(float64(s.Stale)/float64(s.Sealed)))
	fmt.Fprintf(to.Out, "  formula    %s, from a mean delay of %v and a block found every %v\n",
		percent(s.ExpectedStale()), ms(s.Mean), ms(s.Between))
	fmt.Fprintf(to.Out, "  messages   %.0f from each miner for each block\n", s.Messages)
	fmt.Fprintf(to.Out, "  tolerates  attackers below %s of the power, at the longest delay of %v\n", percent(limit),
		ms(s.Longest))
	if !races {
		return nil
	}
	r.Delay = ms(s.Longest)
	return r.Race(protocol, seed, to)
}
