package plan

import (
	"fmt"
	"math"
	"time"

	"althing/internal/units"
)

// A Capacity compares the workload with what a group of replicas carries.
type Capacity struct {
	Writes float64 `json:"writes_per_second"` // that are asked for
	Reads  float64 `json:"reads_per_second"`
	// OneGroup is how many writes of this size a second one group carried when it was
	// measured: see carried.
	OneGroup float64 `json:"measured_writes_per_second_of_one_group"`
	Groups   int     `json:"groups_needed"`
	// What the busiest node sends, and what each disk writes.
	SendsMB float64 `json:"busiest_node_sends_mb_per_second"`
	DiskMB  float64 `json:"each_disk_writes_mb_per_second"`
	Enough  bool    `json:"enough"`
	Verdict string  `json:"verdict"`
}

// carried are the writes a second of one group by their size, and carriedReads its
// linearizable reads: Althing's rows of docs/performance.md, with three members and their
// clients on two cores and one disk. A test compares them with that page.
var carried = []struct{ bytes, writes float64 }{{256, 25158}, {10e3, 3109}, {100e3, 505}, {1e6, 64.7}}

const carriedReads = 40634.

// writesCarried returns the writes a second of a size that one group carried; between
// sizes that were measured, on the line between them in logarithms; above, the same bytes.
func writesCarried(bytes float64) float64 {
	last := carried[len(carried)-1]
	switch {
	case bytes <= carried[0].bytes:
		return carried[0].writes
	case bytes >= last.bytes:
		return last.writes * last.bytes / bytes
	}
	i := 1
	for carried[i].bytes < bytes {
		i++
	}
	a, b := carried[i-1], carried[i]
	part := math.Log(bytes/a.bytes) / math.Log(b.bytes/a.bytes)
	return a.writes * math.Pow(b.writes/a.writes, part)
}

const (
	// copies is how often a member writes a value to its disk: to the log, and to the store.
	copies = 2
	// diskBytes is what the disk of the measurement wrote in a second: each value of 1 MB
	// to the logs and the stores of three members.
	diskBytes = 64.7 * 1e6 * 3 * copies
	// linkBytes is what the fastest links of servers that are widely sold carry in a second:
	// 100 Gbit/s.
	linkBytes = 100e9 / 8
	// usualLink is what the links of most servers carry: 10 Gbit/s.
	usualLink = 10e9 / 8
	// roomier is how much more than the machine of the measurement a large machine for each
	// member may carry, by its cores and disks; beyond it no machine helps.
	roomier = 10
	// headroom is the share of the measured throughput up to which a load counts as carried: runs differ by a
	// quarter, and a group that is saturated cannot catch up after a failure.
	headroom = 0.75
)

// transfer is how long a disk writes a request, in steps that matter.
func (r *Request) transfer() time.Duration {
	return time.Duration(float64(r.Bytes()) / diskBytes * float64(time.Second)).Round(10 * time.Microsecond)
}

func (r *Request) writes() float64 { return r.rate() * (1 - r.Reads()) }

// leads returns how many bytes a second a leader sends: each write to so many others, and
// the answers to reads.
func (r *Request) leads(others int) float64 {
	return float64(r.Bytes()) * (r.writes()*float64(others) + r.rate()*r.Reads())
}

// shared returns how many bytes a second each node sends where all share the requests, and
// each write has so many copies.
func (r *Request) shared(copies int) float64 { return r.leads(copies-1) / float64(r.Cluster.Nodes) }

// sends returns how many bytes a second the busiest node sends, at least, whatever the plan.
func (r *Request) sends() float64 {
	switch {
	case r.parted(), !r.needsQuorum():
		return r.shared(min(r.voters(), 3))
	case r.Problem == Replication && !r.Network.Byzantine: // along a chain
		return r.leads(1)
	}
	return r.leads(r.voters() - 1)
}

