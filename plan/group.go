package plan

import "althing/quorum"

const (
	// maxVoters is how many nodes vote where no more failures were asked for: etcd's FAQ
	// advises against more than seven, because each command waits for more of them.
	maxVoters = 7
	// partVoters is how many nodes have a copy of each part of the keys: five survive a
	// failure while one of them is being replaced.
	partVoters = 5
	// maxSigners is from how many nodes on a group among liars is only as large as the
	// failures asked for need: each command costs a signature of each of them.
	maxSigners = 16
)

// parted reports whether the keys are split, so that each part has a group of its own.
func (r *Request) parted() bool {
	return r.Problem == Partitioning || r.Problem == Transaction && !r.consortium()
}

// consortium reports whether a few parties that distrust each other share transactions, which need no total order.
// Each of them keeps all data.
func (r *Request) consortium() bool {
	return r.Network.Byzantine && r.Problem == Transaction && !r.Consistency.atLeast(Sequential) &&
		r.Cluster.Nodes <= maxSigners
}

// voters returns how many nodes take part in each decision: all of a few; of many, as many
// as the failures need.
func (r *Request) voters() int {
	n, f := r.Cluster.Nodes, max(1, r.tolerance())
	switch {
	case r.Network.Byzantine && (r.parted() || r.Cluster.Tolerance != nil && n > maxSigners):
		return min(n, 3*f+1)
	case r.Network.Byzantine, !r.parted() && n <= maxVoters:
		return n
	}
	return min(n, 2*f+1)
}

// bearable is how many failures a group bears: fewer than half of its nodes, and of liars
// fewer than a third.
func (r *Request) bearable() int {
	n := r.Cluster.Nodes
	switch {
	case r.Network.Byzantine && r.parted():
		return min((n-1)/3, partVoters/2)
	case r.Network.Byzantine:
		return (n - 1) / 3
	case r.parted():
		return min((n-1)/2, partVoters/2)
	}
	return min((n-1)/2, maxVoters/2)
}

// spread returns how many of n nodes each region has: the first have one node more.
func (r *Request) spread(n int) []int {
	counts := make([]int, len(r.Cluster.Regions))
	for i := range n {
		if len(counts) > 0 {
			counts[i%len(counts)]++
		}
	}
	return counts
}

// quorumSize is how many of n nodes decide.
func (r *Request) quorumSize(n int) int {
	if r.Network.Byzantine {
		if q, err := quorum.ByzantineSize(n, (n-1)/3); err == nil {
			return q
		}
	}
	return quorum.Majority(n)
}

// survivesRegion reports whether a quorum of n nodes is left when any one region is gone.
func (r *Request) survivesRegion(n int) bool {
	most := n // all of them in one place, where no regions are named
	if counts := r.spread(n); len(counts) > 0 {
		most = counts[0]
	}
	return n-most >= r.quorumSize(n)
}
