package calc

import (
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/quorum"
	"althing/quorum/forecast"
)

type availabilityCommand struct {
	Nodes      []int   `short:"n" default:"3"`
	Quorum     int     `short:"q" placeholder:"N" help:"Number of nodes that must be up (default: a majority)."`
	Down       float64 `default:"0.01" help:"Probability that a node is down while its region is up."`
	RegionDown float64 `placeholder:"CHANCE" help:"Probability that a whole region is down."`
	form
}

// FlagHelp implements terminal.FlagHelper.
func (availabilityCommand) FlagHelp() map[string]string {
	return map[string]string{
		"nodes": "Number of nodes; for several regions, the number in each, separated by commas.",
	}
}

// Help has examples.
func (availabilityCommand) Help() string {
	return `Nodes that fail independently, and regions that fail as one:

  althing calc availability --nodes 5 --down 0.01
  althing calc availability --nodes 2,2,1 --down 0.01 --region-down 0.001
  althing calc availability --nodes 3 --quorum 3 -o json`
}

type availability struct {
	Nodes       []int    `json:"nodes"` // by region
	Quorum      int      `json:"quorum"`
	NodeDown    float64  `json:"node_down"`
	RegionDown  float64  `json:"region_down"`
	Unavailable float64  `json:"unavailable"`
	Nines       *float64 `json:"nines"` // null: it never happens
	Downtime    float64  `json:"downtime_minutes_per_year"`
	Regions     int      `json:"survives_regions"`
	Besides     int      `json:"survives_nodes_besides"`
	AnyNodes    int      `json:"survives_nodes"`
}

// Run computes the availability.
func (c *availabilityCommand) Run(to *terminal.Output) error {
	all := 0
	var places []forecast.Place
	for _, n := range c.Nodes {
		if err := whole("nodes", n, 1, forecast.MaxNodes); err != nil {
			return err
		}
		all += n
		places = append(places, forecast.Place{Nodes: n, Down: c.RegionDown, Node: c.Down})
	}
	if c.Quorum == 0 {
		c.Quorum = quorum.Majority(all)
	}
	if err := errors.Join(whole("nodes", all, 1, forecast.MaxNodes), whole("quorum", c.Quorum, 1, all),
		share("down", c.Down), share("region-down", c.RegionDown)); err != nil {
		return err
	}
	got, err := forecast.Available(c.Quorum, places...)
	if err != nil {
		return terminal.Usage(err)
	}
	a := availability{Nodes: c.Nodes, Quorum: c.Quorum, NodeDown: c.Down, RegionDown: c.RegionDown,
		Unavailable: rounded(got.Unavailable), Nines: finite(got.Nines),
		Downtime: rounded(got.Downtime().Minutes()),
		AnyNodes: all - c.Quorum}
	a.Regions, a.Besides = forecast.Survives(c.Quorum, c.Nodes...)
	return c.print(to, a)
}

func (a availability) text(w io.Writer) {
	sum := strings.ReplaceAll(strings.Trim(fmt.Sprint(a.Nodes), "[]"), " ", "+")
	line(w, "quorum", "%d of %s nodes", a.Quorum, sum)
	line(w, "available", "%s of the time", rest(a.Unavailable))
	if a.Nines == nil {
		line(w, "nines", "unlimited: it never fails")
	} else {
		line(w, "nines", "%.2f", *a.Nines)
	}
	down := time.Duration(math.Round(a.Downtime * float64(time.Minute)))
	line(w, "downtime", "%v per year, on average", brief(down))
	line(w, "survives", "the loss of any %s", count(a.AnyNodes, "node"))
	if len(a.Nodes) > 1 {
		line(w, "", "the loss of any %s, and of any %s besides", count(a.Regions, "region"), count(a.Besides, "node"))
	}
}
