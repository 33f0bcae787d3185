package e2e

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/mode/sharded/admin"
)

func rangesNotOn(l *admin.Listing, member string) []admin.Range {
	return slices.DeleteFunc(slices.Clone(l.Ranges), func(r admin.Range) bool {
		return r.Sequencer || slices.Contains(r.Members, member)
	})
}

func inRanges(rs []admin.Range, key string) bool {
	return slices.ContainsFunc(rs, func(r admin.Range) bool {
		return string(r.First) <= key && (r.End == nil || key < string(r.End))
	})
}

// discardFlag returns the flag that a member without some ranges has printed.
func discardFlag(t *testing.T, refusal string) string {
	t.Helper()
	flag := regexp.MustCompile(`--discard-missing-ranges=\w+`).FindString(refusal)
	if flag == "" {
		t.Fatalf("the member names no flag to continue with: %s", refusal)
	}
	return flag
}

// TestRangesForceNewCluster kills all members of a sharded cluster, and continues with m0.
func TestRangesForceNewCluster(t *testing.T) {
	// Two replicas make the survivor acknowledge every write to its ranges.
	for name, members := range map[string]int{"all ranges": 2, "missing ranges": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, members, "--ranges=3", "--range-copies=2")
			l := c.ranges("--wait")
			if members > 2 { // The sequencer and the middle range leave m0.
				for i, on := range []string{"m1", "m0", "m1", "m0"} {
					l = c.ranges("move", fmt.Sprint(l.Ranges[i].Range), on, "m2", "--wait")
				}
			}
			ctx, ledger, last := minutes(t), newPutLedger(c), int64(0)
			stop := ledger.writeMeanwhile()
			for i := range 100 {
				if err := ledger.put(ctx, i%members, "value"); err != nil {
					t.Fatal(err)
				}
			}
			for _, m := range c.members {
				m.kill()
			}
			stop()
			for _, put := range ledger.acknowledged {
				last = max(last, put.revision)
			}
			clear(c.members)

			c.args[0] = append(c.args[0], "--force-new-cluster")
			missing := rangesNotOn(l, "m0")
			if c.start(0); len(missing) > 0 {
				<-c.members[0].done
				refusal := c.members[0].lastLine()
				if want := fmt.Sprintf("keys in [%q, %q).", missing[0].First, missing[0].End); !strings.Contains(
					refusal, want) {
					t.Fatalf("the refusal lacks %s: %s", want, refusal)
				}
				c.args[0] = append(c.args[0], discardFlag(t, refusal))
				c.start(0)
				maps.DeleteFunc(ledger.acknowledged, func(k string, _ ledgerPut) bool { return inRanges(missing, k) })
			}
			c.ranges("--wait")
			requireContinues(t, c, ledger, last, len(missing) > 0)
		})
	}
}

// requireContinues checks the data of m0, which was forced, and that a new member gets a replica of every range.
func requireContinues(t *testing.T, c *cluster, ledger *putLedger, last int64, lossy bool) {
	ctx, client := minutes(t), c.clientAt(0, "", "")
	if err := ledger.verify(ctx, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Get(ctx, "a", clientv3.WithRev(last)); errors.Is(err, rpctypes.ErrCompacted) != lossy {
		t.Errorf("a read of the old cluster's last revision: %v", err)
	}
	everywhere := []clientv3.Op{clientv3.OpPut("a", ""), clientv3.OpPut("m", ""), clientv3.OpPut("z", "")}
	put := sure(client.Txn(ctx).Then(everywhere...).Commit())
	if put.Header.Revision <= last {
		t.Errorf("revision %d follows %d", put.Header.Revision, last)
	}
	c.start(1)
	if <-c.members[1].done; !strings.Contains(c.members[1].lastLine(), "--force-new-cluster") {
		t.Errorf("a former member exits with: %s", c.members[1].lastLine())
	}
	peer := c.args[1][slices.Index(c.args[1], "--listen-peer-urls")+1]
	sure(client.MemberAdd(ctx, []string{peer}))
	c.members[1] = start(t, "serve", "--name=new", "--data-dir="+t.TempDir(), "--listen-peer-urls="+peer,
		"--listen-client-urls="+c.clients[1], "--listen-metrics-urls="+c.metrics(1), "--join="+c.clients[0])
	for len(rangesNotOn(c.ranges("--wait"), "new")) > 0 {
		if ctx.Err() != nil {
			t.Fatal("the new member does not get all ranges")
		}
	}
	if l := c.ranges("split", "x", "--wait"); len(l.Ranges) != 1+4 {
		t.Errorf("the ranges after a split: %+v", l.Ranges)
	}
	if err := ledger.verify(ctx, 1); err != nil {
		t.Fatal(err)
	}
}
