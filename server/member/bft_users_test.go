package member

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"althing/internal/signing"
	"althing/internal/tlsconfig/tlstest"
	"althing/protocol/pbft"
	"althing/server/bftproxy"
	"althing/server/etcd/token"
	"althing/server/mode"
	"althing/server/mode/bft"
)

// A wiretap notices a word in what a member reads from its clients.
type wiretap struct {
	net.Listener
	word  string
	heard *atomic.Bool
}

type tapped struct {
	net.Conn
	tap *wiretap
}

func (w *wiretap) Accept() (net.Conn, error) {
	c, err := w.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &tapped{c, w}, nil
}

func (c *tapped) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if strings.Contains(string(b[:n]), c.tap.word) {
		c.tap.heard.Store(true)
	}
	return n, err
}

// startBFT starts four members with PBFT, and waits for the cluster version.
func startBFT(t *testing.T, change func(i int, c *Config)) (seats []*seat, members []*Member) {
	var private []ed25519.PrivateKey
	founders, public := map[string][]string{}, map[string]signing.Public{}
	for _, name := range []string{"a", "b", "c", "d"} {
		s := newSeat(t, name)
		_, k, err := ed25519.GenerateKey(nil)
		must(t, err)
		seats, private = append(seats, s), append(private, k)
		founders[name], public[name] = s.peerURLs(), signing.Of(k)
	}
	for i, s := range seats {
		m, err := s.start(t, func(c *Config) {
			c.Protocol, c.Founders = pbft.Protocol, founders
			c.Mode = mode.Settings{Signing: bft.Signing{Key: private[i], Members: public,
				Operators: []signing.Public{signing.Of(testKey(operatorKey))}}}.New
			c.PasswordCost = bcrypt.MinCost
			change(i, c)
		})
		must(t, err)
		members = append(members, m)
	}
	for _, m := range members {
		eventually(t, "the cluster version", func(context.Context) error {
			if m.current().host.Store.ClusterVersion() == 0 {
				return fmt.Errorf("the votes of %v are missing", m.current().host.Store.MissingVotes())
			}
			return nil
		})
	}
	return seats, members
}

// repeat makes a change of users until it is done. An attempt that timed out may have been done.
func repeat(t *testing.T, address, password string, change func(context.Context, *clientv3.Client) (any, error)) {
	t.Helper()
	eventually(t, "a change of users at "+address, func(ctx context.Context) error {
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Username: "root", Password: password,
			Context: ctx, Logger: zap.NewNop()})
		if err != nil {
			return err
		}
		defer c.Close()
		if _, err = change(ctx, c); err != nil && strings.Contains(err.Error(), "already exists") {
			return nil
		}
		return err
	})
}

func TestUsersWithByzantineFaultTolerance(t *testing.T) {
	const old, password = "set as a hash", "known to one member"
	var heard atomic.Bool
	seats, members := startBFT(t, func(i int, c *Config) {
		if i > 0 {
			c.Clients[0] = &wiretap{c.Clients[0], password, &heard}
		}
	})
	hash, err := bcrypt.GenerateFromPassword([]byte(old), bcrypt.MinCost)
	must(t, err)
	type client = *clientv3.Client
	for _, change := range []func(context.Context, client) (any, error){
		func(ctx context.Context, c client) (any, error) { // without a password key, as from release 0.2
			return pb.NewAuthClient(c.ActiveConnection()).UserAdd(ctx, &pb.AuthUserAddRequest{Name: "root",
				HashedPassword: base64.StdEncoding.EncodeToString(hash)})
		},
		func(ctx context.Context, c client) (any, error) { return c.UserGrantRole(ctx, "root", "root") },
		func(ctx context.Context, c client) (any, error) { return c.AuthEnable(ctx) },
		func(ctx context.Context, c client) (any, error) { return c.UserAdd(ctx, "admin", password) },
		func(ctx context.Context, c client) (any, error) { return c.UserGrantRole(ctx, "admin", "root") },
	} {
		repeat(t, seats[0].client, old, change)
	}
	for _, address := range []string{seats[0].client, startProxy(t, seats, nil)} {
		repeat(t, address, old, func(ctx context.Context, _ client) (any, error) {
			c, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Username: "admin", Password: password,
				Context: ctx, Logger: zap.NewNop()})
			if err != nil {
				return nil, err
			}
			defer c.Close()
			if _, err := c.Authenticate(ctx, "admin", old); !errors.Is(err, rpctypes.ErrAuthFailed) {
				return nil, fmt.Errorf("a wrong password: %w", err)
			}
			return c.RoleAdd(ctx, address)
		})
	}
	if heard.Load() {
		t.Error("other members were shown a password that has a key")
	}
	refusesForgedToken(t, seats[0], members[0])
}

