package etcd_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"

	"althing/server/etcd"
)

// The services authorize calls on a stock grpc-go server too, with or without interceptors of its own.
func TestStockGRPCAuthorizes(t *testing.T) {
	c := newCluster(t, 1, etcd.Limits{})
	c.members[1].server.PasswordCost = bcrypt.MinCost
	c.guard()
	var intercepted atomic.Bool
	own := grpc.UnaryInterceptor(
		func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			intercepted.Store(true)
			return handle(ctx, r)
		})
	for _, stock := range []*grpc.Server{grpc.NewServer(), grpc.NewServer(own)} {
		c.members[1].server.Register(stock)
		l := must[net.Listener](t)(net.Listen("tcp", "127.0.0.1:0"))
		go stock.Serve(l) // It ends with Stop.
		defer stock.Stop()
		ctx := testContext(t)
		as := func(user, password string) *client {
			client := must[*client](t)(clientv3.New(clientv3.Config{Endpoints: []string{l.Addr().String()},
				Username: user, Password: password, Logger: zap.NewNop(), Context: ctx}))
			t.Cleanup(func() { _ = client.Close() }) // Its context may have ended it.
			return client
		}
		refusesAnonymous(t, stock, as("", "").ActiveConnection())

		ann := as("ann", "annpw")
		put := must[*clientv3.PutResponse](t)(ann.Put(ctx, "a1", "v"))
		if r := must[*clientv3.GetResponse](t)(ann.Get(ctx, "a", clientv3.WithPrefix())); len(r.Kvs) != 1 {
			t.Errorf("a permitted range: %v", r)
		}
		if r := <-ann.Watch(ctx, "a1", clientv3.WithRev(put.Header.Revision)); len(r.Events) != 1 {
			t.Errorf("a permitted watch: %+v", r)
		}
		_, write := ann.Put(ctx, "b", "v")
		_, read := ann.Get(ctx, "", clientv3.WithPrefix())
		_, admin := ann.UserAdd(ctx, "bob", "bobpw")
		watch := <-ann.Watch(ctx, "secret")
		for what, err := range map[string]error{"put": write, "range": read, "admin": admin, "watch": watch.Err()} {
			if !says(err, rpctypes.ErrPermissionDenied) {
				t.Errorf("a forbidden %s: %v", what, err)
			}
		}
	}
	if !intercepted.Load() {
		t.Error("the server's own interceptor did not run")
	}
}

// refusesAnonymous calls every registered method without a token. An empty message is a valid request of any type.
func refusesAnonymous(t *testing.T, s *grpc.Server, conn *grpc.ClientConn) {
	t.Helper()
	// Watches are authorized one by one, and signed batches when they are applied.
	free := map[string]bool{pb.Auth_Authenticate_FullMethodName: true, pb.Auth_AuthStatus_FullMethodName: true,
		pb.Watch_Watch_FullMethodName: true}
	for service, info := range s.GetServiceInfo() {
		for _, m := range info.Methods {
			name := "/" + service + "/" + m.Name
			if free[name] || strings.HasPrefix(service, "grpc.health.") || m.Name == "Talk" || m.Name == "Fetch" {
				continue
			}
			stream, err := conn.NewStream(testContext(t),
				&grpc.StreamDesc{ClientStreams: m.IsClientStream, ServerStreams: m.IsServerStream}, name)
			if err == nil {
				_ = stream.SendMsg(new(emptypb.Empty)) // RecvMsg returns the status.
				err = stream.RecvMsg(new(emptypb.Empty))
			}
			if !says(err, rpctypes.ErrUserEmpty) {
				t.Errorf("%s without a token: %v", name, err)
			}
		}
	}
}
