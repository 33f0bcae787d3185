package etcd

import (
	"context"
	"slices"

	"google.golang.org/grpc"
)

// Guard returns a registrar that adds services to a gRPC server with the checks that every call needs: authorization,
// learners, required leaders and admission. They are part of each handler, so they hold whatever interceptors the
// server has, and run inside those.
func (s *Server) Guard(to grpc.ServiceRegistrar) grpc.ServiceRegistrar { return guard{s, to} }

type guard struct {
	s  *Server
	to grpc.ServiceRegistrar
}

// RegisterService implements grpc.ServiceRegistrar. It changes a copy of d, because descriptions are global.
func (g guard) RegisterService(d *grpc.ServiceDesc, service any) {
	guarded := *d
	guarded.Methods, guarded.Streams = slices.Clone(d.Methods), slices.Clone(d.Streams)
	for i, m := range d.Methods {
		guarded.Methods[i].Handler = g.unary(m.Handler)
	}
	for i, t := range d.Streams {
		info := &grpc.StreamServerInfo{FullMethod: "/" + d.ServiceName + "/" + t.StreamName,
			IsClientStream: t.ClientStreams, IsServerStream: t.ServerStreams}
		guarded.Streams[i].Handler = func(service any, stream grpc.ServerStream) error {
			return g.s.stream(service, stream, info, t.Handler)
		}
	}
	g.to.RegisterService(&guarded, service)
}

// unary returns a handler that runs the server's interceptor, if it has one, then the checks, then the method.
func (g guard) unary(method grpc.MethodHandler) grpc.MethodHandler {
	checks := g.s.unary
	return func(impl any, ctx context.Context, in func(any) error, outer grpc.UnaryServerInterceptor) (any, error) {
		if outer == nil {
			return method(impl, ctx, in, checks)
		}
		both := func(ctx context.Context, r any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			return outer(ctx, r, info, func(ctx context.Context, r any) (any, error) {
				return checks(ctx, r, info, handle)
			})
		}
		return method(impl, ctx, in, both)
	}
}
