package etcd_test

import (
	"encoding/base64"
	"testing"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/etcd"
	"althing/server/objects"
)

// After each request exactly the intended password logs in, through the etcd API and through the login of the Redis
// and Riak APIs. The empty password does only for a user who was created with it.
func TestPasswordFields(t *testing.T) {
	c := newCluster(t, 1, etcd.Limits{})
	c.members[1].server.PasswordCost = bcrypt.MinCost
	root, _ := c.guard()
	ctx, api := testContext(t), pb.NewAuthClient(root.ActiveConnection())
	anybody, users := pb.NewAuthClient(c.dial().ActiveConnection()), objects.NewUsers(c.members[1].store)
	encode := base64.StdEncoding.EncodeToString
	raw := must[[]byte](t)(bcrypt.GenerateFromPassword([]byte("hashed"), bcrypt.MinCost))
	const none = "no password"
	only := func(user, want string) {
		t.Helper()
		for _, password := range []string{"", "plain", "hashed", "annpw"} {
			_, err := anybody.Authenticate(ctx, &pb.AuthenticateRequest{Name: user, Password: password})
			other := users.Login(ctx, user, password)
			if ok := password == want; ok != (err == nil) || ok != (other == nil) {
				t.Errorf("%s has %q, and logs in with %q: %v; %v", user, want, password, err, other)
			}
		}
	}
	for _, step := range []struct{ user, password, hashed, added, changed string }{
		{"hash", "", encode(raw), "hashed", "hashed"},
		{"neither", "", "", "", none},
		{"both", "plain", encode(raw), "plain", "plain"},
	} {
		must[*pb.AuthUserAddResponse](t)(api.UserAdd(ctx,
			&pb.AuthUserAddRequest{Name: step.user, Password: step.password, HashedPassword: step.hashed}))
		only(step.user, step.added)
		must[*pb.AuthUserChangePasswordResponse](t)(api.UserChangePassword(ctx,
			&pb.AuthUserChangePasswordRequest{Name: "ann", Password: step.password, HashedPassword: step.hashed}))
		only("ann", step.changed)
	}
	for _, bad := range []string{string(raw), encode([]byte("hashed")), encode(append(raw, 'x'))} {
		_, err := api.UserChangePassword(ctx, &pb.AuthUserChangePasswordRequest{Name: "ann", HashedPassword: bad})
		if status.Code(err) != codes.InvalidArgument {
			t.Errorf("the hash %q: %v", bad, err)
		}
	}
	only("ann", "plain")
	must[*pb.AuthUserAddResponse](t)(api.UserAdd(ctx, &pb.AuthUserAddRequest{Name: "certificate",
		HashedPassword: encode(raw), Options: &authpb.UserAddOptions{NoPassword: true}}))
	only("certificate", none)
	must[*clientv3.AuthUserChangePasswordResponse](t)(root.UserChangePassword(ctx, "certificate", "plain"))
	only("certificate", none)
}
