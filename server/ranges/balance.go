package ranges

import (
	"bytes"
	"cmp"
	"math"
	"reflect"
	"slices"

	"althing/partition"
	"althing/process"
	"althing/server/kv"
	"althing/server/zones"
)

// A Report is the state of a group, which its leader broadcasts to all members.
type Report struct {
	Group       uint32
	Leader      process.ID // the member that reports
	LeaderEpoch uint64
	Epoch       uint64
	Settled     bool // the group has the replicas of its epoch
	Compacted   int64
	Bytes       int64 // less than 0: not measured yet
	Rate        int64 // requests a second
	// Middle halves the bytes, and Busy the load; each only if there is reason for a split.
	Middle, Busy []byte
	Indivisible  bool // the search for Middle has found none
}

// A Survey is the input of Balance besides the directory.
type Survey struct {
	Members []process.ID // that vote in the meta group, ascending
	Healthy []process.ID // those of them that are heard from, and may lead
	Full    []process.ID // those of them whose disks are nearly full
	Reports map[uint32]Report

	Zones      zones.Map
	Priorities zones.Priorities
}

// Settled reports whether every group has its leader, and no change is in progress or due.
func (s *Survey) Settled(d *Directory) bool {
	for i := range d.Groups {
		r, report := &d.Groups[i], s.Reports[d.Groups[i].Group]
		heir := report.Leader != r.Leader && slices.Contains(s.Healthy, r.Leader) ||
			!r.Placed && s.Priorities.Successor(report.Leader, s.healthyOf(r)) != 0
		searches := i > 0 && report.Bytes > 0 && d.halves(r, report.Bytes) && report.Middle == nil &&
			!report.Indivisible
		if r.Moving || r.SplitTo != 0 || report.Leader == 0 || report.Epoch != r.Epoch || report.Bytes < 0 || heir ||
			searches {
			return false
		}
	}
	return len(d.Cuts) == 0 && Balance(d, s) == nil
}

// healthyOf returns the healthy members that are to have a group.
func (s *Survey) healthyOf(r *Range) []process.ID {
	return slices.DeleteFunc(r.Nodes(), func(id process.ID) bool { return !slices.Contains(s.Healthy, id) })
}

// halves reports whether there is reason to split a range of some size in the middle.
func (d *Directory) halves(r *Range, size int64) bool {
	return (size > d.SplitBytes || d.count() < d.Ranges) && !d.Pinned(r)
}

// maxMoves bounds the moves that Balance has in progress: each sends a whole range.
const maxMoves = 2

// Balance returns the next directory, or nil if nothing needs to change. It completes the changes that leaders report
// as done, and starts splits and moves. It spreads the replicas of each group over the zones, gives the leaders to the
// highest priorities, and within those limits balances replicas and leaders by count.
func Balance(d *Directory, s *Survey) *Directory {
	b := balancer{Directory: d.Clone(), Survey: s}
	b.Draining = slices.DeleteFunc(b.Draining, func(id process.ID) bool { return !slices.Contains(s.Members, id) })
	b.eligible = slices.DeleteFunc(usable(s.Members), func(id process.ID) bool {
		return slices.Contains(b.Draining, id)
	})
	b.complete()
	b.repair()
	b.evacuateFullDisks()
	b.spreadZones()
	b.split()
	b.spreadReplicas()
	b.spreadLeaders()
	if b.Compacted == d.Compacted && len(b.Cuts) == len(d.Cuts) && len(b.Draining) == len(d.Draining) &&
		reflect.DeepEqual(b.Groups, d.Groups) {
		return nil
	}
	return b.Directory
}

type balancer struct {
	*Directory
	*Survey
	eligible []process.ID // members that may have replicas
}

// complete records what the leaders have done.
func (b *balancer) complete() {
	compacted := int64(kv.NoLimit)
	for i := 0; i < len(b.Groups); i++ {
		r := &b.Groups[i]
		report := b.Reports[r.Group]
		if i > 0 {
			compacted = min(compacted, report.Compacted)
		}
		switch {
		case r.Moving && report.Epoch == r.Epoch && report.Settled:
			r.Moving, r.Leaving = false, nil
		case r.SplitTo != 0 && report.Epoch == r.Epoch+1:
			left, right := r.halves()
			child := Range{Group: r.SplitTo, Span: right, Epoch: report.Epoch, Replicas: r.Replicas, Used: r.Replicas,
				Leader: report.Leader, Placed: r.Placed}
			r.Span, r.Epoch, r.SplitAt, r.SplitTo = left, report.Epoch, nil, 0
			b.Groups = slices.Insert(b.Groups, i+1, child)
		}
	}
	b.Compacted = max(b.Compacted, compacted)
	b.Cuts = slices.DeleteFunc(b.Cuts, b.Begins)
}

