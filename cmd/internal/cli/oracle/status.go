package oracle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/internal/terminal"
	"althing/oracle"
	"althing/oracle/feeds"
	"althing/server/oraclenode/client"
)

type statusCommand struct {
	readerFlags
	outputFlag
}

// An overview is what the operators say, as JSON has it.
type overview struct {
	Operators  []standing  `json:"operators"`
	Feeds      []feedState `json:"feeds"`
	Deviations []complaint `json:"deviations"`
}

type standing struct {
	Name    string `json:"name"`
	Round   uint64 `json:"round,omitempty"`
	ClockMs *int64 `json:"clock_offset_ms,omitempty"` // from this machine's, without the way of the answer
	Trouble string `json:"trouble,omitempty"`

	Reputation *float64 `json:"reputation,omitempty"` // see reputationOf
}

// A complaint joins what all operators say of one kind of deviation by one of them.
type complaint struct {
	Operator string   `json:"operator"`
	Kind     string   `json:"kind"`
	SeenBy   []string `json:"seen_by"`
	Round    uint64   `json:"last_round"`
	How      string   `json:"how"`
	SaidBy   string   `json:"said_by"` // whose word Round and How are
}

// Run fails unless all operators take part and all feeds are alive.
func (s *statusCommand) Run(to *terminal.Output) error {
	c, reader, err := s.connect()
	if err != nil {
		return err
	}
	ctx, troubled := context.Background(), 0
	o := overview{Deviations: complaints(c, client.Ask[[]client.Deviation](ctx, reader, "/v1/deviations"))}
	statuses := client.Ask[client.Status](ctx, reader, "/v1/status")
	latest, _ := reader.Latest(ctx) // without any answer, the feeds have no reports, and the operators show why
	o.Feeds = feedStates(c, statuses, latest, time.Now())
	for _, a := range statuses {
		st := standingOf(c, &a)
		st.Reputation = reputationOf(c.Network, a.Operator, statuses)
		if o.Operators = append(o.Operators, st); st.Trouble != "" {
			troubled++
		}
	}
	if s.Output == "json" {
		err = to.JSON(o)
	} else {
		err = o.print(c.Network, to)
	}
	if troubled > 0 {
		err = errors.Join(err, fmt.Errorf("trouble at %d of %d operators", troubled, len(o.Operators)))
	}
	return errors.Join(err, deadFeeds(o.Feeds))
}

func standingOf(c *feeds.Config, a *client.Answer[client.Status]) standing {
	if a.Err != nil {
		return standing{Name: a.Operator, Trouble: "no answer: " + a.Err.Error()}
	}
	s := standing{Name: a.Operator, Round: a.Value.Round, Trouble: a.Value.Trouble,
		ClockMs: new(a.Value.Clock.Sub(a.Arrived).Milliseconds())}
	switch {
	case a.Value.Network != c.Network.ID():
		s.Trouble = "its configuration has another network name or other operators"
	case a.Value.Period != c.Period.String() && s.Trouble != "":
		s.Trouble = fmt.Sprintf("its period is %s, and not %v; %s", a.Value.Period, c.Period, s.Trouble)
	}
	s.Trouble = client.Plain(s.Trouble)
	return s
}

// maxKinds bounds the complaints that one operator can put on the screen against another.
const maxKinds = 16

func complaints(c *feeds.Config, answers []client.Answer[[]client.Deviation]) []complaint {
	all, index, added := []complaint{}, map[[2]string]int{}, map[[2]string]int{}
	for _, a := range answers {
		for _, d := range a.Value {
			if d.Operator == a.Operator {
				continue // or it could reword what is said against it
			}
			about, pair := [2]string{d.Operator, d.Kind}, [2]string{a.Operator, d.Operator}
			if _, listed := index[about]; !listed {
				if _, known := c.Addresses[d.Operator]; !known || added[pair] == maxKinds {
					continue
				}
				added[pair]++
				index[about], all = len(all), append(all, complaint{Operator: d.Operator, Kind: client.Plain(d.Kind)})
			}
			x := &all[index[about]]
			if x.SeenBy = slices.Compact(append(x.SeenBy, a.Operator)); d.LastRound >= x.Round {
				x.Round, x.How, x.SaidBy = d.LastRound, client.Plain(d.How), a.Operator
			}
		}
	}
	slices.SortFunc(all, func(a, b complaint) int {
		return cmp.Or(cmp.Compare(a.Operator, b.Operator), cmp.Compare(a.Kind, b.Kind))
	})
	return all
}

func (o *overview) print(n *oracle.Network, to *terminal.Output) error {
	ago := func(round uint64) string {
		if round == 0 {
			return "-"
		}
		return age(oracle.Time(round)).String() + " ago"
	}
	w := table(to)
	fmt.Fprintf(w, "Network %s: a report needs %d of %d operators, and %d may be Byzantine.\n\n", n.Name(), n.Quorum(),
		n.Size(), n.Faults())
	fmt.Fprintln(w, "operator\tlast round\tclock\treputation\tstate")
	for _, s := range o.Operators {
		clock, score := "-", "-"
		if s.ClockMs != nil {
			clock = (time.Duration(*s.ClockMs) * time.Millisecond).String()
		}
		if s.Reputation != nil {
			score = fmt.Sprintf("%.2f", *s.Reputation)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", s.Name, ago(s.Round), clock, score, cmp.Or(s.Trouble, "takes part"))
	}
	if len(o.Feeds) > 0 {
		fmt.Fprintln(w, "\nfeed\tlast report\tstate\tfailing sources")
	}
	for _, f := range o.Feeds {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", f.Name, ago(f.Round), cmp.Or(f.Trouble, "alive"), describeFailing(f.Failing))
	}
	if len(o.Deviations) > 0 {
		fmt.Fprintln(w, "\ndeviated\thow\tseen by\tlast case")
	}
	for _, d := range o.Deviations {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s, says %s: %s\n", d.Operator, d.Kind, strings.Join(d.SeenBy, ", "),
			ago(d.Round), d.SaidBy, d.How)
	}
	return w.Flush()
}
