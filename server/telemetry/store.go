package telemetry

import (
	"math"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// These are etcd's buckets for disk operations, in seconds, and for compactions, in milliseconds.
var (
	diskBuckets  = prometheus.ExponentialBuckets(.001, 2, 14)
	pauseBuckets = prometheus.ExponentialBuckets(1, 2, 13)
	sweepBuckets = prometheus.ExponentialBuckets(100, 2, 14)
)

// Store holds the metrics of the MVCC store. All of them count since the member was started.
type Store struct {
	Keys *Tally

	puts, deletes, ranges, txns prometheus.Counter
	putBytes                    prometheus.Gauge
	applied                     *shares

	Granted, Revoked prometheus.Counter
	TTLs             prometheus.Observer // in seconds

	Swept     prometheus.Counter // versions of keys
	lastSweep prometheus.Gauge
	pauses    prometheus.Observer
	sweeps    prometheus.Observer

	checked prometheus.Gauge
	damaged prometheus.Gauge

	Loading prometheus.Gauge
	staged  prometheus.Observer
	synced  prometheus.Observer
}

// NewStore returns metrics that are not exposed, for a store without a registry.
func NewStore() *Store { return newStore(instruments{prometheus.NewRegistry()}) }

func newStore(i instruments) *Store {
	return &Store{
		ranges:  i.counter("etcd_mvcc_range_total", "Range reads, including those in transactions."),
		Keys:    i.tally("etcd_debugging_mvcc_keys_total", "Number of keys; absent until counted after startup."),
		puts:    i.counter("etcd_mvcc_put_total", "Puts applied, including those in transactions."),
		deletes: i.counter("etcd_mvcc_delete_total", "Deletes applied, including those in transactions."),
		txns:    i.counter("etcd_mvcc_txn_total", "Transactions of more than one operation."),
		putBytes: i.gauge("etcd_debugging_mvcc_total_put_size_in_bytes",
			"Bytes of the keys and values of all puts that were applied."),
		applied: i.shares("etcd_server_apply_duration_seconds",
			"Time to apply a request, as its share of the time of its batch.",
			prometheus.ExponentialBuckets(.0001, 2, 20)),
		Granted: i.counter("etcd_debugging_lease_granted_total", "Leases granted."),
		Revoked: i.counter("etcd_debugging_lease_revoked_total", "Leases that were revoked or expired."),
		TTLs: i.histogram("etcd_debugging_lease_ttl_total", "Time to live of the leases granted, in seconds.",
			prometheus.ExponentialBuckets(1, 2, 24)),
		Swept: i.counter("etcd_debugging_mvcc_db_compaction_keys_total", "Versions of keys removed by compactions."),
		lastSweep: i.gauge("etcd_debugging_mvcc_db_compaction_last",
			"Unix time when the last compaction was completed; 0 if there was none since startup."),
		pauses: i.histogram("etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
			"Duration of one step of a compaction.", pauseBuckets),
		sweeps: i.histogram("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
			"Total time that a compaction took to remove old versions.", sweepBuckets),
		checked: i.gauge("althing_disk_check_timestamp_seconds",
			"Time when the last scrub of the store's files finished; 0 if there was none since startup."),
		damaged: i.gauge("althing_disk_damaged", "1 if the last scrub found corruption in the store's files."),
		Loading: i.gauge("etcd_server_snapshot_apply_in_progress_total",
			"1 while the member installs a snapshot from a peer."),
		staged: i.histogram("etcd_snap_db_save_total_duration_seconds",
			"Time to receive and save a snapshot from a peer.",
			prometheus.ExponentialBuckets(.1, 2, 10)),
		synced: i.histogram("etcd_snap_db_fsync_duration_seconds",
			"Time to fsync a snapshot from a peer.", diskBuckets),
	}
}

// An Op is a kind of request that a store applies.
type Op uint8

// The requests that are told apart.
const (
	OpPut Op = iota
	OpDeleteRange
	OpRange
	OpTxn
	OpCompaction
	OpLeaseGrant
	OpLeaseRevoke
	OpLeaseCheckpoint
	OpAlarm
	ops
)

var opNames = [ops]string{"Put", "DeleteRange", "Range", "Txn", "Compaction", "LeaseGrant", "LeaseRevoke",
	"LeaseCheckpoint", "Alarm"}

// A Batch counts what a batch of entries did, so that the metrics cost little for each of them.
type Batch struct {
	Puts, Deletes, Ranges, Txns int
	PutBytes                    int64
	Keys                        int64 // how many more there are

	done [ops][2]uint64 // requests that failed, and that succeeded
}

// Operations returns how many operations there were so far.
func (b *Batch) Operations() int { return b.Puts + b.Deletes + b.Ranges }

// Done counts a request.
func (b *Batch) Done(op Op, err error) {
	if err == nil {
		b.done[op][1]++
	} else {
		b.done[op][0]++
	}
}

// Read counts ranges that were read together, not from the log.
func (s *Store) Read(ranges int) {
	if ranges == 1 {
		s.ranges.Inc()
		return
	}
	s.ranges.Add(float64(ranges))
	if ranges > 1 {
		s.txns.Inc()
	}
}

// Applied records a batch.
func (s *Store) Applied(b *Batch, took time.Duration) {
	add := func(c prometheus.Counter, n int) {
		if n > 0 {
			c.Add(float64(n))
		}
	}
	add(s.puts, b.Puts)
	add(s.deletes, b.Deletes)
	add(s.ranges, b.Ranges)
	add(s.txns, b.Txns)
	if b.PutBytes > 0 {
		s.putBytes.Add(float64(b.PutBytes))
	}
	if b.Keys != 0 {
		s.Keys.Add(b.Keys)
	}
	s.applied.observe(&b.done, took)
}

// Checked records a scrub of the store's files.
func (s *Store) Checked(damaged bool) {
	s.checked.SetToCurrentTime()
	s.damaged.Set(0)
	if damaged {
		s.damaged.Set(1)
	}
}

// Paused records one step of a compaction.
func (s *Store) Paused(d time.Duration) { s.pauses.Observe(milliseconds(d)) }

// SweepDone records a compaction that is complete.
func (s *Store) SweepDone(took time.Duration) {
	s.sweeps.Observe(milliseconds(took))
	s.lastSweep.SetToCurrentTime()
}

// Staged records a snapshot received from a peer: its total time, and that of the final fsync.
func (s *Store) Staged(took, sync time.Duration) {
	s.staged.Observe(took.Seconds())
	s.synced.Observe(sync.Seconds())
}

func milliseconds(d time.Duration) float64 { return math.Round(d.Seconds()*1e6) / 1e3 }
