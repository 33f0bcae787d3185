package gateway

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"althing/server/grpcserver"
)

// A service answers a put with its key, and a watch with an event for each line that it is given.
type service struct {
	etcdserverpb.UnimplementedKVServer
	etcdserverpb.UnimplementedWatchServer
	events chan string
	tokens chan string   // of each watch, if there is room
	ended  chan struct{} // a watch has ended, likewise
}

func (s *service) Put(_ context.Context, r *etcdserverpb.PutRequest) (*etcdserverpb.PutResponse, error) {
	if len(r.GetKey()) == 0 {
		return nil, rpctypes.ErrGRPCEmptyKey
	}
	return &etcdserverpb.PutResponse{PrevKv: &mvccpb.KeyValue{Key: r.GetKey(), Lease: r.GetLease()}}, nil
}

func (s *service) Watch(w etcdserverpb.Watch_WatchServer) error {
	defer func() {
		select {
		case s.ended <- struct{}{}:
		default:
		}
	}()
	if _, err := w.Recv(); err != nil {
		return err
	}
	token := strings.Join(metadata.ValueFromIncomingContext(w.Context(), "authorization"), "")
	select {
	case s.tokens <- token:
	default:
	}
	for {
		select {
		case e := <-s.events:
			kv := &mvccpb.KeyValue{Key: []byte(e)}
			if err := w.Send(&etcdserverpb.WatchResponse{Events: []*mvccpb.Event{{Kv: kv}}}); err != nil {
				return err
			}
		case <-w.Context().Done():
			return w.Context().Err()
		}
	}
}

// serve starts the service on one port for all ways to reach it, and returns its address.
func serve(t *testing.T, config *tls.Config) (string, *service) {
	t.Helper()
	return serveWith(t, config, Access{})
}

func serveWith(t *testing.T, config *tls.Config, access Access) (string, *service) {
	t.Helper()
	s := &service{events: make(chan string), tokens: make(chan string, 1), ended: make(chan struct{}, 1)}
	f := grpcserver.New(grpcserver.Options{TLS: config})
	etcdserverpb.RegisterKVServer(f, s)
	etcdserverpb.RegisterWatchServer(f, s)
	g, err := New(f.Dial, 1<<10)
	if err != nil {
		t.Fatal(err)
	}
	g.Access = access
	f.HTTP(&http.Server{ReadHeaderTimeout: time.Minute, Handler: g.Handler(http.HandlerFunc(
		func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "the rest") }))})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- f.Serve(l) }()
	t.Cleanup(func() {
		f.Stop()
		if err := errors.Join(<-done, g.Close()); err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String(), s
}

func post(t *testing.T, c *http.Client, url, body string, header ...string) (int, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	res, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(b)
}

func TestJSON(t *testing.T) {
	address, _ := serve(t, nil)
	url := "http://" + address
	for _, c := range []struct {
		path, body string
		header     []string
		code       int
		want       string
	}{
		{"/v3/kv/put", `{"key":"Zm9v","lease":"7"}`, nil, 200, `{"prev_kv":{"key":"Zm9v","lease":"7"}}`},
		{"/v3beta/kv/put", `{"key":"Zm9v"}`, nil, 200, `{"prev_kv":{"key":"Zm9v"}}`},
		{"/v3/kv/put", `{"key":"Zm9v","unknown":1}`, nil, 200, `{"prev_kv":{"key":"Zm9v"}}`},
		{"/v3/kv/put", `{}`, nil, 400, `{"code":3,"message":"etcdserver: key is not provided"}`},
		{"/v3/kv/put", `{"key":`, nil, 400, ""},
		{"/v3/kv/put", `{"key":"Zm9v"}`, []string{"Sec-Fetch-Site", "cross-site"}, 403, ""},
		{"/v3/kv/put", `{"key":"` + strings.Repeat("A", 9<<10) + `"}`, nil, 400,
			`{"code":3,"message":"http: request body too large"}`},
		{"/version", "", nil, 200, "the rest"},
	} {
		code, body := post(t, http.DefaultClient, url+c.path, c.body, c.header...)
		if code != c.code || c.want != "" && strings.ReplaceAll(body, " ", "") != strings.ReplaceAll(c.want, " ", "") {
			t.Errorf("%s %s: %d %s, want %d %s", c.path, c.body, code, body, c.code, c.want)
		}
	}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	put(t, conn)
}

func put(t *testing.T, c grpc.ClientConnInterface) {
	t.Helper()
	r, err := etcdserverpb.NewKVClient(c).Put(t.Context(), &etcdserverpb.PutRequest{Key: []byte("k")})
	if err != nil || string(r.GetPrevKv().GetKey()) != "k" {
		t.Errorf("a call of gRPC on the same port: %v, %v", r, err)
	}
}

// TestWatch: each event is a line, at once.
func TestWatch(t *testing.T) {
	address, s := serve(t, nil)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+address+"/v3/watch",
		strings.NewReader(`{"create_request":{"key":"Zm9v"}}`))
	if err != nil {
		t.Fatal(err)
	}
	go func() { s.events <- "one" }()
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	lines := bufio.NewReader(res.Body)
	for i, want := range []string{"one", "two"} {
		if i > 0 {
			s.events <- want
		}
		line, err := lines.ReadBytes('\n')
		var got struct {
			Result struct {
				Events []struct{ Kv struct{ Key []byte } }
			}
		}
		if err := errors.Join(err, json.Unmarshal(line, &got)); err != nil {
			t.Fatal(err)
		}
		if es := got.Result.Events; len(es) != 1 || !bytes.Equal(es[0].Kv.Key, []byte(want)) {
			t.Errorf("event %d: %s", i, line)
		}
	}
}

// TestTLS: clients of TLS name the protocols that they know, and each gets what it wants.
func TestTLS(t *testing.T) {
	own := httptest.NewUnstartedServer(nil)
	own.StartTLS()
	defer own.Close()
	address, s := serve(t, &tls.Config{Certificates: own.TLS.Certificates, MinVersion: tls.VersionTLS12})
	trust := own.Client().Transport.(*http.Transport).TLSClientConfig
	for name, protocols := range map[string][]string{
		"without ALPN": nil, "HTTP/1.1": {"http/1.1"}, "both": {"h2", "http/1.1"},
	} {
		config := trust.Clone()
		config.NextProtos = protocols
		transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: len(protocols) == 2}
		client := &http.Client{Transport: transport}
		if code, body := post(t, client, "https://"+address+"/v3/kv/put", `{"key":"Zm9v"}`); code != 200 {
			t.Errorf("%s: %d %s", name, code, body)
		}
		transport.CloseIdleConnections()
	}
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(credentials.NewTLS(trust)))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	put(t, conn)
	// A reverse proxy of HTTP offers both, and sends calls of gRPC all the same.
	both := trust.Clone()
	both.NextProtos = []string{"http/1.1"} // gRPC adds h2
	proxied, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(credentials.NewTLS(both)))
	if err != nil {
		t.Fatal(err)
	}
	defer proxied.Close()
	put(t, proxied)
	w, err := etcdserverpb.NewWatchClient(proxied).Watch(t.Context())
	if err == nil {
		err = w.Send(&etcdserverpb.WatchRequest{})
	}
	for _, want := range []string{"one", "two"} {
		go func() { s.events <- want }()
		r, recvErr := w.Recv()
		if err = errors.Join(err, recvErr); err != nil {
			t.Fatal(err)
		}
		if es := r.GetEvents(); len(es) != 1 || string(es[0].GetKv().GetKey()) != want {
			t.Errorf("a watch through the proxy says %v, want %s", r, want)
		}
	}
}
