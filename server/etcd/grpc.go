package etcd

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"althing/server/etcd/bftstream"
	"althing/server/etcd/concurrency"
	"althing/server/grpcserver"
)

// These are the keepalive defaults that clients expect.
const (
	keepAliveMin      = 5 * time.Second
	keepAliveInterval = 2 * time.Hour
	keepAliveTimeout  = 20 * time.Second
)

// GRPCServer returns a gRPC server for s, with the limits that clients know. It uses only Began, Refused and TLS of o.
// Close does not stop it: stop it afterwards. Every service of that server gets the checks of Guard, including those
// that are added later.
func (s *Server) GRPCServer(o grpcserver.Options) *grpcserver.Server {
	fast := &fastPath{&kvService{backend: s.backend}}
	f := grpcserver.New(grpcserver.Options{
		Unary: s.scanningUnary, Stream: s.stream, FastPath: fast.route,
		Began: o.Began, Refused: o.Refused, TLS: o.TLS,
		MaxRequestBytes: s.RequestBytes + overheadBytes, MaxStreams: s.Streams,
		PingMin: s.PingMin, PingInterval: s.PingInterval, PingTimeout: s.PingTimeout,
	})
	s.register(f, true)
	return f
}

// Register adds the services to any gRPC server, such as a grpc.Server, with the checks of Guard.
func (s *Server) Register(to grpc.ServiceRegistrar) { s.register(s.Guard(to), false) }

// register adds the services to a registrar that applies the checks. Encodes says that it takes a grpcserver.Encoded.
func (s *Server) register(to grpc.ServiceRegistrar, encodes bool) {
	b := s.backend
	keys, leases := &kvService{backend: b}, &leaseService{backend: b}
	pb.RegisterKVServer(to, keys)
	pb.RegisterWatchServer(to, &watchService{backend: b, encodes: encodes})
	pb.RegisterLeaseServer(to, leases)
	pb.RegisterClusterServer(to, &clusterService{backend: b, membership: s.membership})
	pb.RegisterMaintenanceServer(to, &maintenanceService{backend: b, backups: s.backups})
	pb.RegisterAuthServer(to, &authService{backend: b})
	concurrency.Register(to, concurrency.Handlers{
		KV: &authorizedKV{keys}, Lease: leases, Watch: &watchService{backend: b}, Closed: b.life.Done(),
	})
	bftstream.Register(to, &batchService{b})
	grpc_health_v1.RegisterHealthServer(to, s.health)
}

// unary is the interceptor of every unary call that does not take the fast path.
func (s *Server) unary(
	ctx context.Context, r any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (response any, err error) {
	if s.Observe != nil {
		start := time.Now()
		defer func() { s.Observe(info.FullMethod, time.Since(start), err) }()
	}
	b := s.backend
	if err := b.checkRebuilt(info.FullMethod); err != nil {
		return nil, err
	}
	if err := b.gate.checkMember(allowedOnLearner(r), requiresLeader(ctx)); err != nil {
		return nil, err
	}
	if err := b.checkRegistered(r); err != nil {
		return nil, err
	}
	release, ok := b.trust.Admit(r)
	if !ok {
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	defer release()
	return b.authz.runAuthorized(ctx, r, handle)
}

// scanningUnary is unary with the encoded and streamed range responses that only package grpcserver can send.
func (s *Server) scanningUnary(
	ctx context.Context, r any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (any, error) {
	if q, ok := r.(*pb.RangeRequest); ok && len(q.GetRangeEnd()) > 0 && !q.GetCountOnly() && rangeOf(q).Streams() {
		handle = func(ctx context.Context, _ any) (any, error) {
			return (&kvService{backend: s.backend}).scanRange(ctx, q)
		}
	}
	return s.unary(ctx, r, info, handle)
}

func requiresLeader(ctx context.Context) bool {
	v := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey)
	return len(v) > 0 && v[0] == rpctypes.MetadataHasLeader
}

// stream is the interceptor of every stream. A stream that requires a leader ends after a long time without one.
func (s *Server) stream(
	service any, to grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) (err error) {
	if s.Observe != nil {
		start := time.Now()
		defer func() { s.Observe(info.FullMethod, time.Since(start), err) }()
	}
	if err := s.backend.checkRebuilt(info.FullMethod); err != nil {
		return err
	}
	learnerMayServe := info.FullMethod == pb.Maintenance_Snapshot_FullMethodName ||
		info.FullMethod == grpc_health_v1.Health_Watch_FullMethodName
	needsLeader := requiresLeader(to.Context())
	if err := s.backend.gate.checkMember(learnerMayServe, needsLeader); err != nil {
		return err
	}
	to = &authorizedStream{s.counted(to, info.FullMethod), s.backend.authz}
	if !needsLeader {
		return handle(service, to)
	}
	ctx, cancel := context.WithCancelCause(to.Context())
	defer cancel(nil)
	lost := s.leader.watch()
	go func() {
		select {
		case <-lost:
			cancel(rpctypes.ErrGRPCNoLeader)
		case <-ctx.Done():
		}
	}()
	return handle(service, &contextStream{to, ctx})
}

// A contextStream is a stream with another context.
type contextStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (l *contextStream) Context() context.Context { return l.ctx }

// A countedStream counts the messages of a stream.
type countedStream struct {
	grpc.ServerStream
	received, sent prometheus.Counter
}

// counted returns a stream that counts its messages, if the method has such metrics.
func (s *Server) counted(to grpc.ServerStream, method string) grpc.ServerStream {
	received, sent := s.Metrics.Messages(method)
	if received == nil {
		return to
	}
	return &countedStream{to, received, sent}
}

func (c *countedStream) RecvMsg(m any) error {
	err := c.ServerStream.RecvMsg(m)
	if err == nil {
		c.received.Inc()
	}
	return err
}

func (c *countedStream) SendMsg(m any) error {
	err := c.ServerStream.SendMsg(m)
	if err == nil {
		c.sent.Inc()
	}
	return err
}
