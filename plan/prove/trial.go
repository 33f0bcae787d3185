package prove

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"althing/plan"
	"althing/process"
	"althing/protocol/dynamo"
	"althing/protocol/pnyx"
	"althing/sim"
)

const (
	// operations of a run, all clients together, if answers took no time: 600 or so
	// before a scenario, while it lasts and after it, enough for a 99th percentile.
	operations = 2000
	// minRate and maxRate bound them in a second: a long run is to have answers all
	// along, and a short one not to become a test of load.
	minRate, maxRate = 4, 400
	// contendedRate bounds them for pnyx. The simulator's clients share a few keys, so all of their transactions
	// conflict, which the plan advises against at higher rates.
	contendedRate = 40
	// shortest is the least time that a scenario lasts: the simulator's operator
	// needs seconds for a change of the group.
	shortest = 2 * time.Second
)

// trial is the run of a scenario for a plan.
func trial(p *plan.Plan, scenario string, seed uint64) sim.Trial {
	r, c := p.Request(), &p.Configuration
	t := sim.Trial{Seed: seed, Nodes: simulated(p), Reads: int(math.Round(100 * r.Reads())),
		Retry: ms(c.RequestMS),
		// Nothing takes no time at all: to a Trial, 0 is its default.
		Flush:   max(r.Flush(), time.Nanosecond),
		Skew:    max(r.Uncertainty(), time.Nanosecond),
		Process: process.Config{Heartbeat: ms(c.HeartbeatMS), Election: process.Span{Min: ms(c.TimeoutMS)}},
	}
	t.Process.Election.Max = 2 * t.Process.Election.Min
	between := r.Between()
	t.OneWay = max(between[0][0], time.Nanosecond)
	if k := min(len(r.Cluster.Regions), t.Nodes); k > 1 {
		for _, row := range between[:k] {
			t.Between = append(t.Between, row[:k])
		}
	}
	if p.NRW != nil {
		t.Read, t.Write = p.NRW.R, p.NRW.W
		t.Bucket = bucket(p)
	}
	lasts := max(shortest, 4*replacement(&t)+skipping(&t, p.Claim(scenario)))
	t.Duration = 3 * lasts
	t.Rate = min(max(int(operations/t.Duration.Seconds()), minRate), maxRate)
	if p.Row == pnyx.Protocol.Name {
		t.Rate = min(t.Rate, contendedRate)
	}
	i := slices.IndexFunc(sim.Scenarios, func(s sim.Scenario) bool { return s.Name == names[scenario] })
	t.Scenario = sim.Scenarios[i]
	return t
}

// simulated returns how many of the plan's voters are simulated. A smaller Byzantine group keeps its size modulo 3,
// which decides whether it survives the loss of one of three regions.
func simulated(p *plan.Plan) int {
	n := p.Configuration.Voters
	for p.Request().Network.Byzantine && n > sim.MaxNodes {
		n -= 3
	}
	return min(n, sim.MaxNodes)
}

// bucket returns the name of dynamo's bucket with as many copies as the plan has.
func bucket(p *plan.Plan) (name string) {
	if p.LastWriterWins() {
		name = "lww"
	}
	if p.NRW.N != dynamo.Copies {
		name += strconv.Itoa(p.NRW.N)
	}
	return name
}

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func inMS(d time.Duration) float64 {
	return math.Round(float64(d)/float64(time.Millisecond)*1000) / 1000
}

// farthest is the longest round trip of a trial.
func farthest(t *sim.Trial) time.Duration {
	longest := t.OneWay
	for _, row := range t.Between {
		longest = max(longest, slices.Max(row))
	}
	return 2 * longest
}

// command returns the command line that makes the same run: to the nanosecond, it
// comes to the same.
func (r *run) command() string {
	var b strings.Builder
	t, row := &r.trial, r.of.protocol.Name
	fmt.Fprintf(&b, "althing sim compare --protocols %s --scenario %s --nodes %d --rate %d --reads %d --duration %s "+
		"--seed %d", row, t.Scenario.Name, t.Nodes, t.Rate, t.Reads, span(t.Duration), t.Seed)
	fmt.Fprintf(&b, " --one-way %s", span(t.OneWay)) // what large messages take follows it, ways or not
	if t.Between != nil {
		b.WriteString(" --ways ")
		for i, row := range t.Between {
			for j, way := range row {
				switch {
				case j > 0:
					b.WriteByte(',')
				case i > 0:
					b.WriteByte('/')
				}
				b.WriteString(span(way))
			}
		}
	}
	fmt.Fprintf(&b, " --flush %s --heartbeat %s --election %s --retry %s --skew %s", span(t.Flush),
		span(t.Process.Heartbeat), span(t.Process.Election.Min), span(t.Retry), span(t.Skew))
	if c := &r.of.plan.Configuration; r.of.quorums {
		fmt.Fprintf(&b, " --quorums %d,%d", c.Election, c.Quorum)
	}
	if t.Read > 0 {
		fmt.Fprintf(&b, " --quorums %d,%d", t.Read, t.Write)
	}
	if r.of.zones > 0 {
		b.WriteString(" --zones")
	}
	if t.Lose > 0 {
		fmt.Fprintf(&b, " --lose %d", t.Lose)
	}
	if t.Bucket != "" {
		fmt.Fprintf(&b, " --bucket %s", t.Bucket)
	}
	return b.String()
}

// span is a time as flags have it, in plain letters.
func span(d time.Duration) string { return strings.ReplaceAll(d.String(), "µ", "u") }
