package etcd_test

import (
	"context"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/metadata"

	"althing/process"
	"althing/server/etcd"
	"althing/server/etcd/concurrency/queuepb"
)

type client = clientv3.Client

// login returns a client that has shown a password.
func (c *cluster) login(name, password string, ids ...process.ID) (*clientv3.Client, error) {
	c.t.Helper()
	plain := c.dial(ids...)
	client, err := clientv3.New(clientv3.Config{Endpoints: plain.Endpoints(), Username: name, Password: password,
		Logger: zap.NewNop(), Context: testContext(c.t)})
	if err == nil {
		c.t.Cleanup(func() { _ = client.Close() }) // its context may have ended it
	}
	return client, err
}

// says reports whether err has the text of want, by which clients tell errors.
func says(err, want error) bool {
	if err == nil || want == nil {
		return err == nil && want == nil
	}
	return strings.HasSuffix(err.Error(), want.Error())
}

// guard adds root, and ann who may do everything with keys that begin with a, and read b; and asks who one is.
func (c *cluster) guard() (root, ann *clientv3.Client) {
	c.t.Helper()
	first, ctx := c.dial(), testContext(c.t)
	must[*clientv3.AuthUserAddResponse](c.t)(first.UserAdd(ctx, "root", "rootpw"))
	must[*clientv3.AuthUserGrantRoleResponse](c.t)(first.UserGrantRole(ctx, "root", "root"))
	must[*clientv3.AuthRoleAddResponse](c.t)(first.RoleAdd(ctx, "r"))
	for _, p := range []struct {
		key, end string
		kind     clientv3.PermissionType
	}{
		{"a", "b", clientv3.PermissionType(clientv3.PermReadWrite)},
		{"b", "", clientv3.PermissionType(clientv3.PermRead)},
	} {
		must[*clientv3.AuthRoleGrantPermissionResponse](c.t)(first.RoleGrantPermission(ctx, "r", p.key, p.end, p.kind))
	}
	must[*clientv3.AuthUserAddResponse](c.t)(first.UserAdd(ctx, "ann", "annpw"))
	must[*clientv3.AuthUserGrantRoleResponse](c.t)(first.UserGrantRole(ctx, "ann", "r"))
	must[*clientv3.AuthEnableResponse](c.t)(first.AuthEnable(ctx))
	return must[*clientv3.Client](c.t)(c.login("root", "rootpw")), must[*clientv3.Client](c.t)(c.login("ann", "annpw"))
}

