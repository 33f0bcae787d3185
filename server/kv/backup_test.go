package kv

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
)

var founders = []Member{{Replica: 1, ID: 0x10001, PeerURLs: []string{"http://a:1"}}}

// rebuild returns the store that a cluster begins with from a backup of r.
func (r *rig) rebuild(revision, compacted int64) *rig {
	t := r.t
	t.Helper()
	b, err := r.Backup()
	if err != nil {
		t.Fatal(err)
	}
	b.sortBytes = 1 << 10 // many runs
	fs := vfs.NewMem()
	w, err := Build(Options{Dir: "store", FS: fs, MemTableBytes: 1 << 20, CacheBytes: 1 << 20}, revision, compacted)
	if err != nil {
		t.Fatal(err)
	}
	err = b.Changes(t.Context(), t.TempDir(), w.Add)
	err = errors.Join(err, w.Leases(b.Leases), w.Finish(process.Group{Voters: []process.ID{1}}, founders), w.Close(),
		b.Close())
	if err != nil {
		t.Fatal(err)
	}
	to := openRig(t, fs)
	t.Cleanup(func() {
		if err := to.Verify(context.Background(), 0); err != nil {
			t.Error(err)
		}
		if err := to.Close(); err != nil {
			t.Error(err)
		}
	})
	return to
}

// TestBackups: a cluster that begins with a backup has all that clients can ask for, at
// every revision since the compaction, and goes on like the old one. How far the sweeper
// of the old one had come makes no difference to a single byte.
func TestBackups(t *testing.T) {
	for seed := range uint64(12) {
		from, m, rnd := rich(t, seed)
		to := from.rebuild(from.Revisions())
		before := to.image()
		from.sweep()
		if again := from.rebuild(from.Revisions()); !bytes.Equal(before, again.image()) {
			t.Fatal("two stores begin with one backup, and differ")
		}
		for id := range m.granted {
			m.granted[id] = 1
		}
		to.agrees(m, rnd)
		to.tells(m, rnd)
		to.leavesNothing(m)
		rev, compacted := from.Revisions()
		for at := compacted; at <= rev; at++ {
			if got, want := to.hash(at), from.hash(at); got != want {
				t.Fatalf("at %d: %+v, want %+v", at, got, want)
			}
		}
		if s := to.State(); s.Index != 1 || s.Epoch != 1 || len(to.Members()) != 1 || len(to.Alarms()) != 0 {
			t.Fatalf("state %+v, members %v, alarms %v", s, to.Members(), to.Alarms())
		}
		goOn(t, to, rnd)
	}
}

// goOn changes and compacts a store, and looks for versions that nothing removes.
func goOn(t *testing.T, r *rig, rnd *rand.Rand) {
	t.Helper()
	all := all()
	for range 3 {
		for _, kv := range r.get(all).KVs {
			if rnd.IntN(2) == 0 {
				r.ok(&Put{Key: kv.Key, Value: []byte("later")})
			}
		}
	}
	rev := r.ok(&DeleteRange{Key: []byte{0}, End: []byte{0}}, put("last", "x")).Revision
	r.ok(&Compact{Revision: rev})
	r.sweep()
	if _, inUse := r.Size(); inUse != int64(versionSize([]byte("last"), []byte("x"))) {
		t.Fatalf("%d bytes in use", inUse)
	}
	for _, l := range r.Leases() {
		if keys, err := r.LeaseKeys(l.ID); err != nil || len(keys) > 0 {
			t.Fatalf("keys of lease %d: %q, %v", l.ID, keys, err)
		}
	}
}

// TestBackupAbove: revisions go on above those of the old cluster, whose watchers learn
// that they missed something.
func TestBackupAbove(t *testing.T) {
	from, _, _ := rich(t, 3)
	rev, _ := from.Revisions()
	up := rev + 1_000_000_000
	to := from.rebuild(up, up)
	if got, want := show(to.get(all())), show(from.get(all())); !sameKeys(to.get(all()), from.get(all())) {
		t.Fatalf("keys\n got %s\nwant %s", got, want)
	}
	if _, _, err := to.Events(rev+1, up, 1<<20); !errors.Is(err, ErrCompacted) {
		t.Fatalf("a watcher of the old cluster: %v", err)
	}
	if cs, next, err := to.Events(up, up, 1<<20); len(cs) != 0 || next != up || err != nil {
		t.Fatalf("events of the compaction's revision: %v, %d, %v", cs, next, err)
	}
	if got := to.ok(put("k", "v")).Revision; got != up+1 {
		t.Fatalf("the first revision is %d, want %d", got, up+1)
	}
	to.ring.reset(to.meta.rev) // so that the event log is read
	if cs, next, err := to.Events(up, up+1, 1<<20); len(cs) != 1 || next != up+2 || err != nil {
		t.Fatalf("events after the compaction's revision: %v, %d, %v", cs, next, err)
	}
	again := to.rebuild(to.Revisions())
	if to.hash(0) != again.hash(0) {
		t.Fatal("a backup of a restored store is another")
	}
}

