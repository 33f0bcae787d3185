package etcd

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/wire"
	"althing/process"
	"althing/server/node"
)

// A peerConn is a gRPC connection to another member over the peer transport. Members may be unable to reach each
// other's client addresses, or lack client certificates. It has no streams, so LeaseKeepAlive is a unary call here.
type peerConn struct {
	group *node.Group
	to    process.ID
}

// errUnanswered is what a peerConn returns if the connection ended before the answer.
var errUnanswered = status.Error(codes.Unavailable, node.ErrUnanswered.Error())

// Invoke implements grpc.ClientConnInterface. It returns an error that wraps node.ErrUnsupported if the member's
// release does not answer such calls.
func (l *peerConn) Invoke(ctx context.Context, method string, args, reply any, _ ...grpc.CallOption) error {
	request, ok := args.(proto.Message)
	response, ok2 := reply.(proto.Message)
	if !ok || !ok2 {
		return status.Errorf(codes.Internal, "call %s with %T and %T", method, args, reply)
	}
	q, err := proto.MarshalOptions{}.MarshalAppend(wire.AppendString(nil, method), request)
	if err != nil {
		return err
	}
	b, err := l.group.Ask(ctx, l.to, q)
	switch {
	case errors.Is(err, node.ErrNotSent):
		return rpctypes.ErrGRPCNoLeader // The call had no effect.
	case errors.Is(err, node.ErrUnanswered):
		return errUnanswered
	case errors.Is(err, node.ErrUnsupported):
		return err
	case err != nil:
		return status.FromContextError(err).Err()
	}
	code, n := binary.Uvarint(b)
	switch {
	case n <= 0:
		return status.Errorf(codes.Internal, "malformed answer to %s", method)
	case code != uint64(codes.OK):
		return status.Error(codes.Code(code), string(b[n:]))
	}
	return proto.Unmarshal(b[n:], response)
}

func (*peerConn) NewStream(
	_ context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption,
) (grpc.ClientStream, error) {
	return nil, status.Errorf(codes.Unimplemented, "%s is a stream", method)
}

// A peerServer answers the calls that other members make through a peerConn.
type peerServer struct {
	trust       Trust
	leases      *leaseService
	cluster     *clusterService
	maintenance *maintenanceService
}

func newPeerServer(b *backend, m *membership, backups *backupWriter) *peerServer {
	return &peerServer{
		trust: b.trust, leases: &leaseService{backend: b}, cluster: &clusterService{backend: b, membership: m},
		maintenance: &maintenanceService{backend: b, backups: backups},
	}
}

// answer returns a gRPC status code, followed by the response or the error message.
func (p *peerServer) answer(ctx context.Context, _ process.ID, question []byte) []byte {
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(forwarded, "true"))
	reply, err := p.call(ctx, question)
	var b []byte
	if err == nil {
		b, err = proto.MarshalOptions{}.MarshalAppend(binary.AppendUvarint(nil, uint64(codes.OK)), reply)
	}
	if err != nil {
		st := status.Convert(clientError(ctx, err))
		return append(binary.AppendUvarint(nil, uint64(st.Code())), st.Message()...)
	}
	return b
}

// call decodes a call, which is the name of a method followed by its request, and serves it if the Trust agrees.
func (p *peerServer) call(ctx context.Context, question []byte) (proto.Message, error) {
	d := wire.Decoder{B: question}
	method := string(d.Bytes())
	if d.Bad {
		return nil, errInvalidRequest
	}
	if err := p.cluster.checkRebuilt(method); err != nil {
		return nil, err
	}
	return p.trust.ServePeer(ctx, method, d.B, p.dispatch)
}

// dispatch runs the handler of a method. The member that forwards a call has authorized it.
func (p *peerServer) dispatch(ctx context.Context, method string, request []byte) (proto.Message, error) {
	decode := func(m any) error {
		message, ok := m.(proto.Message)
		if !ok {
			return fmt.Errorf("%T is no message", m)
		}
		return proto.Unmarshal(request, message)
	}
	if method == pb.Lease_LeaseKeepAlive_FullMethodName {
		var r pb.LeaseKeepAliveRequest
		if err := decode(&r); err != nil {
			return nil, err
		}
		ttl, err := p.trust.RenewLease(ctx, r.GetID())
		return &pb.LeaseKeepAliveResponse{ID: r.GetID(), TTL: ttl}, err
	}
	if method == pb.Maintenance_HashKV_FullMethodName {
		var r pb.HashKVRequest
		if err := decode(&r); err != nil {
			return nil, err
		}
		if m := p.maintenance; m.RollsBack { // A member on an abandoned branch must leave it before it is compared.
			if err := m.barrier(ctx); err != nil {
				return nil, err
			}
		}
		return p.maintenance.HashKV(ctx, &r)
	}
	for _, of := range []struct {
		desc    *grpc.ServiceDesc
		service any
	}{
		{&pb.Lease_ServiceDesc, p.leases},
		{&pb.Cluster_ServiceDesc, p.cluster},
	} {
		for _, m := range of.desc.Methods {
			if method != "/"+of.desc.ServiceName+"/"+m.MethodName {
				continue
			}
			reply, err := m.Handler(of.service, ctx, decode, nil)
			if err != nil {
				return nil, err
			}
			if response, ok := reply.(proto.Message); ok {
				return response, nil
			}
		}
	}
	return nil, status.Errorf(codes.Unimplemented, "members do not forward %s", method)
}