// TestAuth: every call, of somebody whom nobody knows, of a user, and of root.
func TestAuth(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, etcd.Limits{})
	lease := must[*clientv3.LeaseGrantResponse](t)(c.dial().Grant(testContext(t), 600))
	put(t, c.dial(), "leased", "1", clientv3.WithLease(lease.ID))
	root, ann := c.guard()
	nobody := c.dial()
	none, denied := rpctypes.ErrUserEmpty, rpctypes.ErrPermissionDenied
	api := func(c *clientv3.Client) pb.MaintenanceClient { return pb.NewMaintenanceClient(c.ActiveConnection()) }
	for _, x := range []struct {
		name        string
		do          func(context.Context, *client) error
		nobody, ann error
	}{
		{"put", func(x context.Context, c *client) error { return second(c.Put(x, "a1", "v")) }, none, nil},
		{"put elsewhere", func(x context.Context, c *client) error { return second(c.Put(x, "b", "v")) }, none, denied},
		{"get", func(x context.Context, c *client) error { return second(c.Get(x, "b")) }, none, nil},
		{"get from a key on", func(x context.Context, c *client) error {
			return second(c.Get(x, "b", clientv3.WithFromKey()))
		}, none, denied},
		{"get a prefix", func(x context.Context, c *client) error {
			return second(c.Get(x, "a", clientv3.WithPrefix()))
		}, none, nil},
		{"get without a quorum", func(x context.Context, c *client) error {
			return second(c.Get(x, "c", clientv3.WithSerializable()))
		}, none, denied},
		{"delete", func(x context.Context, c *client) error { return second(c.Delete(x, "c")) }, none, denied},
		{"transaction that reads", func(x context.Context, c *client) error {
			return second(c.Txn(x).Then(clientv3.OpGet("c")).Commit())
		}, none, denied},
		{"transaction that compares", func(x context.Context, c *client) error {
			return second(c.Txn(x).If(clientv3.Compare(clientv3.Value("c"), "=", "1")).Commit())
		}, none, denied},
		{"lease", func(x context.Context, c *client) error { return second(c.Grant(x, 60)) }, none, nil},
		{"renew", func(x context.Context, c *client) error {
			return second(c.KeepAliveOnce(x, lease.ID))
		}, none, denied},
		{"time of a lease", func(x context.Context, c *client) error {
			return second(c.TimeToLive(x, lease.ID))
		}, none, nil},
		{"keys of a lease", func(x context.Context, c *client) error {
			return second(c.TimeToLive(x, lease.ID, clientv3.WithAttachedKeys()))
		}, none, denied},
		{"leases", func(x context.Context, c *client) error { return second(c.Leases(x)) }, none, denied},
		{"compact", func(x context.Context, c *client) error { return second(c.Compact(x, 2)) }, none, denied},
		{"members", func(x context.Context, c *client) error { return second(c.MemberList(x)) }, none, nil},
		{"add a member", func(x context.Context, c *client) error {
			return second(c.MemberAddAsLearner(x, []string{"http://127.0.0.1:1"}))
		}, none, denied},
		{"status", func(x context.Context, c *client) error {
			return second(api(c).Status(x, &pb.StatusRequest{}))
		}, none, nil},
		{"alarms", func(x context.Context, c *client) error { return second(c.AlarmList(x)) }, none, nil},
		{"disarm", func(x context.Context, c *client) error {
			return second(c.AlarmDisarm(x, &clientv3.AlarmMember{Alarm: pb.AlarmType_NOSPACE, MemberID: 1}))
		}, none, denied},
		{"defragment", func(x context.Context, c *client) error {
			return second(api(c).Defragment(x, &pb.DefragmentRequest{}))
		}, none, denied},
		{"hash", func(x context.Context, c *client) error {
			return second(api(c).HashKV(x, &pb.HashKVRequest{}))
		}, none, denied},
		{"snapshot", func(x context.Context, c *client) error {
			s, err := api(c).Snapshot(x, &pb.SnapshotRequest{})
			if err == nil {
				_, err = s.Recv()
			}
			return err
		}, none, denied},
		{"stream of keys", func(x context.Context, c *client) error {
			s, err := pb.NewKVClient(c.ActiveConnection()).RangeStream(x, &pb.RangeRequest{Key: []byte("c")})
			if err == nil {
				_, err = s.Recv()
			}
			return err
		}, none, denied},
		{"lock", func(x context.Context, c *client) error {
			r, err := queuepb.NewLockClient(c.ActiveConnection()).Lock(x, &queuepb.LockRequest{Name: []byte("a")})
			if err == nil {
				err = second(c.Delete(x, string(r.GetKey())))
			}
			return err
		}, none, nil},
		{"lock elsewhere", func(x context.Context, c *client) error {
			return second(queuepb.NewLockClient(c.ActiveConnection()).Lock(x, &queuepb.LockRequest{Name: []byte("c")}))
		}, none, denied},
		{"leader of an election elsewhere", func(x context.Context, c *client) error {
			if c == root {
				return nil // there is none
			}
			return second(queuepb.NewElectionClient(c.ActiveConnection()).Leader(x,
				&queuepb.LeaderRequest{Name: []byte("c")}))
		}, none, denied},
		{"users", func(x context.Context, c *client) error { return second(c.UserList(x)) }, none, denied},
		{"roles", func(x context.Context, c *client) error { return second(c.RoleList(x)) }, none, denied},
		{"one's own roles", func(x context.Context, c *client) error { return second(c.UserGet(x, "ann")) }, none, nil},
		{"others' roles", func(x context.Context, c *client) error {
			return second(c.UserGet(x, "root"))
		}, none, denied},
		{"one's own role", func(x context.Context, c *client) error { return second(c.RoleGet(x, "r")) }, none, nil},
		{"another role", func(x context.Context, c *client) error { return second(c.RoleAdd(x, "s")) }, none, denied},
		{"switch off", func(x context.Context, c *client) error {
			if c == root {
				return nil // it comes last
			}
			return second(c.AuthDisable(x))
		}, none, denied},
		{"is it on", func(x context.Context, c *client) error { return second(c.AuthStatus(x)) }, nil, nil},
	} {
		ctx := testContext(t)
		for _, y := range []struct {
			who    string
			client *clientv3.Client
			want   error
		}{{"nobody", nobody, x.nobody}, {"ann", ann, x.ann}, {"root", root, nil}} {
			if err := x.do(ctx, y.client); !says(err, y.want) {
				t.Errorf("%s of %s: %v, want %v", x.name, y.who, err, y.want)
			}
		}
	}
	must[*clientv3.AuthDisableResponse](t)(root.AuthDisable(testContext(t)))
	put(t, nobody, "free", "again")
}