// busiest returns how many bytes a second the plan's busiest node sends.
func (p *Plan) busiest(copies int) float64 {
	r := p.request
	switch {
	case p.system.Kind == partial, r.parted():
		return r.shared(copies)
	case p.system.Kind == chained:
		return float64(r.Bytes()) * max(r.writes(), r.rate()*r.Reads())
	}
	return r.leads(copies - 1)
}

// capacity compares the workload with what was measured.
func (p *Plan) capacity() {
	r, v := p.request, p.Configuration.Voters
	if p.NRW != nil {
		v = p.NRW.N
	}
	c := &Capacity{Writes: sane(r.writes()), Reads: sane(r.rate() * r.Reads()),
		OneGroup: sane(writesCarried(float64(r.Bytes())))}
	// Reads were measured with small values: large ones cost a link as well.
	load := c.Writes/c.OneGroup + c.Reads/carriedReads + c.Reads*float64(r.Bytes())/usualLink
	c.Groups = max(1, int(math.Ceil(load)))
	c.SendsMB = sane(p.busiest(v) / 1e6)
	c.DiskMB = sane(c.Writes * float64(r.Bytes()) * copies / 1e6)
	room := 1
	if p.NRW != nil || p.system.Kind != partial && r.parted() {
		room = max(1, r.Cluster.Nodes/v)
		c.DiskMB = sane(c.DiskMB * float64(v) / float64(r.Cluster.Nodes))
	}
	c.Enough, c.Verdict = p.verdict(c, load, room, v)
	p.Capacity = c
	p.because("Writes a second of this size that one group carried", "", "measured: docs/performance.md, with three "+
		"members and their clients on two cores and one disk", fmt.Sprintf("%.0f", c.OneGroup), "")
}

// verdict says whether nodes with room for so many groups of so many copies carry a load, in units of what one group
// carried. Only one crash-tolerant group was measured, so "enough" is never said far from that measurement.
func (p *Plan) verdict(c *Capacity, load float64, room, copies int) (enough bool, text string) {
	r, each := p.request, load/float64(room)
	const measure = `Measure on your own machines, with "althing bench put"`
	switch {
	case r.Workload.Rate == 0:
		return c.Groups <= room, units.Sprintf("no rate was given; one group carried %.3g writes a second of this size",
			c.OneGroup)
	case c.SendsMB*1e6 > linkBytes:
		return false, "NOT ENOUGH: no network link carries what the busiest node would have to send. Ask for a " +
			"smaller failure_tolerance, so that there are fewer copies, or split the keys among groups " +
			"(problem_type: partitioning)"
	case each > roomier && (room > 1 || r.parted()):
		return false, fmt.Sprintf("NOT ENOUGH: this is the load of %s, so it needs about %d nodes, or fewer and "+
			"larger ones", groups(c.Groups), c.Groups*copies)
	case each > roomier:
		return false, fmt.Sprintf("NOT ENOUGH: this is the load of %s. Split the keys among groups (problem_type: "+
			"partitioning), or keep large values elsewhere and only their names here", groups(c.Groups))
	case p.system.Kind == lying:
		return false, fmt.Sprintf("uncertain: not measured with Byzantine fault tolerance; a group without it carried "+
			"%.0f writes a second. Each round of votes costs a node %v for signatures, so commands must share rounds",
			c.OneGroup, checks(p.Configuration.Quorum))
	case room > 1 && each <= headroom && load <= roomier:
		return true, fmt.Sprintf("enough: it is the load of %s, and the nodes have room for %d", groups(c.Groups), room)
	case room > 1:
		return false, fmt.Sprintf("uncertain: it is the load of %s, and the nodes have room for %d. That is "+
			"extrapolated from one group, and assumes that the load spreads evenly. %s",
			groups(c.Groups), room, measure)
	case load <= headroom:
		return true, units.Sprintf("enough: %.2g%% of what one group carried when it was measured", max(0.1, 100*load))
	}
	return false, units.Sprintf("uncertain: %.2g times what was measured, with three members on two cores and one "+
		"disk. %s", load, measure)
}

func groups(n int) string {
	if n == 1 {
		return "one group"
	}
	return fmt.Sprintf("%d groups", n)
}
