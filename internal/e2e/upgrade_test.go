package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/testsuite"
)

// The commits of the releases whose members work beside the current ones.
const (
	release01 = "6270250"
	release02 = "f8af0e8"
)

// released returns the binary of a release, built from the history of the repository.
func released(t *testing.T, commit string) string {
	t.Helper()
	testsuite.Long(t)
	if err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run(); err != nil {
		shallow, _ := exec.Command("git", "rev-parse", "--is-shallow-repository").Output()
		if string(shallow) == "false\n" {
			t.Fatalf("the history lacks commit %s: %v", commit, err)
		}
		t.Skipf("the history lacks commit %s: clone the whole repository", commit)
	}
	// The go command's cache makes a second build of a release cheap.
	dir := t.TempDir()
	const script = `git -C ../.. archive "$2" | tar -x -C "$1" &&
		cd "$1" && go build -trimpath -o althing ./cmd/althing`
	if out, err := exec.Command("sh", "-c", script, "sh", dir, commit).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	return filepath.Join(dir, "althing")
}

// missed is how many entries a member lacks after its upgrade: more than the log of
// the others keeps, so that it is sent their state.
const missed = 6000

// TestUpgradeMemberByMember begins with members of 0.1 and 0.2, upgrades them one after another, the leader last
// or first, and compares the members' hashes after each step.
func TestUpgradeMemberByMember(t *testing.T) {
	first, second := released(t, release01), released(t, release02)
	for leaderFirst, binaries := range map[bool][]string{false: {first, first, second}, true: {first, second, second}} {
		t.Run(fmt.Sprintf("leader first %v", leaderFirst), func(t *testing.T) {
			t.Parallel()
			c := planCluster(t, 3, "--snapshot-count", "200")
			for i, path := range binaries {
				c.members[i] = run(t, path, c.args[i]...)
			}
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

// TestUpgradeEachMode upgrades a cluster of 0.2 in each main mode member by member, with TLS, authentication and a
// writer. After each step, members of both releases must have every acknowledged write, and the same hash.
func TestUpgradeEachMode(t *testing.T) {
	old := released(t, release02)
	for _, name := range mainModes {
		name = strings.TrimSuffix(name, "-open") // Release 0.2 has only closed chains.
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newSite(t, modeNamed(t, name)).plan(4)
			for _, h := range d.members {
				h.binary = old
			}
			d.found()
			d.enableAuth()
			ledger := newWriteLedger(d, "")
			for i, h := range d.members {
				h.stop()
				h.binary = ""
				d.serve(h)
				d.awaitReady(h)
				ledger.awaitWrites()
				d.verify(ledger.snapshot(), h, d.members[(i+1)%len(d.members)])
				if name != "ranges" { // Its members hold different keys.
					d.sameHash()
				}
				if d.signs {
					d.awaitClusterVersion(h, i == len(d.members)-1)
				}
			}
		})
	}
}

// awaitClusterVersion checks that an upgraded member of a Byzantine fault-tolerant cluster has the cluster version
// only after the last upgrade, and that root can then still change roles with the password that 0.2 has stored.
func (d *deployment) awaitClusterVersion(h *host, last bool) {
	d.t.Helper()
	want := map[bool]string{false: "\nalthing_cluster_version 0\n", true: "\nalthing_cluster_version 1\n"}[last]
	eventually(d.t, func(ctx context.Context) string {
		_, body, err := d.request(ctx, http.MethodGet, "http://"+h.address(metricsPort)+"/metrics", "")
		if !strings.Contains(body, want) {
			return fmt.Sprintf("the metrics of %s lack %q: %v", h.name, want, err)
		}
		return ""
	})
	d.ask(h, func(ctx context.Context, c *clientv3.Client) error {
		if _, err := c.RoleAdd(ctx, h.name); !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
			return err
		}
		return nil
	})
}

// sameHash fails the test unless all members have the same hash of the keys at the current revision.
func (d *deployment) sameHash() {
	d.t.Helper()
	var revision int64
	var first uint32
	for i, h := range d.hostsNow() {
		d.ask(h, func(ctx context.Context, c *clientv3.Client) error {
			r, err := c.HashKV(ctx, h.clientURL(), revision)
			switch {
			case err != nil:
			case i == 0:
				revision, first = r.HashRevision, r.Hash
			case r.Hash != first:
				d.t.Fatalf("at revision %d, %s has the hash %x, and the first member %x", revision, h.name,
					r.Hash, first)
			}
			return err
		})
	}
}

// TestAddBesideOlder adds a voter while a member of the first release is there.
func TestAddBesideOlder(t *testing.T) {
	old := released(t, release01)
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
