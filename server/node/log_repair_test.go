package node_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/vr"
	"althing/server/node"
	"althing/server/node/wal"
)

func withRepair(o *node.Options) { o.WireVersion = 7 }

// fill commits twenty commands, each in a batch of its own.
func (c *cluster) fill() string {
	for i := range 20 {
		c.do(1, fmt.Sprintf("<command %02d>", i))
	}
	return c.same()
}

func (c *cluster) segments(id process.ID) []string {
	names, err := filepath.Glob(filepath.Join(c.dirs[id], "wal", "*.log"))
	if err != nil || len(names) == 0 {
		c.t.Fatalf("segments: %v, %v", names, err)
	}
	return names
}

// flip damages the first record with a command in a member's WAL, and returns the path of its segment.
func (c *cluster) flip(id process.ID, command int) string {
	c.t.Helper()
	path := c.segments(id)[0]
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	defer f.Close()
	b, err := os.ReadFile(path)
	if err == nil {
		_, err = f.WriteAt([]byte("="), int64(bytes.Index(b, fmt.Appendf(nil, "<command %02d>", command))))
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return path
}

func (c *cluster) closeAll() {
	for _, id := range c.founder.Voters {
		c.close(id)
	}
}

func (c *cluster) openAll() {
	for _, id := range c.founder.Voters {
		c.open(id, c.founder)
	}
}

func awaitRemoval(path string) {
	for _, err := os.Stat(path); err == nil; _, err = os.Stat(path) {
		runtime.Gosched()
	}
}

func TestEveryLogDamaged(t *testing.T) {
	c := newCluster(t, 3, withRepair)
	want := c.fill()
	c.closeAll()
	var damaged []string
	for _, id := range c.founder.Voters {
		damaged = append(damaged, c.flip(id, 5*int(id)))
	}
	for range 2 {
		c.openAll()
		if got := c.same(); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
		for _, path := range damaged {
			awaitRemoval(path)
		}
		c.closeAll()
	}
}

// Without its segments and a clean shutdown, a member does not know where its log ended.
func TestSegmentsLostInPowerCut(t *testing.T) {
	c := newCluster(t, 3, withRepair)
	c.fill()
	synced := filepath.Join(c.dirs[3], "wal", "identifiers")
	beforeClose, err := os.ReadFile(synced)
	want := c.fill()
	before, _ := c.group(3).Status()
	c.close(3)
	err = errors.Join(err, os.WriteFile(synced, beforeClose, 0o600), os.Remove(synced+".live"))
	for _, path := range c.segments(3) {
		err = errors.Join(err, os.Remove(path))
	}
	if err != nil {
		t.Fatal(err)
	}
	c.open(3, c.founder)
	if !c.group(3).Abstains() {
		t.Error("it counts as a voter, and so as a successor of a slow leader")
	}
	if end := c.nodes[3].LogStats().Durable; end < 1<<32 {
		t.Errorf("the log ends at %d, which its peers may take for an older copy", end)
	}
	c.close(3) // The repair must survive a restart.
	c.open(3, c.founder)
	if got := c.same(); got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	// It may have all entries before the last peer has told it about its term and vote.
	for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		r, err := c.group(3).Repair(t.Context(), false)
		if err == nil && !c.group(3).Abstains() {
			break
		}
		if err != nil || time.Now().After(end) {
			t.Fatalf("it abstains after its repair: %+v, %v", r, err)
		}
	}
	if after, _ := c.group(3).Status(); after.Epoch < before.Epoch {
		t.Errorf("the term went from %d to %d", before.Epoch, after.Epoch)
	}
}

func TestHoleStopsOtherProtocols(t *testing.T) {
	c := newCluster(t, 1, func(o *node.Options) { o.Protocol = vr.Protocol })
	c.fill()
	c.close(1)
	c.flip(1, 5)
	l, err := net.Listen("tcp", c.addrs[1])
	if err != nil {
		t.Fatal(err)
	}
	_, err = node.Open(node.Options{Self: 1, Cluster: 77, Dir: c.dirs[1], Protocol: vr.Protocol, Listener: l,
		Groups: map[uint32]process.Machine{1: c.apps[1]}, Started: true})
	if corrupt := new(wal.CorruptError); !errors.As(err, &corrupt) {
		t.Fatalf("want a corruption error, got %v", err)
	}
}

// A scrub needs neither peers nor a protocol that can repair.
func TestScrubLog(t *testing.T) {
	repaired := make(chan string, 2)
	c := newCluster(t, 1, func(o *node.Options) {
		o.Protocol, o.Hooks.LogRepaired = vr.Protocol, func(detail string) { repaired <- detail }
	})
	want := c.fill()
	path := c.flip(1, 5)
	if err := c.nodes[1].ScrubLog(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	t.Log(<-repaired)
	if _, err := os.Stat(path); err == nil {
		t.Error("the damaged segment is still there")
	}
	c.close(1)
	c.open(1, c.founder)
	if got := c.same(); got != want || len(repaired) > 0 {
		t.Fatalf("got %q, want %q; %d further repairs", got, want, len(repaired))
	}
}

// After a discard, the recorded commit index belongs to entries that no longer exist. It must not commit new ones.
func TestDiscardForgetsTheCommitIndex(t *testing.T) {
	c := newCluster(t, 3, withRepair)
	c.fill()
	c.closeAll()
	for _, id := range c.founder.Voters {
		c.flip(id, 5)
	}
	c.openAll()
	for done := false; !done; time.Sleep(10 * time.Millisecond) {
		done = true
		for _, id := range c.founder.Voters {
			r, err := c.group(id).Repair(t.Context(), true)
			if err != nil {
				t.Fatal(err)
			}
			done = done && r.Damage == nil
		}
	}
	c.do(1, "<after>")
	c.same()
	leader := c.leader()
	for _, id := range c.founder.Voters {
		if id != leader {
			c.close(id)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if _, err := c.group(leader).Do(ctx, process.Command, []byte("<uncommitted>")); err == nil {
		t.Fatal("a write was acknowledged without a quorum")
	}
	c.close(leader)
	c.open(leader, c.founder)
	for range 2 { // The second call follows a complete turn of the loop, which publishes the status.
		if _, err := c.group(leader).Repair(t.Context(), false); err != nil {
			t.Fatal(err)
		}
	}
	if s, _ := c.group(leader).Status(); s.Commit >= s.Last {
		t.Errorf("it has committed an entry without a quorum: %+v", s)
	}
}
