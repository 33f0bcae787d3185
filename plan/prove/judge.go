package prove

import (
	"fmt"
	"math"
	"time"

	"althing/internal/units"
	"althing/plan"
	"althing/sim"
)

// factor is the tolerance for outages: a run contradicts the plan only if an outage is
// longer than factor times the expected one. Plans give the most likely time. But some
// elections end in a split vote and start again, and a client that asked the failed node
// waits for its own timeout, and may then ask another node that has no leader yet.
const factor = 3

// replacement returns the longest time that a plan allows for replacing a leader: the
// longest timeout, a round of votes, and a round until a command is answered.
func replacement(t *sim.Trial) time.Duration {
	return t.Process.Election.Max + 2*farthest(t)
}

// skipping returns how much longer a replacement takes if the next primaries are unreachable too: their timeouts
// double. The tolerance of factor covers the first two.
func skipping(t *sim.Trial, c plan.Claim) time.Duration {
	if primaries := min(c.Primaries, (t.Nodes-1)/3); primaries > 2 {
		return t.Process.Election.Min << primaries
	}
	return 0
}

// gap is the longest time that may pass without a request: the times between requests
// are random, and one of forty times the mean does not happen in a run.
func gap(t *sim.Trial) time.Duration { return 40 * time.Second / time.Duration(t.Rate) }

// slower is the factor by which a flush takes longer in the scenario slow disk.
const slower = 50

// allowed returns the longest outage that agrees with the plan's claim about answers in
// the run's scenario; 0 if the plan makes no claim.
func allowed(r *run, a plan.Answers) time.Duration {
	t := &r.trial
	switch a {
	case plan.GoOn:
		// A lost message between replicas is sent again with the next heartbeat; a lost
		// request or answer when the client retries.
		again := 2*t.Process.Heartbeat + 2*farthest(t) + r.measured.Phases[0].P99
		switch r.scenario {
		case plan.LostMessages:
			again += t.Retry
		case plan.SlowDisk: // the write waits for the flush in progress, and for the next one
			again += 2 * slower * t.Flush
		}
		return factor*again + gap(t)
	case plan.Resume:
		takes := replacement(t)
		if r.scenario == plan.Asymmetric { // the followers hear the old leader until it steps down
			takes *= 2
		}
		return factor*takes + skipping(t, r.of.plan.Claim(r.scenario)) + gap(t)
	case plan.Stop:
		return t.Duration/3 + factor*replacement(t) + gap(t)
	}
	return 0
}

// contradicts describes the claim of the plan that a run contradicts; "" if there is none.
func (r *run) contradicts() string {
	m, t := &r.measured, &r.trial
	claim := r.of.plan.Claim(r.scenario)
	most := allowed(r, claim.Answers)
	switch {
	case m.Unable != "":
		return ""
	case m.Violation != "":
		return "broken: " + m.Violation
	case r.unlike() != "":
		return r.unlike()
	case t.Lose > 0 && r.of.plan.FaultTolerance.AnyRegion && r.copiesLeft() == 0:
		return "some keys have all their replicas in that region, but the plan claims to survive its loss"
	case len(m.Lost) > 0 && !claim.Loses:
		return fmt.Sprintf("%d acknowledged writes were lost, but the plan claims none", len(m.Lost))
	case m.Stale > 0 && !claim.Stale:
		return fmt.Sprintf("%d reads missed writes that were acknowledged before, but the plan claims linearizable "+
			"reads",
			m.Stale)
	case most > 0 && m.Outage > most:
		return units.Sprintf("no answer for %.4g ms; the plan's claim allows at most %.4g ms", inMS(m.Outage),
			inMS(most))
	case claim.Answers == plan.Stop && m.Outage < t.Duration/3-2*replacement(t):
		return units.Sprintf("the longest outage was %.4g ms, but the plan claims that answers stop until the failure "+
			"is over",
			inMS(m.Outage))
	}
	return ""
}

// inbox is the longest time that a request waits in the simulator until a replica takes it.
const inbox = time.Millisecond

