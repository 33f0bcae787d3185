// Package dynamo is the deployment mode of the Dynamo-style (leaderless) store, and of the multi-leader stores. Clients
// use the Riak and Redis APIs. A Raft log holds the members, users and buckets, and its leader keeps the ring in step
// with the member list.
package dynamo

import (
	"context"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"althing/process"
	protocol "althing/protocol/dynamo"
	"althing/protocol/raft"
	"althing/server/member/deploy"
	"althing/server/mode/internal/leaderless"
	"althing/server/node"
	"althing/server/objects"
	"althing/server/objects/redis"
	"althing/server/objects/riak"
)

const (
	// checkpointRecords is the number of log records between two checkpoints, each of which flushes the database.
	checkpointRecords = 1 << 17
	// antiEntropyBytes is how much two members compare in one step, which waits for both of their disks.
	antiEntropyBytes = 256 << 10
)

// Mode is the deployment mode of a leaderless store whose members trust each other.
type Mode struct {
	deploy.Base
	storage *leaderless.Storage

	// Start sets these.
	replica *node.LeaderlessReplica
	objects *objects.Local
	buckets *objects.Agreed
	peers   *leaderless.Peers

	// ClientHandler sets these.
	gate  *leaderless.ListingGate
	redis *redis.Server
}

// Runs reports whether p holds data without a replicated log.
func Runs(p process.Protocol) bool { return p.Facts.Stores }

// New returns the mode for a member. cacheBytes is the size of the record cache; 0 selects the default.
func New(h *deploy.Host, cacheBytes int64) *Mode {
	return &Mode{Base: deploy.Base{Host: h}, storage: leaderless.NewStorage(h, cacheBytes)}
}

// LogProtocol returns Raft.
func (m *Mode) LogProtocol() process.Protocol { return raft.Protocol }

// ConfigureNode adds the store.
func (m *Mode) ConfigureNode(o *node.Options) error {
	p, config := m.Host.Protocol, process.Config{}
	if p.Name == protocol.Protocol.Name {
		config.Trailing, config.BatchBytes = checkpointRecords, antiEntropyBytes
		p.New = protocol.Salted(1 + rand.N[uint16](protocol.MaxSalt)).New
		m.storage.Spans = protocol.PartitionRanges()
	}
	if err := m.storage.Open(o, p, config); err != nil || m.Host.RestoredStore() == nil {
		return err
	}
	store := o.Leaderless[leaderless.Group]
	var err error
	store.Protocol, err = m.loadRestored(p)
	o.Leaderless[leaderless.Group] = store
	return err
}

// Start creates the object layer that both APIs use.
func (m *Mode) Start() {
	h := m.Host
	m.replica = h.Node.Leaderless(leaderless.Group)
	members := func() (all []process.ID) {
		for _, r := range h.Store.Members() {
			all = append(all, process.ID(r.Replica))
		}
		return all
	}
	stopwatch := h.Stopwatch()
	m.objects = objects.NewLocal(m.replica, h.Self.Replica(), members, func() (wall, monotonic time.Duration) {
		return time.Duration(h.Clock.Date().UnixNano()), stopwatch()
	})
	m.objects.Zone, m.objects.Releases = h.Zone, m.releases
	m.objects.OnServed(leaderless.CountRequests(h))
	m.objects.Full, m.objects.WritesLost = m.diskFull, m.hasLoss
	m.buckets = objects.NewAgreed(h.Group, h.Store, m.objects)
	m.requireRelease()
	m.serveBackups()
	h.Metrics.Registry().MustRegister(m.objects.Collector())
}

// diskFull returns why there is no space for writes, or "".
func (m *Mode) diskFull() string {
	switch s := m.Host.Space.State(); {
	case s.Here != "":
		return "the disk of this member is nearly full, ask another one: " + s.Here
	case s.Refuses:
		return "the disks of most members are nearly full"
	}
	return ""
}

// Register adds RingPath, and the dashboard's view of it.
func (m *Mode) Register(e deploy.Endpoints) {
	e.Diagnostics.HandleFunc("GET "+RingPath, m.serveRing)
	e.Dashboard.Stores = true
}

// ClientHandler adds the Riak API, and creates the Redis server, which shares its buckets and users.
func (m *Mode) ClientHandler(next http.Handler) http.Handler {
	h := m.Host
	buckets, guard := m.buckets, objects.NewUsers(h.Store)
	m.gate, m.redis = leaderless.NewListingGate(h), redis.New(m.objects, buckets, guard)
	riakAPI := m.gate.Handler(riak.New(riak.Options{Store: m.objects, Buckets: buckets, Settings: buckets, Guard: guard,
		Node: h.Name}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if riak.Serves(r.URL.Path) {
			riakAPI.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// Run maintains the ring, reclaims expired keys, and watches the storage and its repair.
func (m *Mode) Run(ctx context.Context) {
	var tasks sync.WaitGroup
	tasks.Go(func() { m.storage.Watch(ctx) })
	tasks.Go(func() {
		if err := m.watchRebuild(ctx); err != nil {
			m.Host.Fail(err)
		}
	})
	if m.partitioned() {
		tasks.Go(func() { m.followUpgrade(ctx) })
		tasks.Go(func() { m.sweep(ctx) })
		tasks.Go(func() { m.storage.CollectGarbage(ctx, m.replica) })
		tasks.Go(func() { m.watchSiblings(ctx) })
	}
	m.followMembers(ctx)
	tasks.Wait()
}

// Serve serves the Redis protocol.
func (m *Mode) Serve(l net.Listener) error { return m.redis.Serve(m.gate.Listener(l)) }

// Close closes the storage.
func (m *Mode) Close() error { return m.storage.Close() }

// Stop stops the Redis server.
func (m *Mode) Stop() {
	if m.redis != nil {
		m.redis.Close()
	}
}
