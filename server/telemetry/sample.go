package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A Sample is the state of a member at one moment.
type Sample struct {
	HasLeader, Leader, Learner bool

	Term, Committed, Applied uint64
	Pending                  int // requests of this member not yet done

	SizeBytes, InUseBytes int64 // of the store
	Revision, Compacted   int64
	Leases                int
	SlowWatchers          int
	PendingEvents         int // not yet sent to watchers
	OpenReads             int // of the store, that are in progress
	AuthRevision          uint64
	Alarms                []Alarm
	QuotaBytes            int64

	DiskFree, DiskReserve int64 // bytes; with less than the reserve, writes are refused

	DiskPending               time.Duration // the age of the oldest write or apply in progress
	DiskStalled, DiskDegraded bool          // see package stall

	Ranges, Leaderless int // of the cluster, if it is sharded; Leaderless may include the sequencer

	ClusterVersion uint64
	MissingVotes   []string // IDs of the members that have not voted for the next cluster version

	ReceivedBytes, SentBytes uint64 // from and to clients

	Peers []Peer

	Overlay Overlay // zero unless the member belongs to an open network
}

// An Alarm is one that a member has raised.
type Alarm struct{ Member, Kind string } // "8e9e05c52164694d", "NOSPACE"

// A Peer is another member, as this one sees it.
type Peer struct {
	ID        string // as clients write it
	Connected bool
	RTT       time.Duration // 0: not known

	SentBytes, ReceivedBytes, Dropped uint64 // Dropped counts messages
}

// A gauge is one metric derived from a Sample.
type gauge struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*Sample) float64
}

// A sampler derives all its metrics from one Sample per scrape, so that they are consistent with each other.
type sampler struct {
	self   string
	sample func() Sample
	gauges []gauge
	peers  []peerMetric

	alarms, known, active, votes *prometheus.Desc
}

// A peerMetric is one metric derived from a Peer.
type peerMetric struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*Peer) float64
}

func newSampler(self string, sample func() Sample) *sampler {
	const level, count = prometheus.GaugeValue, prometheus.CounterValue
	s := &sampler{self: self, sample: sample}
	number := func(kind prometheus.ValueType, name, help string, of func(*Sample) float64) {
		s.gauges = append(s.gauges, gauge{prometheus.NewDesc(name, help, nil, nil), kind, of})
	}
	add := func(name, help string, of func(*Sample) float64) { number(level, name, help, of) }
	add("etcd_server_has_leader", "1 if this member knows a leader.",
		func(s *Sample) float64 { return one(s.HasLeader) })
	add("etcd_server_is_leader", "1 if this member is leader.", func(s *Sample) float64 { return one(s.Leader) })
	add("etcd_server_is_learner", "1 if this member is a learner (non-voting).",
		func(s *Sample) float64 { return one(s.Learner) })
	add("althing_term", "Current term of this member.", func(s *Sample) float64 { return float64(s.Term) })
	add("etcd_server_proposals_committed_total", "Entries known to be committed.",
		func(s *Sample) float64 { return float64(s.Committed) })
	add("etcd_server_proposals_applied_total", "Entries applied.",
		func(s *Sample) float64 { return float64(s.Applied) })
	add("etcd_server_proposals_pending", "Requests of this member that are in progress.",
		func(s *Sample) float64 { return float64(s.Pending) })
	add("etcd_server_quota_backend_bytes", "Storage quota: the size above which puts are rejected.",
		func(s *Sample) float64 { return float64(s.QuotaBytes) })
	add("etcd_mvcc_db_total_size_in_bytes", "Size of the store on disk.",
		func(s *Sample) float64 { return float64(s.SizeBytes) })
	add("etcd_mvcc_db_total_size_in_use_in_bytes", "Bytes of keys and values not compacted away.",
		func(s *Sample) float64 { return float64(s.InUseBytes) })
	add("etcd_debugging_mvcc_current_revision", "Revision of the store.",
		func(s *Sample) float64 { return float64(s.Revision) })
	add("etcd_debugging_mvcc_compact_revision", "Revision of the last compaction.",
		func(s *Sample) float64 { return float64(s.Compacted) })
	add("althing_disk_free_bytes", "Free space on the disk of the data directory.",
		func(s *Sample) float64 { return float64(s.DiskFree) })
	add("althing_disk_reserve_bytes", "Free space below which writes are refused.",
		func(s *Sample) float64 { return float64(s.DiskReserve) })
	addClientTraffic(number)
	addStalls(add)
	addRanges(add)
	addOverlay(number)
	s.addClusterVersion(add)
	add("althing_leases", "Number of active leases.", func(s *Sample) float64 { return float64(s.Leases) })
	add("etcd_debugging_mvcc_slow_watcher_total", "Watchers that are behind the current revision.",
		func(s *Sample) float64 { return float64(s.SlowWatchers) })
	add("etcd_debugging_mvcc_pending_events_total", "Events queued for watchers.",
		func(s *Sample) float64 { return float64(s.PendingEvents) })
	add("etcd_mvcc_db_open_read_transactions", "Reads of the store that are in progress.",
		func(s *Sample) float64 { return float64(s.OpenReads) })
	add("etcd_debugging_auth_revision", "Revision of users and roles.",
		func(s *Sample) float64 { return float64(s.AuthRevision) })
	s.alarms = prometheus.NewDesc("etcd_debugging_server_alarms", "1 for each alarm that a member has raised.",
		[]string{"server_id", "alarm_type"}, nil)
	s.known = prometheus.NewDesc("etcd_network_known_peers", "1 for each member.", []string{"Local", "Remote"}, nil)
	s.active = prometheus.NewDesc("etcd_network_active_peers", "1 for each connected peer.",
		[]string{"Local", "Remote"}, nil)
	peer := func(kind prometheus.ValueType, name, label, help string, of func(*Peer) float64) {
		s.peers = append(s.peers, peerMetric{prometheus.NewDesc(name, help, []string{label}, nil), kind, of})
	}
	peer(count, "etcd_network_peer_sent_bytes_total", "To", "Bytes sent to a peer.",
		func(p *Peer) float64 { return float64(p.SentBytes) })
	peer(count, "etcd_network_peer_received_bytes_total", "From", "Bytes received from a peer.",
		func(p *Peer) float64 { return float64(p.ReceivedBytes) })
	peer(count, "etcd_network_peer_sent_failures_total", "To", "Messages to a peer that were dropped.",
		func(p *Peer) float64 { return float64(p.Dropped) })
	peer(count, "althing_peer_dropped_total", "To", "Messages dropped because the queue was full or the connection "+
		"was down.",
		func(p *Peer) float64 { return float64(p.Dropped) })
	peer(level, "althing_peer_round_trip_seconds", "To", "Round-trip time of the last ping; 0 if there was none.",
		func(p *Peer) float64 { return p.RTT.Seconds() })
	return s
}

