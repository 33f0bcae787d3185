package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// diff returns the exit code, the number of keys, and the keys that differ.
func diff(t *testing.T, flags ...string) (code, keys int, differ []string) {
	t.Helper()
	cmd := exec.Command(sure(binary()), append([]string{"diff", "-o", "json"}, flags...)...)
	out, _ := cmd.Output()
	var r struct {
		Keys        int
		Differences []struct{ Key string }
	}
	_ = json.Unmarshal(out, &r) // The exit code says whether there is output.
	for _, d := range r.Differences {
		differ = append(differ, d.Key)
	}
	return cmd.ProcessState.ExitCode(), r.Keys, differ
}

// Two clusters of one member stand for members that have diverged.
func TestDiffNamesTheKeys(t *testing.T) {
	t.Parallel()
	var endpoints []string
	var last *clientv3.Client
	for side := range 2 {
		c := newCluster(t, 1)
		cl := c.client()
		c.leader(cl)
		var small []clientv3.Op
		for i := range 100 {
			small = append(small, clientv3.OpPut(fmt.Sprintf("k%03d", i), "same"))
		}
		sure(cl.Txn(t.Context()).Then(small...).Commit())
		for i := range 20 { // A page that was sized for the small keys overflows.
			sure(cl.Put(t.Context(), fmt.Sprint("large", i), strings.Repeat("x", 1<<20)))
		}
		sure(cl.Put(t.Context(), "k050", strconv.Itoa(side)))
		sure(cl.Put(t.Context(), []string{"a", "z"}[side], ""))
		sure(cl.Put(t.Context(), "k099", "same", clientv3.WithLease([]clientv3.LeaseID{0,
			sure(cl.Grant(t.Context(), 600)).ID}[side])))
		endpoints, last = append(endpoints, c.clients[0]), cl
	}
	both := "--endpoints=" + strings.Join(endpoints, ",")
	if code, keys, differ := diff(t, both); code != 1 || keys != 122 ||
		!slices.Equal(differ, []string{"a", "k050", "k099", "z"}) {
		t.Errorf("exit %d, %d keys, and these differ: %q", code, keys, differ)
	}
	if code, keys, _ := diff(t, both, "--prefix=k01"); code != 0 || keys != 10 {
		t.Errorf("with a prefix: exit %d, %d keys", code, keys)
	}
	if code, _, _ := diff(t, both, "--revision=999"); code != 3 {
		t.Errorf("at a future revision: exit %d", code)
	}
	sure(last.Put(t.Context(), "k010", "only here"))
	if code, keys, _ := diff(t, both, "--prefix=k01"); code != 3 || keys != 10 {
		t.Errorf("with a member that stays behind: exit %d, %d keys", code, keys)
	}
	for _, alone := range []string{endpoints[0], endpoints[0] + "," + endpoints[0]} {
		if code, _, _ := diff(t, "--endpoints="+alone); code != 2 {
			t.Errorf("%s: exit %d", alone, code)
		}
	}
}

func TestDiffUnderWritesAndCompactions(t *testing.T) {
	for name, flags := range map[string][]string{"single": nil, "sharded": {"--ranges=2"}} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, 3, flags...)
			cl := c.client()
			if c.leader(cl); flags != nil {
				c.ranges("--wait")
			}
			ctx, stop := context.WithCancel(t.Context())
			written, done := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(done)
				for i := 0; ctx.Err() == nil; i++ {
					if r, err := cl.Put(ctx, fmt.Sprint(string(rune('a'+i%26)), i%100), strconv.Itoa(i)); err == nil &&
						i%200 == 0 {
						_, _ = cl.Compact(ctx, r.Header.Revision) // It only disturbs the scan.
					}
					if i == 100 {
						close(written)
					}
				}
			}()
			<-written
			for range 5 { // A member that lags behind a compaction makes a run incomplete.
				if code, _, differ := diff(t, "--endpoints="+c.clients[0]); code != 0 && code != 3 {
					t.Errorf("exit %d: %q", code, differ)
				}
			}
			stop()
			<-done
			for deadline := time.Now().Add(time.Minute); ; {
				if code, keys, _ := diff(t, "--endpoints="+c.clients[0]); code == 0 && keys >= 100 {
					break
				} else if time.Now().After(deadline) {
					t.Fatalf("at rest: exit %d, %d keys", code, keys)
				}
			}
		})
	}
}
