package recorddb_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv/engine"
	"althing/server/node"
	"althing/server/node/recorddb"
)

// Changes of a large record wait for admission, also if they were forwarded, and the database skips most of its
// versions. The record exceeds the cache, so it is also read back. No change may be lost, or wait for ever.
func TestConcurrentChangesOfALargeRecord(t *testing.T) {
	const nodes, clients, rounds = 4, 12, 4
	c := newCluster(t, nodes)
	c.do(0, "add,pw=all @any/big "+strings.Repeat("x", 200<<10))
	var work sync.WaitGroup
	for client := range clients {
		work.Go(func() {
			for n := range rounds {
				c.do(client%nodes, fmt.Sprintf("add,pw=all @any/big <%d-%d>", client, n))
				c.do(client%nodes, fmt.Sprintf("put small%d %d", client, n))
			}
		})
	}
	work.Wait()
	for i := range nodes {
		c.stop(i)
	}
	for i := range nodes {
		c.start(i, process.Group{})
	}
	if got := strings.Count(c.do(0, "get,pr=all @any/big"), "<"); got != clients*rounds {
		t.Errorf("the set has %d of %d elements", got, clients*rounds)
	}
}

func TestReclaimFreesDeletedRecords(t *testing.T) {
	const keys, size = 40, 100 << 10
	var db *recorddb.DB
	c := newWrapped(t, 1, func(d *recorddb.DB) node.Records { db = d; return d })
	value := make([]byte, size)
	for i := range keys {
		_, _ = rand.NewChaCha8([32]byte{byte(i)}).Read(value) // It never fails, and the values do not compress.
		c.do(0, fmt.Sprintf("put k%d %s", i, value))
	}
	settle := func() uint64 {
		_, _, err := c.nodes[0].Leaderless(2).Scan(t.Context(), process.Range{To: "0"}) // It awaits the writes.
		if err = errors.Join(err, db.Reclaim(t.Context())); err != nil {
			t.Fatal(err)
		}
		return db.Size()
	}
	full := settle()
	for i := range keys {
		c.do(0, fmt.Sprint("del k", i))
	}
	if freed, left := c.nodes[0].Leaderless(2).Freed(), settle(); freed < keys*size || left > full/4 {
		t.Errorf("%d bytes count as freed, and %d of %d are left", freed, left, full)
	}
}

func TestDeadlinesShutOutEarlierReleases(t *testing.T) {
	o := recorddb.Options{Dir: t.TempDir()}
	for range 2 {
		db, err := recorddb.Open(o)
		if err == nil {
			err = errors.Join(db.AllowDeadlines(), db.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := engine.OpenDataDir(vfs.Default, o.Dir, 1); !errors.Is(err, engine.ErrFormat) {
		t.Errorf("an earlier release opens the directory with %v", err)
	}
}
