package telemetry

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"runtime"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Buckets for consensus latency, in seconds. The first six are those of the log schema; the others cover requests
// that wait for one or more elections.
var consensusBuckets = []float64{.001, .005, .01, .05, .1, .5, 1, 2.5, 5, 10, 30}

// Buckets for fsync latency, in seconds, from a battery-backed cache to a failing disk.
var fsyncBuckets = prometheus.ExponentialBuckets(.000_0625, 2, 17)

const (
	// slowApply is how long applying a batch may take before it is counted as
	// slow. etcd uses the same threshold.
	slowApply = 100 * time.Millisecond
	// slowRead is how long a linearizable read may wait for the leader before it is
	// counted as slow. etcd retries a read index request after this time.
	slowRead = 500 * time.Millisecond
	// maxScrapes bounds the concurrent scrapes.
	maxScrapes = 4
)

// An Operation is a kind of request to the consensus group.
type Operation string

// The operations, as the label operation_type names them.
const (
	Write      Operation = "write"
	Read       Operation = "read"
	Membership Operation = "membership"
	Transfer   Operation = "transfer"
)

// Metrics are the Prometheus metrics of one member.
type Metrics struct {
	instruments
	Store   *Store
	Clients *Clients
	Past    *RecentSeries

	elections  *prometheus.CounterVec   // result
	lag        *prometheus.GaugeVec     // follower_id
	lagEntries *prometheus.GaugeVec     // follower_id
	latency    *prometheus.HistogramVec // operation_type
	partitions *prometheus.CounterVec   // type
	calls
	peers
	states     *prometheus.CounterVec // result
	undone     *prometheus.CounterVec // certainty
	backups    *prometheus.CounterVec // result
	backedUp   prometheus.Gauge
	expiry     *prometheus.GaugeVec // file
	renewal    *prometheus.GaugeVec // file
	byzantine  prometheus.Gauge
	leaders    prometheus.Counter
	failed     prometheus.Counter
	slow       prometheus.Counter
	late       prometheus.Counter
	badReads   prometheus.Counter
	slowReads  prometheus.Counter
	apply      prometheus.Histogram
	commit     prometheus.Histogram // the same, under etcd's name
	fsync      prometheus.Histogram
	write      prometheus.Histogram
	walBytes   prometheus.Counter
	operations map[Operation]prometheus.Observer
}

// NewMetrics returns the metrics of a member. It calls sample for each scrape;
// with nil, only the metrics that are recorded by calls exist.
func NewMetrics(version, id string, sample func() Sample) *Metrics {
	i := instruments{prometheus.NewRegistry()}
	m := &Metrics{instruments: i, Store: newStore(i), Clients: newClients(i),
		operations: make(map[Operation]prometheus.Observer)}
	m.elections = m.counters("leader_elections_total",
		"Elections in which this member was a candidate, by result.", "result", "success", "timeout", "split_vote")
	m.partitions = m.counters("partition_events_total",
		"Peer connections lost (detected) or restored (healed).", "type", "detected", "healed")
	m.states = m.counters("althing_states_sent_total",
		"Snapshots sent to peers, by result.", "result", "success", "failure")
	m.undone = m.counters("althing_entries_undone_total",
		"Applied writes that a failure rolled back; possible: it is unknown whether they were applied before a "+
			"restart; unlisted: one for each rollback of pruned blocks, whose writes cannot be counted.",
		"certainty", "certain", "possible", "unlisted")
	m.backups = m.counters("althing_backups_total", "Scheduled backups of this member, by result.",
		"result", "success", "failure")
	m.backedUp = m.gauge("althing_backup_last_success_timestamp_seconds",
		"Time of this member's last scheduled backup; 0 if there was none since startup.")
	m.expiry = m.gauges("althing_certificate_expiry_timestamp_seconds",
		"Time when the first certificate in a file expires.", "file")
	m.renewal = m.gauges("althing_certificate_renewal_timestamp_seconds",
		"Time from which the log warns that a certificate in a file will expire.", "file")
	m.byzantine = m.gauge("althing_proven_liars",
		"Byzantine members against which this member holds equivocation evidence; see althing evidence.")
	m.lag = m.gauges("replication_lag_seconds", "Age of the oldest entry that a follower is missing.", "follower_id")
	m.lagEntries = m.gauges("replication_lag_entries", "Applied entries that a follower is missing.", "follower_id")
	m.latency = m.histograms("consensus_latency_seconds", "Latency of successful requests.", consensusBuckets,
		"operation_type")
	for _, o := range []Operation{Write, Read, Membership, Transfer} {
		m.operations[o] = m.latency.WithLabelValues(string(o))
	}
	m.leaders = m.counter("etcd_server_leader_changes_seen_total", "Leader changes that this member has seen.")
	m.failed = m.counter("etcd_server_proposals_failed_total", "Proposals of this member that failed.")
	m.badReads = m.counter("etcd_server_read_indexes_failed_total",
		"Linearizable reads for which this member could not get a read index from the leader.")
	m.slowReads = m.counter("etcd_server_slow_read_indexes_total",
		"Linearizable reads of this member that waited for the leader for more than 500 ms.")
	m.late = m.counter("etcd_server_heartbeat_send_failures_total",
		"Heartbeats that this member, as the leader, sent more than one interval late.")
	m.slow = m.counter("etcd_server_slow_apply_total", "Batches of entries that took longer than 100 ms to apply.")
	m.walBytes = m.counter("etcd_disk_wal_write_bytes_total", "Bytes written to the write-ahead log (WAL).")
	m.fsync = m.histogram("etcd_disk_wal_fsync_duration_seconds", "Latency of WAL fsync calls.",
		fsyncBuckets)
	m.Past = newRecentSeries(m.operations[Write], m.operations[Read], m.fsync)
	m.write = m.histogram("etcd_disk_wal_write_duration_seconds", "Latency of WAL writes, without fsync.",
		fsyncBuckets)
	m.apply = m.histogram("althing_apply_duration_seconds", "Duration of applying a batch of entries.", fsyncBuckets)
	m.commit = m.histogram("etcd_disk_backend_commit_duration_seconds",
		"Duration of writing a batch of entries into the store.", fsyncBuckets)
	m.peers.begin(i, id)
	m.constant("etcd_server_version", "Version of this member.", "server_version", version)
	m.constant("etcd_server_go_version", "Version of Go that this member was built with.", "server_go_version",
		runtime.Version())
	m.constant("etcd_server_id", "ID of this member.", "server_id", id)
	m.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.files()
	m.unused()
	m.calls.begin(i)
	if sample != nil {
		m.MustRegister(newSampler(id, sample))
	}
	return m
}

