package etcd_test

import (
	"errors"
	"path/filepath"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/process"
	"althing/server/etcd"
	"althing/server/kv"
)

// TestDifferentData: a member whose store has another value than the others is found at its start, and by the
// leader, which raises the alarm CORRUPT for it.
func TestDifferentData(t *testing.T) {
	t.Run("final commits", func(t *testing.T) { testDifferentData(t, false) })
	t.Run("rollbacks", func(t *testing.T) { testDifferentData(t, true) })
}

func testDifferentData(t *testing.T, rollsBack bool) {
	c := newCluster(t, 3, etcd.Limits{}, func(c *cluster) { c.compare, c.rollsBack = 20*time.Millisecond, rollsBack })
	f := c.follower()
	agree := func() {
		t.Helper()
		for id, m := range c.members {
			if err := m.server.AgreesAtStart(t.Context()); err != nil {
				t.Errorf("member %d: %v", id, err)
			}
		}
	}
	client, ctx := c.dial(), testContext(t)
	put(t, client, "a", "1")
	agree()
	gone := must[*clientv3.DeleteResponse](t)(client.Delete(ctx, "a"))
	must[*clientv3.CompactResponse](t)(client.Compact(ctx, gone.Header.Revision, clientv3.WithCompactPhysical()))
	agree() // without a key
	odd := c.members[f]
	unnamed := func(m kv.Member) bool { return m.Name == "" } // until it has published its name
	c.until("all entries at the follower", func() bool {
		return !slices.ContainsFunc(odd.store.Members(), unnamed) &&
			odd.store.State().Index == c.members[c.leader()].store.State().Index
	})
	if _, err := odd.store.Sync(); err != nil {
		t.Fatal(err)
	}
	c.stop(f)
	put(t, c.dial(without(c, f)...), "k", "right")
	store := must[*kv.Store](t)(kv.Open(kv.Options{Dir: filepath.Join(odd.dir, "kv")}))
	at := store.State()
	wrong := process.Request{Cmd: kv.Encode(&kv.Put{Key: []byte("k"), Value: []byte("wrong")})}
	store.Apply([]process.Entry{{Index: at.Index + 1, Epoch: at.Epoch, Req: wrong}}, func(int, any) {})
	_, err := store.Sync()
	if err := errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
	if len(c.members[c.leader()].store.Alarms()) > 0 {
		t.Error("there is an alarm although all hold the same")
	}
	c.restart(f)
	if err := odd.server.AgreesAtStart(t.Context()); !errors.Is(err, etcd.ErrDiffers) {
		t.Errorf("the member that differs: %v", err)
	}
	if err := c.members[c.leader()].server.AgreesAtStart(t.Context()); err != nil {
		t.Errorf("one that agrees with another: %v", err)
	}
	c.until("the alarm", func() bool {
		alarms := c.members[c.leader()].store.Alarms()
		return len(alarms) == 1 && alarms[0] == kv.Alarm{Member: memberID(f), Kind: kv.Corrupt}
	})
}
