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
	members map[process.ID]time.Duration // until when each counts as well
	tellAt  time.Duration
	unfit   bool // this member must not lead
	retired bool // because it stops

	changing bool           // the next directory is proposed
	ending   map[int64]bool // leases whose keys are being deleted
}

type heard struct {
	Report
	until time.Duration
}

func (k *keeper) begin() {
	k.reports, k.members = make(map[uint32]heard), make(map[process.ID]time.Duration)
	k.ending = make(map[int64]bool)
}

// maxEnding bounds the leases whose keys are deleted simultaneously.
const maxEnding = 64

// Retire has the node hand over all groups that it leads, because its member stops.
func (n *Node) Retire() {
	n.keeper.retired = true
	n.Look()
}

// fit reports whether this member may lead.
func (n *Node) fit() bool {
	if n.byClock() {
		if _, _, ok := n.clock(); !ok {
			return false
		}
	}
	return !n.keeper.retired
}

// well reports whether a member is heard from, and may lead.
func (n *Node) well(node process.ID) bool {
	if node == n.Self {
		return !n.keeper.unfit
	}
	return n.keeper.members[node] > n.now && n.host.Connected(node)
}

// hear takes in what a packet says of its sender and the groups that it leads.
func (n *Node) hear(from process.ID, p *Packet) {
	k := &n.keeper
	until := n.now + 3*n.Patience
	if k.members[from] = until; p.unfit {
		delete(k.members, from)
	}
	for _, r := range p.reports {
		was := k.reports[r.Group]
		if route := n.knownRoute(r.Group); route != nil && r.Reign > was.Reign {
			n.found(route, r.Leader)
		}
		if r.Reign > was.Reign || r.Reign == was.Reign && r.Epoch >= was.Epoch {
			k.reports[r.Group] = heard{r, until}
		}
	}
	if len(p.reports) > 0 && n.home.Leads {
		n.lookAt = n.now
	}
}

// Survey returns what the node has heard lately.
func (n *Node) Survey() *Survey {
	s := &Survey{Members: n.home.Members, Reports: make(map[uint32]Report)}
	s.Well = slices.DeleteFunc(slices.Clone(s.Members), func(id process.ID) bool { return !n.well(id) })
	for group, r := range n.keeper.reports {
		if r.until > n.now {
			s.Reports[group] = r.Report
		}
	}
	return s
}

// keep reports to all members, and does the work of the home group's leader.
func (n *Node) keep(fit bool) {
	k := &n.keeper
	if k.unfit == fit || n.now >= k.tellAt {
		k.unfit, k.tellAt = !fit, n.now+n.Patience
		n.tell()
		if !n.byClock() && !n.order.awaiting {
			n.Await(n.order.known, func() {}) // so that Known is not far behind
		}
	}
	if !n.home.Leads {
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
	n.host.Propose(kv.HomeGroup, process.Command, cmd, func(*kv.Result, error) { n.keeper.changing = false })
}
