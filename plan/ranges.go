package plan

import (
	"fmt"
	"slices"
	"time"

	"althing/region"
)

// maxRanges is the most ranges that a cluster of "althing serve" has.
const maxRanges = 256

// MaxMembers bounds the cluster for which commands and manifests are emitted: each member is told of all, so the text
// grows with their square.
const MaxMembers = 100

// A Division says how a cluster of "althing serve" is divided into ranges for a plan.
type Division struct {
	Members, Ranges, Copies int
	// Regions is how many regions the members are dealt to in turn; 0 if there are not several. LeaderRegion is the one
	// with the leaders, counted from 1.
	Regions, LeaderRegion int
	// Clock says that revisions come from clocks that are within Uncertainty of the true time.
	Clock       bool
	Uncertainty time.Duration
	Promised    bool // the requirements state the uncertainty; otherwise it is assumed
}

// Division returns how the cluster is divided; nil if it is one group. It has one range for each member at first.
func (p *Plan) Division() *Division {
	if !p.system.Ranged {
		return nil
	}
	r := p.request
	d := &Division{Members: r.Cluster.Nodes, Ranges: min(r.Cluster.Nodes, maxRanges), Copies: p.Configuration.Voters,
		Clock: p.system.Key == "2pc", Uncertainty: max(r.Uncertainty(), time.Microsecond),
		Promised: r.Environment.ClockUncertaintyMS != nil}
	if r.inhabited() > 1 {
		d.Regions = r.inhabited()
	}
	if d.Regions > 0 && p.Placement != nil {
		d.LeaderRegion = slices.Index(r.Cluster.Regions, region.Region(p.Placement.Leader)) + 1
	}
	return d
}

// noteRanges says how to start the cluster, and where that differs from the plan.
func (p *Plan) noteRanges() {
	d := p.Division()
	if d == nil {
		return
	}
	text := "To start this cluster: althing plan " + p.request.flags() + " --emit serve."
	if d.Members > MaxMembers {
		text = fmt.Sprintf("No commands can be emitted for a cluster of more than %d members: plan several smaller "+
			"clusters, and divide the keys among them.", MaxMembers)
	}
	text += " Its ranges keep the keys in order, and it is strictly serializable."
	if !d.Clock {
		text += " Revisions come from a sequencer, which adds a round trip and a quorum's answer to each request."
	}
	if d.Clock && !d.Promised {
		text += " Each host needs chrony or ntpd, which tell how far its clock is off; or plan with --uncertainty."
	}
	if d.Regions > 0 {
		text += " Each region is a zone, and the copies of a range are spread over the zones."
	}
	if d.Regions > d.Copies {
		text += " A range without a copy in the leader's region is led from another one, at another latency."
	}
	p.note(text)
}