// Registry returns the member's registry, to which other packages add their metrics.
func (m *Metrics) Registry() *prometheus.Registry { return m.instruments.Registry }

// Cluster records the etcd API version that all members support.
func (m *Metrics) Cluster(version string) {
	m.constant("etcd_cluster_version", "etcd API version that all members support.", "cluster_version", version)
}

// Handler serves the metrics over HTTP.
func (m *Metrics) Handler(log *slog.Logger) http.Handler {
	return promhttp.InstrumentMetricHandler(m, promhttp.HandlerFor(m, promhttp.HandlerOpts{
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelWarn), MaxRequestsInFlight: maxScrapes,
	}))
}

// BackedUp counts one scheduled backup.
func (m *Metrics) BackedUp(err error) {
	if err != nil {
		m.backups.WithLabelValues("failure").Inc()
		return
	}
	m.backups.WithLabelValues("success").Inc()
	m.backedUp.SetToCurrentTime()
}

// Expires records when the first certificate in a file expires, and from when on it should be renewed.
func (m *Metrics) Expires(file string, at, renewal time.Time) {
	m.expiry.WithLabelValues(file).Set(float64(at.Unix()))
	m.renewal.WithLabelValues(file).Set(float64(renewal.Unix()))
}

// Equivocators records the number of members against which there is equivocation evidence.
func (m *Metrics) Equivocators(n int) { m.byzantine.Set(float64(n)) }

// Synced counts one fsync of the WAL.
func (m *Metrics) Synced(took time.Duration, bytes int) {
	m.fsync.Observe(took.Seconds())
	m.walBytes.Add(float64(bytes))
}

// Written counts one write to the WAL, before its fsync.
func (m *Metrics) Written(took time.Duration) { m.write.Observe(took.Seconds()) }

// Late counts a heartbeat that this member sent late as the leader.
func (m *Metrics) Late() { m.late.Inc() }

// Undone counts applied writes that were certainly or possibly rolled back.
func (m *Metrics) Undone(_ uint32, certain, possible int) {
	m.undone.WithLabelValues("certain").Add(float64(certain))
	m.undone.WithLabelValues("possible").Add(float64(possible))
}

// UndoneUnlisted counts a rollback of pruned blocks.
func (m *Metrics) UndoneUnlisted(uint32) { m.undone.WithLabelValues("unlisted").Inc() }

// Done counts one request of this member.
func (m *Metrics) Done(o Operation, took time.Duration, err error) {
	if o == Read && took > slowRead {
		m.slowReads.Inc()
	}
	if err != nil {
		switch {
		case o != Read:
			m.failed.Inc()
		case !errors.Is(err, context.Canceled): // A client that gave up is no failure of the member.
			m.badReads.Inc()
		}
		return
	}
	if h := m.operations[o]; h != nil {
		h.Observe(took.Seconds())
	}
}
