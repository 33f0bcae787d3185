package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/grpc/status"
)

// Clients holds the metrics of the etcd API server.
type Clients struct {
	Renewed, Expired prometheus.Counter // leases
	Defrags          prometheus.Gauge   // in progress

	WatchStreams, Watchers prometheus.Gauge
	events                 prometheus.Counter
	sent, perEvent         prometheus.Observer
	control, progress      prometheus.Observer

	promoted    prometheus.Counter
	notPromoted *prometheus.CounterVec // Reason

	healthy, unhealthy prometheus.Counter
	check              *prometheus.GaugeVec   // type, name
	checks             *prometheus.CounterVec // type, name, status
}

// NewClients returns metrics that are not exposed, for a server without a registry.
func NewClients() *Clients { return newClients(instruments{prometheus.NewRegistry()}) }

func newClients(i instruments) *Clients {
	sending := func(name, help string) prometheus.Observer {
		return i.histogram("etcd_debugging_server_watch_send_loop_"+name+"_seconds", help, diskBuckets)
	}
	return &Clients{
		Renewed: i.counter("etcd_debugging_lease_renewed_total", "Lease renewals by this member as the leader."),
		Expired: i.counter("etcd_debugging_server_lease_expired_total",
			"Leases that this member expired as the leader."),
		Defrags: i.gauge("etcd_disk_defrag_inflight",
			"Defragmentations in progress. They block neither reads nor writes."),
		WatchStreams: i.gauge("etcd_debugging_mvcc_watch_stream_total", "Open watch streams."),
		Watchers:     i.gauge("etcd_debugging_mvcc_watcher_total", "Active watchers."),
		events:       i.counter("etcd_debugging_mvcc_events_total", "Events sent to watchers."),
		sent:         sending("watch_stream_duration", "Time to send events to a watcher."),
		perEvent:     sending("watch_stream_duration_per_event", "Time to send events to a watcher, per event."),
		control:      sending("control_stream_duration", "Time to answer a watch control request."),
		progress:     sending("progress_duration", "Time to send progress notifications to idle watchers."),
		promoted: i.counter("etcd_server_learner_promote_successes",
			"Learners that this member promoted as the leader."),
		notPromoted: i.counterVec("etcd_server_learner_promote_failures",
			"Learners that this member could not promote as the leader.", "Reason"),
		healthy:   i.counter("etcd_server_health_success", "Successful /health checks."),
		unhealthy: i.counter("etcd_server_health_failures", "Failed /health checks."),
		check:     i.gauges("etcd_server_healthcheck", "1 if the last check succeeded.", "type", "name"),
		checks: i.counterVec("etcd_server_healthchecks_total", "Checks of /livez and /readyz.",
			"type", "name", "status"),
	}
}

// Watches returns how many watchers there are.
func (c *Clients) Watches() int {
	var m dto.Metric
	_ = c.Watchers.Write(&m) // a gauge always can
	return int(m.GetGauge().GetValue())
}

// Sent records events that were sent to a watcher since start.
func (c *Clients) Sent(events int, start time.Time) {
	took := time.Since(start).Seconds()
	c.events.Add(float64(events))
	c.sent.Observe(took)
	c.perEvent.Observe(took / float64(events))
}

// Answered records the answer to a watch control request that arrived at start.
func (c *Clients) Answered(start time.Time) { c.control.Observe(time.Since(start).Seconds()) }

// Told records a round of progress notifications that began at start.
func (c *Clients) Told(start time.Time) { c.progress.Observe(time.Since(start).Seconds()) }

// Health counts an answer of /health.
func (c *Clients) Health(ok bool) {
	if ok {
		c.healthy.Inc()
	} else {
		c.unhealthy.Inc()
	}
}

// Checked records a check of /livez or /readyz.
func (c *Clients) Checked(path, name string, err error) {
	status := "success"
	if err != nil {
		status = "error"
	}
	c.checks.WithLabelValues(path, name, status).Inc()
	c.check.WithLabelValues(path, name).Set(one(err == nil))
}

// Promoted counts a learner that was promoted, or was not and why. There are few errors, and each has one text.
func (c *Clients) Promoted(err error) {
	if err != nil {
		c.notPromoted.WithLabelValues(status.Convert(err).Message()).Inc()
		return
	}
	c.promoted.Inc()
}
