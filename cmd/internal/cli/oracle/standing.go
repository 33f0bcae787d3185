package oracle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"althing/oracle"
	"althing/oracle/aggregate"
	"althing/oracle/reputation"
	"althing/server/oraclenode/client"
)

// reputationOf returns the median of the operators' views of one of them, from 0 to 1. Of 2f+1 views or more, it lies
// between two honest ones; with fewer it is nil.
func reputationOf(n *oracle.Network, name string, statuses []client.Answer[client.Status]) *float64 {
	var views []int64
	for i := range statuses {
		a := &statuses[i]
		if points, ok := a.Value.Reputation[name]; ok && a.Err == nil && a.Value.Network == n.ID() {
			views = append(views, int64(min(points, reputation.One)))
		}
	}
	if len(views) < 2*n.Faults()+1 {
		return nil
	}
	median, _ := aggregate.Median(views)
	return new(float64(median) / reputation.One)
}

// A failingSource joins the operators that have the same problem with a source of a feed.
type failingSource struct {
	Source    string   `json:"source"`
	Problem   string   `json:"problem"`
	Operators []string `json:"operators"`
}

// maxFailing bounds the failing sources that one operator can put on the screen for a feed.
const maxFailing = 32

// failingSources returns what the operators say of their sources, by feed.
func failingSources(statuses []client.Answer[client.Status]) map[string][]failingSource {
	byFeed := map[string][]failingSource{}
	for i := range statuses {
		a, named := &statuses[i], map[string]int{}
		for _, f := range a.Value.Failing {
			if named[f.Feed]++; a.Err != nil || named[f.Feed] > maxFailing {
				continue
			}
			s, all := failingSource{Source: client.Plain(f.Source), Problem: client.Plain(f.Problem)}, byFeed[f.Feed]
			j, found := slices.BinarySearchFunc(all, s, func(a, b failingSource) int {
				return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Problem, b.Problem))
			})
			if !found {
				all = slices.Insert(all, j, s)
			}
			all[j].Operators, byFeed[f.Feed] = slices.Compact(append(all[j].Operators, a.Operator)), all
		}
	}
	return byFeed
}

// describeFailing returns the failing sources of a feed in one line.
func describeFailing(all []failingSource) string {
	// The names come from operators, and must not pass for the parts that say who has reported them.
	plain := strings.NewReplacer("(", "[", ")", "]", ";", ",").Replace
	texts := make([]string, len(all))
	for i, s := range all {
		texts[i] = fmt.Sprintf("%s (%s at %s)", plain(s.Source), plain(s.Problem), strings.Join(s.Operators, ", "))
	}
	return cmp.Or(strings.Join(texts, "; "), "-")
}