func sameKeys(a, b *RangeReply) bool { return a.Count == b.Count && showKVs(a.KVs) == showKVs(b.KVs) }

// TestLeaseThatIsGone: a key does not stay attached to a lease that the backup lacks.
func TestLeaseThatIsGone(t *testing.T) {
	r := newRig(t)
	r.ok(&LeaseGrant{ID: 7, TTL: 60}, &LeaseGrant{ID: 8, TTL: 60}, &Put{Key: []byte("a"), Lease: 7},
		&Put{Key: []byte("b"), Lease: 8})
	b, err := r.Backup()
	if err != nil {
		t.Fatal(err)
	}
	fs := vfs.NewMem()
	w, err := Build(Options{Dir: "store", FS: fs}, b.Revision, 0)
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(b.Changes(t.Context(), t.TempDir(), w.Add), w.Leases(b.Leases[1:]),
		w.Finish(process.Group{Voters: []process.ID{1}}, founders), w.Close(), b.Close())
	if err != nil {
		t.Fatal(err)
	}
	to := openRig(t, fs)
	defer to.Close()
	leases := map[string]int64{}
	for _, kv := range to.get(all()).KVs {
		leases[string(kv.Key)] = kv.Lease
	}
	if !maps.Equal(leases, map[string]int64{"a": 0, "b": 8}) {
		t.Fatalf("leases of keys: %v", leases)
	}
	if _, err := to.Stage(bytes.NewReader(to.image())); err != nil {
		t.Fatalf("no other member can take the state: %v", err)
	}
}

// TestHostileBackups: changes that no store can have made are refused.
func TestHostileBackups(t *testing.T) {
	change := func(rev int64, kv KeyValue) Change { return Change{Revision: rev, Events: []Event{{KV: kv}}} }
	k := []byte("k")
	good := change(2, KeyValue{Key: k, Mod: 2, Create: 2, Version: 1})
	for want, cs := range map[string][]Change{
		"revision 2 after 2":  {good, good},
		"revision 1 after 2":  {good, change(1, KeyValue{Key: k, Mod: 1, Create: 1, Version: 1})},
		"revision 10 after 0": {change(10, KeyValue{Key: k, Mod: 10, Create: 10, Version: 1})},
		"revisions 3 to 3":    {good, change(4, KeyValue{Key: k, Mod: 4, Create: 2, Version: 2})},
		`key "" at`:           {change(2, KeyValue{Mod: 2, Create: 2, Version: 1})},
		`key "k" at`:          {change(2, KeyValue{Key: k, Mod: 3, Create: 2, Version: 1})},
		`key "k" at revision`: {change(2, KeyValue{Key: k, Mod: 2, Create: 2})},
		`"k" at revision 2`:   {change(2, KeyValue{Key: k, Mod: 2, Create: 3, Version: 1})},
		"made 2":              {good}, // and Finish wants 9
	} {
		w, err := Build(Options{Dir: "store", FS: vfs.NewMem()}, 9, 1)
		if err != nil {
			t.Fatal(err)
		}
		for i := range cs {
			err = errors.Join(err, w.Add(&cs[i]))
		}
		if err == nil {
			err = w.Finish(process.Group{Voters: []process.ID{1}}, founders)
		}
		if !errors.Is(err, ErrBackup) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		if err := w.Close(); err != nil {
			t.Error(err)
		}
	}
	for _, revs := range [][2]int64{{0, 0}, {1, 2}, {1, -1}} {
		if _, err := Build(Options{Dir: "store", FS: vfs.NewMem()}, revs[0], revs[1]); !errors.Is(err, ErrBackup) {
			t.Errorf("revisions %v: %v", revs, err)
		}
	}
}

// TestDigestDuringCompaction: databases of etcd that are at different points of one compaction give the same digest.
func TestDigestDuringCompaction(t *testing.T) {
	digest := func(first int64, value string) string {
		w, err := Build(Options{Dir: "store", FS: vfs.NewMem(), MemTableBytes: 1 << 20, CacheBytes: 1 << 20}, 10, 8)
		if err != nil {
			t.Fatal(err)
		}
		for rev := first; rev <= 10; rev++ {
			k := KeyValue{Key: []byte("k"), Value: []byte(value), Create: 2, Mod: rev, Version: rev - 1}
			err = errors.Join(err, w.Add(&Change{Revision: rev, Events: []Event{{KV: k}}}))
		}
		sum, err2 := w.Digest()
		if err := errors.Join(err, err2, w.Close()); err != nil {
			t.Fatal(err)
		}
		return string(sum)
	}
	if swept := digest(8, "v"); swept != digest(2, "v") || swept == digest(8, "w") {
		t.Error("the digest depends on compacted versions, or not on the others")
	}
}
