package recorddb_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"althing/internal/freeport"
	"althing/process"
	"althing/protocol/dynamo"
	"althing/protocol/raft"
	"althing/server/kv"
	"althing/server/node"
	"althing/server/node/recorddb"
)

// cluster is nodes in one process, over real logs, databases and connections.
type cluster struct {
	t     testing.TB
	dirs  []string
	addrs []string
	nodes []*node.Node
	apps  []*kv.Store
	group process.Group
	wrap  func(*recorddb.DB) node.Records // nil: nodes use the database itself
}

func newCluster(t testing.TB, n int) *cluster { return newWrapped(t, n, nil) }

func newWrapped(t testing.TB, n int, wrap func(*recorddb.DB) node.Records) *cluster {
	c := &cluster{t: t, wrap: wrap, nodes: make([]*node.Node, n), apps: make([]*kv.Store, n)}
	for i := range n {
		c.dirs, c.addrs = append(c.dirs, t.TempDir()), append(c.addrs, freeport.Addr(t))
		c.group.Voters = append(c.group.Voters, process.ID(i+1))
	}
	for i := range n {
		c.start(i, c.group)
	}
	t.Cleanup(func() {
		for i := range n {
			if c.nodes[i] != nil {
				c.stop(i)
			}
		}
	})
	return c
}

func (c *cluster) start(i int, founder process.Group) {
	c.t.Helper()
	dir, log := c.dirs[i], slog.New(slog.DiscardHandler)
	app, err := kv.Open(kv.Options{Dir: filepath.Join(dir, "kv"), Group: c.group, Cluster: 7, Log: log})
	if err != nil {
		c.t.Fatal(err)
	}
	db, err := recorddb.Open(recorddb.Options{Dir: filepath.Join(dir, "data"), MemTableBytes: 4 << 20})
	if err != nil {
		c.t.Fatal(err)
	}
	l, err := net.Listen("tcp", c.addrs[i])
	if err != nil {
		c.t.Fatal(err)
	}
	c.apps[i] = app
	used := node.Records(db)
	if c.wrap != nil {
		used = c.wrap(db)
	}
	c.nodes[i], err = node.Open(node.Options{
		Self: process.ID(i + 1), Cluster: 7, Dir: dir, Protocol: raft.Protocol, Listener: l, Log: log, WireVersion: 1,
		Groups: map[uint32]process.Machine{1: app},
		Leaderless: map[uint32]node.LeaderlessOptions{
			2: {Protocol: dynamo.Protocol, Group: founder, Records: used, CacheBytes: 64 << 10}},
	})
	if err != nil {
		c.t.Fatal(err)
	}
	for j, addr := range c.addrs {
		if j != i {
			c.nodes[i].SetPeer(process.ID(j+1), addr)
		}
	}
}

func (c *cluster) stop(i int) {
	c.t.Helper()
	if err := errors.Join(c.nodes[i].Close(), c.apps[i].Close()); err != nil {
		c.t.Errorf("close node %d: %v", i+1, err)
	}
	c.nodes[i] = nil
}

func (c *cluster) do(i int, cmd string) string {
	c.t.Helper()
	data, err := c.nodes[i].Leaderless(2).Do(context.Background(), process.Command, []byte(cmd))
	for end := time.Now().Add(time.Minute); transient(err) && time.Now().Before(end); {
		data, err = c.nodes[i].Leaderless(2).Do(context.Background(), process.Command, []byte(cmd))
	}
	if err != nil {
		c.t.Errorf("node %d: %.40s: %v", i+1, cmd, err)
	}
	_, values, _ := strings.Cut(string(data), " ")
	return strings.Join(slices.Compact(strings.Fields(values)), " ") // A repeated write may be its own sibling.
}

// transient reports whether too few nodes answered: they have just started, or the machine is busy.
func transient(err error) bool {
	refused, ok := errors.AsType[*node.RefusedError](err)
	return ok && refused.Why == process.TooFew || errors.Is(err, node.ErrLost)
}

// TestDynamo has five nodes do requests for each other, with more data than they keep in memory, and stops and starts
// them meanwhile.
//
// On a busy machine, running nodes may suspect each other, and a sloppy quorum then guarantees nothing about what a
// read sees. So each request waits for all nodes that run: for all owners while none is stopped.
func TestDynamo(t *testing.T) {
	c := newCluster(t, 5)
	value := strings.Repeat("x", 4000)
	write := func(quorum string, from, to int) {
		var work sync.WaitGroup
		for w := range 8 {
			work.Go(func() {
				for k := from + w; k < to; k += 8 {
					i := k % 5
					for c.nodes[i] == nil {
						i = (i + 1) % 5
					}
					c.do(i, fmt.Sprintf("put,%s k%d %d%s", quorum, k, k, value))
				}
			})
		}
		work.Wait()
	}
	read := func(quorum string, to int) {
		t.Helper()
		for k := range to {
			i := (k + 1) % 5
			for c.nodes[i] == nil {
				i = (i + 1) % 5
			}
			got := c.do(i, fmt.Sprintf("get,%s k%d", quorum, k))
			if want := fmt.Sprintf("\"%d%s\"", k, value); got != want {
				t.Fatalf("k%d is %.20q, want %.20q", k, got, want)
			}
		}
	}
	write("pw=all", 0, 200)
	read("pr=all", 200)
	c.stop(0)
	c.stop(3)
	write("w=all,pw=1", 200, 400)
	read("r=all,pr=1", 400)
	c.start(0, process.Group{})
	c.start(3, process.Group{})
	read("pr=all", 400)
	for i := range 5 {
		c.stop(i)
	}
	for i := range 5 {
		c.start(i, process.Group{})
	}
	read("pr=all", 400)
}

// BenchmarkPut has many clients write small values at three nodes in one process.
func BenchmarkPut(b *testing.B) {
	c := newCluster(b, 3)
	for i := range 3 {
		c.do(i, "put begin x")
	}
	value := strings.Repeat("x", 100)
	var next atomic.Int64
	b.SetParallelism(256)
	b.ReportAllocs()
	b.ResetTimer()
	b.RunParallel(func(p *testing.PB) {
		for p.Next() {
			n := next.Add(1)
			cmd := dynamo.Command{Verb: "put", Key: fmt.Sprint("key:", n%100_000), Value: []byte(value)}
			text, _ := cmd.AppendBinary(nil)
			if _, err := c.nodes[n%3].Leaderless(2).Do(context.Background(), process.Command, text); err != nil {
				b.Error(err)
			}
		}
	})
}

// Keys that are read together have the same values as one by one, with gaps of any size on either side.
func TestReadRun(t *testing.T) {
	db, err := recorddb.Open(recorddb.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	name, want := func(n int) string { return fmt.Sprintf("%03d", n) }, map[string]string{}
	for n := 9; n < 200; n += 3 {
		want[name(n)] = fmt.Sprint("v", n)
		r := process.Record{Key: name(n), Value: []byte(want[name(n)])}
		if err = db.Apply([]node.Change{{Records: []process.Record{r}}}); err == nil && n == 99 {
			err = db.Settle(t.Context())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for step := 1; step < 12; step++ {
		var keys []string
		for n := range 40 {
			keys = append(keys, name(n*step))
		}
		found, err := db.ReadRun(keys)
		if err != nil {
			t.Fatal(err)
		}
		for i, key := range keys {
			alone, err := db.Read(key)
			if err != nil || found[i].Key != key || string(found[i].Value) != want[key] || string(alone) != want[key] {
				t.Fatalf("%s: together %q, alone %q, want %q: %v", key, found[i], alone, want[key], err)
			}
		}
	}
}
