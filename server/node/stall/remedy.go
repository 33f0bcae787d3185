package stall

import "althing/process"

// Reports are the valid reports of a member's fellow voters.
type Reports map[process.ID]Report

// Needs reports whether the member hears from no majority of the voters, itself included, without a peer.
func (r Reports) Needs(peer process.ID, voters int) bool {
	heard := 1 + len(r)
	if _, ok := r[peer]; ok {
		heard--
	}
	return heard <= voters/2
}

// Successors counts the peers that could go on without this member.
func (r Reports) Successors(lowOnSpace func(process.ID) bool) (n int) {
	for id, report := range r {
		if report.Fit() && !report.NeedsRecipient && !lowOnSpace(id) {
			n++
		}
	}
	return n
}

// A Remedy keeps a degraded member from slowing its group.
type Remedy int

const (
	// None leaves the group as it is.
	None Remedy = iota
	// Transfer hands the leadership to a fit member.
	Transfer
	// Silence drops the member's outgoing protocol messages, so that the others treat it as crashed. Every protocol
	// tolerates lost messages, and this needs neither a write nor a step of the protocol.
	Silence
)

// A Situation is what Detector.Remedy decides on.
type Situation struct {
	Leads       bool
	Voters      int
	Fit         int  // see Reports.Successors
	WaitsForAll bool // see process.Facts
}

// Remedy says what a member of a crash fault-tolerant group should do. It is called once after each Step.
//
// A leader first tries a transfer. Some protocols have none, or cannot complete it without the leader's disk, so
// silence follows after one timeout. A follower is silent only if commits would wait for it.
func (d *Detector) Remedy(s Situation) Remedy {
	degraded := d.now < d.degradedUntil
	if !degraded || !s.Leads {
		d.transferUntil = 0
	} else if d.transferUntil == 0 {
		d.transferUntil = d.now + d.timeout
	}
	switch {
	case !degraded || s.Fit <= s.Voters/2: // A slow group is better than one without a quorum.
		return None
	case s.WaitsForAll, s.Leads && d.now >= d.transferUntil:
		return Silence
	case s.Leads:
		return Transfer
	}
	return None
}
