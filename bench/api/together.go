package api

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"althing/internal/signing"
	"althing/server/bftproxy"
)

// together is a client that signs once for all its puts that wait, up to signing.MaxTogether, and believes what f+1
// members answer alike. It is the code of the proxy, within the process of the clients.
type together struct {
	*bftproxy.Proxy
	kv pb.KVServer
}

func newTogether(ctx context.Context, endpoints []string) (*together, error) {
	p, err := bftproxy.New(ctx, bftproxy.Options{Endpoints: endpoints, Together: signing.MaxTogether})
	if err != nil {
		return nil, err
	}
	t := &together{Proxy: p}
	p.Register(t)
	return t, nil
}

// RegisterService implements grpc.ServiceRegistrar.
func (t *together) RegisterService(_ *grpc.ServiceDesc, service any) {
	if kv, ok := service.(pb.KVServer); ok {
		t.kv = kv
	}
}

func (t *together) sign(ctx context.Context, method string, request, reply any, conn *grpc.ClientConn,
	invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	put, ok := request.(*pb.PutRequest)
	if !ok {
		return invoke(ctx, method, request, reply, conn, options...)
	}
	r, err := t.kv.Put(ctx, put)
	reply.(*pb.PutResponse).Header = r.GetHeader()
	return err
}
