package oraclenode

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"althing/oracle"
	"althing/process"
	"althing/server/oraclenode/client"
)

func (o *operator) patience() time.Duration { return client.Patience(o.Config) }

// unreached returns the names of the operators to which there is no connection.
func (o *operator) unreached() (names []string) {
	for id := process.ID(1); int(id) <= o.network.Size(); id++ {
		if id != o.self && !o.node.Connected(id) {
			names = append(names, o.name(id))
		}
	}
	slices.Sort(names)
	return names
}

// trouble says why this operator does not take part in rounds, and what to check. It is empty if all is well.
func (o *operator) trouble() string {
	round, at := o.reports.settled()
	unreached, late := o.unreached(), at.Sub(oracle.Time(round)).Round(time.Millisecond)
	switch recent := time.Since(at) < o.patience(); {
	case o.network.Size()-len(unreached) < o.network.Quorum():
		return fmt.Sprintf("a report needs %d of %d operators, and there is no connection to %s: check that they run "+
			"at their peer addresses, with the same network, period and operators", o.network.Quorum(),
			o.network.Size(), strings.Join(unreached, ", "))
	case recent && late < -o.Config.Period/4:
		return fmt.Sprintf("its clock is at least %v behind those of the others: set it, for example with NTP", -late)
	case recent && late > o.patience():
		return fmt.Sprintf("proposals arrive %v after their time: its clock is ahead, or the machine is overloaded",
			late)
	case recent:
		return ""
	}
	return "enough operators are connected, but no recent round has a proposal: if that lasts, compare their clocks " +
		"with althing oracle status"
}

func (o *operator) status() client.Status {
	round, _ := o.reports.settled()
	s := client.Status{Operator: o.name(o.self), Network: o.network.ID(), Period: o.Config.Period.String(),
		Clock: time.Now().UTC(), Round: round, Unreached: o.unreached(), Trouble: o.trouble(),
		Unobserved: o.reports.unobserved(), Reputation: o.scores.points()}
	if failing := o.failing.Load(); failing != nil {
		s.Failing = *failing
	}
	c, latest := o.config(), o.reports.all()
	for i := range c.Feeds {
		f := &c.Feeds[i]
		if r := latest[f.Name]; r == nil || client.Overdue(c, f, time.Since(oracle.Time(r.Round))) {
			s.Overdue = append(s.Overdue, f.Name)
		}
	}
	return s
}
