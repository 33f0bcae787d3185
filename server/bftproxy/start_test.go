package bftproxy

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"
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

// A login needs all members but f, so a member that is back must count again before the next one is restarted.
func TestReconnectsSoonAfterALongOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, s, g := bufconn.Listen(1<<16), grpc.NewServer(), &guarded{refusal: rpctypes.ErrGRPCUserEmpty}
		pb.RegisterClusterServer(s, g)
		pb.RegisterAuthServer(s, g)
		go s.Serve(l)
		defer s.Stop()
		var attempts atomic.Int32
		p, err := New(t.Context(), Options{
			Endpoints: []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", "127.0.0.1:4"},
			Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
				if address != "127.0.0.1:4" {
					return l.DialContext(ctx)
				}
				attempts.Add(1)
				return nil, syscall.ECONNREFUSED
			}})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		time.Sleep(5 * time.Minute)
		attempts.Store(0)
		if time.Sleep(20 * time.Second); attempts.Load() < 4 {
			t.Errorf("after an outage of 5 minutes, the proxy made %d attempts to connect in 20 s", attempts.Load())
		}
	})
}