func one(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (s *sampler) Describe(c chan<- *prometheus.Desc) {
	for i := range s.gauges {
		c <- s.gauges[i].desc
	}
	for i := range s.peers {
		c <- s.peers[i].desc
	}
	c <- s.alarms
	c <- s.votes
	c <- s.known
	c <- s.active
}

func (s *sampler) Collect(c chan<- prometheus.Metric) {
	sample := s.sample()
	for i := range s.gauges {
		g := &s.gauges[i]
		c <- prometheus.MustNewConstMetric(g.desc, g.kind, g.of(&sample))
	}
	level := func(d *prometheus.Desc, v float64, labels ...string) {
		c <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	for _, a := range sample.Alarms {
		level(s.alarms, 1, a.Member, a.Kind)
	}
	level(s.known, 1, s.self, s.self)
	for i := range sample.Peers {
		p := &sample.Peers[i]
		level(s.known, 1, s.self, p.ID)
		level(s.active, one(p.Connected), s.self, p.ID)
	}
	for _, id := range sample.MissingVotes {
		level(s.votes, 1, id)
	}
	for i := range sample.Peers {
		for j := range s.peers {
			n, p := &s.peers[j], &sample.Peers[i]
			c <- prometheus.MustNewConstMetric(n.desc, n.kind, n.of(p), p.ID)
		}
	}
}

func addClientTraffic(number func(kind prometheus.ValueType, name, help string, of func(*Sample) float64)) {
	number(prometheus.CounterValue, "etcd_network_client_grpc_received_bytes_total", "Bytes received from clients.",
		func(s *Sample) float64 { return float64(s.ReceivedBytes) })
	number(prometheus.CounterValue, "etcd_network_client_grpc_sent_bytes_total", "Bytes sent to clients.",
		func(s *Sample) float64 { return float64(s.SentBytes) })
}

func addRanges(add func(name, help string, of func(*Sample) float64)) {
	add("althing_ranges", "Ranges (shards) of the cluster; 0 if it is not sharded.",
		func(s *Sample) float64 { return float64(s.Ranges) })
	add("althing_ranges_without_leader", "Ranges whose leader has been silent for three election timeouts.",
		func(s *Sample) float64 { return float64(s.Leaderless) })
}

func (s *sampler) addClusterVersion(add func(name, help string, of func(*Sample) float64)) {
	add("althing_cluster_version", "Cluster version of a Byzantine fault-tolerant cluster; 0 in all others.",
		func(s *Sample) float64 { return float64(s.ClusterVersion) })
	s.votes = prometheus.NewDesc("althing_cluster_version_missing_votes",
		"1 for each member that has not voted for the cluster version of this release.", []string{"server_id"}, nil)
}
