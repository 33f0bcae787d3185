package stall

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
	Fit         int  // other voters that have reported that they could lead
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