// refusesForgedToken tries a token that any member can make from the replicated secret.
func refusesForgedToken(t *testing.T, s *seat, m *Member) {
	table := m.current().host.Store.Auth()
	forged, err := token.Simple(time.Hour).Issue(table.Secret, token.Claims{User: "root", Revision: table.Revision})
	must(t, err)
	conn := s.dial(t, nil).ActiveConnection()
	eventually(t, "a forged token is refused", func(ctx context.Context) error {
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, forged)
		_, disable := pb.NewAuthClient(conn).AuthDisable(ctx, &pb.AuthDisableRequest{})
		_, alarm := pb.NewMaintenanceClient(conn).Alarm(ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE,
			MemberID: m.ID(), Alarm: pb.AlarmType_CORRUPT})
		for _, err := range []error{disable, alarm} {
			if status.Convert(err).Message() != rpctypes.ErrorDesc(rpctypes.ErrGRPCInvalidAuthToken) {
				return fmt.Errorf("got %w", err)
			}
		}
		return nil
	})
}

func startProxy(t *testing.T, seats []*seat, config *tls.Config) (address string) {
	o := bftproxy.Options{TLS: config, Operator: testKey(operatorKey)}
	for _, s := range seats {
		o.Endpoints = append(o.Endpoints, s.client)
	}
	p, err := bftproxy.New(t.Context(), o)
	must(t, err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	server := grpc.NewServer()
	p.Register(server)
	go server.Serve(l)
	t.Cleanup(func() {
		server.Stop()
		must(t, p.Close())
	})
	return l.Addr().String()
}

// Members take a certificate's common name for a user. The proxy must not lend its own to its clients.
func TestProxyDoesNotLendItsCertificate(t *testing.T) {
	a := tlstest.NewAuthority(t)
	cert, key := a.Issue("root", tlstest.Unchanged)
	files := TLS{Cert: cert, Key: key, CA: a.File, ClientAuth: true}
	seats, _ := startBFT(t, func(_ int, c *Config) { c.ClientTLS = files })
	config, err := files.Client()
	must(t, err)
	address := startProxy(t, seats, config)
	type client = *clientv3.Client
	for _, change := range []func(context.Context, client) (any, error){
		func(ctx context.Context, c client) (any, error) { return c.UserAdd(ctx, "root", "pw") },
		func(ctx context.Context, c client) (any, error) { return c.UserGrantRole(ctx, "root", "root") },
		func(ctx context.Context, c client) (any, error) { return c.AuthEnable(ctx) },
		func(ctx context.Context, c client) (any, error) { return c.UserList(ctx) },
	} {
		repeat(t, address, "pw", change)
	}
	anonymous, err := clientv3.New(clientv3.Config{Endpoints: []string{startProxy(t, seats, config)},
		Logger: zap.NewNop()})
	must(t, err)
	defer anonymous.Close()
	if _, err := anonymous.UserList(t.Context()); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("an anonymous client lists the users: %v", err)
	}
	if _, err := anonymous.MemberList(t.Context()); !errors.Is(err, rpctypes.ErrUserEmpty) {
		t.Errorf("an anonymous client lists the members: %v", err)
	}
	if r := <-anonymous.Watch(t.Context(), "k", clientv3.WithCreatedNotify()); r.Err() == nil {
		t.Error("an anonymous client watches a key")
	}
}
