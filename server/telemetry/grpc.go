package telemetry

import (
	"regexp"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
)

// A Method is a gRPC method that clients may call.
type Method struct {
	Service, Name                string // "etcdserverpb.KV", "Put"
	ClientStreams, ServerStreams bool
}

func (m *Method) kind() string {
	switch {
	case m.ClientStreams && m.ServerStreams:
		return "bidi_stream"
	case m.ClientStreams:
		return "client_stream"
	case m.ServerStreams:
		return "server_stream"
	}
	return "unary"
}

// calls holds the RPC metrics, under the standard gRPC names and etcd's.
type calls struct {
	started, handled, received, sent *prometheus.CounterVec
	took                             *prometheus.HistogramVec
	requestTimes, rangeTimes         *prometheus.HistogramVec
	times                            map[string]prometheus.Observer // etcd's metrics of single methods
	methods                          map[string]*method             // by full name; not changed once calls come
	versions
}

type method struct {
	started        prometheus.Counter
	handled        map[string]prometheus.Counter // by status code
	received, sent prometheus.Counter            // messages
	unary          bool
	took           prometheus.Observer      // nil for a stream, whose duration is up to the client
	etcd           [2][]prometheus.Observer // etcd's metrics of the same time, of calls that fail and that succeed
}

// requestTypes are etcd's names of what clients request, by the full names of the calls.
var requestTypes = map[string]string{
	"/etcdserverpb.KV/Range": "Range", "/etcdserverpb.KV/Put": "Put", "/etcdserverpb.KV/Txn": "Txn",
	"/etcdserverpb.KV/DeleteRange": "DeleteRange", "/etcdserverpb.KV/Compact": "Compaction",
	"/etcdserverpb.Lease/LeaseGrant": "LeaseGrant", "/etcdserverpb.Lease/LeaseRevoke": "LeaseRevoke",
	"/etcdserverpb.Maintenance/Alarm": "Alarm",
}

func (c *calls) begin(i instruments) {
	labels := []string{"grpc_type", "grpc_service", "grpc_method"}
	c.started = i.counterVec("grpc_server_started_total", "RPCs started.", labels...)
	c.handled = i.counterVec("grpc_server_handled_total", "RPCs completed, by status code.",
		append(labels, "grpc_code")...)
	c.received = i.counterVec("grpc_server_msg_received_total", "Messages received from clients.", labels...)
	c.sent = i.counterVec("grpc_server_msg_sent_total", "Messages sent to clients.", labels...)
	c.took = i.histograms("grpc_server_handling_seconds", "Latency of unary RPCs.",
		prometheus.DefBuckets, labels...)
	c.requestTimes = i.histograms("etcd_server_request_duration_seconds", "Latency of client requests.",
		diskBuckets, "type", "success")
	c.rangeTimes = i.histograms("etcd_server_range_duration_seconds", "Latency of Range requests.",
		prometheus.ExponentialBuckets(.0001, 2, 20), "success")
	duration := func(name, help string, first float64, buckets int) prometheus.Observer {
		return i.histogram(name, help, prometheus.ExponentialBuckets(first, 2, buckets))
	}
	c.times = map[string]prometheus.Observer{
		"/etcdserverpb.Maintenance/Defragment": duration("etcd_disk_backend_defrag_duration_seconds",
			"Duration of defragmentations.", .1, 13),
		"/etcdserverpb.Maintenance/Snapshot": duration("etcd_disk_backend_snapshot_duration_seconds",
			"Duration of making a backup and sending it to a client.", .01, 17),
		"/etcdserverpb.Maintenance/Hash": duration("etcd_mvcc_hash_duration_seconds",
			"Duration of hashing the store.", .01, 15),
		"/etcdserverpb.Maintenance/HashKV": duration("etcd_mvcc_hash_rev_duration_seconds",
			"Duration of hashing the store at a revision.", .01, 15),
	}
	c.versions.begin(i)
	c.methods = make(map[string]*method)
}

