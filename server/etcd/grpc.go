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

// How connections are kept alive, as clients expect it.
const (
	keepAliveMin      = 5 * time.Second // a client that asks more often is sent away
	keepAliveInterval = 2 * time.Hour
	keepAliveTimeout  = 20 * time.Second
)

// GRPCServer returns a server of gRPC, with the limits that clients know, that serves
// s. Of o, only Began, Refused and TLS are taken. It is not stopped by Close: stop
// it after. Every service of that server gets the checks of Guard, including those that are added later.
func (s *Server) GRPCServer(o grpcserver.Options) *grpcserver.Server {
	f := grpcserver.New(grpcserver.Options{
		Unary: s.scanningUnary, Stream: s.stream, FastPath: s.shortcut, Began: o.Began, Refused: o.Refused, TLS: o.TLS,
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
	pb.RegisterKVServer(to, &kvService{Server: s})
	pb.RegisterWatchServer(to, &watchService{Server: s, encodes: encodes})
	pb.RegisterLeaseServer(to, &leaseService{Server: s})
	pb.RegisterClusterServer(to, &clusterService{Server: s})
	pb.RegisterMaintenanceServer(to, &maintenanceService{Server: s})
	pb.RegisterAuthServer(to, &authService{Server: s})
	concurrency.Register(to, concurrency.Handlers{
		KV: &authorizedKV{&kvService{Server: s}}, Lease: &leaseService{Server: s}, Watch: &watchService{Server: s},
	})
	bftstream.Register(to, &batchService{s})
	grpc_health_v1.RegisterHealthServer(to, s.health)
}

// unary is around each call.
func (s *Server) unary(
	ctx context.Context, r any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (response any, err error) {
	if s.Observe != nil {
		start := time.Now()
		defer func() { s.Observe(info.FullMethod, time.Since(start), err) }()
	}
	switch {
	case s.isLearner() && !allowedOnLearner(r):
		return nil, rpctypes.ErrGRPCNotSupportedForLearner
	case requiresLeader(ctx) && !s.hasLeader():
		return nil, rpctypes.ErrGRPCNoLeader
	}
	leave, ok := s.takeOn(r)
	if !ok {
		return nil, rpctypes.ErrGRPCRequestTooManyRequests
	}
	defer leave()
	return s.runAuthorized(ctx, r, handle)
}

// scanningUnary is unary with the encoded and streamed range responses that only package front can send.
func (s *Server) scanningUnary(
	ctx context.Context, r any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
) (any, error) {
	if q, ok := r.(*pb.RangeRequest); ok && len(q.GetRangeEnd()) > 0 && s.scans(q) {
		handle = func(ctx context.Context, _ any) (any, error) { return (&kvService{Server: s}).scanRange(ctx, q) }
	}
	return s.unary(ctx, r, info, handle)
}

// scans reports whether a range is read in the order of the store, and can be sent
// while it is read.
func (s *Server) scans(r *pb.RangeRequest) bool { return !r.GetCountOnly() && rangeOf(r).Streams() }

// allowedOnLearner reports whether one who does not vote yet may answer.
func allowedOnLearner(r any) bool {
	switch r := r.(type) {
	case *pb.StatusRequest, *grpc_health_v1.HealthCheckRequest:
		return true
	case *pb.RangeRequest:
		return r.GetSerializable()
	}
	return false
}

func requiresLeader(ctx context.Context) bool {
	v := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey)
	return len(v) > 0 && v[0] == rpctypes.MetadataHasLeader
}

func (s *Server) hasLeader() bool {
	st, _ := s.Group.Status()
	return st.Leader != 0
}

// stream is around each stream. One that requires a leader ends when there has
// been none for long.
func (s *Server) stream(
	service any, to grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) (err error) {
	if s.Observe != nil {
		start := time.Now()
		defer func() { s.Observe(info.FullMethod, time.Since(start), err) }()
	}
	learns := info.FullMethod == pb.Maintenance_Snapshot_FullMethodName ||
		info.FullMethod == grpc_health_v1.Health_Watch_FullMethodName
	if !learns && s.isLearner() {
		return rpctypes.ErrGRPCNotSupportedForLearner
	}
	to = s.counted(to, info.FullMethod)
	to = &authorizedStream{to, s}
	if !requiresLeader(to.Context()) {
		return handle(service, to)
	}
	if !s.hasLeader() {
		return rpctypes.ErrGRPCNoLeader
	}
	ctx, cancel := context.WithCancelCause(to.Context())
	defer cancel(nil)
	lost := s.lead.watch()
	go func() {
		select {
		case <-lost:
			cancel(rpctypes.ErrGRPCNoLeader)
		case <-ctx.Done():
		}
	}()
	return handle(service, &contextStream{to, ctx})
}

// A contextStream ends with its own context.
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

// counted returns a stream of a method whose messages are among the metrics.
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
