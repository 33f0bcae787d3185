package etcd_test

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"althing/server/etcd"
	"althing/server/etcd/backup"
)

func TestAlarms(t *testing.T) {
	c := newCluster(t, 1, etcd.Limits{})
	client, ctx := c.dial(), testContext(t)
	api := pb.NewMaintenanceClient(client.ActiveConnection())
	raise := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 5, Alarm: pb.AlarmType_NOSPACE}
	r := must[*pb.AlarmResponse](t)(api.Alarm(ctx, raise))
	if len(r.Alarms) != 1 || r.Alarms[0].MemberID != 5 {
		t.Fatalf("raised %v", r)
	}
	if _, err := client.Put(ctx, "k", "v"); !errors.Is(err, rpctypes.ErrNoSpace) {
		t.Fatalf("a put: %v", err)
	}
	of := &pb.AlarmRequest{Alarm: pb.AlarmType_CORRUPT}
	if r = must[*pb.AlarmResponse](t)(api.Alarm(ctx, of)); len(r.Alarms) != 0 {
		t.Fatalf("alarms of another kind: %v", r)
	}
	must[*clientv3.AlarmResponse](t)(client.AlarmDisarm(ctx, &clientv3.AlarmMember{}))
	put(t, client, "k", "v")
	raise.Alarm = 77
	if _, err := api.Alarm(ctx, raise); status.Code(err) != codes.InvalidArgument {
		t.Fatalf("an alarm that there is not: %v", err)
	}
}

// TestSnapshot: clients get a whole file, are told how much is to come, and nothing of it stays
// on the member's disk.
func TestSnapshot(t *testing.T) {
	c := newCluster(t, 1, etcd.Limits{})
	client, ctx := c.dial(), testContext(t)
	for i := range 100 {
		put(t, client, string(rune('a'+i%7)), strings.Repeat("v", 1<<(i%13)))
	}
	s := must[pb.Maintenance_SnapshotClient](t)(
		pb.NewMaintenanceClient(client.ActiveConnection()).Snapshot(ctx, &pb.SnapshotRequest{}))
	var all []byte
	var left []uint64
	for {
		r, err := s.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		all, left = append(all, r.Blob...), append(left, r.RemainingBytes+uint64(len(all)+len(r.Blob)))
	}
	for _, whole := range left {
		if whole != uint64(len(all)) {
			t.Fatalf("%d bytes were to come, and %d came", whole, len(all))
		}
	}
	path := filepath.Join(t.TempDir(), "backup.db")
	if err := os.WriteFile(path, all, 0o600); err != nil {
		t.Fatal(err)
	}
	f := must[*backup.File](t)(backup.Open(path, backup.Options{}))
	defer f.Close()
	if keys, err := f.Keys(); keys != 7 || err != nil || f.Revision != 101 {
		t.Fatalf("%d keys at revision %d: %v", keys, f.Revision, err)
	}
	if left := must[[]os.DirEntry](t)(os.ReadDir(c.members[1].dir)); len(left) != 2 {
		t.Fatalf("left behind: %v", left)
	}
}

// TestSnapshotAlone: a member without a majority still gives what it has, unless it was started
// again and cannot know whether more was decided.
func TestSnapshotAlone(t *testing.T) {
	c := newCluster(t, 3, etcd.Limits{})
	client, ctx := c.dial(1), testContext(t)
	put(t, client, "k", "v")
	size := func() (int64, error) {
		s, err := client.Snapshot(ctx)
		if err != nil {
			return 0, err
		}
		return io.Copy(io.Discard, s)
	}
	must[int64](t)(size())
	c.stop(2)
	c.stop(3)
	if n := must[int64](t)(size()); n == 0 {
		t.Fatal("an empty snapshot")
	}
	c.stop(1)
	c.restart(1)
	if n := must[int64](t)(size()); n == 0 {
		t.Fatal("an empty snapshot after a restart")
	}
	c.stop(1)
	// As an earlier release left it.
	if err := os.Remove(filepath.Join(c.members[1].dir, "node", "committed")); err != nil {
		t.Fatal(err)
	}
	c.restart(1)
	if _, err := size(); status.Code(err) != codes.FailedPrecondition {
		t.Fatalf("a member that does not know what was decided: %v", err)
	}
}

