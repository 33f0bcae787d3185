package wholecluster

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"

	"althing/server/bftproxy"
	"althing/server/grpcserver"
	"althing/server/telemetry"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// The events that proxies count.
const (
	proxyRestarted = "proxy restarted"
	signedChange   = "signed reconfiguration"
)

// A proxyHost is a machine that runs what althing proxy runs, with the operator's key.
type proxyHost struct {
	cluster *rig.Cluster
	addr    netip.Addr
	name    string
	log     *slog.Logger
	random  *rng.Source
	// distance is the most that the network adds to each segment from a member. It lets other clients learn of a write
	// well before this proxy does.
	distance time.Duration

	members []*rig.Machine // that the running proxy was started with
	kill    func()         // ends the running proxy; nil before the first start
}

func newProxyHost(c *rig.Cluster, name string, distance time.Duration) *proxyHost {
	outlet := telemetry.Outlet{To: c.File(name + ".log"), Format: telemetry.Text, Level: slog.LevelDebug}
	return &proxyHost{cluster: c, addr: c.NewHost(), name: name, log: telemetry.NewJournal(name, outlet).Log(),
		random: c.Random(name), distance: distance}
}

// url has no TLS, because a proxy runs on the machine of its clients.
func (h *proxyHost) url() string {
	return "http://" + netip.AddrPortFrom(h.addr, rig.ClientPort).String()
}

// boot starts the first proxy, and keeps one running from then on.
func (h *proxyHost) boot(ctx context.Context) error {
	if err := h.cluster.Retry(ctx, h.restart); err != nil {
		return fmt.Errorf("start %s: %w", h.name, err)
	}
	go h.supervise()
	return nil
}

// supervise restarts the proxy when the members have changed, as the manual says, and at random times.
func (h *proxyHost) supervise() {
	const meanLifetime = 40 * time.Second
	for due := time.Now().Add(h.random.Around(meanLifetime)); ; time.Sleep(time.Second) {
		if time.Now().Before(due) && slices.Equal(h.members, h.cluster.Machines()) {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), h.cluster.RequestTimeout())
		if err := h.restart(ctx); err != nil {
			h.log.Info("a new proxy did not start", "error", err)
		} else {
			due = time.Now().Add(h.random.Around(meanLifetime))
		}
		cancel()
	}
}

// restart kills the running proxy once its successor has reached the members. No proxy starts in the middle of a
// replacement that leaves three members, so the old one must stay to finish that.
func (h *proxyHost) restart(ctx context.Context) error {
	c := h.cluster
	members, sockets := c.Machines(), c.Net.Start(h.addr)
	o := bftproxy.Options{TLS: c.ClientTLS(), Dial: sockets.Dial, Operator: operatorKey(), Log: h.log,
		Progress: 5 * time.Second, Together: rng.Pick(h.random, []int{0, 0, 2}), PasswordCost: bcrypt.MinCost}
	for _, m := range members {
		o.Endpoints = append(o.Endpoints, m.Address(rig.ClientPort))
	}
	proxy, err := bftproxy.New(ctx, o)
	if err != nil {
		return err
	}
	if h.kill != nil {
		c.Logf("%s restarts, with %v", h.name, members)
		c.Reach(proxyRestarted)
		h.kill()
	}
	listener, err := sockets.Listen(rig.ClientPort)
	if err != nil {
		panic(err) // The previous proxy has been killed.
	}
	server := grpcserver.New(grpcserver.Options{MaxRequestBytes: 64 << 20, PingMin: 5 * time.Second, Unary: h.count})
	proxy.Register(server)
	go func() { _ = server.Serve(listener) }() // It fails when the proxy is killed.
	var delays []func()
	for _, m := range members {
		delays = append(delays, c.Net.Delay(m.Addr, h.addr, h.distance))
	}
	h.members, h.kill = members, func() {
		sockets.Kill()
		for _, end := range delays {
			end()
		}
		go func() { // Nobody can hear the old proxy any more. Closing it stops its timers.
			server.Stop()
			_ = proxy.Close()
		}()
	}
	return nil
}

// count is an interceptor that counts the membership changes which have succeeded.
func (h *proxyHost) count(ctx context.Context, r any, _ *grpc.UnaryServerInfo, serve grpc.UnaryHandler) (any, error) {
	response, err := serve(ctx, r)
	switch r.(type) {
	case *pb.MemberAddRequest, *pb.MemberRemoveRequest, *pb.MemberUpdateRequest:
		if err == nil {
			h.cluster.Reach(signedChange)
		}
	}
	return response, err
}

// admin implements rig.Hooks.Admin.
func (h *proxyHost) admin(ctx context.Context, change func(context.Context, *clientv3.Client) error) error {
	err := h.cluster.Retry(ctx, func(ctx context.Context) error {
		client, err := h.cluster.EtcdAt(h.url())
		if err != nil {
			return err
		}
		return change(ctx, client)
	})
	if err != nil {
		return fmt.Errorf("at %s: %w", h.name, err)
	}
	return nil
}

// addProxies starts a near and a distant proxy. The etcd clients of a third of the machines use each, and the rest
// connect to their members. Membership changes go through the near one.
func addProxies(s *rig.Scenario, r *rng.Source) (urls []string) {
	near := newProxyHost(s.Cluster, "near-proxy", 0)
	distant := newProxyHost(s.Cluster, "distant-proxy", r.Span(20*time.Millisecond, 200*time.Millisecond))
	s.Setup = append(s.Setup, near.boot, distant.boot)
	s.Admin = near.admin
	urls = []string{near.url(), distant.url()}
	turn := r.Below(3)
	s.Endpoint = func(m *rig.Machine) string {
		if i := (turn + int(m.Addr.As4()[3])) % 3; i < len(urls) {
			return urls[i]
		}
		return m.ClientURL()
	}
	return urls
}
