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

// A peerConn calls another member by the connections that members have: client
// addresses need not be reachable for members, nor their certificates be for clients.
// It has no streams; the method LeaseKeepAlive takes one request for one response.
type peerConn struct {
	group *node.Group
	to    process.ID
}

// errUnanswered is what a linkConn returns if the connection ended before the answer.
var errUnanswered = status.Error(codes.Unavailable, node.ErrUnanswered.Error())

// Invoke implements grpc.ClientConnInterface. It returns an error that wraps
// node.ErrEarlier if the member cannot be called so.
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
	case errors.Is(err, node.ErrNotAsked):
		return rpctypes.ErrGRPCNoLeader // nothing was done
	case errors.Is(err, node.ErrUnanswered):
		return errUnanswered
	case errors.Is(err, node.ErrEarlier):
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

// answer does a call that another member passes on by a linkConn.
func (s *Server) answer(ctx context.Context, _ process.ID, question []byte) []byte {
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(forwarded, "true"))
	reply, err := s.call(ctx, question)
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

// call does the call that a question is about.
func (s *Server) call(ctx context.Context, question []byte) (proto.Message, error) {
	d := wire.Decoder{B: question}
	method := string(d.Bytes())
	if d.Bad {
		return nil, errInvalidRequest
	}
	if s.Byzantine && method == attestMethod {
		var login pb.AuthenticateRequest
		if err := proto.Unmarshal(d.B, &login); err != nil {
			return nil, err
		}
		return new(pb.AuthenticateResponse), s.attestPassword(ctx, &login)
	}
	if s.Byzantine && method != pb.Maintenance_HashKV_FullMethodName { // this member would sign for what a liar asks
		return nil, status.Errorf(codes.PermissionDenied, "members that may lie do not forward %s", method)
	}
	decode := func(m any) error {
		p, ok := m.(proto.Message)
		if !ok {
			return fmt.Errorf("%T is no message", m)
		}
		return proto.Unmarshal(d.B, p)
	}
	if method == pb.Lease_LeaseKeepAlive_FullMethodName {
		var r pb.LeaseKeepAliveRequest
		if err := decode(&r); err != nil {
			return nil, err
		}
		ttl, err := s.renewAtLeader(ctx, r.GetID())
		return &pb.LeaseKeepAliveResponse{ID: r.GetID(), TTL: ttl}, err
	}
	if method == pb.Maintenance_HashKV_FullMethodName {
		var r pb.HashKVRequest
		if err := decode(&r); err != nil {
			return nil, err
		}
		return (&maintenanceService{Server: s}).HashKV(ctx, &r)
	}
	for _, of := range []struct {
		desc    *grpc.ServiceDesc
		service any
	}{
		{&pb.Lease_ServiceDesc, &leaseService{Server: s}},
		{&pb.Cluster_ServiceDesc, &clusterService{Server: s}},
	} {
		for _, m := range of.desc.Methods {
			if method != "/"+of.desc.ServiceName+"/"+m.MethodName {
				continue
			}
			reply, err := m.Handler(of.service, ctx, decode, nil)
			if err != nil {
				return nil, err
			}
			if p, ok := reply.(proto.Message); ok {
				return p, nil
			}
		}
	}
	return nil, status.Errorf(codes.Unimplemented, "members do not forward %s", method)
}
