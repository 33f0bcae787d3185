package plan

import (
	"fmt"
	"math"
	"time"

	"althing/internal/units"
	"althing/quorum"
	"althing/timing"
)

// configure computes the settings of the plan's system.
func (p *Plan) configure() {
	r, c := p.request, &p.Configuration
	if c.Voters = r.Cluster.Nodes; p.system.Kind != partial {
		c.Voters = r.voters()
	}
	if p.system.Key == "multipaxos" { // more nodes to choose from: any f+1 of them commit
		c.Voters = max(c.Voters, min(r.Cluster.Nodes, maxSigners))
	}
	if c.Voters < r.Cluster.Nodes {
		c.Nodes = r.Cluster.Nodes
	}
	p.sizes()
	p.tolerances()
	p.timeouts()
	if p.system.Key == "2pc" {
		wait := 2 * or(r.Environment.ClockUncertaintyMS, clockMS)
		c.ClockWaitMS = int(math.Ceil(wait))
		p.because("Each commit waits until its timestamp is in the past on every clock", "2·clock_uncertainty",
			"Corbett et al. 2012 (Spanner), §4.1.2", fmt.Sprintf("%d ms", c.ClockWaitMS), "")
	}
}

// sizes finds the quorums.
func (p *Plan) sizes() {
	r, c := p.request, &p.Configuration
	n := c.Voters
	c.Quorum = quorum.Majority(n)
	formula, source := "⌊n/2⌋+1", "Lamport 1998"
	command := fmt.Sprintf("althing calc quorum --nodes %d", n)
	switch p.system.Kind {
	case lying:
		f := (n - 1) / 3
		c.Quorum, _ = quorum.ByzantineSize(n, f) // n ≥ 3f+1 by f's definition
		formula, source = "⌊(n+f)/2⌋+1, f = ⌊(n-1)/3⌋", "Castro, Liskov 1999, for n = 3f+1"
		command += " --byzantine"
	case chained, viewed, firstBackup:
		if p.system.Key == "primarybackup-async" {
			c.Quorum, formula = 1, "only the primary"
			source, command = p.system.Source, ""
			break
		}
		c.Quorum, formula, source = n, "all in-sync replicas", p.system.Source
		c.Election, command = quorum.Majority(n), ""
	case openMajority:
		c.Quorum, _ = quorum.FastSize(n, quorum.Majority(n)) // a majority is within 1 and n
		c.Election = quorum.Majority(n)
		formula, source = "least q with q1 + 2q > 2n", "Lamport 2006, §2.2"
	case partial:
		p.replicas()
		return
	case ledMajority:
		if p.system.Key == "multipaxos" {
			f := max(1, min(r.tolerance(), (n-1)/2))
			c.Quorum = min(n, max(f+1, (n+3)/4))
			c.Election, _ = quorum.OtherPhase(n, c.Quorum) // f+1 is within 1 and n
			formula = "q2 = max(f+1, ⌈n/4⌉), so that elections tolerate a quarter of the nodes down"
			source = "Howard, Malkhi, Spiegelman 2016"
			command += fmt.Sprintf(" --second %d", c.Quorum)
		}
	}
	p.because("Nodes that acknowledge a write", formula, source, fmt.Sprintf("%d of %d", c.Quorum, n), command)
	switch {
	case c.Election == 0:
	case p.system.Key == "multipaxos":
		p.because("Nodes that elect a leader", "q1 = n-q2+1", source, fmt.Sprintf("%d of %d", c.Election, n), command)
	default:
		p.because("Nodes needed to continue after a failure", "⌊n/2⌋+1", p.system.Source,
			fmt.Sprintf("%d of %d", c.Election, n), fmt.Sprintf("althing calc quorum --nodes %d", n))
	}
}

// maxReplicas is how many nodes may have a key: the store takes no larger n_val.
const maxReplicas = 15

// replicas chooses N, R and W where replicas answer alone: a read from one, and a
// write on two, so that no single failure takes what was acknowledged, unless
// that is acceptable; and so many replicas that writes go on when as many have
// failed as were asked for, but three at least, as stores of this kind do. If a region may be
// lost, a ring that knows no zones gets enough replicas that no region has all of a key, if a few more will do.
func (p *Plan) replicas() {
	r := p.request
	if p.Row != stored && p.system.Key != "causal-ring" {
		p.Configuration.Quorum = 1
		p.because("Nodes that acknowledge a write: the one that receives it", "", p.system.Source, "1 node", "")
		return
	}
	w := min(2, r.Cluster.Nodes)
	if r.Workload.LossAcceptable {
		w = 1
	}
	n := max(3, or(r.Cluster.Tolerance, 1)+w)
	formula := "W = 2 unless loss is acceptable, R = 1, N = max(3, failure_tolerance + W)"
	if apart := r.mostInRegion() + 1; p.Row != stored && r.Cluster.SurviveRegion && n < apart && apart <= partVoters {
		n = apart
		formula += ", and more than any region has nodes"
	}
	n = min(n, r.Cluster.Nodes, maxReplicas)
	p.NRW = &NRW{N: n, R: 1, W: w}
	p.Configuration.Quorum = p.NRW.W
	p.because("Replicas of a key, and how many of them a read and a write wait for",
		formula, "DeCandia et al. 2007, §6",
		fmt.Sprintf("N=%d, R=%d, W=%d", n, p.NRW.R, p.NRW.W), p.NRW.command())
}