func TestHealth(t *testing.T) {
	c := newCluster(t, 3, etcd.Limits{})
	c.leader()
	client, ctx := c.dial(1), testContext(t)
	put(t, client, "k", "v")
	web := httptest.NewServer(c.members[1].server.Health())
	defer web.Close()
	ask := func(path string) (int, string) {
		r, err := http.Get(web.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		b, err := io.ReadAll(r.Body)
		if err != nil {
			t.Fatal(err)
		}
		return r.StatusCode, strings.TrimSpace(string(b))
	}
	expect := func(path string, code int, body string) {
		t.Helper()
		if gotCode, got := ask(path); gotCode != code || !strings.HasPrefix(got, body) {
			t.Errorf("%s: %d %s, want %d %s", path, gotCode, got, code, body)
		}
	}
	expect("/health", 200, `{"health":"true","reason":""}`)
	expect("/livez", 200, "ok")
	expect("/readyz?verbose", 200, "[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n"+
		"[+]non_learner ok\n[+]disk_stall ok\nok")
	expect("/readyz/linearizable_read", 200, "ok")
	expect("/readyz/no_such_check", 404, "")
	expect("/version", 200, `{"etcdserver":"`+etcd.APIVersion+`"`)
	check := func() grpc_health_v1.HealthCheckResponse_ServingStatus {
		r, err := grpc_health_v1.NewHealthClient(client.ActiveConnection()).
			Check(ctx, &grpc_health_v1.HealthCheckRequest{})
		if err != nil {
			t.Fatal(err)
		}
		return r.Status
	}
	if got := check(); got != grpc_health_v1.HealthCheckResponse_SERVING {
		t.Errorf("health %v", got)
	}
	must[*pb.AlarmResponse](t)(pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx,
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 2, Alarm: pb.AlarmType_NOSPACE}))
	expect("/health", 503, `{"health":"false","reason":"ALARM NOSPACE"}`)
	expect("/health?exclude=NOSPACE", 200, `{"health":"true"`)
	must[*clientv3.AlarmResponse](t)(client.AlarmDisarm(ctx, &clientv3.AlarmMember{}))
	must[*pb.AlarmResponse](t)(pb.NewMaintenanceClient(client.ActiveConnection()).Alarm(ctx,
		&pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: 2, Alarm: pb.AlarmType_CORRUPT}))
	expect("/readyz", 503, "[-]data_corruption failed")
	expect("/livez", 200, "ok")
	c.stop(2)
	c.stop(3)
	c.until("the leader to be missed", func() bool {
		st, _ := c.members[1].node.Group(group).Status()
		return st.Leader == 0
	})
	expect("/health?serializable=true", 503, `{"health":"false","reason":"ALARM CORRUPT"}`)
	expect("/health?serializable=true&exclude=CORRUPT", 200, `{"health":"true"`)
	expect("/readyz?exclude=data_corruption", 503, "[+]data_corruption excluded: ok\n[+]serializable_read ok\n"+
		"[-]linearizable_read failed")
	_, body := ask("/health?exclude=CORRUPT")
	var told struct{ Health, Reason string }
	if err := json.Unmarshal([]byte(body), &told); err != nil || told.Health != "false" || told.Reason == "" {
		t.Errorf("without a quorum: %s %v", body, err)
	}
}

func TestNotHere(t *testing.T) {
	c := newCluster(t, 1, etcd.Limits{})
	client, ctx := c.dial(), testContext(t)
	s := must[*clientv3.AuthStatusResponse](t)(client.AuthStatus(ctx))
	if s.Enabled || s.Header.ClusterId != clusterID {
		t.Errorf("auth status %v", s)
	}
	for version, want := range map[string]error{
		"3.6": rpctypes.ErrInvalidDowngradeTargetVersion, "three": rpctypes.ErrWrongDowngradeVersionFormat,
	} {
		if _, err := client.Downgrade(ctx, clientv3.DowngradeEnable, version); !errors.Is(err, want) {
			t.Errorf("downgrade to %s: %v", version, err)
		}
	}
	if _, err := client.Authenticate(ctx, "u", "p"); !errors.Is(err, rpctypes.ErrAuthNotEnabled) {
		t.Errorf("authenticate: %v", err)
	}
}
