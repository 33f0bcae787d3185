package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"althing/protocol"
	"althing/server/etcd/backup"
)

// etcdData unpacks directories that etcd wrote: the tests of package backup describe them.
func etcdData(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.Command("tar", "-xzf", "../etcd/backup/testdata/"+name+".tar.gz", "-C", dir).
		CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

func conversionOf(dir string) *Restoration {
	return &Restoration{File: dir, Dir: dir, Name: "default", DefaultName: true, DefaultFounders: true, Token: dir}
}

// TestConvertGrownCluster: the members of an etcd cluster become one cluster of its voters, whatever their flags say,
// although each has its own hashes of the passwords. One that lacks a write is not accepted.
func TestConvertGrownCluster(t *testing.T) {
	all := etcdData(t, "grown34")
	split := conversionOf(filepath.Join(all, "d1"))
	split.Name, split.DefaultName, split.DefaultFounders = "m1", false, false
	split.Founders = map[string][]string{"m1": {"http://127.0.0.1:12380"}}
	if _, err := split.Run(); !errors.Is(err, ErrMembership) {
		t.Errorf("with the --initial-cluster of its first start: %v", err)
	}
	split.Name, split.DefaultFounders = "m2", true
	if _, err := split.Run(); !errors.Is(err, ErrMembership) {
		t.Errorf("as another member: %v", err)
	}
	var done []*Restored
	for _, dir := range []string{"d1", "d2", "d3", "behind"} {
		d, err := conversionOf(filepath.Join(all, dir)).Run()
		must(t, err)
		if done = append(done, d); !slices.Equal(d.Founders, []string{"m1", "m2", "m3"}) ||
			(d.Cluster == done[0].Cluster) == (dir == "behind") || !strings.Contains(d.Warnings[0], "learner") {
			t.Errorf("%s: %+v; the first is of cluster %x", dir, d, done[0].Cluster)
		}
	}
	if done[1].Name != "m2" || done[3].Member != done[2].Member {
		t.Errorf("names and IDs: %+v, %+v, %+v", done[1], done[2], done[3])
	}
}

// TestConvertAgain: after etcd has run again on a converted directory, its writes are not silently dropped, and
// the revisions of the first conversion are not silently used again.
func TestConvertAgain(t *testing.T) {
	all := etcdData(t, "grown34")
	dir := filepath.Join(all, "behind")
	swap := func() {
		a, b, spare := filepath.Join(dir, "member"), filepath.Join(all, "d3", "member"), filepath.Join(all, "spare")
		must(t, errors.Join(os.Rename(a, spare), os.Rename(b, a), os.Rename(spare, b)))
	}
	first, err := conversionOf(dir).Run()
	must(t, err)
	swap()
	if _, err := load(dir); !errors.Is(err, ErrEtcd) {
		t.Fatalf("before the first start: %v", err)
	}
	second, err := conversionOf(dir).Run()
	if must(t, err); second.Was <= first.Was {
		t.Fatalf("revision %d, and then %d", first.Was, second.Was)
	}
	s := newSeat(t, "m3")
	s.dir = dir
	m, err := s.start(t, func(c *Config) { c.Dial = refuseDial })
	must(t, err)
	must(t, m.Close())
	swap()
	if _, err := load(dir); err == nil || !strings.Contains(err.Error(), "two histories") {
		t.Errorf("after the first start: %v", err)
	}
	if _, err := conversionOf(dir).Run(); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("converted over a member that has run: %v", err)
	}
	for _, path := range strings.Fields(ownPaths(dir, ownFiles...)) {
		must(t, os.RemoveAll(path))
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 2 {
		t.Errorf("more than etcd's data and %s is left for the next cluster: %v, %v", floorFile, left, err)
	}
	again, floor := conversionOf(dir), RevisionFloor(dir)
	advice := fmt.Sprintf("--min-revision=%d", floor)
	for _, again.MinRevision = range []int64{0, floor} {
		done, err := again.Run()
		must(t, err)
		reuses := done.Revision < second.Revision+backup.DefaultBump(second.Revision)
		if warned := strings.Contains(fmt.Sprint(done.Warnings), advice); reuses != warned ||
			reuses != (again.MinRevision == 0) {
			t.Errorf("with a minimum of %d, after a cluster that began at %d: %+v", again.MinRevision,
				second.Revision, done)
		}
	}
}

// refuseDial keeps a member from the addresses in the test data.
func refuseDial(context.Context, string, string) (net.Conn, error) {
	return nil, errors.New("no network in this test")
}

// TestConvertWithoutWAL follows the last advice for a directory that is refused.
func TestConvertWithoutWAL(t *testing.T) {
	r := conversionOf(filepath.Join(etcdData(t, "killed37"), "k"))
	if _, err := r.Run(); !errors.Is(err, backup.ErrFile) || !strings.Contains(err.Error(), backup.Database(r.Dir)) {
		t.Fatal(err)
	}
	r.File, r.SkipDigest = backup.Database(r.Dir), true
	done, err := r.Run()
	if must(t, err); !done.Converted || len(done.Warnings) != 1 || !strings.Contains(done.Warnings[0], "may be lost") {
		t.Errorf("%+v", done)
	}
}

// TestOmitsKnowsAllStores: every protocol that keeps data outside the etcd API has a warning for its backups.
func TestOmitsKnowsAllStores(t *testing.T) {
	for _, p := range protocol.All {
		if what := backup.Omits(p.Name); strings.Contains(what, p.Name) != p.Facts.Stores {
			t.Errorf("%s: %q", p.Name, what)
		}
	}
}

// TestRestoreKilled: what a killed restore leaves is never served, and the next restore says what to remove.
func TestRestoreKilled(t *testing.T) {
	source := filepath.Join(etcdData(t, "grown34"), "d1")
	for _, dir := range []string{t.TempDir(), source} {
		scratch, err := emptyScratch(osDir(dir))
		must(t, errors.Join(err, WriteFile(filepath.Join(scratch, restoringFile), nil)))
		r := conversionOf(source)
		r.Dir = dir
		_, serve := load(dir)
		_, restore := r.Run()
		for _, err := range []error{serve, restore} {
			if err == nil || !strings.Contains(err.Error(), "remove "+scratch+",") {
				t.Errorf("%s: %v", dir, err)
			}
		}
		must(t, os.RemoveAll(scratch))
		_, err = r.Run()
		must(t, errors.Join(err, unfinished(osDir(dir))))
	}
}