// halves returns the spans of a range that is being split.
func (r *Range) halves() (left, right kv.Span) {
	left, right = kv.Span{First: r.Span.First, End: r.SplitAt}, r.Span
	right.First = r.SplitAt
	return left, right
}

// idle reports whether a group can begin a change: none is in progress, and it has a leader that knows that.
func (b *balancer) idle(r *Range) bool {
	return !r.Moving && r.SplitTo == 0 && b.Reports[r.Group].Epoch == r.Epoch
}

func (b *balancer) moves() (n int) {
	for i := range b.Groups {
		if b.Groups[i].Moving {
			n++
		}
	}
	return n
}

// load returns how many replicas a member is to have.
func (b *balancer) load(node process.ID) (n int) {
	for i := range b.Groups {
		if replicaOn(b.Groups[i].Replicas, node) != 0 {
			n++
		}
	}
	return n
}

// byLoad returns the eligible members that are healthy and not in but, those with the fewest replicas first.
func (b *balancer) byLoad(but []process.ID) []process.ID {
	nodes := slices.DeleteFunc(slices.Clone(b.eligible), func(id process.ID) bool {
		return !slices.Contains(b.Healthy, id) || slices.Contains(but, id)
	})
	slices.SortStableFunc(nodes, func(x, y process.ID) int { return cmp.Compare(b.load(x), b.load(y)) })
	return nodes
}

// repair takes replicas from members that leave, and gives each group its number of copies.
func (b *balancer) repair() {
	for i := range b.Groups {
		r := &b.Groups[i]
		had := r.Nodes()
		nodes := slices.DeleteFunc(r.Nodes(), func(id process.ID) bool { return !slices.Contains(b.eligible, id) })
		want := b.Copies
		if r.Placed {
			want = len(had)
		}
		// A move to a member that leaves would never end, so it is replaced.
		stuck := r.Moving && len(nodes) < len(had)
		throttled := len(nodes) < want && b.moves() >= maxMoves // Dropping replicas sends no data.
		if len(nodes) == len(had) && len(nodes) == want || !stuck && (!b.idle(r) || throttled) {
			continue
		}
		slices.SortStableFunc(nodes, func(x, y process.ID) int { return cmp.Compare(b.rank(r, x), b.rank(r, y)) })
		if len(nodes) == len(had) && len(nodes) > want && !slices.Contains(b.Healthy, nodes[want-1]) {
			continue // Nothing would replace a kept replica that is down, so the group waits for healthy ones.
		}
		if nodes = b.choose(nodes, want); len(nodes) > 0 {
			_ = r.assign(nodes) // Without an ID for the replica, the group stays as it is.
		}
	}
}

// choose returns up to n members for a group, spread over the zones. It prefers those that have a replica, which are
// ordered by rank.
func (b *balancer) choose(holders []process.ID, n int) []process.ID {
	up := slices.IndexFunc(holders, func(id process.ID) bool { return !slices.Contains(b.Healthy, id) })
	if up < 0 {
		up = len(holders)
	}
	var chosen []process.ID
	for _, candidates := range [][]process.ID{holders[:up], holders[up:], b.byLoad(holders)} {
		chosen = b.Zones.Extend(chosen, candidates, n)
	}
	return chosen
}

// evacuateFullDisks moves a replica off a full disk if its group cannot commit without such a one. Other replicas stay:
// moving all of them could fill the remaining disks. It takes the move that is best for the spread over the zones.
func (b *balancer) evacuateFullDisks() {
	for i := range b.Groups {
		r := &b.Groups[i]
		if !r.lacksSpace(b.Full) || r.Placed || !b.idle(r) || b.moves() >= maxMoves {
			continue
		}
		nodes := r.Nodes()
		best, most := relocation{}, math.MinInt
		for _, to := range b.byLoad(nodes) {
			for _, from := range nodes {
				if gain := b.Zones.Gain(nodes, from, to); gain > most && slices.Contains(b.Full, from) && r.canAdd(to) {
					best, most = relocation{r, from, to}, gain
				}
			}
		}
		if best.r != nil {
			best.begin()
		}
	}
}

