package bftproxy

import (
	"context"
	"net"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// guarded is a member with authentication, which does not show its member list to the proxy.
type guarded struct {
	pb.UnimplementedClusterServer
	pb.UnimplementedAuthServer
	refusal error
}

func (g *guarded) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return nil, g.refusal
}

func (g *guarded) AuthStatus(context.Context, *pb.AuthStatusRequest) (*pb.AuthStatusResponse, error) {
	return &pb.AuthStatusResponse{Header: &pb.ResponseHeader{ClusterId: 7}, Enabled: true}, nil
}

// The proxy is no user. Release 0.2 takes its anonymous token for an invalid one.
func TestStartsWithoutBeingAUser(t *testing.T) {
	for _, refusal := range []error{rpctypes.ErrGRPCUserEmpty, rpctypes.ErrGRPCInvalidAuthToken} {
		var o Options
		for range 4 {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			s, g := grpc.NewServer(), &guarded{refusal: refusal}
			pb.RegisterClusterServer(s, g)
			pb.RegisterAuthServer(s, g)
			go s.Serve(l)
			t.Cleanup(s.Stop)
			o.Endpoints = append(o.Endpoints, l.Addr().String())
		}
		p, err := New(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if p.Close(); p.cluster != 7 {
			t.Errorf("after %v, the cluster ID is %d", refusal, p.cluster)
		}
	}
}
