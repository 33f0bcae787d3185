// Package bftproxy serves the etcd API on behalf of clients that trust no single member of a cluster. It
// asks all members, and passes on only what f+1 of them answer alike: at least one of these is honest.
//
// A member counts once, however many endpoints reach it: see Proxy.distinct.
//
// # Writes
//
// The proxy signs all commands that wait at one time together, so no member can change them, and members do
// them once, however many are asked. One member is asked to submit them, and another one if nothing comes
// of it for a while. Each member tells the results over a stream of its own, from the entry that it
// applies: see package batches. Members of an earlier release have no such stream. Then each command goes
// to all members, as a call that the client might make itself.
//
// What cannot be done soon is refused immediately: see signer.
//
// # Reads
//
// Equal answers may still be old. So the read of a single key is a command like any other. Before larger
// ones, an empty command goes through the log, for all reads that wait at that time, and they read at its
// revision.
//
// # Watches
//
// Each member's events are taken in by revision. A revision is passed on when f+1 members agree on it,
// and on all before it.
//
// # Users
//
// Each user has a key of his own here: see session.
//
// # What only one member knows
//
// Status, snapshots, alarms and the like are the word of one member, which nobody can confirm. They are
// refused, with the advice to ask a member.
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
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"althing/internal/admission"
	"althing/quorum"
	"althing/server/etcd/concurrency"
	"althing/server/kv"
)

// Options are what a proxy talks to.
type Options struct {
	Endpoints []string    // one address of each member, HOST:PORT
	TLS       *tls.Config // nil: in the clear
	// Operator signs for changes of the members; nil: they are refused.
	Operator ed25519.PrivateKey
	Log      *slog.Logger
	// Progress is how often idle watches that want it tell their clients how far they are. 0: 10 min.
	Progress time.Duration
	// Together bounds the commands that one signature is for. 0: kv.MaxBatch, which is the most.
	Together int
}

// A Proxy answers clients. It implements the services of etcd but for Maintenance.
type Proxy struct {
	members   []*member
	faults    int    // members that may lie
	cluster   uint64 // what each signature contains
	log       *slog.Logger
	progress  time.Duration
	together  int
	secure    bool // it has TLS, and so may have a certificate
	gate      admission.Gate
	anonymous *signer // for clients that do not say who they are
	sessions  sessions

	operator ed25519.PrivateKey

	life context.Context
	end  context.CancelFunc
	work sync.WaitGroup
}

// A member is one of those that are asked.
type member struct {
	name string
	conn *grpc.ClientConn
	id   atomic.Uint64 // see learnID; 0: not known yet
}

// defaultProgress is etcd's.
const defaultProgress = 10 * time.Minute

// startTimeout bounds how long a new proxy waits until enough members answer.
const startTimeout = 30 * time.Second

// New returns a proxy once enough members agree on which cluster they are. Its key lives as long as
// it does: what it has signed it can tell, and nobody else needs to.
func New(ctx context.Context, o Options) (*Proxy, error) {
	p := &Proxy{log: o.Log, operator: o.Operator, progress: cmp.Or(o.Progress, defaultProgress), secure: o.TLS != nil}
	p.together = min(cmp.Or(max(o.Together, 0), kv.MaxBatch), kv.MaxBatch)
	p.life, p.end = context.WithCancel(context.Background())
	p.gate.Wait, p.gate.Least, p.gate.Burst = maxWait, minAdmitted, initialAdmitted
	p.faults = quorum.MostFaults(len(o.Endpoints), quorum.Byzantine)
	if p.log == nil {
		p.log = slog.New(slog.DiscardHandler)
	}
	if p.faults == 0 {
		return nil, fmt.Errorf("of %d members, none may lie: name one address of each member of a cluster of four "+
			"or more", len(o.Endpoints))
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
			grpc.WithUnaryInterceptor(p.learnsID(m)),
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

// join learns the number of the cluster, which each signature contains.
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
	if n := len(r.GetMembers()); n != len(p.members) {
		return fmt.Errorf("the cluster has %d members, and %d were named: name one address of each", n, len(p.members))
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