// rank orders the members that have a replica: the last ones lose it first. A group that Shard has just made keeps its
// leader and the members that follow it on a ring, which spreads the replicas as evenly as the leaders. Zones make
// it skip members of the ring, so then the load counts first.
func (b *balancer) rank(r *Range, node process.ID) int {
	distance := (int(node) - int(r.Leader) + incarnationStep) % incarnationStep
	switch {
	case !slices.Contains(b.Healthy, node):
		return math.MaxInt
	case r.Epoch > 1:
		return b.load(node)
	case len(b.Zones) > 0 && node != r.Leader:
		return b.load(node)*incarnationStep + distance
	}
	return distance
}

// split begins the splits that an operator, the size or the load asks for.
func (b *balancer) split() {
	for _, key := range b.Cuts {
		b.beginSplit(b.Find(key), key)
	}
	var largest *Range
	quiet := len(b.Cuts) == 0
	for i := range b.WithKeys() {
		r := &b.WithKeys()[i]
		report := b.Reports[r.Group]
		switch {
		case !b.idle(r) || report.Bytes < 0:
			quiet = false
		case b.Pinned(r):
		case report.Busy != nil:
			b.beginSplit(r, report.Busy)
		case report.Bytes > b.SplitBytes:
			b.beginSplit(r, report.Middle)
		case largest == nil || report.Bytes > b.Reports[largest.Group].Bytes:
			largest = r
		}
	}
	if quiet && largest != nil && b.count() < b.Ranges {
		b.beginSplit(largest, b.Reports[largest.Group].Middle)
	}
}

func (b *balancer) beginSplit(r *Range, at []byte) {
	at = at[:min(len(at), partition.MaxKey)]
	if b.idle(r) && b.count() < MaxRanges && r.Span.Contains(at) && !bytes.Equal(at, r.Span.First) {
		r.SplitAt, r.SplitTo = at, SequencerGroup+1+uint32(b.count())
	}
}

// spreadReplicas moves a replica between the two members whose numbers of replicas differ most, by at least two. The
// group must stay as well spread over the zones as it is.
func (b *balancer) spreadReplicas() {
	nodes := b.byLoad(nil)
	if len(nodes) < 2 || b.moves() >= maxMoves || b.load(nodes[len(nodes)-1])-b.load(nodes[0]) < 2 {
		return
	}
	loads := make(map[process.ID]int, len(nodes))
	for _, id := range nodes {
		loads[id] = b.load(id)
	}
	best, most := relocation{}, 1
	for i := range b.Groups {
		r := &b.Groups[i]
		on := b.healthyOf(r)
		if r.Placed || len(on) < len(r.Replicas) || !b.idle(r) {
			continue
		}
		for _, from := range on {
			for _, to := range nodes {
				if loads[from]-loads[to] <= most {
					break
				}
				if !slices.Contains(on, to) && b.Zones.Gain(on, from, to) >= 0 && r.canAdd(to) {
					best, most = relocation{r, from, to}, loads[from]-loads[to]
				}
			}
		}
	}
	if best.r != nil {
		best.begin()
	}
}

// spreadLeaders gives the lead of a group to a replica whose member has a higher priority, or has the same and leads at
// least two groups fewer. A single range is the sequencer's only writer, so one member leads both.
func (b *balancer) spreadLeaders() {
	s := &b.Groups[0]
	colocate := b.count() == 1 && !s.Placed && s.On(b.Groups[1].Leader) != 0
	leads := make(map[process.ID]int)
	for i := range b.Groups {
		leads[b.Groups[i].Leader]++
	}
	for i := range b.Groups {
		r := &b.Groups[i]
		if !b.idle(r) || r.Placed {
			continue
		}
		for _, node := range b.healthyOf(r) {
			order := cmp.Compare(b.Priorities[node], b.Priorities[r.Leader])
			if order > 0 || order == 0 && !colocate && leads[node]+2 <= leads[r.Leader] {
				leads[r.Leader]--
				leads[node]++
				r.Leader = node
			}
		}
	}
	node := b.Groups[1].Leader
	if colocate && b.idle(s) && slices.Contains(b.healthyOf(s), node) && b.Priorities[node] >= b.Priorities[s.Leader] {
		s.Leader = node
	}
}
