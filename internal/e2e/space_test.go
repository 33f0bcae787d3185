package e2e

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/testsuite"
)

// TestSpace fills a cluster to its quota and makes room again, as etcd's manual says. Each member
// says at any time what it takes, and etcd's alert would have fired before writes were refused.
func TestSpace(t *testing.T) {
	const quota, size = 16 << 20, 200 << 10
	c := newCluster(t, 3, "--quota-backend-bytes", strconv.Itoa(quota), "--snapshot-count", "20")
	cl, s := c.client(), newShell(t, strings.Join(c.clients, ","))
	c.leader(cl)
	var full error
	for i := 0; full == nil; i++ {
		c.do("put", func(ctx context.Context) error {
			_, err := cl.Put(ctx, fmt.Sprintf("k%03d", i), noise(size))
			if errors.Is(err, rpctypes.ErrNoSpace) {
				full, err = err, nil
			}
			return err
		})
		if i > quota/size {
			t.Fatalf("%d puts went through", i)
		}
	}
	s.match(`memberID:\d+ alarm:NOSPACE`, "alarm", "list")
	rev := c.revision(cl)
	was := c.hash(cl, rev)
	c.eachSize("full", func(total, inUse int64) bool { return inUse <= quota && total > quota*95/100 })

	s.run("", "del", "--prefix", "k0")
	last := c.revision(cl)
	s.run("", "compact", strconv.FormatInt(rev, 10))
	if got := c.hash(cl, rev); got != was {
		t.Errorf("hash %x of revision %d, before the compaction %x", got, rev, was)
	}
	s.run("", "compact", strconv.FormatInt(last, 10))
	c.eachSize("after the compaction", func(total, _ int64) bool { return total < quota/4 })
	s.run("", "defrag")
	s.run("", "alarm", "disarm")
	s.want("OK\n", "", "put", "k", "v")
	c.members[1].stop()
	c.start(1)
	c.leader(cl)
	c.eachSize("after a restart", func(total, _ int64) bool { return total < quota/4 })
}

// TestRewrittenKey writes one key for long, as a health check does, under a quota and with
// automatic compaction.
func TestRewrittenKey(t *testing.T) {
	const quota, size = 64 << 20, 100 << 10
	c := newCluster(t, 1, "--quota-backend-bytes", strconv.Itoa(quota), "--auto-compaction-mode", "periodic",
		"--auto-compaction-retention", "100ms")
	cl := c.client()
	c.leader(cl)
	for i := range testsuite.Size(2, 4) * quota / size {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		_, err := cl.Put(ctx, "health", noise(size))
		if cancel(); err != nil {
			t.Fatalf("put %d: %v", i, err)
		}
	}
}

// revision returns that of the cluster.
func (c *cluster) revision(cl *clientv3.Client) (rev int64) {
	c.do("get", func(ctx context.Context) error {
		r, err := cl.Get(ctx, "k")
		if err == nil {
			rev = r.Header.Revision
		}
		return err
	})
	return rev
}

// hash returns that of a revision, which must be the same on all members.
func (c *cluster) hash(cl *clientv3.Client, rev int64) (sum uint32) {
	c.t.Helper()
	for i, e := range c.clients {
		c.do("hash", func(ctx context.Context) error {
			r, err := cl.HashKV(ctx, e, rev)
			if err == nil && i > 0 && r.Hash != sum {
				c.t.Errorf("%s has hash %x of revision %d, another %x", e, r.Hash, rev, sum)
			}
			if err == nil {
				sum = r.Hash
			}
			return err
		})
	}
	return sum
}

// eachSize waits until the metrics of each member say what is expected of its store.
func (c *cluster) eachSize(when string, is func(total, inUse int64) bool) {
	c.t.Helper()
	for i := range c.members {
		c.do(when, func(ctx context.Context) error {
			total, err := c.metric(ctx, i, "etcd_mvcc_db_total_size_in_bytes")
			inUse, err2 := c.metric(ctx, i, "etcd_mvcc_db_total_size_in_use_in_bytes")
			if err := errors.Join(err, err2); err != nil {
				return err
			}
			if !is(total, inUse) {
				time.Sleep(20 * time.Millisecond)
				return fmt.Errorf("member %d has %d bytes, %d in use", i, total, inUse)
			}
			return nil
		})
	}
}

// metric returns a number that a member exports.
func (c *cluster) metric(ctx context.Context, i int, name string) (int64, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.metrics(i)+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err
	}
	defer answer.Body.Close()
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		if value, ok := strings.CutPrefix(lines.Text(), name+" "); ok {
			f, err := strconv.ParseFloat(value, 64)
			return int64(f), err
		}
	}
	return 0, fmt.Errorf("no %s", name)
}