// command computes what comes of N, R and W.
func (c *NRW) command() string {
	return fmt.Sprintf("althing calc staleness --replicas %d --read %d --write %d", c.N, c.R, c.W)
}

// tolerances computes which failures the plan survives.
func (p *Plan) tolerances() {
	r, c, t := p.request, &p.Configuration, &p.FaultTolerance
	n := c.Voters
	t.Asked = r.tolerance()
	if p.system.Kind == partial {
		t.Asked = or(r.Cluster.Tolerance, min(1, n-1))
	}
	t.Critical = p.criticalRegions()
	t.AnyRegion = r.inhabited() > 1 && len(t.Critical) == 0
	t.Crashes = (n - 1) / 2
	t.Durable = t.Crashes
	switch p.system.Kind {
	case lying:
		t.Liars = (n - 1) / 3
		t.Crashes = n - c.Quorum
		t.Durable = t.Liars
	case ledMajority:
		t.Durable = c.Quorum - 1
		if c.Election > 0 { // whichever they are: commands need q2, a new leader q1
			t.Crashes, t.Durable = n-max(c.Election, c.Quorum), c.Quorum-1
			t.Condition = fmt.Sprintf("with a leader, commands need %d nodes; electing a new leader needs %d",
				c.Quorum, c.Election)
		}
	case partial:
		t.Crashes, t.Durable = n-1, 0
		if p.NRW != nil {
			t.Crashes, t.Durable = p.NRW.N-max(p.NRW.R, p.NRW.W), p.NRW.W-1
			t.Condition = "among the replicas of any one key; other nodes stand in for them"
			p.apart()
		} else {
			t.Condition = "any node that is up answers; writes that only one node has are lost with its disk"
		}
		if p.system.Key == "saga" {
			t.Condition = "a saga waits while a service that it needs is down; any node may continue it, if its log " +
				"is on more than one disk"
		}
		if r.Network.Byzantine { // none is waited for, and none is believed without its causes
			t.Liars = n - 1
			t.Condition = "correct nodes converge, however many others lie"
		}
	case chained:
		t.Condition = "one node of the chain is enough; the master needs a majority"
	case firstBackup:
		if p.system.Key == "primarybackup-async" {
			t.Durable = 0
			t.Condition = "a failover rolls back acknowledged writes that no backup had"
		}
	}
	if t.AnyRegion && p.system.Kind != partial {
		then := p.spareWithout(0)
		t.Then = &then
	}
	p.tolerated()
}

// tolerated adds notes where the plan survives more or fewer failures than were
// requested, or where that has a price.
func (p *Plan) tolerated() {
	r, t := p.request, &p.FaultTolerance
	reached := t.Crashes
	if r.Network.Byzantine {
		reached = t.Liars
	}
	switch n := r.Cluster.Nodes; {
	case n == 1:
		p.note("One node survives no failure: everything stops with it, and is lost with its disk. Three survive one.")
	case n == 2 && p.system.Kind == ledMajority:
		p.note("Two nodes are down more often than one, because every write needs both. Three survive a failure.")
	case p.system.Kind == lying && p.Configuration.Voters > maxSigners && r.Cluster.Tolerance == nil:
		p.note(fmt.Sprintf("All %d nodes sign each command, to survive %d liars. If fewer may lie, name that number "+
			"(failure_tolerance): fewer nodes vote then, and commands take less time.", n, r.tolerance()))
	case p.Configuration.Voters < n && !r.parted():
		p.note(fmt.Sprintf("%d of the %d nodes vote. With more voters each command would wait for more nodes, and "+
			"that many failures need no more. The others can be clients, or follow the log as learners.",
			p.Configuration.Voters, n))
	case p.Configuration.Voters > maxVoters && p.system.Kind == ledMajority:
		p.note(fmt.Sprintf("To survive %d failures, %d nodes must vote on each command. Few systems have more than %d "+
			"voters: they replace a failed node before the next one fails.", r.tolerance(), p.Configuration.Voters,
			maxVoters))
	case n%2 == 0 && p.Configuration.Voters == n && p.system.Kind == ledMajority && p.Configuration.Election == 0:
		p.note(fmt.Sprintf("%d nodes survive no more failures than %d: with an even number, one node gains nothing.",
			n, n-1))
	case r.Network.Byzantine && r.tolerance() == 0:
		p.note("failure_tolerance is 0: no node may lie, so byzantine has no effect.")
	}
	if reached > t.Asked && r.Cluster.Tolerance != nil && p.system.Key != "saga" {
		p.note(fmt.Sprintf("The plan survives more failures than requested: %d, not %d.", reached, t.Asked))
	}
	if reached < t.Asked {
		p.note(fmt.Sprintf("Writes continue with up to %d nodes down, not the requested %d: there are too few "+
			"nodes.", reached, t.Asked))
	}
	if p.system.Kind == partial && !r.needsQuorum() && r.Cluster.Tolerance != nil {
		p.note("The rule quorum_possible (2f+1 nodes) is for consensus; replicas that answer alone need only f+1.")
	}
}

