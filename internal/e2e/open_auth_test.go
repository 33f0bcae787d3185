package e2e

import (
	"context"
	"crypto/ed25519"
	"errors"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"althing/internal/signing"
	"althing/server/etcd"
)

// TestOpenNetworkTokens: root's token works at another founder, a proxy works, and its sign-in gives a miner that
// replays it no right to write.
func TestOpenNetworkTokens(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for some thirty blocks")
	}
	t.Parallel()
	n := foundOpenNetwork(t, 2, 1)
	n.enableAuth()
	n.login.User = "root:" + rootPassword
	ctx, first, second := t.Context(), n.connect(n.members[0]), n.connect(n.members[1])
	with := func(token string) context.Context {
		return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
	}
	login, err := pb.NewAuthClient(first).Authenticate(ctx,
		&pb.AuthenticateRequest{Name: "root", Password: rootPassword})
	n.check(err)
	_, err = pb.NewAuthClient(second).RoleAdd(with(login.Token), &pb.AuthRoleAddRequest{Name: "role"})
	n.check(err)

	token, headers := n.signInByProof(first)
	_, err = pb.NewKVClient(first).Range(with(token), &pb.RangeRequest{Key: []byte("k")})
	n.check(err)
	_, put := pb.NewKVClient(first).Put(with(token), &pb.PutRequest{Key: []byte("k")})
	_, alarm := pb.NewMaintenanceClient(first).Alarm(metadata.AppendToOutgoingContext(with(token), headers...),
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE})
	if !errors.Is(put, rpctypes.ErrGRPCPermissionDenied) || !errors.Is(alarm, rpctypes.ErrGRPCPermissionDenied) {
		t.Errorf("with the token of a proof, a put gives %v, and an alarm %v", put, alarm)
	}

	address := n.members[0].address(proxyPort)
	defer n.startProxy("althing proxy --open --endpoints=ALL_MEMBERS", address).kill()
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, Username: "root", Password: rootPassword})
	n.check(err)
	defer c.Close()
	lease, err := c.Grant(ctx, 600)
	n.check(err)
	_, err = c.KeepAliveOnce(ctx, lease.ID)
	n.check(err)
	written, err := c.Put(ctx, "k", "v")
	n.check(err)
	_, err = c.Get(ctx, "k", clientv3.WithPrefix())
	n.check(err)
	events := <-c.Watch(ctx, "k", clientv3.WithRev(written.Header.Revision))
	n.check(events.Err())
	_, err = c.Compact(ctx, written.Header.Revision)
	n.check(err)
}

// connect returns a connection that sends no token by itself.
func (n *openNetwork) connect(h *host) *grpc.ClientConn {
	config, err := n.login.TLS()
	n.check(err)
	conn, err := grpc.NewClient(h.address(clientPort), grpc.WithTransportCredentials(credentials.NewTLS(config)))
	n.check(err)
	n.t.Cleanup(func() { conn.Close() })
	return conn
}

// signInByProof signs in as root like a proxy, and returns the token and the headers that any endpoint has then seen.
func (n *openNetwork) signInByProof(conn *grpc.ClientConn) (token string, headers []string) {
	authenticate := func(headers ...string) *pb.AuthenticateResponse {
		r, err := pb.NewAuthClient(conn).Authenticate(metadata.AppendToOutgoingContext(n.t.Context(), headers...),
			&pb.AuthenticateRequest{Name: "root"})
		n.check(err)
		return r
	}
	salt := authenticate(etcd.HeaderSalt, "1")
	password, err := etcd.PasswordKey(rootPassword, []byte(salt.Token))
	n.check(err)
	_, key, _ := ed25519.GenerateKey(nil)
	client, cluster := signing.Of(key), salt.Header.ClusterId
	headers = []string{signing.HeaderClient, client.String(), signing.HeaderSignature,
		string(signing.Prove(key, cluster)),
		etcd.HeaderProof, string(ed25519.Sign(password, etcd.SignInText(cluster, client)))}
	return authenticate(headers...).Token, headers
}
