package ranges

import (
	"slices"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/zones"
)

// A placementDriver collects the reports of all groups. On the leader of the meta group, it also updates the directory
// from them.
type placementDriver struct {
	reports  map[uint32]receivedReport
	members  map[process.ID]memberStatus
	full     []process.ID // members whose disks are nearly full
	reportAt time.Duration
	damper   *zones.Damper // delays transfers to members with a higher priority

	health  health // of this member
	retired bool   // the member is shutting down

	changing bool           // the next directory is proposed
	ending   map[int64]bool // leases whose keys are being deleted
}

type receivedReport struct {
	Report
	until time.Duration
}

type memberStatus struct {
	health health
	until  time.Duration
}

func (k *placementDriver) begin(electionTimeout time.Duration) {
	k.damper = zones.NewDamper(electionTimeout)
	k.reports, k.members = make(map[uint32]receivedReport), make(map[process.ID]memberStatus)
	k.ending = make(map[int64]bool)
}

// maxEnding bounds the leases whose keys are deleted simultaneously.
const maxEnding = 64

// Retire has the node hand over all groups that it leads, because its member stops.
func (n *Node) Retire() {
	n.placement.retired = true
	n.Refresh()
}

// updateHealth refreshes the node's view of links, disks and its own health. A change is announced immediately.
// It reports whether anything has changed.
func (n *Node) updateHealth() bool {
	k := &n.placement
	changed := n.surveyLinks()
	if h := n.ownHealth(); changed || h != k.health {
		k.health, k.reportAt, changed = h, n.now, true
	}
	if len(n.meta.Priorities) > 0 {
		k.damper.Observe(n.now, n.meta.Members, n.isHealthy)
	}
	wasFull := k.full
	k.full = nil
	for _, id := range n.meta.Members {
		if n.host.Full(id) {
			k.full = append(k.full, id)
		}
	}
	return changed || !slices.Equal(wasFull, k.full)
}

// isHealthy reports whether a member has been heard from and is healthy.
func (n *Node) isHealthy(node process.ID) bool { return n.healthOf(node) == healthy }

// receiveReports records the health of a packet's sender, and the reports of the groups that it leads.
func (n *Node) receiveReports(from process.ID, p *Packet) {
	k := &n.placement
	until := n.now + 3*n.ElectionTimeout
	if last := k.members[from]; last.health != p.health || last.until <= n.now {
		n.markBusy()
	}
	k.members[from] = memberStatus{p.health, until}
	news := false
	for _, r := range p.reports {
		was := k.reports[r.Group]
		news = news || n.meta.Leader == n.Self && n.isNews(&r, &was)
		if route := n.knownRoute(r.Group); route != nil && r.LeaderEpoch > was.LeaderEpoch {
			n.setLeader(route, r.Leader)
		}
		if r.LeaderEpoch > was.LeaderEpoch || r.LeaderEpoch == was.LeaderEpoch && r.Epoch >= was.Epoch {
			k.reports[r.Group] = receivedReport{r, until}
		}
	}
	if news {
		n.refreshAt = n.now
	}
}

// Survey returns the recent reports and the health of all members.
func (n *Node) Survey() *Survey {
	s := &Survey{Members: n.meta.Members, Full: n.placement.full, Reports: make(map[uint32]Report),
		Zones: n.meta.Zones, Priorities: n.meta.Priorities}
	s.Healthy = slices.DeleteFunc(slices.Clone(s.Members), func(id process.ID) bool { return !n.isHealthy(id) })
	for group, r := range n.placement.reports {
		if r.until > n.now {
			s.Reports[group] = r.Report
		}
	}
	return s
}

// runPlacement sends this node's reports, and does the work of the meta group's leader.
func (n *Node) runPlacement() {
	k := &n.placement
	if n.now >= k.reportAt {
		k.reportAt = n.now + n.ElectionTimeout
		n.broadcastReports()
		if !n.byClock() && !n.timestamps.awaiting {
			n.Await(n.timestamps.known, func() {}) // so that Known is not far behind
		}
	}
	if n.meta.Leader != n.Self {
		return
	}
	if !k.changing {
		n.balance()
	}
	for _, t := range n.meta.Ending {
		if !k.ending[t.ID] && len(k.ending) < maxEnding {
			n.endLease(t)
		}
	}
}

func (n *Node) broadcastReports() {
	var reports []Report
	for _, l := range n.leading {
		if l.report.Group != 0 {
			reports = append(reports, l.report)
		}
	}
	for _, to := range n.meta.Members {
		p := n.packet(to)
		if p.reports = reports; to != n.Self {
			p.links = n.linkReportFor(to)
			n.post(to, p) // Even without reports, it serves as a heartbeat.
		}
	}
}

func (n *Node) balance() {
	next := Balance(n.meta.Directory, n.Survey())
	if next == nil {
		return
	}
	n.placement.changing = true
	cmd := kv.Encode(&kv.SetDirectory{Version: next.Version, Directory: next.Encode()})
	n.host.Propose(kv.MetaGroup, process.Command, cmd, func(*kv.Result, error) { n.placement.changing = false })
}
