package oracle

import (
	"fmt"
	"math"
	"testing"

	"althing/oracle/oracletest"
	"althing/server/oraclenode/client"
)

func TestReputationOf(t *testing.T) {
	n := oracletest.New("test").Network
	for _, c := range []struct {
		views []uint64 // the other operators are of a release without reputation
		want  string
	}{
		{[]uint64{800_000, 810_000, 820_000, 0}, "0.81"},
		{[]uint64{100_000, 110_000, math.MaxUint64}, "0.11"},
		{[]uint64{900_000, 0}, "none"},
		{nil, "none"},
	} {
		statuses := make([]client.Answer[client.Status], n.Size())
		for i, points := range c.views {
			statuses[i].Value = client.Status{Network: n.ID(), Reputation: map[string]uint64{"o1": points}}
		}
		got := "none"
		if r := reputationOf(n, "o1", statuses); r != nil {
			got = fmt.Sprint(*r)
		}
		if got != c.want {
			t.Errorf("%v: %s, expected %s", c.views, got, c.want)
		}
	}
}

func TestFailingSources(t *testing.T) {
	down := client.Failure{Feed: "x", Source: "a\nb", Problem: "no answer"}
	var flood []client.Failure
	for i := range 1000 {
		flood = append(flood, client.Failure{Feed: "y", Source: fmt.Sprint(i)})
	}
	all := failingSources([]client.Answer[client.Status]{
		{Operator: "o1", Value: client.Status{Failing: []client.Failure{down, down}}},
		{Operator: "o2"},
		{Operator: "o3", Value: client.Status{Failing: append(flood, down)}},
	})
	if got := describeFailing(all["x"]); got != "a b (no answer at o1, o3)" || len(all["y"]) != maxFailing {
		t.Errorf("%s, and %d of one operator", got, len(all["y"]))
	}
}

func TestSourceNameCannotForgeWitnesses(t *testing.T) {
	forged := client.Failure{Feed: "x", Source: "a (stale at o1, o2); b", Problem: "stale"}
	all := failingSources([]client.Answer[client.Status]{
		{Operator: "o4", Value: client.Status{Failing: []client.Failure{forged}}}})
	if got := describeFailing(all["x"]); got != "a [stale at o1, o2], b (stale at o4)" {
		t.Error(got)
	}
}
