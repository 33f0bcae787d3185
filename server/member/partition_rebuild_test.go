package member

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"althing/protocol/dynamo"
	"althing/server/kv"
	"althing/server/member/deploy"
	"althing/server/mode"
)

// A rebuildCluster is three Dynamo members with keys. The first one gets damaged.
type rebuildCluster struct {
	t       *testing.T
	seats   []*seat
	members []*Member
	repairs chan string // the details of the first member's rebuilds
}

const rebuildKeys = 200

func rebuildValue(i int) string {
	return fmt.Sprintf("%x", strings.Repeat(fmt.Sprint(i*7919, "."), 20))
}

func newRebuildCluster(t *testing.T, buckets ...string) *rebuildCluster {
	c := &rebuildCluster{t: t, seats: []*seat{newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")},
		repairs: make(chan string, 16)}
	c.members = foundDynamo(t, c.seats)
	c.seats[0].awaitRiak(t, "PUT", "/buckets/single/props", `{"props":{"n_val":1}}`, "204")
	for _, bucket := range buckets {
		for i := range rebuildKeys {
			path := fmt.Sprint("/buckets/", bucket, "/keys/", i, "?w=all")
			c.seats[0].awaitRiak(t, "PUT", path, rebuildValue(i), "204")
		}
	}
	// A repair begins with a checkpoint. Before the first one, the WAL restores all records by itself.
	if detail := c.damage(os.RemoveAll, nil); !strings.Contains(detail, "own files") {
		t.Fatalf("the WAL had all records, but: %s", detail)
	}
	return c
}

// damage stops the first member, changes its data directory, and starts it. It returns the report of the repair.
func (c *rebuildCluster) damage(do func(data string) error, change func(*Config)) string {
	c.t.Helper()
	must(c.t, c.members[0].Close())
	must(c.t, do(filepath.Join(c.seats[0].dir, deploy.DataDir)))
	c.restart(change)
	return c.awaitRepair()
}

func (c *rebuildCluster) restart(change func(*Config)) {
	c.t.Helper()
	var err error
	c.members[0], err = c.seats[0].start(c.t, func(config *Config) {
		config.Protocol = dynamo.Protocol
		config.Mode = func(h *deploy.Host) deploy.Mode {
			report := h.Repaired
			h.Repaired = func(part, detail string) {
				if report(part, detail); part == "partition" {
					c.repairs <- detail
				}
			}
			return mode.Settings{}.New(h)
		}
		if change != nil {
			change(config)
		}
	})
	must(c.t, err)
}

func (c *rebuildCluster) awaitRepair() (detail string) {
	c.t.Helper()
	eventually(c.t, "repair", func(ctx context.Context) error {
		select {
		case detail = <-c.repairs:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("unfinished: %q", c.members[0].current().host.Repairs.Unfinished())
		}
	})
	c.awaitCheckpoint()
	return detail
}

func (c *rebuildCluster) awaitCheckpoint() {
	c.t.Helper()
	eventually(c.t, "release the WAL", func(context.Context) error {
		if c.members[0].current().host.Node.Leaderless(2).Checkpointing() {
			return errors.New("a checkpoint is pending")
		}
		return nil
	})
}

// requireKeys expects each key of the bucket "cart" at all three members.
func (c *rebuildCluster) requireKeys() {
	c.t.Helper()
	for i := range rebuildKeys {
		path := fmt.Sprint("/buckets/cart/keys/", i)
		if got := c.seats[0].riak(c.t, "GET", path+"?who=true", ""); strings.Count(got, "{") != len(c.seats) {
			c.t.Fatalf("the replicas of key %d: %s", i, got)
		}
		if got := c.seats[0].riak(c.t, "GET", path, ""); got != "200 "+rebuildValue(i) {
			c.t.Fatalf("key %d: %s", i, got)
		}
	}
}

// changeFile returns a damage that changes the largest file of the current state that matches a pattern.
func changeFile(pattern string, change func([]byte) []byte) func(string) error {
	return func(data string) error {
		names, _ := filepath.Glob(filepath.Join(data, "state-0*", pattern))
		name, content := "", []byte(nil)
		for _, n := range names {
			if b, _ := os.ReadFile(n); len(b) > len(content) {
				name, content = n, b
			}
		}
		if name == "" {
			return fmt.Errorf("%s has no %s", data, pattern)
		}
		if content = change(content); content == nil {
			return os.Remove(name)
		}
		return os.WriteFile(name, content, 0o600)
	}
}

func flipEarlyBit(b []byte) []byte { b[len(b)/4] ^= 1; return b }

func TestPartitionRebuild(t *testing.T) {
	c := newRebuildCluster(t, "cart")
	for _, x := range []struct {
		name   string
		damage func(data string) error
	}{
		{"a flipped bit", changeFile("*.sst", flipEarlyBit)},
		{"a deleted table", changeFile("*.sst", func([]byte) []byte { return nil })},
		{"a truncated manifest", changeFile("MANIFEST-*", func(b []byte) []byte { return b[:len(b)/2] })},
		{"a deleted directory", os.RemoveAll},
	} {
		if detail := c.damage(x.damage, nil); !strings.Contains(detail, "were rebuilt") {
			t.Errorf("%s: %s", x.name, detail)
		}
		c.requireKeys()
		garble := changeFile("OPTIONS-*", func([]byte) []byte { return []byte("damaged") })
		if detail := c.damage(garble, nil); !strings.Contains(detail, "own files") {
			t.Errorf("only the options were damaged, but: %s", detail)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(c.seats[0].dir, "data.*")); left != nil {
		t.Errorf("the repairs have left %v", left)
	}
}

// A running member finds damage that no read has met, and restarts within its process.
func TestPartitionRebuildWhileRunning(t *testing.T) {
	c := newRebuildCluster(t, "cart")
	must(t, c.members[0].Close())
	c.restart(func(config *Config) { config.CheckDiskEvery = 200 * time.Millisecond })
	data := filepath.Join(c.seats[0].dir, deploy.DataDir)
	for _, damage := range []func(string) error{changeFile("*.sst", flipEarlyBit), func(data string) error {
		return os.Rename(data, filepath.Join(t.TempDir(), "moved"))
	}} {
		must(t, damage(data))
		if detail := c.awaitRepair(); !strings.Contains(detail, "were rebuilt") {
			t.Errorf("the repair: %s", detail)
		}
		c.requireKeys()
	}
}

// With n_val=1 the member keeps what it can read, and reports that the rest is lost.
func TestPartitionRebuildReportsLoss(t *testing.T) {
	c := newRebuildCluster(t, "cart", "single")
	c.damage(changeFile("*.sst", flipEarlyBit), nil)
	c.requireKeys()
	lost := 0
	for i := range rebuildKeys {
		if c.seats[1].riak(t, "GET", fmt.Sprint("/buckets/single/keys/", i), "") != "200 "+rebuildValue(i) {
			lost++
		}
	}
	if lost == 0 || lost > rebuildKeys/6 { // The member has about a third of them.
		t.Errorf("one bad block has cost %d of %d keys", lost, rebuildKeys)
	}
	for _, name := range []string{"report.txt", "data"} {
		_, err := os.Stat(filepath.Join(c.seats[0].dir, "data.lost", name))
		must(t, err)
	}
	if !strings.Contains(c.seats[0].get(t, "/metrics"), "\nalthing_objects_writes_lost 1") {
		t.Error("the loss is not in the metrics")
	}
}

// A single member has nothing to rebuild from, so it leaves its files alone.
func TestSingleMemberDoesNotRebuild(t *testing.T) {
	s := newSeat(t, "a")
	m := foundDynamo(t, []*seat{s})[0]
	s.awaitRiak(t, "PUT", "/buckets/cart/keys/ann", "milk", "204")
	must(t, m.Close())
	must(t, os.RemoveAll(filepath.Join(s.dir, deploy.DataDir)))
	_, err := s.start(t, func(c *Config) { c.Protocol = dynamo.Protocol })
	if !errors.Is(err, kv.ErrDamaged) || !strings.Contains(err.Error(), "there is no other member") {
		t.Errorf("the start: %v", err)
	}
}

// The member loses a synced batch of its WAL, which its database does not have yet.
func TestPartitionRebuildAfterLogDamage(t *testing.T) {
	c := newRebuildCluster(t, "cart")
	const value = "only in the log"
	for _, key := range []string{"late", "later", "latest"} { // The last batch has a copy.
		c.seats[0].awaitRiak(t, "PUT", "/buckets/cart/keys/"+key+"?w=all", key+value, "204")
	}
	detail := c.damage(func(data string) error {
		names, _ := filepath.Glob(filepath.Join(filepath.Dir(data), logDir, "*"))
		for _, name := range names {
			b, _ := os.ReadFile(name)
			if i := bytes.Index(b, []byte("late"+value)); i >= 0 {
				b[i] ^= 1
				return os.WriteFile(name, b, 0o600)
			}
		}
		return errors.New("the WAL does not have the value")
	}, nil)
	if !strings.Contains(detail, "all partitions were compared") {
		t.Errorf("the repair: %s", detail)
	}
	c.requireKeys()
	if got := c.seats[0].riak(t, "GET", "/buckets/cart/keys/late?who=true", ""); strings.Count(got, "{") != 3 {
		t.Errorf("the replicas of the lost write: %s", got)
	}
}

// The database that replaces a damaged one takes writes, so a second fault must not discard it.
func TestSecondDamageDuringRebuild(t *testing.T) {
	c := newRebuildCluster(t, "cart")
	data := filepath.Join(c.seats[0].dir, deploy.DataDir)
	garble := changeFile("OPTIONS-*", func([]byte) []byte { return []byte("damaged") })
	restartAfter := func(damage func(string) error) {
		must(t, c.members[0].Close())
		must(t, damage(data))
		c.restart(nil)
		c.awaitCheckpoint()
	}
	must(t, c.members[2].Close()) // The rebuild waits for it.
	restartAfter(changeFile("*.sst", flipEarlyBit))
	var own []int // The keys whose only owner is running.
	for i := range rebuildKeys {
		path := fmt.Sprint("/buckets/single/keys/", i)
		if strings.HasPrefix(c.seats[0].riak(t, "PUT", path+"?pw=1", rebuildValue(i)), "204") {
			own = append(own, i)
		}
	}
	if len(own) < rebuildKeys/3 {
		t.Fatalf("only %d writes were acknowledged", len(own))
	}
	restartAfter(garble) // Its checkpoint removes the writes from the WAL.
	restartAfter(garble)
	for _, i := range own {
		c.seats[0].awaitRiak(t, "GET", fmt.Sprint("/buckets/single/keys/", i), "", "200 "+rebuildValue(i))
	}
}
