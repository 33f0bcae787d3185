package plan

import (
	"fmt"
	"strings"
)

// The scenarios that every plan lists.
const (
	LeaderCrash       = "leader crash"
	FollowerCrash     = "follower crash"
	MinorityPartition = "minority partition"
	MajorityPartition = "majority partition"
	Asymmetric        = "asymmetric partition"
	SlowNode          = "slow node"
	SlowDisk          = "slow disk"
	ClockSkew         = "clock skew"
	Duplicates        = "duplicated messages"
	Reordered         = "reordered messages"
	LostMessages      = "lost messages"
	LostDisk          = "restart with lost disk"
	RegionLoss        = "region loss"
	ChangeInFlight    = "configuration change in flight"
)

// Scenarios are all of them, in this order.
var Scenarios = []string{LeaderCrash, FollowerCrash, MinorityPartition, MajorityPartition, Asymmetric, SlowNode,
	SlowDisk, ClockSkew, Duplicates, Reordered, LostMessages, LostDisk, RegionLoss, ChangeInFlight}

// missing has the scenarios in which a node is down or unreachable.
var missing = map[string]bool{LeaderCrash: true, FollowerCrash: true, MinorityPartition: true, Asymmetric: true,
	LostDisk: true}

// scenarios describes the failure scenarios for the plan's system, with the plan's numbers.
func (p *Plan) scenarios() {
	words := p.words()
	for _, name := range Scenarios {
		c := courses()[p.system.Kind][name]
		if own, ok := courses()[kind(p.system.Key)]; ok {
			c = own[name]
		}
		if p.Alone() {
			c = courses()[single][name]
		}
		if name == RegionLoss && !p.Alone() && p.request.inhabited() < 2 {
			c = course{"All nodes are in one region: if it fails, everything stops; if its disks are lost, so are " +
				"all data.",
				"Restore from a backup elsewhere; writes since that backup are lost."}
		}
		if name == RegionLoss && p.request.inhabited() > 1 && p.NRW != nil && !p.FaultTolerance.AnyRegion {
			c.Behavior = "Not every key survives it: " + p.RegionLoss() + ". Writes that the lost region had not " +
				"sent yet are lost with it."
		}
		if missing[name] && !p.Alone() && p.FaultTolerance.Crashes == 0 && p.system.Kind != partial {
			c = course{"Every node is needed: nothing is answered until this one is back. If its disk is lost, so " +
				"are the " +
				"data that it alone had.", "Bring the node back; a group of three or more continues without one."}
		}
		if missing[name] && !p.Alone() && p.FaultTolerance.Crashes == 0 && p.NRW != nil {
			c = course{"Reads continue. A write waits for every node, so it is refused.",
				"Bring the node back. Until then, writes that ask for one node (w=1) are accepted."}
		}
		p.FailureScenarios = append(p.FailureScenarios, FailureScenario{
			Scenario: name, Behavior: words.Replace(c.Behavior), Recovery: words.Replace(c.Recovery),
		})
	}
}

// words replaces the words in braces in the scenarios' texts.
func (p *Plan) words() *strings.Replacer {
	c, n := &p.Configuration, p.Configuration.Voters
	election := c.Quorum
	if c.Election > 0 {
		election = c.Election
	}
	region := p.regionCourse()
	loss := "No acknowledged write is lost."
	if p.system.Key == "primarybackup-async" {
		loss = "The last writes, which no majority had yet, are rolled back, and reported by key."
	}
	side := "each independently"
	if p.NRW != nil {
		side = fmt.Sprintf("while it reaches %d replicas of a key, or substitutes, for writes, and %d for reads",
			p.NRW.W, p.NRW.R)
	}
	skew := "No effect: versions, not clocks, order the writes."
	if p.system.Key == "lww" {
		skew = "Writes of a node whose clock is ahead win over later writes, which are lost."
	}
	ms := func(v int) string { return fmt.Sprintf("%d ms", v) }
	return strings.NewReplacer(
		"{n}", fmt.Sprint(n), "{quorum}", fmt.Sprint(c.Quorum), "{election}", fmt.Sprint(election),
		"{f}", fmt.Sprint(p.FaultTolerance.Liars), "{fplus}", fmt.Sprint(p.FaultTolerance.Liars+1),
		"{timeout}", ms(c.TimeoutMS), "{timeout2}", ms(2*c.TimeoutMS), "{heartbeat}", ms(c.HeartbeatMS),
		"{outage}", "about "+ms(whole(p.without)), "{region}", region.Behavior, "{regionback}", region.Recovery,
		"{lossbehavior}", loss, "{nrwside}", side, "{skew}", skew,
	)
}
