package member

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd/concurrency/queuepb"
)

// TestLockEndsWithItsMember: whoever waits for a lock at a member that is stopped is told, and leaves the
// queue, so that nobody waits for a client that is gone.
func TestLockEndsWithItsMember(t *testing.T) {
	a := newSeat(t, "a")
	found := func(c *Config) { c.Founders = map[string][]string{"a": a.peerURLs()} }
	m, err := a.start(t, found)
	must(t, err)
	client := a.dial(t, nil)
	waiting := func(n int64) {
		t.Helper()
		eventually(t, "the queue is so long", func(ctx context.Context) error {
			r, err := client.Get(ctx, "l/", clientv3.WithPrefix())
			if err == nil && r.Count != n {
				err = errors.New("it is not")
			}
			return err
		})
	}
	r, err := http.Post("http://"+a.client+"/v3/lock/lock", "application/json", strings.NewReader(`{"name":"bA=="}`))
	must(t, err)
	defer r.Body.Close()
	if b, err := io.ReadAll(r.Body); err != nil || r.StatusCode != 200 || !strings.Contains(string(b), `"key":"`) {
		t.Fatalf("lock as JSON: %s %s %v", r.Status, b, err)
	}
	waits := make(chan error, 1)
	go func() {
		api := queuepb.NewLockClient(client.ActiveConnection())
		_, err := api.Lock(t.Context(), &queuepb.LockRequest{Name: []byte("l")})
		waits <- err
	}()
	waiting(2)
	must(t, m.Close())
	if err := <-waits; err == nil {
		t.Error("locked twice")
	}
	_, err = a.start(t, found)
	must(t, err)
	waiting(1)
}
