package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/api/v3/version"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/health"

	"althing/internal/admission"
	"althing/process"
	"althing/server/capability"
	"althing/server/etcd/token"
	"althing/server/etcd/watchhub"
	"althing/server/kv"
	"althing/server/node"
	"althing/server/telemetry"
)

// APIVersion is the version of the interface that clients are told, unless
// Options say otherwise. They decide by it what they may ask for, so it is the
// newest whose calls are all here.
var APIVersion = version.Version

// Options has the store, the group and the identity of a server.
type Options struct {
	Store *kv.Store
	Group *node.Group // that Store is the machine of
	// Ranges has the keys once the store is divided. Nil: it never is.
	Ranges Ranges

	Cluster    uint64      // of all members the same, as clients see it; not 0
	Member     uint64      // this member, as clients see it; not 0
	Self       process.ID  // this member's replica
	Name       string      // published to the other members and to clients
	ClientURLs []string    // likewise: where this server is reached
	ClientTLS  *tls.Config // how other members' https ClientURLs are called

	// Admits says that the protocol itself lets members vote once they have caught
	// up, and leaves out those that fail: process.Facts.Shrinks.
	Admits bool

	Version string // as clients see it; empty: APIVersion

	// Mode returns the cluster's row of the capability matrix. Nil: only the protocol refuses changes.
	Mode func() capability.Mode

	// BeforeRemoval is asked before a member is removed: an error keeps it. Nil: nobody is.
	BeforeRemoval func(ctx context.Context, m *kv.Member) error

	// Byzantine says that members may lie: then clients may sign what they ask for.
	Byzantine bool

	// WireVersions returns the levels of the other members' releases, as far as they are
	// known: see transport.Peer. Nil: all members are of this release.
	WireVersions func() map[process.ID]int

	// Election is the longest that a replica waits for a leader before it acts.
	// Timeouts of requests and the shortest lease come from it. 0: 1 s.
	Election time.Duration

	Log *slog.Logger // nil: nowhere

	// Space says what the members have room for. It must be quick. Nil: for all.
	Space func() Space

	// Observe is told of every call and stream that ends. Nil: nobody is.
	Observe func(method string, took time.Duration, err error)
	Metrics *telemetry.Metrics // nil: nobody is shown them

	// Tokens issues and reads the tokens of clients. Nil: simple ones.
	Tokens *token.Issuer
	// PasswordCost is that of bcrypt. 0: its default.
	PasswordCost int
	// NamedByCertificate says that a client with a certificate is the user of its common name.
	NamedByCertificate bool

	Compaction Compaction // what the leader does by itself
	// CompareEvery is how often the leader compares what the members hold. 0: never.
	CompareEvery time.Duration
	Scratch      string // directory for temporary files; empty: the system's

	Limits
}

// Limits bound what clients may ask for. Zeros stand for the defaults, which
// are those that clients know.
type Limits struct {
	RequestBytes     int           // of a request that changes something; 1.5 MiB
	TxnOps           int           // of a transaction, in any one of its lists; 128
	Learners         int           // at one time; 1
	QuotaBytes       int64         // of keys and values, beyond which puts are refused; 2 GiB
	Streams          uint32        // at one time on one connection; as many as there are numbers
	ProgressInterval time.Duration // between progress notifications to an idle watcher; 10 min
	WatchBytes       int           // of events waiting for one stream, about; 4 MiB

	PingMin      time.Duration // a client that asks more often whether the server lives is sent away; 5 s
	PingInterval time.Duration // a client may be silent for that long before it is asked; 2 h
	PingTimeout  time.Duration // and take that long to answer; 20 s

	// CalmBeforeChange is how long a member must have had a leader, without a long break, before
	// it adds or removes members as the leader. A quorum must then be up even if the next member
	// never starts, as in etcd. 0: neither is asked for.
	CalmBeforeChange time.Duration
}

