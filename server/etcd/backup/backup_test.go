package backup_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"althing/process"
	"althing/server/etcd/backup"
	"althing/server/kv"
)

// unpack returns a file of testdata. All three were made by the same commands of etcdctl, on
// etcd 3.4.23, on etcd 3.7.3 and on the first release of this program.
func unpack(t testing.TB, name string) string {
	t.Helper()
	f, err := os.Open(filepath.Join("testdata", name+".db.gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	return file(t, b)
}

func file(t testing.TB, b []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "backup.db")
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func open(t testing.TB, path string, o backup.Options) *backup.File {
	t.Helper()
	o.Scratch = t.TempDir()
	f, err := backup.Open(path, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
		if left, err := os.ReadDir(o.Scratch); err != nil || len(left) > 0 {
			t.Errorf("left behind: %v, %v", left, err)
		}
	})
	return f
}

// history is what a backup has of keys, one line a change.
func history(t testing.TB, changes func(func(*kv.Change) error) error) (lines []string) {
	t.Helper()
	err := changes(func(c *kv.Change) error {
		for _, e := range c.Events {
			k := &e.KV
			lines = append(lines, fmt.Sprintf("%d %s=%s %v created %d version %d lease %t", c.Revision, k.Key, k.Value,
				e.Delete, k.Create, k.Version, k.Lease != 0))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

// TestReads: files of etcd and of the first release say the same, and the hash is that of
// `etcdutl snapshot status`.
func TestReads(t *testing.T) {
	for name, hash := range map[string]uint32{"etcd34": 0x5bce1d90, "etcd37": 0x82e3d255, "earlier": 0} {
		t.Run(name, func(t *testing.T) {
			f := open(t, unpack(t, name), backup.Options{})
			want := []string{
				"4 gone=x false created 4 version 1 lease false",
				"3 b=1 false created 3 version 1 lease false",
				"5 a=2 false created 2 version 2 lease false",
				"6 leased=v false created 6 version 1 lease true",
				"8 old= true created 0 version 0 lease false",
				"9 a=3 false created 2 version 3 lease false",
				"10 gone= true created 0 version 0 lease false",
				"11 t1=x false created 11 version 1 lease false",
				"11 t2=y false created 11 version 1 lease false",
				"11 b= true created 0 version 0 lease false",
				"12 a=4 false created 2 version 4 lease false",
			}
			slices.Sort(want[:2])
			got := history(t, f.Changes)
			if name == "etcd34" { // it forgets what the revision of the compaction deleted
				want = slices.DeleteFunc(want, func(l string) bool { return strings.HasPrefix(l, "8 ") })
			}
			if !slices.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
			if f.Revision != 12 || f.Compacted != 8 || len(f.Leases) != 2 || len(f.Members) != 1 ||
				f.Members[0].Name != "a" || f.Access.Used() {
				t.Errorf("%+v", f)
			}
			keys, err := f.Keys()
			sum, err2 := f.Hash()
			if keys != 4 || sum != hash || err != nil || err2 != nil {
				t.Errorf("%d keys, hash %x, %v, %v", keys, sum, err, err2)
			}
		})
	}
}

// fill applies commands to a new store, and takes a backup of it.
func fill(t *testing.T, cs ...kv.Command) *kv.Backup {
	t.Helper()
	s, err := kv.Open(kv.Options{Dir: filepath.Join(t.TempDir(), "kv"), CacheBytes: 8 << 20, MemTableBytes: 1 << 20,
		Group:   process.Group{Voters: []process.ID{1}},
		Members: []kv.Member{{Replica: 1, ID: 0x10001, Name: "a", PeerURLs: []string{"http://a:1"}}}})
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range cs {
		e := process.Entry{Index: uint64(i) + 2, Epoch: 3, Req: process.Request{Cmd: kv.Encode(c)}}
		s.Apply([]process.Entry{e}, func(_ int, r any) {
			if err := r.(*kv.Result).Err; err != nil {
				t.Fatalf("%+v: %v", c, err)
			}
		})
	}
	b, err := s.Backup()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(b.Close(), s.Close()); err != nil {
			t.Error(err)
		}
	})
	return b
}

// TestWrites: bbolt finds nothing wrong with a file, and what went in comes out.
func TestWrites(t *testing.T) {
	cs := []kv.Command{&kv.LeaseGrant{ID: 7, TTL: 60}, &kv.Put{Key: []byte("leased"), Lease: 7},
		&kv.SetAlarm{Alarm: kv.Alarm{Member: 0x10001, Kind: kv.NoSpace}, Raise: true},
		&kv.SetAlarm{Alarm: kv.Alarm{Member: 0x10001, Kind: kv.NoSpace}}}
	for i := range 40 { // three transactions of the file, and two runs of the sort
		cs = append(cs, &kv.Put{Key: fmt.Appendf(nil, "k%d", i%30), Value: bytes.Repeat([]byte{byte(i)}, 1<<19)})
	}
	cs = append(cs, &kv.DeleteRange{Key: []byte("k1"), End: []byte("k2")}, &kv.Compact{Revision: 20},
		&kv.SetAlarm{Alarm: kv.Alarm{Member: 0x10001, Kind: kv.NoSpace}, Raise: true})
	b := fill(t, cs...)
	dir := t.TempDir()
	path := filepath.Join(dir, "x.db")
	if err := backup.Write(t.Context(), path, "raft", b); err != nil {
		t.Fatal(err)
	}
	if all, err := os.ReadDir(dir); err != nil || len(all) != 1 {
		t.Errorf("left behind: %v, %v", all, err)
	}
	f := open(t, path, backup.Options{})
	if got, want := history(t, f.Changes), history(t, func(do func(*kv.Change) error) error {
		return b.Changes(t.Context(), t.TempDir(), do)
	}); !slices.Equal(got, want) {
		t.Error("other changes come out than went in")
	}
	if f.Revision != b.Revision || f.Compacted != 20 || !slices.Equal(f.Alarms, b.Alarms) || len(f.Leases) != 1 ||
		f.Leases[0].TTL != 60 || f.Members[0].ID != 0x10001 || f.Members[0].Name != "a" {
		t.Errorf("%+v", f)
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

// TestWriteStops: a client that went away costs no more work, and leaves no file.
func TestWriteStops(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	dir := t.TempDir()
	err := backup.Write(ctx, filepath.Join(dir, "x.db"), "raft", fill(t, &kv.Put{Key: []byte("k")}))
	left, err2 := os.ReadDir(dir)
	if !errors.Is(err, context.Canceled) || err2 != nil || len(left) > 0 {
		t.Errorf("%v; %v, %v", err, left, err2)
	}
}

// TestNoRoom: a disk that would be full is left alone.
func TestNoRoom(t *testing.T) {
	b := fill(t, &kv.Put{Key: []byte("k")})
	b.Bytes = 1 << 60
	dir := t.TempDir()
	err := backup.Write(t.Context(), filepath.Join(dir, "x.db"), "raft", b)
	left, err2 := os.ReadDir(dir)
	if !errors.Is(err, backup.ErrNoRoom) || !strings.Contains(err.Error(), dir) || err2 != nil || len(left) > 0 {
		t.Errorf("%v; %v, %v", err, left, err2)
	}
}

// TestNoBackups: whatever else a file is, one line says so.
func TestNoBackups(t *testing.T) {
	whole, err := os.ReadFile(unpack(t, "etcd37"))
	if err != nil {
		t.Fatal(err)
	}
	old, err := os.ReadFile(unpack(t, "earlier"))
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(whole)
	flipped[9000] ^= 1
	for name, c := range map[string]struct {
		bytes []byte
		skip  bool
		want  string
	}{
		"empty":             {nil, false, "the file is empty"},
		"text":              {[]byte("hello"), true, "the file is not an etcd database"},
		"zeros":             {make([]byte, 1<<16), true, "the file is not an etcd database"},
		"without a digest":  {whole[:len(whole)-32], false, "--skip-hash-check"},
		"half":              {whole[:len(whole)/2], true, "the file is truncated"},
		"half, with a hash": {whole[:4096*2+32], false, "the file is truncated"},
		"a flipped bit":     {flipped, false, "SHA-256"},
		"half of an old":    {old[:512], false, "the file is truncated"},
		"an old one's bit":  {append(bytes.Clone(old[:len(old)-1]), 'x'), false, "SHA-256"},
	} {
		f, err := backup.Open(file(t, c.bytes), backup.Options{SkipDigest: c.skip, Scratch: t.TempDir()})
		if f != nil || !errors.Is(err, backup.ErrFile) || !strings.Contains(err.Error(), c.want) ||
			strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := backup.Open(t.TempDir(), backup.Options{}); !errors.Is(err, backup.ErrFile) {
		t.Errorf("a directory: %v", err)
	}
	open(t, file(t, whole[:len(whole)-32]), backup.Options{SkipDigest: true}) // a copy of a member's database
}

// readAll reads a file in every way there is; what comes out does not matter.
func readAll(t testing.TB, path, scratch string) {
	f, err := backup.Open(path, backup.Options{SkipDigest: true, Scratch: scratch})
	if err == nil {
		_, err = f.Keys()
		_, err2 := f.Hash()
		err = errors.Join(err, err2, f.Close())
	}
	if err != nil && !errors.Is(err, backup.ErrFile) && !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
}

// TestDamage: a database without a digest may have any byte wrong.
func TestDamage(t *testing.T) {
	whole, err := os.ReadFile(unpack(t, "etcd37"))
	if err != nil {
		t.Fatal(err)
	}
	path, scratch := file(t, whole), t.TempDir()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for i, b := range whole {
		if b == 0 && i%7 > 0 { // most of it is empty
			continue
		}
		_, err := f.WriteAt([]byte{b ^ 1<<(i%8)}, int64(i))
		readAll(t, path, scratch)
		_, err2 := f.WriteAt([]byte{b}, int64(i))
		if err = errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
	}
}

func FuzzOpen(f *testing.F) {
	for _, name := range []string{"etcd34", "earlier"} {
		b, err := os.ReadFile(unpack(f, name))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) { readAll(t, file(t, b), t.TempDir()) })
}
