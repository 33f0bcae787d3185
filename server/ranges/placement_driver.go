package ranges

import (
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
)

// keeper has what a node has heard of all groups. The leader of the home group keeps the directory by it.
type keeper struct {
	reports map[uint32]heard
	members map[process.ID]heardMember
	full    []process.ID // members whose disks are nearly full
	tellAt  time.Duration

	handicap handicap // of this member
	retired  bool     // it stops

	changing bool           // the next directory is proposed
	ending   map[int64]bool // leases whose keys are being deleted
}

type heard struct {
	Report
	until time.Duration
}

type heardMember struct {
	handicap handicap
	until    time.Duration
}

func (k *keeper) begin() {
	k.reports, k.members = make(map[uint32]heard), make(map[process.ID]heardMember)
	k.ending = make(map[int64]bool)
}

// maxEnding bounds the leases whose keys are deleted simultaneously.
const maxEnding = 64

// Retire has the node hand over all groups that it leads, because its member stops.
func (n *Node) Retire() {
	n.keeper.retired = true
	n.Look()
}

// assess updates what the node knows about links, disks and its own handicap. A change is announced immediately.
func (n *Node) assess() {
	k := &n.keeper
	changed := n.surveyLinks()
	if h := n.ownHandicap(); changed || h != k.handicap {
		k.handicap, k.tellAt = h, n.now
	}
	k.full = nil
	for _, id := range n.home.Members {
		if n.host.Full(id) {
			k.full = append(k.full, id)
		}
	}
}

// well reports whether a member is heard from, and has no handicap.
func (n *Node) well(node process.ID) bool { return n.handicapOf(node) == healthy }

// hear takes in what a packet says of its sender and the groups that it leads.
func (n *Node) hear(from process.ID, p *Packet) {
	k := &n.keeper
	until := n.now + 3*n.Patience
	k.members[from] = heardMember{p.handicap, until}
	for _, r := range p.reports {
		was := k.reports[r.Group]
		if route := n.knownRoute(r.Group); route != nil && r.Reign > was.Reign {
			n.found(route, r.Leader)
		}
		if r.Reign > was.Reign || r.Reign == was.Reign && r.Epoch >= was.Epoch {
			k.reports[r.Group] = heard{r, until}
		}
	}
	if len(p.reports) > 0 && n.home.Leader == n.Self {
		n.lookAt = n.now
	}
}

// Survey returns what the node has heard lately.
func (n *Node) Survey() *Survey {
	s := &Survey{Members: n.home.Members, Full: n.keeper.full, Reports: make(map[uint32]Report)}
	s.Well = slices.DeleteFunc(slices.Clone(s.Members), func(id process.ID) bool { return !n.well(id) })
	for group, r := range n.keeper.reports {
		if r.until > n.now {
			s.Reports[group] = r.Report
		}
	}
	return s
}

// keep reports to all members, and does the work of the home group's leader.
func (n *Node) keep() {
	k := &n.keeper
	if n.now >= k.tellAt {
		k.tellAt = n.now + n.Patience
		n.tell()
		if !n.byClock() && !n.order.awaiting {
			n.Await(n.order.known, func() {}) // so that Known is not far behind
		}
	}
	if n.home.Leader != n.Self {
		return
	}
	if !k.changing {
		n.balance()
	}
	for _, t := range n.home.Ending {
		if !k.ending[t.ID] && len(k.ending) < maxEnding {
			n.endLease(t)
		}
	}
}

func (n *Node) tell() {
	var reports []Report
	for _, l := range n.leading {
		if l.report.Group != 0 {
			reports = append(reports, l.report)
		}
	}
	for _, to := range n.home.Members {
		p := n.packet(to)
		if p.reports = reports; to != n.Self {
			p.beacon = n.beaconFor(to)
			n.post(to, p) // also without reports: it says that this member is there
		}
	}
}

func (n *Node) balance() {
	next := Balance(n.home.Directory, n.Survey())
	if next == nil {
		return
	}
	n.keeper.changing = true
	cmd := kv.Encode(&kv.SetDirectory{Version: next.Version, Directory: next.Encode()})
	n.host.Propose(kv.MetaGroup, process.Command, cmd, func(*kv.Result, error) { n.keeper.changing = false })
}
