package member

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/etcd/backup"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/ranges"
)

// save writes a backup of a cluster of one that holds k=v, with a lease.
func save(t *testing.T) (path string, revision int64) {
	t.Helper()
	a := newSeat(t, "a")
	m, err := a.start(t, func(c *Config) { c.Founders = map[string][]string{"a": a.peerURLs()} })
	must(t, err)
	client := a.dial(t, nil)
	lease, err := client.Grant(t.Context(), 3600)
	must(t, err)
	_, err = client.Put(t.Context(), "old", "x")
	must(t, err)
	_, err = client.Put(t.Context(), "k", "v", clientv3.WithLease(lease.ID))
	must(t, err)
	path = filepath.Join(t.TempDir(), "backup.db")
	revision, err = m.current().host.Server.Backup(t.Context(), path)
	must(t, err)
	must(t, m.Close())
	return path, revision
}

// image returns all that is replicated of a store.
func image(t *testing.T, dir string) []byte {
	t.Helper()
	s, err := kv.Open(kv.Options{Dir: filepath.Join(dir, storeDir)})
	must(t, err)
	i, err := s.Image()
	must(t, err)
	var b bytes.Buffer
	_, err = i.WriteTo(&b)
	must(t, errors.Join(err, i.Close(), s.Close()))
	return b.Bytes()
}

// TestRestore: three members are restored from one file, each by itself, and found one cluster.
// It has the keys and their lease; clients of the old one learn that they missed something.
func TestRestore(t *testing.T) {
	file, revision := save(t)
	seats, founders := make(map[string]*seat), make(map[string][]string)
	for _, n := range []string{"a", "b", "c"} {
		seats[n] = newSeat(t, n)
		founders[n] = seats[n].peerURLs()
	}
	restoration := func(n string) *Restoration {
		return &Restoration{File: file, Dir: seats[n].dir, Name: n, Token: "t", Founders: founders,
			Bump: new(uint64(1000))}
	}
	images, clusters := make(map[string]bool), make(map[uint64]bool)
	for n, s := range seats {
		done, err := restoration(n).Run()
		must(t, err)
		images[string(image(t, s.dir))], clusters[done.Cluster] = true, true
		if done.Was != revision || done.Revision != revision+1000 || done.Leases != 1 {
			t.Fatalf("%+v", done)
		}
	}
	if len(images) != 1 || len(clusters) != 1 {
		t.Fatalf("%d states of %d clusters", len(images), len(clusters))
	}
	if _, err := restoration("a").Run(); !errors.Is(err, ErrNotEmpty) {
		t.Fatalf("restored over data: %v", err)
	}
	for _, s := range seats {
		_, err := s.start(t, func(c *Config) { c.Founders, c.Token = founders, "t" })
		must(t, err)
	}
	client := seats["b"].dial(t, nil)
	r, err := client.Get(t.Context(), "k")
	must(t, err)
	if len(r.Kvs) != 1 || string(r.Kvs[0].Value) != "v" || r.Header.Revision != revision+1000 {
		t.Fatalf("%v", r)
	}
	left, err := client.TimeToLive(t.Context(), clientv3.LeaseID(r.Kvs[0].Lease), clientv3.WithAttachedKeys())
	must(t, err)
	if left.GrantedTTL != 3600 || len(left.Keys) != 1 {
		t.Fatalf("lease %+v", left)
	}
	w := <-client.Watch(t.Context(), "k", clientv3.WithRev(revision+1))
	if !errors.Is(w.Err(), rpctypes.ErrCompacted) || w.CompactRevision != revision+1000 {
		t.Fatalf("a watcher of the old cluster: %+v", w)
	}
	put, err := client.Put(t.Context(), "new", "x")
	must(t, err)
	w = <-client.Watch(t.Context(), "new", clientv3.WithRev(revision+1000))
	if put.Header.Revision != revision+1001 || len(w.Events) != 1 {
		t.Fatalf("revision %d, and a watcher from the beginning: %+v", put.Header.Revision, w)
	}
}

// TestRestoredStranger: members that began with other data do not count for each other, though
// their flags are the same.
func TestRestoredStranger(t *testing.T) {
	file, _ := save(t)
	founders := map[string][]string{"a": {"http://a:1"}, "b": {"http://b:1"}}
	clusters := make(map[uint64]bool)
	id, _, err := core.Found("a", "t", founders)
	must(t, err)
	clusters[id.Cluster] = true
	for _, bump := range []uint64{0, 5} {
		r := Restoration{File: file, Dir: filepath.Join(t.TempDir(), "a"), Name: "a", Token: "t", Founders: founders,
			Bump: &bump}
		done, err := r.Run()
		must(t, err)
		clusters[done.Cluster] = true
	}
	if len(clusters) != 3 {
		t.Errorf("%d clusters", len(clusters))
	}
}