const (
	defaultRequestBytes = 3 << 19
	defaultTxnOps       = 128
	defaultQuotaBytes   = 2 << 30
	defaultProgress     = 10 * time.Minute
	// minProgressInterval keeps a mistyped interval from flooding the streams.
	minProgressInterval = 100 * time.Millisecond
	defaultWatchBytes   = 4 << 20
	defaultElection     = time.Second

	// overheadBytes is what a message may have on top of RequestBytes before
	// gRPC refuses to read it: room for the error that tells why.
	overheadBytes = 512 << 10
	// upkeepInterval is how often members, alarms and the quota are looked at.
	upkeepInterval = 250 * time.Millisecond
)

func (o *Options) complete() {
	positive := func(v *int, standard int) {
		if *v <= 0 {
			*v = standard
		}
	}
	positive(&o.RequestBytes, defaultRequestBytes)
	positive(&o.TxnOps, defaultTxnOps)
	positive(&o.Learners, 1)
	positive(&o.WatchBytes, defaultWatchBytes)
	if o.QuotaBytes <= 0 {
		o.QuotaBytes = defaultQuotaBytes
	}
	if o.Streams == 0 {
		o.Streams = math.MaxUint32
	}
	if o.ProgressInterval <= 0 {
		o.ProgressInterval = defaultProgress
	}
	o.ProgressInterval = max(o.ProgressInterval, minProgressInterval)
	o.PingMin, o.PingInterval = cmp.Or(o.PingMin, keepAliveMin), cmp.Or(o.PingInterval, keepAliveInterval)
	o.PingTimeout = cmp.Or(o.PingTimeout, keepAliveTimeout)
	if o.Election <= 0 {
		o.Election = defaultElection
	}
	if o.Version == "" {
		o.Version = APIVersion
	}
	if o.Metrics == nil {
		o.Metrics = telemetry.NewMetrics(o.Version, "", nil)
	}
	if o.Tokens == nil {
		o.Tokens = token.Simple(0)
	}
	if o.PasswordCost == 0 {
		o.PasswordCost = bcrypt.DefaultCost
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
}

// A Server answers clients of one member.
type Server struct {
	Options

	hub     *watchhub.Hub
	hubs    *watchhub.Hubs // of Ranges
	divided chan struct{}  // closed soon after the store is divided
	trust   trust
	lead    *leaderMonitor
	forward forwarder
	gets    getQueue
	intake  admission.Gate // where members may lie
	health  *health.Server
	changes sync.Mutex // of the group, and what it is checked against: one at a time

	recording sync.Mutex // see recordLeases
	quota     quota
	number    atomic.Uint64 // see nextNumber

	backups  chan struct{} // holds one: a backup is being written
	caughtUp chan struct{} // see CaughtUp

	life    context.Context // ends with Close
	end     context.CancelFunc
	work    sync.WaitGroup // the goroutines of the server itself
	removed chan struct{}  // closed once this member is removed from the cluster
}

// New begins to serve: leases and alarms are kept from now on if this member
// leads, watches are fed. Close ends it.
func New(o Options) (*Server, error) {
	if o.Store == nil || o.Group == nil {
		return nil, errors.New("etcd: options lack store or group")
	}
	if o.Cluster == 0 || o.Member == 0 || o.Self == 0 {
		return nil, errors.New("etcd: options do not say who this is")
	}
	o.complete()
	s := &Server{
		Options: o,
		hub:     watchhub.NewHub(o.Store),
		lead:    newLeadership(),
		health:  health.NewServer(),
		removed: make(chan struct{}),
		backups: make(chan struct{}, 1), caughtUp: make(chan struct{}),
	}
	s.intake.Wait, s.intake.Least, s.intake.Burst = maxLatency, minInFlight, initialInFlight
	s.life, s.end = context.WithCancel(context.Background())
	s.hubs, s.divided, s.trust.origin = watchhub.NewHubs(s.life, o.Ranges), make(chan struct{}), time.Now()
	s.Group.Answer(s.answer)
	for _, f := range []func(){
		func() { s.hub.Run(s.life) },
		s.followLeader,
		s.judgeLeases,
		s.followMembers,
		s.settle,
		s.upkeep,
		s.compact,
		s.catchUp,
		s.compareAll,
		s.keepTrust,
		s.keepVoting,
	} {
		s.work.Go(f)
	}
	return s, nil
}

// Close ends all streams with an error that makes clients go elsewhere, and
// waits for the server's own goroutines. It leaves store and node open.
func (s *Server) Close() error {
	s.health.Shutdown()
	s.end()
	s.work.Wait()
	s.hubs.Wait()
	return s.forward.close()
}

// Removed is closed once this member has been removed from the cluster.
func (s *Server) Removed() <-chan struct{} { return s.removed }

// header returns what begins each response that speaks of revision.
func (s *Server) header(revision int64) *pb.ResponseHeader {
	st, _ := s.Group.Status()
	return &pb.ResponseHeader{
		ClusterId: s.Cluster, MemberId: s.Member, Revision: revision, RaftTerm: st.Epoch,
	}
}

// headerNow returns the header of a response that speaks of no revision.
func (s *Server) headerNow() *pb.ResponseHeader {
	rev, _ := s.revisions()
	return s.header(rev)
}

// timeout is how long a request is tried: what a slow disk may take, and two
// elections. A client that gives less waits less.
func (s *Server) timeout() time.Duration { return 5*time.Second + 2*s.Election }

// propose has c decided and applied here, and returns what came of it. Its
// errors are those that clients know.
func (s *Server) propose(ctx context.Context, c kv.Command) (*kv.Result, error) {
	cmd := kv.Encode(c)
	if len(cmd) > s.RequestBytes {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	if err := s.room(ctx, c, len(cmd)); err != nil {
		return nil, err
	}
	if signed(ctx) {
		return s.doSigned(ctx, cmd)
	}
	r, err := (*kv.Result)(nil), errSharded
	if !s.Store.Sharded() || !needsRanges(c) {
		r, err = s.proposeAs(ctx, c, cmd)
	}
	if s.Store.Sharded() {
		return s.finishDivided(ctx, c, r, err)
	}
	return r, err
}

// proposeAs gives a command to the group, in the name of the user whose call it is.
func (s *Server) proposeAs(ctx context.Context, c kv.Command, cmd []byte) (*kv.Result, error) {
	if who, named := identityOf(ctx); named {
		switch c.(type) {
		case kv.Op, *kv.LeaseGrant, *kv.LeaseRevoke, *kv.ChangeAccess:
			cmd = kv.Encode(&kv.As{Who: who, Command: c})
		}
	}
	if g, ok := c.(*kv.LeaseGrant); ok && s.hasOneRange() {
		return s.grantEnlisted(ctx, g.ID, cmd)
	}
	return s.do(ctx, process.Command, cmd)
}

func (s *Server) do(ctx context.Context, kind process.Kind, cmd []byte) (*kv.Result, error) {
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	v, err := s.Group.Do(bounded, kind, cmd)
	return resultOf(ctx, v, err)
}

// resultOf returns what the group says of a request as the store's result, with the errors that clients know.
func resultOf(ctx context.Context, v any, err error) (*kv.Result, error) {
	if err != nil {
		return nil, clientError(ctx, err)
	}
	r, ok := v.(*kv.Result)
	if !ok { // a Transfer has none
		return &kv.Result{}, nil
	}
	return r, clientError(ctx, r.Err)
}

// waitReadable returns once a read may be answered from the store: as of now, or if it is
// serializable, as of whenever this member heard of last.
func (s *Server) waitReadable(ctx context.Context, serializable bool) error {
	if s.Store.Sharded() {
		return nil // the ranges see to it
	}
	if serializable {
		return s.waitRecovered(ctx)
	}
	return s.barrier(ctx)
}

// barrier returns once a read of the store is linearizable.
func (s *Server) barrier(ctx context.Context) error {
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	_, err := s.Group.Barrier(bounded)
	return clientError(ctx, err)
}

// pause waits a little before something is tried again. It returns false if
// ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