// Serve names the methods that are counted, before the first call.
func (c *calls) Serve(methods []Method) {
	for i := range methods {
		m := &methods[i]
		full, l := "/"+m.Service+"/"+m.Name, [3]string{m.kind(), m.Service, m.Name}
		counted := &method{
			unary: !m.ClientStreams && !m.ServerStreams, started: c.started.WithLabelValues(l[:]...),
			handled:  make(map[string]prometheus.Counter),
			received: c.received.WithLabelValues(l[:]...), sent: c.sent.WithLabelValues(l[:]...),
		}
		// All codes are there from the beginning: the rate of a series that begins with 1 lacks its first call.
		for code := codes.OK; code <= codes.Unauthenticated; code++ {
			name := code.String()
			counted.handled[name] = c.handled.WithLabelValues(l[0], l[1], l[2], name)
		}
		if counted.unary {
			counted.took = c.took.WithLabelValues(l[:]...)
		}
		for i, ok := range []string{"false", "true"} {
			if t := requestTypes[full]; t != "" {
				counted.etcd[i] = append(counted.etcd[i], c.requestTimes.WithLabelValues(t, ok))
			}
			if m.Name == "Range" {
				counted.etcd[i] = append(counted.etcd[i], c.rangeTimes.WithLabelValues(ok))
			}
		}
		if o := c.times[full]; o != nil {
			counted.etcd[1] = append(counted.etcd[1], o)
		}
		c.methods[full] = counted
	}
}

// Began returns a function that counts one call of a method, given by its full name, with that metadata. It returns
// nil for an unknown method, because clients could otherwise create any number of series.
func (c *calls) Began(full string, md metadata.MD) (began func()) {
	m := c.methods[full]
	if m == nil {
		return nil
	}
	ofVersion := c.counter(m.unary, md)
	return func() {
		m.started.Inc()
		ofVersion.Inc()
		if m.unary {
			m.received.Inc()
		}
	}
}

// Handled counts a call that ended with a code, as gRPC writes it.
func (c *calls) Handled(full, code string, took time.Duration) {
	m := c.methods[full]
	if m == nil {
		return
	}
	if m.took != nil {
		m.took.Observe(took.Seconds())
	}
	if n := m.handled[code]; n != nil {
		n.Inc()
	}
	success := 0
	if code == codes.OK.String() {
		success = 1
		if m.unary {
			m.sent.Inc()
		}
	}
	for _, o := range m.etcd[success] {
		o.Observe(took.Seconds())
	}
}

// Messages returns the message counters of a streaming method, or nil for an unknown one.
func (c *calls) Messages(full string) (received, sent prometheus.Counter) {
	m := c.methods[full]
	if m == nil {
		return nil, nil
	}
	return m.received, m.sent
}

// versions counts calls by the API version that clients declare. Clients choose that string, so only the first few
// well-formed values get a series of their own.
type versions struct {
	requests *prometheus.CounterVec
	mu       sync.Mutex
	known    map[string]bool
}

const (
	versionKey  = "client-api-version" // of the metadata
	maxVersions = 32
)

var versionForm = regexp.MustCompile(`^[0-9]{1,3}\.[0-9]{1,3}$`)

func (v *versions) begin(i instruments) {
	v.requests = i.counterVec("etcd_server_client_requests_total",
		"RPCs, by the API version that the client declares.", "type", "client_api_version")
	v.known = make(map[string]bool)
}

// counter returns what counts the calls with that metadata.
func (v *versions) counter(unary bool, md metadata.MD) prometheus.Counter {
	version, kind := "unknown", "stream"
	if unary {
		kind = "unary"
	}
	if named := md[versionKey]; len(named) > 0 && versionForm.MatchString(named[0]) {
		v.mu.Lock()
		defer v.mu.Unlock()
		if v.known[named[0]] || len(v.known) < maxVersions {
			version = named[0]
			v.known[version] = true
		}
	}
	return v.requests.WithLabelValues(kind, version)
}
