package member

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/protocol/vr"
)

// TestForceNewCluster: the last member that is left goes on with its data, the
// others are told that they were removed, and new ones join.
func TestForceNewCluster(t *testing.T) {
	seats, founders := make(map[string]*seat), make(map[string][]string)
	for _, n := range []string{"a", "b", "c"} {
		seats[n] = newSeat(t, n)
		founders[n] = seats[n].peerURLs()
	}
	members := make(map[string]*Member)
	for n, s := range seats {
		m, err := s.start(t, func(c *Config) { c.Founders = founders })
		must(t, err)
		members[n] = m
	}
	a, force := seats["a"], func(c *Config) { c.ForceNewCluster = true }
	client := a.dial(t, nil)
	var last *clientv3.PutResponse
	for i := range 100 {
		eventually(t, "put", func(ctx context.Context) (err error) {
			last, err = client.Put(ctx, fmt.Sprint(i), "v")
			return err
		})
	}
	for _, m := range members {
		must(t, m.Close())
	}
	if _, err := a.start(t, func(c *Config) { force(c); c.Protocol = vr.Protocol }); err == nil {
		t.Error("it went on with another protocol")
	}
	if _, err := newSeat(t, "d").start(t, force); !errors.Is(err, errNoData) {
		t.Errorf("without data: %v", err)
	}
	m, err := a.start(t, force)
	must(t, err)
	eventually(t, "read all", func(ctx context.Context) error {
		r, err := client.Get(ctx, "", clientv3.WithPrefix())
		if err == nil && (r.Count != 100 || r.Header.Revision < last.Header.Revision) {
			t.Fatalf("%d keys at revision %d, of 100 at %d", r.Count, r.Header.Revision, last.Header.Revision)
		}
		return err
	})
	eventually(t, "list the members", func(ctx context.Context) error {
		l, err := client.MemberList(ctx)
		if err == nil && (len(l.Members) != 1 || l.Members[0].ID != m.ID()) {
			t.Fatalf("there are %v", l.Members)
		}
		return err
	})
	for _, n := range []string{"b", "c"} { // together they had a majority
		old, err := seats[n].start(t, nil)
		must(t, err)
		<-old.Failed()
		if !errors.Is(old.Err(), ErrRemoved) || !strings.Contains(old.Err().Error(), "--force-new-cluster") {
			t.Errorf("%s ended with %v", n, old.Err())
		}
		must(t, old.Close())
	}
	b := newSeat(t, "b")
	_, err = client.MemberAdd(t.Context(), b.peerURLs())
	must(t, err)
	_, err = b.start(t, func(c *Config) { c.Others = a.peerURLs() })
	must(t, err)
	voters(t, m, 2)
	must(t, m.Close())
	m, err = a.start(t, force) // the flag was left where it was
	must(t, err)
	puts(t, b.dial(t, nil), "with both")
	voters(t, m, 2)
}
