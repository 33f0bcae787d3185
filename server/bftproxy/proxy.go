package bftproxy

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"althing/internal/admission"
	"althing/quorum"
	"althing/server/etcd"
	"althing/server/etcd/concurrency"
	"althing/server/kv"
	"althing/server/node/transport"
)

// Options configures a Proxy.
type Options struct {
	Endpoints []string       // one address of each member, HOST:PORT
	TLS       *tls.Config    // nil means plain text
	Dial      transport.Dial // connects to the members; nil: gRPC's default
	// Open says that Endpoints are any miners of an open network, and any number of them.
	Open bool
	// Operator signs membership changes. If it is nil, they are refused.
	Operator ed25519.PrivateKey
	Log      *slog.Logger
	// Progress is the interval of progress notifications to idle watches. The default is 10 min.
	Progress time.Duration
	// Together bounds the commands that share one signature. The default is the maximum, kv.MaxBatch.
	Together int
	// PasswordCost is the bcrypt cost of the passwords that are set through the proxy. The default is that of bcrypt.
	PasswordCost int
}

// A Proxy implements the services of etcd, except for Maintenance.
type Proxy struct {
	members   []*member
	faults    int    // f, the number of Byzantine members that is tolerated
	cluster   uint64 // the cluster ID, which each signature covers
	log       *slog.Logger
	progress  time.Duration
	together  int
	hashCost  int
	secure    bool // it has TLS, and so may have a certificate
	open      bool // see Options.Open
	gate      admission.Gate
	anonymous *signer // for clients that have not signed in
	sessions  sessions

	operator ed25519.PrivateKey

	life context.Context
	end  context.CancelFunc
	work sync.WaitGroup
}

// A member is an endpoint of the cluster.
type member struct {
	name string
	conn *grpc.ClientConn
	id   atomic.Uint64 // see learnID; 0: not known yet
}

// defaultProgress is etcd's.
const defaultProgress = 10 * time.Minute

// startTimeout bounds how long a new proxy waits until enough members answer.
const startTimeout = 30 * time.Second

// reconnect has gRPC's defaults, but for the longest pause. That is two minutes, for which a member that is back after
// a long outage would still count as faulty.
var reconnect = grpc.ConnectParams{MinConnectTimeout: 20 * time.Second,
	Backoff: backoff.Config{BaseDelay: time.Second, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 2 * time.Second}}

// New returns a proxy once enough members agree on the cluster ID. Its signing key is ephemeral: the proxy itself
// collects the results of what it signs, and nobody else needs them.
func New(ctx context.Context, o Options) (*Proxy, error) {
	p := &Proxy{log: o.Log, operator: o.Operator, progress: cmp.Or(o.Progress, defaultProgress), secure: o.TLS != nil}
	p.together = min(cmp.Or(max(o.Together, 0), kv.MaxBatch), kv.MaxBatch)
	p.hashCost = cmp.Or(o.PasswordCost, bcrypt.DefaultCost)
	p.life, p.end = context.WithCancel(context.Background())
	p.gate.Wait, p.gate.Least, p.gate.Burst = maxWait, minAdmitted, initialAdmitted
	p.faults = quorum.MostFaults(len(o.Endpoints), quorum.Byzantine)
	if p.log == nil {
		p.log = slog.New(slog.DiscardHandler)
	}
	if p.open = o.Open; p.faults == 0 && !p.open {
		return nil, fmt.Errorf("%d members tolerate no Byzantine member: name one address of each member of a "+
			"cluster of four or more, or add --open for miners of an open network", len(o.Endpoints))
	}
	err := checkEndpoints(ctx, &o)
	if err != nil {
		return nil, err
	}
	if p.anonymous, err = p.newSigner(); err != nil {
		return nil, err
	}
	secure := insecure.NewCredentials()
	if o.TLS != nil {
		secure = credentials.NewTLS(o.TLS)
	}
	for _, e := range o.Endpoints {
		m := &member{name: e}
		m.conn, err = grpc.NewClient("passthrough:///"+e, grpc.WithTransportCredentials(secure),
			etcd.DialWith(o.Dial), grpc.WithUnaryInterceptor(p.learnsID(m)), grpc.WithConnectParams(reconnect),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("member %s: %w", e, err), p.Close())
		}
		p.members = append(p.members, m)
	}
	if err := p.join(ctx); err != nil {
		return nil, errors.Join(err, p.Close())
	}
	p.anonymous.start()
	return p, nil
}

// join learns the cluster ID, which each signature covers.
func (p *Proxy) join(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	r, err := ask(ctx, p, quorumCall[*pb.MemberListResponse]{method: pb.Cluster_MemberList_FullMethodName,
		request: &pb.MemberListRequest{}, new: newMessage[pb.MemberListResponse], same: sameMembers, wait: true})
	if errors.Is(err, rpctypes.ErrGRPCUserEmpty) || errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) {
		// With authentication, only users may list the members, and the proxy is none.
		var s *pb.AuthStatusResponse
		s, err = askStatus(ctx, p)
		p.cluster = s.GetHeader().GetClusterId()
		return err
	}
	if err != nil {
		return fmt.Errorf("ask the members which cluster they are: %w", err)
	}
	if n := len(r.GetMembers()); n != len(p.members) && !p.open {
		return fmt.Errorf("the cluster has %d members, and %d were named: name one address of each, or add --open "+
			"for miners of an open network", n, len(p.members))
	}
	p.cluster = r.GetHeader().GetClusterId()
	return nil
}

// Enough is the number of members whose equal answers are passed on.
func (p *Proxy) Enough() int { return p.faults + 1 }

// Close closes the connections to the members.
func (p *Proxy) Close() (err error) {
	p.end()
	p.work.Wait()
	for _, m := range p.members {
		err = errors.Join(err, m.conn.Close())
	}
	return err
}

// Register adds the services to a server.
func (p *Proxy) Register(s grpc.ServiceRegistrar) {
	h := concurrency.Handlers{KV: &kvService{Proxy: p}, Watch: &watchService{Proxy: p}, Lease: &leaseService{Proxy: p}}
	pb.RegisterKVServer(s, h.KV)
	pb.RegisterWatchServer(s, h.Watch)
	pb.RegisterLeaseServer(s, h.Lease)
	concurrency.Register(s, h)
	pb.RegisterClusterServer(s, &clusterService{Proxy: p})
	pb.RegisterMaintenanceServer(s, &maintenanceService{})
	pb.RegisterAuthServer(s, &authService{Proxy: p})
}
