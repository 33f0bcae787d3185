package member

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"althing/server/dashboard"
	"althing/server/etcd/concurrency/queuepb"
	"althing/server/gateway"
	"althing/server/grpcserver"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/telemetry"
)

const (
	// shutdownGrace bounds how long calls in progress may continue after Close.
	shutdownGrace = 2 * time.Second
	// headerTimeout keeps a slow client from holding a connection.
	headerTimeout = 10 * time.Second
)

// A frontend owns the client and metrics listeners of a member, and the servers behind them.
type frontend struct {
	config *Config
	host   *deploy.Host

	// Each of these is nil until open creates it.
	grpc      *grpcserver.Server
	gateway   *gateway.Gateway
	dashboard *dashboard.Page
	web       *http.Server // at the client URLs
	metrics   *http.Server // at the metrics URLs

	slow       slowLog
	rejections rejectionLog
}

// open creates the servers. serverTLS is nil without TLS.
func (f *frontend) open(serverTLS *tls.Config, mode deploy.Mode, d *diagnostics) error {
	c, h := f.config, f.host
	f.grpc = h.Server.GRPCServer(grpcserver.Options{Began: h.Metrics.Began, Refused: f.onRejected, TLS: serverTLS})
	mux := d.routes()
	page, err := d.dashboardOptions(mode.LogProtocol().Facts)
	if err != nil {
		return err
	}
	mode.Register(deploy.Endpoints{GRPC: f.grpc, Diagnostics: mux, Dashboard: &page})
	served := methods(f.grpc)
	h.Metrics.Serve(served)
	f.slow = slowLog{threshold: c.SlowCall, exempt: longRunning(served)}
	h.Metrics.Cluster(h.Server.ClusterVersion())
	if f.gateway, err = gateway.New(f.grpc.Dial, h.Server.RequestBytes); err != nil {
		return err
	}
	f.gateway.Access, f.gateway.Off = c.Access, c.NoJSON
	f.dashboard = dashboard.New(page)
	forMetrics, forClients := d.withDashboard(mux, f.dashboard)
	err = errors.Join(encrypt(c.HTTP, serverTLS), encrypt(c.Web, serverTLS), encrypt(c.Redis, serverTLS))
	if err != nil {
		return err
	}
	errorLog := slog.NewLogLogger(h.Log.Handler(), slog.LevelWarn)
	forClients = f.gateway.Handler(mode.ClientHandler(forClients))
	f.web = &http.Server{Handler: forClients, ReadHeaderTimeout: headerTimeout, ErrorLog: errorLog}
	if len(c.Web) == 0 {
		f.grpc.HTTP(f.web)
	}
	f.metrics = &http.Server{Handler: forMetrics, ReadHeaderTimeout: headerTimeout, ErrorLog: errorLog}
	return nil
}

// serve serves all listeners. One that fails stops the member.
func (f *frontend) serve(life *core.Lifecycle, mode deploy.Mode) {
	start := func(listeners []net.Listener, serve func(net.Listener) error, whom, message string, attrs ...any) {
		for _, l := range listeners {
			life.Go(func(context.Context) {
				err := serve(l)
				if err != nil && !errors.Is(err, http.ErrServerClosed) && !errors.Is(err, grpc.ErrServerStopped) {
					life.Fail(fmt.Errorf("serve %s at %s: %w", whom, l.Addr(), err))
				}
			})
			f.host.Log.Info(message, append([]any{"address", l.Addr().String()}, attrs...)...)
		}
	}
	c := f.config
	start(c.Clients, f.grpc.Serve, "clients", "serving clients")
	start(c.Web, f.web.Serve, "clients", "serving clients", "protocol", "http")
	start(c.Redis, mode.Serve, "clients of Redis", "serving clients", "protocol", "redis")
	start(c.HTTP, f.metrics.Serve, "metrics", "serving metrics")
}

// stop stops the servers, including the etcd server. It calls stopMode if calls outlast the grace period, because
// those on the fast path of a sharded cluster do not end with their connection.
func (f *frontend) stop(errs *closeErrors, stopMode func()) {
	if f.dashboard != nil {
		f.dashboard.Close()
	}
	if f.metrics != nil {
		errs.add("HTTP", f.metrics.Close())
	}
	if f.host.Server != nil {
		errs.add("server", f.host.Server.Close())
	}
	if f.grpc != nil {
		late := time.AfterFunc(shutdownGrace, func() {
			f.grpc.Stop()
			stopMode()
		})
		f.grpc.GracefulStop()
		late.Stop()
	}
	if f.web != nil {
		errs.add("HTTP", f.web.Close())
	}
}

// close closes the gateway and the listeners. The mode must have stopped, or it would report its listeners as failed.
func (f *frontend) close(errs *closeErrors) {
	if f.gateway != nil {
		errs.add("gateway", f.gateway.Close())
	}
	c := f.config
	for _, l := range slices.Concat(c.Clients, c.Web, c.HTTP, c.Redis) {
		errs.add("listener", l.Close())
	}
}

// onCall records a client's call that has ended.
func (f *frontend) onCall(method string, took time.Duration, err error) {
	s, ok := status.FromError(err)
	if !ok {
		s = status.FromContextError(err) // This is the code that gRPC sends to the client.
	}
	h := f.host
	h.Metrics.Handled(method, s.Code().String(), took)
	f.slow.ended(h.Log, method, took, h.Clock.Now())
}

// onRejected logs that a client's connection was rejected.
func (f *frontend) onRejected(from net.Addr, why error) {
	host, _, err := net.SplitHostPort(from.String())
	if err != nil {
		host = from.String()
	}
	if f.rejections.shouldLog(host, why.Error(), f.host.Clock.Now()) {
		f.host.Log.Warn("rejected connection on client endpoint", "remote", host, "error", why)
	}
}

// methods returns a server's gRPC methods.
func methods(s *grpcserver.Server) (ms []telemetry.Method) {
	for name, service := range s.GetServiceInfo() {
		for _, m := range service.Methods {
			ms = append(ms, telemetry.Method{Service: name, Name: m.Name,
				ClientStreams: m.IsClientStream, ServerStreams: m.IsServerStream})
		}
	}
	return ms
}

// longRunning returns the full names of the methods that may take any time: streams, and those that wait for a lock
// or an election.
func longRunning(ms []telemetry.Method) map[string]bool {
	names := map[string]bool{queuepb.Lock_Lock_FullMethodName: true, queuepb.Election_Campaign_FullMethodName: true}
	for _, m := range ms {
		if m.ClientStreams || m.ServerStreams {
			names["/"+m.Service+"/"+m.Name] = true
		}
	}
	return names
}

// encrypt wraps the listeners that Secure has marked in TLS.
func encrypt(listeners []net.Listener, config *tls.Config) error {
	for i, l := range listeners {
		if l, ok := l.(*secure); ok && config == nil {
			return fmt.Errorf("HTTP over TLS at %s needs a certificate", l.Addr())
		} else if ok {
			listeners[i] = tls.NewListener(l.Listener, config)
		}
	}
	return nil
}

// Secure marks an HTTP or Redis listener that uses Config.ClientTLS.
func Secure(l net.Listener) net.Listener { return &secure{l} }

type secure struct{ net.Listener }