// timeouts finds heartbeats, timeouts and retries.
func (p *Plan) timeouts() {
	r, c := p.request, &p.Configuration
	net := r.network()
	if p.system.Kind == lying { // votes are verified before they are answered
		net.Flush += 2 * checks(c.Quorum)
	}
	t, _ := timing.Choose(net, timing.DefaultRisk) // rule timeouts_possible
	c.HeartbeatMS, c.TimeoutMS = whole(t.Heartbeat), whole(t.Election)
	if p.Alone() { // nobody hears it, and nobody else is elected
		c.RequestMS = 2*c.TimeoutMS + 2*whole(net.RoundTrip)
		p.retries()
		return
	}
	given := fmt.Sprintf("althing calc timeouts --rtt %v --flush %v", net.RoundTrip, net.Flush)
	p.because("Heartbeat", "clamp(longest round trip + flush, 10 ms, 5 s)", "etcd's tuning guide",
		fmt.Sprintf("%d ms", c.HeartbeatMS), given)
	p.because(p.Silence(),
		"max(10·(longest round trip + flush), 5·heartbeat, 150 ms), at most 50 s",
		"Ongaro, Ousterhout 2014, §5.6, §9.3; etcd's tuning guide",
		fmt.Sprintf("%d ms", c.TimeoutMS), given)
	// A request outlives a change of leaders, or its client would try again in the middle of each.
	c.RequestMS = 2*c.TimeoutMS + 2*whole(net.RoundTrip)
	p.without = t.Election
	if p.system.Kind == lying && p.led() {
		p.viewChange(net)
	} else if n := c.Voters; n > 2 && p.led() {
		votes := min(max(c.Election, quorum.Majority(n)), n-1)
		o, err := t.Outage(timing.Voters{Standing: n - 1, Votes: votes}, net)
		if err == nil { // else every round of votes would split
			p.without = o.Commit
			p.because("Time from a leader's crash until another answers, on average",
				"shortest of n-1 timeouts - half a heartbeat + a round of votes + a command; repeated for split votes",
				"Ongaro, Ousterhout 2014, §9.3", units.Sprintf("%.4g ms", inMS(o.Commit)),
				given+fmt.Sprintf(" --nodes %d --votes %d", n, votes))
		}
	}
	p.retries()
}

// steps are how many messages follow each other from a timeout to the next answer:
// PBFT's VIEW-CHANGE, NEW-VIEW and three of a request; HotStuff's Timeout, two proposals, each
// with its votes, and the last certificate; the three of Tendermint's next round.
var steps = map[string]int{"pbft": 5, "hotstuff": 6, "tendermint": 3}

// viewChange computes for how long an inactive primary delays requests.
func (p *Plan) viewChange(net timing.Network) {
	k := steps[p.system.Key]
	timeout := time.Duration(p.Configuration.TimeoutMS) * time.Millisecond
	p.without = timeout + time.Duration(k)*(net.RoundTrip/2+net.Flush)
	p.because("Time from a request that the primary ignores until another primary has ordered it", fmt.Sprintf(
		"timeout + %d·(one way + flush)", k), p.system.Source, units.Sprintf("%.4g ms", inMS(p.without)), "")
}

// Silence describes the purpose of the timeout, which depends on the system.
func (p *Plan) Silence() string {
	switch p.system.Kind {
	case lying:
		if !p.led() {
			return "Timeout after which the nodes decide whether to keep or drop an open transaction"
		}
		return "Timeout after which an inactive primary is replaced; doubled for the next one"
	case partial:
		return "Timeout after which a silent node is considered down"
	case chained, viewed:
		return "Timeout after which a silent member is removed"
	}
	return "Election timeout, drawn between this value and twice that"
}

// because adds the evidence for a number.
func (p *Plan) because(claim, formula, source, value, command string) {
	p.Evidence = append(p.Evidence, Evidence{Claim: claim, Formula: formula, Source: source, Value: value,
		Command: command, Verdict: Computed})
}

func (p *Plan) note(text string) { p.Notes = append(p.Notes, text) }

// whole is a time in whole milliseconds, at least one, rounded up.
func whole(d time.Duration) int { return max(1, int((d+time.Millisecond-1)/time.Millisecond)) }