// unlike describes how the latency before the failure differs from what the plan claims;
// "" if it does not. Most answers take no less than half of the fastest claim, and no
// longer than factor times the slowest.
func (r *run) unlike() string {
	before := &r.measured.Phases[0]
	least, most := math.Inf(1), 0.
	for _, l := range r.of.plan.Latency {
		least, most = min(least, l.ReadMS, l.WriteMS), max(most, l.ReadMS, l.WriteMS)
	}
	if nrw := r.of.plan.NRW; nrw != nil && r.of.zones > nrw.N {
		// The claims are means. Only some keys have a replica in the client's region, and the median may be theirs.
		least = min(least, inMS(2*r.trial.OneWay))
	}
	if p50 := inMS(before.P50); before.Answers > 0 && (p50 < least/2 || p50 > factor*most+inMS(inbox)) {
		return units.Sprintf("half of the answers took up to %.4g ms before the failure; the plan claims from %.4g to "+
			"%.4g ms", p50, least, most)
	}
	return ""
}

// result returns the measurements of a run for the plan.
func (r *run) result(wrong string) *plan.Measured {
	m := &r.measured
	before, while := &m.Phases[0], &m.Phases[1]
	return &plan.Measured{P50: inMS(before.P50), P99: inMS(before.P99), P50MS: inMS(while.P50), P99MS: inMS(while.P99),
		OutageMS: inMS(m.Outage), LostWrites: len(m.Lost), StaleReads: m.Stale, Violation: m.Violation,
		Seed: r.trial.Seed, Contradicts: wrong}
}

// evidence returns a run as evidence for the plan.
func (r *run) evidence(wrong string) plan.Evidence {
	m, t := &r.measured, &r.trial
	e := plan.Evidence{Claim: fmt.Sprintf("%s, with %s", r.scenario, r.of.protocol.Name), Seed: t.Seed,
		Source: fmt.Sprintf("a run of %d nodes for %v of virtual time, with the failure in the middle third", t.Nodes,
			t.Duration),
		Command: r.command(), Verdict: plan.Found}
	if n := r.of.plan.Configuration.Voters; n > t.Nodes {
		e.Source += fmt.Sprintf("; the plan has %d nodes", n)
	}
	if part := r.of.plan.Part(); part != "" {
		e.Source += "; of " + part
	}
	if r.of.protocol.Flexible != nil && !r.of.quorums {
		e.Source += "; with majorities"
	}
	if r.of.zones > 0 {
		e.Source += "; with a zone for each region"
	}
	if t.Lose > 0 {
		e.Claim = fmt.Sprintf("loss of region %s, with %s", r.lostRegion(), r.of.protocol.Name)
	}
	if m.Unable != "" {
		e.Value, e.Verdict, e.Seed = m.Unable, plan.NotSimulated, 0
		return e
	}
	before, while := &m.Phases[0], &m.Phases[1]
	e.Value = units.Sprintf("p50 %.4g ms, p99 %.4g ms before; %.4g, %.4g during; outage %.4g ms; %.3g messages per "+
		"answer; %d acknowledged writes lost; %d stale reads", inMS(before.P50), inMS(before.P99), inMS(while.P50),
		inMS(while.P99), inMS(m.Outage), m.Messages, len(m.Lost), m.Stale)
	if while.Answers == 0 {
		e.Value += "; no answer during the failure"
	}
	if t.Lose > 0 {
		e.Value += fmt.Sprintf("; every key keeps at least %d of its replicas", r.copiesLeft())
	}
	if m.Refused {
		e.Value += "; the change of the group was refused"
	}
	if wrong != "" {
		e.Verdict, e.Value = plan.Contradicted, e.Value+": "+wrong
	}
	return e
}

// partitions has the scenarios with a network partition.
var partitions = map[string]bool{plan.MinorityPartition: true, plan.MajorityPartition: true, plan.Asymmetric: true}

// expected returns the mean outage of a run, weighted by partition_probability: the
// probability that a run has a partition.
func expected(runs []run) plan.Evidence {
	chance := runs[0].of.plan.Request().Network.PartitionProbability
	var sums [2]time.Duration
	var n [2]int
	for i := range runs {
		if m := &runs[i].measured; m.Unable == "" {
			with := 0
			if partitions[runs[i].scenario] {
				with = 1
			}
			sums[with] += m.Outage
			n[with]++
		}
	}
	mean := func(i int) float64 { return inMS(sums[i]) / float64(max(1, n[i])) }
	return plan.Evidence{Claim: "Mean outage of a run",
		Formula: "p·mean over partitions + (1-p)·mean over other scenarios, p = partition_probability",
		Seed:    runs[0].trial.Seed, Source: "the runs of this plan", Verdict: plan.Found,
		Value: units.Sprintf("%.4g ms with p = %v: %.4g ms with a partition, %.4g ms without",
			chance*mean(1)+(1-chance)*mean(0), chance, mean(1), mean(0))}
}
