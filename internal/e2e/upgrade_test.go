package e2e

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// firstRelease is the earliest commit whose members work beside those of today.
const firstRelease = "6270250"

// released returns the binary of firstRelease, built from the history of the repository.
func released(t *testing.T) string {
	t.Helper()
	if err := exec.Command("git", "cat-file", "-e", firstRelease+"^{commit}").Run(); err != nil {
		shallow, _ := exec.Command("git", "rev-parse", "--is-shallow-repository").Output()
		if string(shallow) == "false\n" {
			t.Fatalf("the history lacks commit %s: %v", firstRelease, err)
		}
		t.Skipf("the history lacks commit %s: clone the whole repository", firstRelease)
	}
	path, err := oldBinary()
	if err != nil {
		t.Fatalf("build %s: %v", firstRelease, err)
	}
	return path
}

var oldBinary = sync.OnceValues(func() (string, error) {
	now, err := binary()
	if err != nil {
		return "", err
	}
	dir := filepath.Dir(now) // goes when the tests end
	const script = `mkdir "$1/source" && git -C ../.. archive "$2" | tar -x -C "$1/source" &&
		cd "$1/source" && go build -trimpath -o ../althing-released ./cmd/althing`
	if out, err := exec.Command("sh", "-c", script, "sh", dir, firstRelease).CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return filepath.Join(dir, "althing-released"), nil
})

// missed is how many entries a member lacks after its upgrade: more than the log of
// the others keeps, so that it is sent their state.
const missed = 6000

// TestUpgradeMemberByMember runs members of the first release beside those of today,
// upgrades them one after another, the leader last or first, and compares what each
// member holds after each step.
func TestUpgradeMemberByMember(t *testing.T) {
	old := released(t)
	for _, leaderFirst := range []bool{false, true} {
		t.Run(fmt.Sprintf("leader first %v", leaderFirst), func(t *testing.T) {
			t.Parallel()
			c := newClusterOf(t, old, 3, "--snapshot-count", "200")
			cl := c.client()
			c.leader(cl)
			left := []int{0, 1, 2}
			for len(left) > 0 {
				c.fill(cl, fmt.Sprintf("%d-old/", len(left)), 100)
				next := 0
				for i, m := range left {
					if leads := m == c.leader(cl); leads == leaderFirst {
						next = i
						break
					}
				}
				m := left[next]
				left = append(left[:next], left[next+1:]...)
				c.members[m].stop()
				c.members[m] = nil
				c.fill(cl, fmt.Sprintf("without-%d/", m), missed)
				c.start(m)
				c.same(cl)
			}
		})
	}
}

// TestAddBesideOlder adds a voter while a member of the first release is there.
func TestAddBesideOlder(t *testing.T) {
	old := released(t)
	c := newClusterOf(t, old, 3)
	for _, m := range []int{0, 1} {
		c.members[m].stop()
		c.start(m)
	}
	cl := c.client()
	for c.leader(cl) == 2 { // the older one would take the request as it knows it
		c.members[2].stop()
		c.members[2] = run(t, old, c.args[2]...)
	}
	c.same(cl)
	s := newShell(t, strings.Join(c.clients[:2], ","))
	out, err := s.command("member", "add", "m3", "--peer-urls", "http://127.0.0.1:1").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "member m2") || !strings.Contains(string(out), "upgrade it first") {
		t.Errorf("beside an older member, member add says %q, %v", out, err)
	}
	out, err = s.command("user", "add", "ann:pw").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "does not know users and roles: upgrade it first") {
		t.Errorf("beside an older member, user add says %q, %v", out, err)
	}
	c.clients, c.members = c.clients[:2], c.members[:2] // the older one does not know the request
	if _, err := c.tryRanges("set", "--ranges=2"); err == nil || !strings.Contains(err.Error(), "upgrade it first") {
		t.Errorf("beside an older member, a division says %v", err)
	}
	c.clients, c.members = c.clients[:3], c.members[:3]
	s.until("member", "add", "m3", "--learner", "--peer-urls", "http://127.0.0.1:1")
	c.members[2].stop()
	c.start(2)
	c.same(cl)
	s.until("member", "add", "m4", "--peer-urls", "http://127.0.0.1:2")
	s.until("user", "add", "ann:pw")
}

// fill changes the store in each way that a member of the first release knows, with n
// puts.
func (c *cluster) fill(cl *clientv3.Client, prefix string, n int) {
	c.t.Helper()
	large := strings.Repeat("v", 6000)
	var work sync.WaitGroup
	next := make(chan int)
	for range 64 {
		work.Go(func() {
			for i := range next {
				c.do("put", func(ctx context.Context) error {
					_, err := cl.Put(ctx, fmt.Sprintf("%s%03d", prefix, i%100), fmt.Sprint(i, large[:i%100*60]))
					return err
				})
			}
		})
	}
	for i := range n {
		next <- i
	}
	close(next)
	work.Wait()
	c.do("delete", func(ctx context.Context) error {
		_, err := cl.Delete(ctx, prefix+"05", clientv3.WithPrefix())
		return err
	})
	c.do("grant a lease", func(ctx context.Context) error {
		l, err := cl.Grant(ctx, 3600)
		if err == nil {
			_, err = cl.Put(ctx, prefix+"leased", "x", clientv3.WithLease(l.ID))
		}
		return err
	})
}

// do repeats what may fail while there is no leader.
func (c *cluster) do(what string, f func(ctx context.Context) error) {
	deadline := time.Now().Add(60 * time.Second)
	for {
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		err := f(ctx)
		cancel()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			c.t.Errorf("%s: %v", what, err)
			return
		}
	}
}

// same waits until all members hold the same, and fails if they never do. The first
// release hashes old versions too: so they are compacted away.
func (c *cluster) same(cl *clientv3.Client) {
	c.t.Helper()
	c.do("compact", func(ctx context.Context) error {
		r, err := cl.Get(ctx, "k")
		if err == nil {
			_, err = cl.Compact(ctx, r.Header.Revision)
		}
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil // by an attempt that seemed to fail, or nothing was written since
		}
		return err
	})
	deadline := time.Now().Add(60 * time.Second)
	for {
		ctx, cancel := context.WithTimeout(c.t.Context(), 5*time.Second)
		said := make(map[string]bool)
		for _, e := range c.clients {
			r, err := cl.HashKV(ctx, e, 0)
			if err != nil {
				said[e+": "+err.Error()] = true
				said["unlike"] = true // two that are down are not the same
				continue
			}
			// Without keys and compactions, the first release says 0 and 0, and later ones 1 and -1, as etcd.
			said[fmt.Sprint(r.Header.Revision, max(r.Hash, 1), max(r.CompactRevision, 0))] = true
		}
		cancel()
		if len(said) == 1 {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("the members differ: %v", said)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