// TestRestoreFails: what cannot be restored leaves no directory behind.
func TestRestoreFails(t *testing.T) {
	file, _ := save(t)
	whole, err := os.ReadFile(file)
	must(t, err)
	broken := filepath.Join(t.TempDir(), "broken.db")
	must(t, os.WriteFile(broken, whole[:len(whole)/2], 0o600))
	dir := filepath.Join(t.TempDir(), "deep", "a")
	self := map[string][]string{"a": {"http://a:1"}}
	for want, r := range map[string]Restoration{
		"truncated":        {File: broken, Founders: self},
		"no such file":     {File: broken + "0", Founders: self},
		"not among the":    {File: file, Founders: map[string][]string{"b": {"http://b:1"}}},
		"cannot be raised": {File: file, Founders: self, Bump: new(uint64(1 << 63))},
	} {
		r.Dir, r.Name = dir, "a"
		if _, err := r.Run(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: left behind: %v", want, err)
		}
	}
	r := Restoration{File: file, Founders: self, Dir: dir, Name: "a"}
	_, err = r.Run()
	must(t, err)
	must(t, os.RemoveAll(filepath.Join(dir, storeDir)))
	if _, err := load(dir); !errors.Is(err, core.ErrLost) {
		t.Errorf("restored, and the store was lost: %v", err)
	}
}

// TestRestoreUnbound: members that were restored with only a file and a directory, here the top of a new volume, take
// their names and founders from their first start.
func TestRestoreUnbound(t *testing.T) {
	file, _ := save(t)
	seats, founders := []*seat{newSeat(t, "a"), newSeat(t, "b")}, make(map[string][]string)
	for _, s := range seats {
		founders[s.name] = s.peerURLs()
		must(t, os.Mkdir(filepath.Join(s.dir, "lost+found"), 0o700))
		r := Restoration{File: file, Dir: s.dir, Name: "default", DefaultName: true, DefaultFounders: true,
			Founders: map[string][]string{"default": {"http://localhost:2380"}}}
		_, err := r.Run()
		must(t, err)
	}
	_, err := seats[0].start(t, func(c *Config) { c.Others = seats[1].peerURLs() })
	if err == nil || !strings.Contains(err.Error(), "with --name=a") {
		t.Fatalf("with the flags of a member that joined: %v", err)
	}
	for _, s := range seats {
		_, err := s.start(t, func(c *Config) { c.Founders = founders })
		must(t, err)
	}
	_, err = seats[0].dial(t, nil).Put(t.Context(), "new", "x")
	must(t, err)
	client := seats[1].dial(t, nil)
	r, err := client.Get(t.Context(), "", clientv3.WithPrefix())
	must(t, err)
	list, err := client.MemberList(t.Context())
	if must(t, err); r.Count != 3 || len(list.Members) != 2 {
		t.Errorf("%d keys, members %v", r.Count, list.Members)
	}
}

// TestRestoredRevisions: the default bump suits the source of revisions, and explicit numbers are taken as they are.
func TestRestoredRevisions(t *testing.T) {
	day := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	clock := func(at time.Time) int64 { return at.UnixMicro() * ranges.RevisionsPerMicrosecond }
	for _, c := range []struct {
		file                int64
		r                   Restoration
		revision, compacted int64
	}{
		{50, Restoration{}, 1_000_000_050, 1_000_000_050},
		{50, Restoration{MinRevision: 3e9}, 3e9, 3e9},
		{50, Restoration{Bump: new(uint64(0))}, 50, 7},
		{50, Restoration{Bump: new(uint64(0)), MinRevision: 60}, 60, 60},
		{50, Restoration{Bump: new(uint64(20)), MinRevision: 60}, 70, 70},
		{clock(day), Restoration{}, clock(day.AddDate(1, 0, 0)), clock(day.AddDate(1, 0, 0))},
		{clock(day), Restoration{Bump: new(uint64(1e9))}, clock(day) + 1e9, clock(day) + 1e9},
	} {
		revision, compacted, err := c.r.revisions(&backup.File{Revision: c.file, Compacted: 7})
		if err != nil || revision != c.revision || compacted != c.compacted {
			t.Errorf("%+v: revision %d, compacted at %d, %v", c, revision, compacted, err)
		}
	}
}