// TestAuthEverywhere: a token holds at every member, and what is taken away is gone at every member.
func TestAuthEverywhere(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, etcd.Limits{})
	root, ann := c.guard()
	ctx := testContext(t)
	token := must[*clientv3.AuthenticateResponse](t)(c.dial(1).Authenticate(ctx, "ann", "annpw")).Token
	members := make(map[process.ID]pb.KVClient)
	for id := process.ID(1); id <= 3; id++ {
		with := clientv3.WithRequireLeader(ctx)
		kv := pb.NewKVClient(c.dial(id).ActiveConnection())
		members[id] = kv
		_, err := kv.Put(withToken(with, token), &pb.PutRequest{Key: []byte("a")})
		if err != nil {
			t.Errorf("member %d does not know the token: %v", id, err)
		}
		_, err = kv.Put(withToken(with, token+"x"), &pb.PutRequest{Key: []byte("a")})
		if !says(err, rpctypes.ErrInvalidAuthToken) {
			t.Errorf("member %d: a forged token: %v", id, err)
		}
	}
	for range 20 {
		must[*clientv3.AuthRoleRevokePermissionResponse](t)(root.RoleRevokePermission(ctx, "r", "b", ""))
		put(t, root, "b", "secret")
		for id, kv := range members {
			r, err := kv.Range(withToken(ctx, token), &pb.RangeRequest{Key: []byte("b")})
			if !says(err, rpctypes.ErrPermissionDenied) {
				t.Fatalf("member %d shows what was written after the permission was gone: %v, %v", id, r, err)
			}
		}
		must[*clientv3.AuthRoleGrantPermissionResponse](t)(
			root.RoleGrantPermission(ctx, "r", "b", "", clientv3.PermissionType(clientv3.PermRead)))
		for id, kv := range members {
			if _, err := kv.Range(withToken(ctx, token), &pb.RangeRequest{Key: []byte("b")}); err != nil {
				t.Fatalf("member %d has not heard of the permission: %v", id, err)
			}
		}
	}
	must[*clientv3.AuthUserChangePasswordResponse](t)(root.UserChangePassword(ctx, "ann", "new"))
	if _, err := ann.Put(ctx, "a", "1"); !says(err, rpctypes.ErrAuthFailed) {
		t.Errorf("with the old password: %v", err)
	}
	must[*clientv3.Client](t)(c.login("ann", "new"))
	if _, err := c.login("ann", "annpw"); !says(err, rpctypes.ErrAuthFailed) {
		t.Errorf("the old password: %v", err)
	}
}

// withToken adds a token as the client library does.
func withToken(ctx context.Context, token string) context.Context {
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// TestAuthWatch: a watch needs a permission for just its keys, and ends with it.
func TestAuthWatch(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, etcd.Limits{})
	before := c.dial().Watch(testContext(t), "x")
	root, ann := c.guard()
	ctx := testContext(t)
	for name, w := range map[string]clientv3.WatchChan{
		"from a key on":   ann.Watch(ctx, "b", clientv3.WithFromKey()),
		"everything":      ann.Watch(ctx, "", clientv3.WithPrefix()),
		"of nobody":       c.dial().Watch(ctx, "b"),
		"another's key":   ann.Watch(ctx, "c"),
		"one key further": ann.Watch(ctx, "b", clientv3.WithRange("b\x00\x00")),
	} {
		r := <-w
		if !r.Canceled || !strings.Contains(r.Err().Error(), "permission denied") &&
			!strings.Contains(r.Err().Error(), "user name is empty") {
			t.Errorf("watch %s: %+v, %v", name, r, r.Err())
		}
	}
	put(t, root, "x", "1")
	if r, goesOn := <-before; goesOn {
		t.Errorf("a watch of nobody goes on: %+v", r)
	}
	w := ann.Watch(ctx, "b", clientv3.WithCreatedNotify())
	<-w
	put(t, root, "b", "1")
	if r := <-w; len(r.Events) != 1 {
		t.Fatalf("no event: %+v", r)
	}
	must[*clientv3.AuthRoleRevokePermissionResponse](t)(root.RoleRevokePermission(ctx, "r", "b", ""))
	put(t, root, "b", "secret")
	if r, goesOn := <-w; goesOn {
		t.Errorf("a watch goes on without its permission: %+v", r)
	}
}
