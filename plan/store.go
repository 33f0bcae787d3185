package plan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"althing/internal/units"
	"althing/partition"
)

const (
	// stored is the row of the catalog whose requests choose N, R and W.
	stored = "dynamo"
	// partitions is how many parts its ring has. A test compares it with the store's.
	partitions = 64
)

// mostInRegion is how many nodes the largest region has.
func (r *Request) mostInRegion() int {
	if len(r.Cluster.Regions) == 0 {
		return r.Cluster.Nodes
	}
	return r.spread(r.Cluster.Nodes)[0]
}

// apart finds whether each key has replicas in several regions. The store spreads them over its zones, but the
// ring of another system does not know regions.
func (p *Plan) apart() {
	r, n := p.request, p.NRW.N
	if p.zoned() {
		p.note("Each key's replicas are spread over the regions, so a request that needs several may wait for " +
			"another region. For local latency, also while the regions are partitioned, declare the replicas of each " +
			"region with the bucket property zone_n_val: its requests use local_quorum (docs/operating/dynamo.md).")
	}
	if p.zoned() && r.Cluster.SurviveRegion {
		p.note("The bucket has notfound_ok=false, so that reads find their keys while a region is lost. A read of a " +
			"missing key then waits for all replicas.")
	}
	if p.zoned() && 2*r.mostInRegion() >= r.Cluster.Nodes {
		p.note("Members, users and bucket properties need a majority of the nodes. They cannot change while the " +
			"largest region is lost, so althing doctor reports that zone.")
	}
	if p.Row == stored || r.inhabited() < 2 || n > r.mostInRegion() {
		return
	}
	p.FaultTolerance.AnyRegion = false
	together := 0.
	for _, nodes := range r.spread(r.Cluster.Nodes) {
		together += ways(nodes, n) / ways(r.Cluster.Nodes, n)
	}
	p.note(units.Sprintf("The ring does not know regions: about %.2g%% of the keys have all %d replicas in one "+
		"region. While it is lost, they can be written, but their old values cannot be read.", 100*together, n))
}

// Bucket returns what an operator sends to the store before the first write: the path of a bucket's properties,
// with BUCKET for its name, and the properties as JSON. Both are empty if the plan's requests have no N, R and W.
func (p *Plan) Bucket() (path, properties string) {
	if p.Row != stored || p.NRW == nil {
		return "", ""
	}
	props := map[string]any{"n_val": p.NRW.N, "r": p.NRW.R, "w": p.NRW.W}
	if p.zoned() && p.request.Cluster.SurviveRegion { // Otherwise a fallback without the key would answer first.
		props["notfound_ok"] = false
	}
	kind := "/buckets/BUCKET/props"
	switch p.system.Key {
	case "lww":
		props["allow_mult"] = false
	case "types":
		of := map[string]string{"counter": "counters", "set": "sets"}[p.request.Workload.DataType]
		if of == "" {
			of = "maps"
		}
		kind = "/types/" + of + kind
	}
	b, _ := json.Marshal(map[string]any{"props": props}) // numbers and truths always have a form
	return kind, string(b)
}

// LastWriterWins reports whether all but one of several concurrent writes are lost.
func (p *Plan) LastWriterWins() bool { return p.system.Key == "lww" }

// ringed says how the store's ring spreads its parts.
func (p *Plan) ringed() {
	n, copies := float64(p.request.Cluster.Nodes), float64(p.NRW.N)
	p.Partitioning = &Scheme{Name: "consistent hashing", Points: partition.DefaultPoints,
		Why: fmt.Sprintf("keys are read one by one, and every node can compute the owners of a key, which is in one "+
			"of %d parts", partitions),
		Imbalance:  sane(math.Sqrt((n-copies)/(partitions*copies) + (n-1)/(n*partition.DefaultPoints+1))),
		MovedByOne: sane(1 / (n + 1))}
	p.because("Relative deviation of a node's share of keys", fmt.Sprintf("√((n-N)/(%d·N) + (n-1)/(n·points+1))",
		partitions), "a node has each part with chance N/n, and a share of a ring is Beta(v, (n-1)·v)",
		units.Sprintf("%.4g%%", 100*p.Partitioning.Imbalance), "")
	if most := partitions * copies; n > most {
		p.note(fmt.Sprintf("At most %v nodes have data: the store has %d parts, with %v copies of each.", most,
			partitions, copies))
	}
}

// get is how long a node at place i waits on average until k of a key's n replicas have answered. A ring without zones
// draws them from all nodes, wherever they are.
func (d *delays) get(i, k, n int) time.Duration {
	owns := float64(n) / float64(d.all())
	own := time.Duration(0)
	if k > 1 {
		own = drawn(d.others(i, -1), k-1, n-1)
	}
	if owns == 1 {
		return own
	}
	return time.Duration(owns*float64(own) + (1-owns)*float64(drawn(d.others(i, -1), k, n)))
}

// put is how long it waits until k of them have a write on their disks. A node without a replica passes the write on to
// one of them.
func (d *delays) put(i, k, n int) time.Duration {
	all := d.all()
	owns := float64(n) / float64(all)
	sum := owns * float64(d.stores(i, -1, k, n))
	if owns == 1 {
		return time.Duration(sum)
	}
	for j, there := range d.nodes {
		if j == i {
			there--
		}
		if there > 0 {
			takes := d.around(i, j) + d.stores(j, i, k, n)
			sum += (1 - owns) * float64(there) / float64(all-1) * float64(takes)
		}
	}
	return time.Duration(sum)
}

// stores is how long a node at place j, which has a replica, waits until k of n have a write. A node at place absent
// has none.
func (d *delays) stores(j, absent, k, n int) time.Duration {
	if k == 1 {
		return d.flush
	}
	return drawn(d.others(j, absent), k-1, n-1)
}

// others returns how long a node at place j waits for each other node, without one at place absent.
func (d *delays) others(j, absent int) (all []term) {
	for l, n := range d.nodes {
		if l == j {
			n--
		}
		if l == absent {
			n--
		}
		all = append(all, term{2*d.between[j][l] + d.flush, n})
	}
	return all
}

// drawn returns how long it takes on average for the first k of n nodes that are drawn from all.
func drawn(terms []term, k, n int) time.Duration {
	slices.SortFunc(terms, func(a, b term) int { return cmp.Compare(a.takes, b.takes) })
	all := 0
	for _, t := range terms {
		all += t.nodes
	}
	sum, before, m := 0., 0., 0
	for _, t := range terms {
		m += t.nodes
		now := 0. // the chance that k of them are among the first m nodes
		for x := k; x <= min(n, m); x++ {
			now += ways(m, x) * ways(all-m, n-x) / ways(all, n)
		}
		sum += (now - before) * float64(t.takes)
		before = now
	}
	return time.Duration(math.Round(sum))
}

// ways is how many ways there are to take k of n.
func ways(n, k int) float64 {
	if k < 0 || k > n {
		return 0
	}
	w := 1.
	for i := range k {
		w *= float64(n-i) / float64(i+1)
	}
	return w
}
