package plan

import (
	"math"
	"math/bits"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/dynamo"
	"althing/region"
)

// TestWaitsForReplicas compares what clients wait for with the average over every choice of a key's replicas.
func TestWaitsForReplicas(t *testing.T) {
	for _, c := range []struct {
		nodes   int
		regions []region.Region
	}{{5, nil}, {3, []region.Region{"VA", "IR"}}, {6, []region.Region{"VA", "IR", "TO"}},
		{7, []region.Region{"VA", "OR", "CA", "IR"}}} {
		p := of(&Request{Problem: Replication, Consistency: Eventual,
			Cluster: Cluster{Nodes: c.nodes, Regions: c.regions}}, "dynamo")
		d := p.delays()
		unflushed := *d
		unflushed.flush = 0
		for place := range d.places {
			client := inMS(d.around(place, place))
			unzoned := [2]float64{inMS(d.put(place, p.NRW.W, p.NRW.N)), inMS(unflushed.get(place, p.NRW.R, p.NRW.N))}
			planned := [2]float64{p.Latency[place].WriteMS - client, p.Latency[place].ReadMS - client}
			for zoned, got := range map[bool][2]float64{false: unzoned, true: planned} {
				write, read := meanWaits(d, p, place, zoned)
				if math.Abs(got[0]-write) > .002 || math.Abs(got[1]-read) > .002 {
					t.Errorf("%d nodes, place %d, zoned %t: %v, not %v and %v", c.nodes, place, zoned, got, write, read)
				}
			}
		}
	}
}

// meanWaits returns the milliseconds that a node at a place waits, by trying all sets of replicas.
func meanWaits(d *delays, p *Plan, place int, zoned bool) (write, read float64) {
	var at []int // the place of each node
	for place, n := range d.nodes {
		at = append(at, slices.Repeat([]int{place}, n)...)
	}
	asked, choices := slices.Index(at, place), 0.
	for set := range 1 << len(at) {
		if bits.OnesCount(uint(set)) != p.NRW.N {
			continue
		}
		weight := 1.
		if zoned {
			weight = spreadWeight(d, at, set)
		}
		choices += weight
		read += weight * first(d, at, asked, set, p.NRW.R, 0)
		if set>>asked&1 == 1 {
			write += weight * first(d, at, asked, set, p.NRW.W, d.flush)
			continue
		}
		for i := range at { // any of them may be told
			if set>>i&1 == 1 {
				write += weight * (float64(d.around(place, at[i])) + first(d, at, i, set, p.NRW.W, d.flush)) /
					float64(p.NRW.N)
			}
		}
	}
	return write / choices / 1e6, read / choices / 1e6
}

// spreadWeight is 0 for a set that is not spread evenly. Otherwise it gives each layout the same total weight.
func spreadWeight(d *delays, at []int, set int) float64 {
	counts, weight := make([]int, len(d.nodes)), 1.
	for i, place := range at {
		counts[place] += set >> i & 1
	}
	for place, n := range counts {
		if n < d.nodes[place] && n+2 <= slices.Max(counts) {
			return 0
		}
		weight /= ways(d.nodes[place], n)
	}
	return weight
}

// first is how long node i waits for k of the nodes in a set, with a flush at each.
func first(d *delays, at []int, i, set, k int, flush time.Duration) float64 {
	var takes []time.Duration
	for j := range at {
		if set>>j&1 == 1 && j == i {
			takes = append(takes, flush)
		} else if set>>j&1 == 1 {
			takes = append(takes, 2*d.between[at[i]][at[j]]+flush)
		}
	}
	slices.Sort(takes)
	return float64(takes[k-1])
}

// TestStore: where the store that always takes writes is the answer, with which numbers, and what an operator tells it.
func TestStore(t *testing.T) {
	two := 2
	conflicts := func(data string, loss bool) Request {
		return Request{Problem: ConflictResolution, Cluster: Cluster{Nodes: 5},
			Workload: Workload{DataType: data, LossAcceptable: loss}}
	}
	for _, c := range []struct {
		r           Request
		path, props string
	}{
		{Request{Problem: Replication, Cluster: Cluster{Nodes: 5}}, "/buckets/BUCKET/props", `"n_val":3,"r":1,"w":2`},
		{Request{Problem: Partitioning, Cluster: Cluster{Nodes: 7, Tolerance: &two}}, "/buckets/BUCKET/props",
			`"n_val":4,"r":1,"w":2`},
		{Request{Problem: Replication, Cluster: Cluster{Nodes: 6, Regions: []region.Region{"VA", "IR"},
			SurviveRegion: true}}, "/buckets/BUCKET/props", `"n_val":3,"notfound_ok":false,"r":1,"w":2`},
		{Request{Problem: Replication, Cluster: Cluster{Nodes: 1}}, "/buckets/BUCKET/props", `"n_val":1,"r":1,"w":1`},
		{conflicts("", false), "/buckets/BUCKET/props", `"n_val":3,"r":1,"w":2`},
		{conflicts("", true), "/buckets/BUCKET/props", `"allow_mult":false,"n_val":3,"r":1,"w":1`},
		{conflicts("counter", false), "/types/counters/buckets/BUCKET/props", `"n_val":3,"r":1,"w":2`},
		{conflicts("set", false), "/types/sets/buckets/BUCKET/props", `"n_val":3,"r":1,"w":2`},
		{conflicts("flag", false), "/types/maps/buckets/BUCKET/props", `"n_val":3,"r":1,"w":2`},
	} {
		p, err := Make(c.r)
		if err != nil {
			t.Fatal(err)
		}
		if path, props := p.Bucket(); !p.Served() || p.Row != stored || path != c.path ||
			props != `{"props":{`+c.props+`}}` {
			t.Errorf("%s: %s, %s, %s", p.request.flags(), p.Row, path, props)
		}
	}
	text, err := Make(conflicts("text", false))
	if err != nil || text.Served() {
		t.Errorf("no store has texts that merge: %v", err)
	}
}

// TestShares compares how evenly a plan says that keys are spread with the ring of the store.
func TestShares(t *testing.T) {
	for _, n := range []int{5, 12, 40} {
		p := of(&Request{Problem: Replication, Consistency: Eventual, Cluster: Cluster{Nodes: n}}, "dynamo")
		var members []process.ID
		for i := range n {
			members = append(members, process.ID(i+1))
		}
		parts := make([]float64, n+1)
		for _, m := range dynamo.Moves(nil, members, partitions, p.NRW.N) {
			parts[m.To]++
		}
		mean, sum := float64(partitions*p.NRW.N)/float64(n), 0.
		for _, k := range parts[1:] {
			sum += (k - mean) * (k - mean)
		}
		is, said := math.Sqrt(sum/float64(n))/mean, p.Partitioning.Imbalance
		if partitions != dynamo.Partitions || is < said/3 || is > 2*said {
			t.Errorf("%d nodes: %.3f, and the plan says %.3f", n, is, said)
		}
	}
}
