package bftproxy

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
)

// keyless is a miner that says that no user has a password key.
type keyless struct {
	guarded
	sawPassword atomic.Bool
}

func (k *keyless) Authenticate(_ context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	if r.GetPassword() == "secret" {
		k.sawPassword.Store(true)
	}
	return nil, rpctypes.ErrGRPCAuthFailed
}

func TestShowsNoPasswordInAnOpenNetwork(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, k := grpc.NewServer(), &keyless{guarded: guarded{refusal: rpctypes.ErrGRPCUserEmpty}}
	pb.RegisterClusterServer(s, k)
	pb.RegisterAuthServer(s, k)
	go s.Serve(l)
	defer s.Stop()
	p, err := New(t.Context(), Options{Endpoints: []string{l.Addr().String()}, Open: true})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	_, err = (&authService{Proxy: p}).Authenticate(t.Context(), &pb.AuthenticateRequest{Name: "u", Password: "secret"})
	if !errors.Is(err, rpctypes.ErrGRPCAuthFailed) || k.sawPassword.Load() {
		t.Errorf("the miner has seen the password: %v; the error: %v", k.sawPassword.Load(), err)
	}
}
