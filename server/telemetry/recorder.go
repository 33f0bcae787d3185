package telemetry

import (
	"slices"
	"sync"
	"time"

	"althing/process"
)

// A Recorder turns the state changes of a node into journal events and metrics. It is safe for concurrent use, and
// the methods that a host calls for each batch are cheap.
type Recorder struct {
	self    process.ID
	journal *Journal
	metrics *Metrics
	now     func() time.Duration

	mu     sync.Mutex
	names  map[process.ID]string
	up     map[process.ID]bool // whether a member is connected, for all that ever were
	votes  int                 // of a majority of the group; 0: not known
	groups map[uint32]*group
	closed bool
}

// A group is what is remembered of one group.
type group struct {
	leader  process.ID
	epoch   uint64 // that leader was seen in
	since   uint64 // the applied index when this node became the leader
	applied timeline
	match   map[process.ID]uint64
}

// NewRecorder returns a recorder for the node of a replica. The clock never runs back.
func NewRecorder(self process.ID, j *Journal, m *Metrics, now func() time.Duration) *Recorder {
	return &Recorder{self: self, journal: j, metrics: m, now: now, names: make(map[process.ID]string),
		up: make(map[process.ID]bool), groups: make(map[uint32]*group)}
}

// Name says how events and series call a member.
func (r *Recorder) Name(id process.ID, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.names[id] != name {
		r.dropSeries(id)
		r.names[id] = name
	}
}

// Voters says how many members of the group vote.
func (r *Recorder) Voters(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.votes = n/2 + 1
}

// Close ends the recording: what a node loses when it stops is no partition.
func (r *Recorder) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
}

func (r *Recorder) name(id process.ID) string {
	if n := r.names[id]; n != "" {
		return n
	}
	return "replica-" + itoa(id)
}

func (r *Recorder) group(id uint32) *group {
	g := r.groups[id]
	if g == nil {
		g = &group{match: make(map[process.ID]uint64)}
		r.groups[id] = g
	}
	return g
}

// Status is told when a process changes its role, epoch or leader.
func (r *Recorder) Status(id uint32, was, is process.Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	r.journal.SetTerm(is.Epoch)
	g := r.group(id)
	led, leads := was.Leader == r.self, is.Leader == r.self
	if was.Electing && is.Leader == 0 && (is.Epoch > was.Epoch || !is.Electing) {
		r.metrics.elections.WithLabelValues(r.undecided()).Inc()
	}
	if is.Electing && (!was.Electing || is.Epoch > was.Epoch) {
		r.journal.ElectionStarted(id, is.Epoch)
		r.metrics.Past.Note("election", "%s stands for election in term %d", r.name(r.self), is.Epoch)
	}
	if leads && !led {
		g.since = g.applied.last.index
		r.metrics.elections.WithLabelValues("success").Inc()
	}
	if is.Leader != 0 && (is.Leader != g.leader || is.Epoch > g.epoch) {
		g.leader, g.epoch = is.Leader, is.Epoch
		r.metrics.leaders.Inc()
		r.journal.LeaderElected(id, r.name(is.Leader), is.Epoch)
		r.metrics.Past.Note("leader", "%s leads in term %d", r.name(is.Leader), is.Epoch)
	}
	if led && !leads {
		clear(g.match)
		r.metrics.lag.Reset()
		r.metrics.lagEntries.Reset()
		r.metrics.Past.lags(nil)
	}
}

// undecided classifies an election of this node that ended without a leader. If a quorum was reachable, the vote
// was split.
func (r *Recorder) undecided() string {
	reachable := 1 // this node
	for _, up := range r.up {
		if up {
			reachable++
		}
	}
	if r.votes > 0 && reachable >= r.votes {
		return "split_vote"
	}
	return "timeout"
}

// Peer is told when a connection to another member comes or goes. The first
// that comes heals nothing.
func (r *Recorder) Peer(id process.ID, up bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before, known := r.up[id]
	if r.closed || !known && !up || known && before == up {
		return
	}
	r.up[id] = up
	switch {
	case !up:
		r.metrics.partitions.WithLabelValues("detected").Inc()
		var lost []string
		for id, up := range r.up {
			if !up {
				lost = append(lost, r.name(id))
			}
		}
		slices.Sort(lost)
		r.journal.PartitionDetected(lost)
		r.metrics.Past.Note("lost", "%s lost the connection to %s", r.name(r.self), r.name(id))
	case known:
		r.metrics.partitions.WithLabelValues("healed").Inc()
		r.journal.PartitionHealed([]string{r.name(id)})
		r.metrics.Past.Note("back", "%s is connected to %s again", r.name(r.self), r.name(id))
	}
}

// Left removes a member that has left the group.
func (r *Recorder) Left(id process.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forget(id)
	delete(r.up, id)
	delete(r.names, id)
}

func (r *Recorder) dropSeries(id process.ID) {
	r.metrics.lag.DeleteLabelValues(r.name(id))
	r.metrics.lagEntries.DeleteLabelValues(r.name(id))
}

// forget drops what is known of a follower.
func (r *Recorder) forget(id process.ID) {
	r.dropSeries(id)
	for _, g := range r.groups {
		delete(g.match, id)
	}
}

// Applied records a batch of applied entries, up to index.
func (r *Recorder) Applied(id uint32, entries int, index uint64, took time.Duration) {
	r.metrics.apply.Observe(took.Seconds())
	r.metrics.commit.Observe(took.Seconds())
	if took > slowApply {
		r.metrics.slow.Inc()
	}
	r.mu.Lock()
	r.group(id).applied.add(index, r.now())
	r.mu.Unlock()
	r.journal.CommitApplied(id, entries, index)
}

// State records a snapshot that was sent to a peer.
func (r *Recorder) State(id uint32, to process.ID, bytes int64, err error) {
	result := "success"
	if err != nil {
		result = "failure"
	}
	r.metrics.states.WithLabelValues(result).Inc()
	r.mu.Lock()
	name := r.name(to)
	r.mu.Unlock()
	if err == nil {
		r.journal.Log().Info("sent a snapshot", "group", id, "to", name, "bytes", bytes)
	}
}

// Progress periodically records the followers' replication progress on a leader. Members that are not listed have
// left.
func (r *Recorder) Progress(id uint32, of []process.Progress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	g := r.group(id)
	now := r.now()
	here := make(map[process.ID]bool, len(of))
	lags := make(map[string]Lag, len(of))
	for _, p := range of {
		here[p.ID] = true
		match := p.Match
		if match == 0 && (p.Heard == 0 || !p.Learner) {
			// A leader knows nothing of a follower that has acknowledged nothing yet, except that it lacks this
			// leader's own entries. One with a hung disk still answers heartbeats. A learner is probably empty.
			match = g.since
		}
		entries, age := g.applied.behind(match, now)
		r.metrics.lag.WithLabelValues(r.name(p.ID)).Set(age.Seconds())
		r.metrics.lagEntries.WithLabelValues(r.name(p.ID)).Set(float64(entries))
		lags[r.name(p.ID)] = Lag{entries, age.Seconds()}
		if p.Match > g.match[p.ID] {
			r.journal.LogReplicated(id, r.name(p.ID), p.Match)
		}
		g.match[p.ID] = p.Match
	}
	r.metrics.Past.lags(lags)
	for id := range g.match {
		if !here[id] {
			r.forget(id)
		}
	}
}
