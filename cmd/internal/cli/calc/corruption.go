package calc

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"althing/internal/terminal"
	"althing/oracle/attack"
)

type corruptionCommand struct {
	Stakes   []money `default:"100k,100k,100k,100k" help:"Stake of each operator, separated by commas."`
	Weights  []int   `placeholder:"N" help:"Weight of each operator in the median (default: equal)."`
	Slashed  percent `default:"100%" help:"Share of its stake that a corrupt operator expects to lose."`
	Income   money   `default:"0" help:"Future income that each corrupt operator loses."`
	Failures *int    `short:"f" placeholder:"N"`
	Sources  []money `placeholder:"AMOUNT" help:"Cost of falsifying each source, separated by commas."`
	Profit   *money  `placeholder:"AMOUNT" help:"What the attacker gains if it succeeds."`
	form
}

// FlagHelp implements terminal.FlagHelper.
func (corruptionCommand) FlagHelp() map[string]string {
	return map[string]string{
		"failures": "Number of Byzantine operators that the protocol tolerates (default: the most that are possible).",
	}
}

// Help has examples.
func (corruptionCommand) Help() string {
	return `What it costs to buy enough operators or sources to move a feed, and which are the cheapest:

  althing calc corruption --stakes 5M,2M,100k,50k --profit 1M
  althing calc corruption --stakes 1M,1M,1M,1M --slashed 10% --income 200k --sources 50k,80k,2M
  althing calc corruption --stakes 900k,500k,500k,400k --weights 4,3,3,2 -o json

An operator's price is what it loses by lying: the slashed part of its stake, and its future income. The
guarantees of a protocol for f Byzantine operators end with f+1. A median of all reports moves with half of
the weight.` +
		aboutProfit
}

type corruption struct {
	Operators  int         `json:"operators"`
	Failures   int         `json:"tolerates"`
	TotalStake money       `json:"total_stake"`
	Coalitions []coalition `json:"coalitions"`
	Cheapest   string      `json:"cheapest"`
	verdict
}

type coalition struct {
	Target  string `json:"target"`
	Members []int  `json:"members"` // places in --stakes or --sources, from 1
	Cost    money  `json:"cost"`
	about   string
}

func (c *corruptionCommand) check() error {
	n := len(c.Stakes)
	switch {
	case n < 1 || max(n, len(c.Sources)) > attack.MaxMembers:
		return terminal.Usage(fmt.Errorf("--stakes and --sources: expected 1 to %d amounts", attack.MaxMembers))
	case len(c.Weights) > 0 && (len(c.Weights) != n || slices.Min(c.Weights) < 1):
		return terminal.Wrong("weights", c.Weights, "expected %d weights above 0, one for each of --stakes", n)
	case c.Failures != nil && (*c.Failures < 0 || *c.Failures > (n-1)/3):
		return terminal.Wrong("failures", *c.Failures, "expected from 0 to %d: f faults need 3f+1 operators", (n-1)/3)
	}
	return c.Slashed.within("slashed", 0, 1)
}

// Run finds the cheapest coalition for each target.
func (c *corruptionCommand) Run(to *terminal.Output) error {
	if err := c.check(); err != nil {
		return err
	}
	a := corruption{Operators: len(c.Stakes), Failures: *cmp.Or(c.Failures, new((len(c.Stakes)-1)/3))}
	var equal, sources []attack.Member
	for _, stake := range c.Stakes {
		a.TotalStake += stake
		equal = append(equal, attack.Member{Cost: float64(stake*money(c.Slashed) + c.Income), Weight: 1})
	}
	weighted := slices.Clone(equal)
	for i, w := range c.Weights {
		weighted[i].Weight = uint64(w)
	}
	for _, cost := range c.Sources {
		sources = append(sources, attack.Member{Cost: float64(cost), Weight: 1})
	}
	if err := cmp.Or(
		a.add("protocol", "more operators than it tolerates", equal, uint64(a.Failures)+1),
		a.add("median", "half of the operators' weight", weighted, attack.Half(weighted)),
		a.add("sources", "half of the sources", sources, attack.Half(sources)),
	); err != nil {
		return terminal.Usage(errors.New(unnamed(err)))
	}
	cheapest := slices.MinFunc(a.Coalitions, func(x, y coalition) int { return cmp.Compare(x.Cost, y.Cost) })
	a.Cheapest, a.verdict = cheapest.Target, judge(cheapest.Cost, c.Profit)
	c.advise(&a, weighted)
	return errors.Join(c.print(to, a), a.outcome())
}

func (a *corruption) add(target, about string, members []attack.Member, needed uint64) error {
	if len(members) == 0 {
		return nil
	}
	found, err := attack.Cheapest(members, needed)
	for i := range found.Members {
		found.Members[i]++
	}
	a.Coalitions = append(a.Coalitions, coalition{target, found.Members, money(found.Cost), about})
	return err
}

// fewest returns how many of the heaviest members have half of the weight.
func fewest(members []attack.Member) (n int) {
	members = slices.Clone(members)
	slices.SortFunc(members, func(a, b attack.Member) int { return cmp.Compare(b.Weight, a.Weight) })
	for missing := attack.Half(members); missing > 0; n++ {
		missing -= min(missing, members[n].Weight)
	}
	return n
}

func (c *corruptionCommand) advise(a *corruption, weighted []attack.Member) {
	switch {
	case a.Cheapest == "sources":
		a.advise("add independent sources: more stake does not help while the sources are cheaper")
	case a.Failures == 0:
		a.advise("one operator alone can lie: it takes 4 operators to tolerate 1")
	case a.Cheapest == "median":
		a.advise("limit the weights, or keep them in proportion to the stakes")
	case c.Slashed == 0:
		a.advise("a stake that cannot be slashed protects nothing")
	case a.pays():
		each := *c.Profit / money(min(a.Failures+1, fewest(weighted)))
		a.advise("demand a stake above %v of each operator", (each-c.Income)/money(c.Slashed))
	default:
		a.advise("for more margin, raise the smallest stakes: the others do not count")
	}
	if len(c.Sources) == 0 {
		a.advise("add --sources: honest operators repeat what false sources say")
	} else if sources := a.Coalitions[len(a.Coalitions)-1]; a.pays() && sources.Cost < *c.Profit {
		a.advise("half of the sources must cost more than %v, whatever the stakes", *c.Profit)
	}
	a.advise("limit what one report can pay out, and count bets elsewhere as profit too")
}

func (a corruption) text(w io.Writer) {
	line(w, "operators", "%d with a stake of %v in all; %d may be Byzantine", a.Operators, a.TotalStake, a.Failures)
	for _, c := range a.Coalitions {
		numbers := strings.ReplaceAll(strings.Trim(fmt.Sprint(c.Members), "[]"), " ", ", #")
		line(w, c.Target, "%v buys %s: #%s", c.Cost, c.about, numbers)
	}
	a.verdict.text(w)
}
