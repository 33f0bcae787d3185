package e2e

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const doomedValue, lastValue = "the value whose record is damaged", "the value of the last write"

// writeDoomed writes three keys, and then enough others that only the WAL's own record has doomedValue.
func writeDoomed(t *testing.T, cl *clientv3.Client) {
	t.Helper()
	for _, kv := range [][2]string{
		{"before", "v"}, {"doomed", doomedValue}, {"after", "v"}, {"x", ""}, {"y", lastValue},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		_, err := cl.Put(ctx, kv[0], kv[1])
		if cancel(); err != nil {
			t.Fatal(err)
		}
	}
}

// lacksInWAL returns "" if the WAL of a member contains value, and otherwise says so.
func (c *cluster) lacksInWAL(i int, value string) string {
	names, _ := filepath.Glob(filepath.Join(c.dir(i), "wal", "*.log"))
	for _, name := range names {
		if b, _ := os.ReadFile(name); bytes.Contains(b, []byte(value)) {
			return ""
		}
	}
	return "the WAL lacks " + value
}

// flipDoomed kills a member, and flips a bit in every copy of doomedValue in its WAL.
func (c *cluster) flipDoomed(i int) {
	c.t.Helper()
	c.members[i].kill()
	names, _ := filepath.Glob(filepath.Join(c.dir(i), "wal", "*.log"))
	flipped := false
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err == nil && bytes.Contains(b, []byte(doomedValue)) {
			flipped = true
			err = os.WriteFile(name, bytes.ReplaceAll(b, []byte(doomedValue), []byte("T"+doomedValue[1:])), 0o600)
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
	if !flipped {
		c.t.Fatalf("the WAL of member %d does not have the value", i)
	}
}

// override restarts a member with the flag that it has logged.
func (c *cluster) override(i int) {
	c.t.Helper()
	c.members[i].kill()
	flag := regexp.MustCompile(`--discard-damaged-log=\w+`).FindString(c.members[i].out.text())
	c.members[i] = start(c.t, append(c.args[i], flag)...)
	c.members[i].await("acknowledged writes may be lost")
}

// requireKeys reads the keys linearizably, through a new client.
func (c *cluster) requireKeys(want map[string]int64) {
	c.t.Helper()
	cl := c.client()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	for key, count := range want {
		r, err := cl.Get(ctx, key)
		for err != nil && ctx.Err() == nil {
			r, err = cl.Get(ctx, key)
		}
		if err != nil || r.Count != count {
			c.t.Fatalf("get %s: %v, %v; want %d keys", key, r, err, count)
		}
	}
}

// A single member stops at an entry that it has synced, and continues without it only when it is told to.
func TestLostEntryOfSingleMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	writeDoomed(t, c.client())
	c.flipDoomed(0)
	for _, flags := range [][]string{nil, {"--discard-damaged-log=1"}} {
		c.members[0] = start(t, append(c.args[0], flags...)...)
		<-c.members[0].done
		c.members[0].await("althing restore")
	}
	c.override(0)
	c.requireKeys(map[string]int64{"before": 1, "doomed": 0, "after": 0})
}

// Members 0 and 1 acknowledge a write while 2 is down.
func TestLostEntryOfMajority(t *testing.T) {
	t.Parallel()
	setUp := func(t *testing.T) *cluster {
		t.Parallel()
		c := newCluster(t, 3)
		c.requireKeys(map[string]int64{"before": 0})
		c.members[2].kill()
		c.requireKeys(map[string]int64{"before": 0})
		writeDoomed(t, c.client())
		c.members[0].kill()
		c.flipDoomed(1)
		c.start(1)
		c.start(2)
		c.members[1].await("a repair waits for another member")
		return c
	}
	t.Run("the last copy returns", func(t *testing.T) {
		c := setUp(t)
		c.start(0)
		c.members[1].await("fetched from the other members")
		c.members[0].kill()
		c.requireKeys(map[string]int64{"doomed": 1, "after": 1})
	})
	t.Run("the last copy returns after the override", func(t *testing.T) {
		c := setUp(t)
		c.override(1)
		c.requireKeys(map[string]int64{"before": 1, "doomed": 0})
		c.start(0)
		c.members[0].await("has writes that they gave up: keep a copy of it, and replace the member")
		<-c.members[0].done
	})
	t.Run("the last copy is damaged too", func(t *testing.T) {
		c := setUp(t)
		c.flipDoomed(0)
		c.start(0)
		c.members[1].await("no member has a copy: restore the latest backup")
		c.override(1)
		c.requireKeys(map[string]int64{"before": 1, "doomed": 0})
	})
}

// A forced new cluster would end its log at the first gap, and so needs the same override. Until then, the member can
// return to its cluster.
func TestForceNewClusterWithLostEntry(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--protocol=raft", "--ranges=1"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3, mode)
			if mode == "--ranges=1" { // A later split would flush the store, which then has no need of the entry.
				c.ranges("--wait")
			}
			forceNewClusterWithLostEntry(t, c)
		})
	}
}

func forceNewClusterWithLostEntry(t *testing.T, c *cluster) {
	first := c.clientAt(0, "", "")
	// A replica that starts late gets the first writes in a snapshot, or in one batch with the damaged record.
	const firstValue = "the value of the first write"
	eventually(t, func(ctx context.Context) string {
		if _, err := first.Put(ctx, "before", firstValue); err != nil {
			return err.Error()
		}
		return c.lacksInWAL(0, firstValue)
	})
	writeDoomed(t, c.client())
	eventually(t, func(ctx context.Context) string {
		if r, err := first.Get(ctx, "", clientv3.WithPrefix()); err != nil || r.Count != 5 {
			return "member 0 lacks the last writes"
		}
		return c.lacksInWAL(0, lastValue) // In a sharded cluster, the range's leader has answered the read.
	})
	c.members[1].kill()
	c.members[2].kill()
	c.flipDoomed(0)
	c.args[0] = append(c.args[0], "--force-new-cluster")
	c.start(0)
	c.members[0].await("Nothing was changed")
	<-c.members[0].done
	b, err := os.ReadFile(filepath.Join(c.dir(0), "member.json"))
	if err != nil || bytes.Contains(b, []byte("former")) {
		t.Fatalf("the member has left its cluster: %s, %v", b, err)
	}
	c.override(0)
	c.requireKeys(map[string]int64{"before": 1, "doomed": 0, "after": 0})
}
