// Package gateway serves etcd's API as JSON over HTTP (gRPC-Gateway): POST /v3/kv/put and so on, with keys and values
// in base64. Streamed responses, like those of a watch, have one JSON object per line. Over a WebSocket, each message
// is such an object.
//
// Each request becomes a gRPC call, so that both protocols have the same checks and the same results.
package gateway

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/http/httputil"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protojson"

	"althing/server/etcd/concurrency/queuepb"
	"althing/server/grpcserver"
)

// jsonFactor bounds how much longer a request is as JSON: names, and keys and values in base64.
const jsonFactor = 8

// A Gateway is a handler of HTTP.
type Gateway struct {
	Access Access // set it before Handler
	Off    bool   // the API is not served, but the other handler is; likewise

	most  int64 // bytes of the body of a request
	mux   *runtime.ServeMux
	calls http.Handler // for requests that are gRPC already
	conn  *grpc.ClientConn
}

// New returns a gateway to the server of gRPC that dial reaches, and that takes messages of most bytes.
func New(dial func(context.Context) (net.Conn, error), most int) (*Gateway, error) {
	conn, err := grpc.NewClient("passthrough:///gateway",
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return dial(ctx) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // it does not leave the process
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return nil, fmt.Errorf("gateway: %w", err)
	}
	g := &Gateway{most: jsonFactor * int64(most), conn: conn, calls: proxy(dial)}
	g.mux = runtime.NewServeMux(runtime.WithMarshalerOption(runtime.MIMEWildcard, &runtime.HTTPBodyMarshaler{
		Marshaler: &runtime.JSONPb{ // as etcd writes and reads it
			MarshalOptions:   protojson.MarshalOptions{UseProtoNames: true},
			UnmarshalOptions: protojson.UnmarshalOptions{DiscardUnknown: true},
		},
	}))
	for _, register := range []func(context.Context, *runtime.ServeMux, *grpc.ClientConn) error{
		gw.RegisterKVHandler, gw.RegisterWatchHandler, gw.RegisterLeaseHandler, gw.RegisterClusterHandler,
		gw.RegisterMaintenanceHandler, gw.RegisterAuthHandler,
		queuepb.RegisterLockHandler, queuepb.RegisterElectionHandler,
	} {
		if err := register(context.Background(), g.mux, conn); err != nil {
			return nil, fmt.Errorf("gateway: %w", err)
		}
	}
	return g, nil
}

// proxy passes calls of gRPC on. They come here from clients that offer HTTP/1.1, too: from most
// reverse proxies, for example.
func proxy(dial func(context.Context) (net.Conn, error)) http.Handler {
	h2 := new(http.Protocols)
	h2.SetUnencryptedHTTP2(true)
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", r.In.Host
		},
		FlushInterval: -1, // each message at once
		Transport: &http.Transport{
			Protocols:   h2,
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) },
		},
	}
}

// Handler returns the gateway in front of a handler for all paths that it does not know.
func (g *Gateway) Handler(other http.Handler) http.Handler {
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The name of the API before etcd 3.4, which clients still use.
		if rest, ok := strings.CutPrefix(r.URL.Path, "/v3beta/"); ok {
			r.URL.Path = "/v3/" + rest
		}
		switch {
		case g.Off || !strings.HasPrefix(r.URL.Path, "/v3/"):
			other.ServeHTTP(w, r)
		case isSocket(r):
			g.socket(w, r)
		default:
			r.Body = http.MaxBytesReader(w, r.Body, g.most) // all of it is read before it is decoded
			g.mux.ServeHTTP(w, r)
		}
	})
	guarded := g.Access.guard(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if grpcserver.IsGRPC(r) {
			g.calls.ServeHTTP(w, r)
			return
		}
		guarded.ServeHTTP(w, r)
	})
}

// Close ends the requests under way.
func (g *Gateway) Close() error { return g.conn.Close() }
