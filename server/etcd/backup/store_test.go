package backup_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"althing/server/etcd/backup"
	"althing/server/kv"
)

// TestStore: the chunks of a store come back in order, beside etcd's keys, and a missing one is an error.
func TestStore(t *testing.T) {
	var chunks, got [][]byte
	for i := range 40 { // more than one transaction
		chunks = append(chunks, bytes.Repeat([]byte{byte(i)}, 1+i%2<<19))
	}
	wrote, path := int64(0), filepath.Join(t.TempDir(), "x.db")
	source := backup.Source{Protocol: "dynamo", Wrote: func(n int64) { wrote = n },
		Store: func(_ context.Context, put func([]byte) error) (info backup.StoreInfo, err error) {
			for _, chunk := range chunks {
				err = errors.Join(err, put(chunk))
			}
			return backup.StoreInfo{Keys: 7}, err
		}}
	if err := source.Write(t.Context(), path, fill(t, &kv.Put{Key: []byte("k")})); err != nil || wrote == 0 {
		t.Fatal(wrote, err)
	}
	var left int64
	f := open(t, path, backup.Options{Progress: func(_ string, done, total int64) { left = total - done }})
	err := f.Chunks(func(chunk []byte) error { got = append(got, chunk); return nil })
	if err != nil || !slices.EqualFunc(got, chunks, bytes.Equal) || f.Store.Keys != 7 || left != 0 {
		t.Errorf("%d chunks, %+v, %d bytes to go, %v", len(got), f.Store, left, err)
	}
	keys, err := f.Keys()
	if what, _, _ := f.Omits(); keys != 1 || err != nil || what != "" {
		t.Errorf("%d keys, %v; the file has %s", keys, err, what)
	}

	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("althingStore")).Delete(make([]byte, 8))
	}), db.Close()); err != nil {
		t.Fatal(err)
	}
	err = open(t, path, backup.Options{SkipDigest: true}).Chunks(func([]byte) error { return nil })
	if !errors.Is(err, backup.ErrFile) {
		t.Errorf("without a chunk: %v", err)
	}
}

// TestStoreFails: a backup whose store fails leaves no file.
func TestStoreFails(t *testing.T) {
	dir := t.TempDir()
	source := backup.Source{Store: func(context.Context, func([]byte) error) (backup.StoreInfo, error) {
		return backup.StoreInfo{}, backup.ErrIncomplete
	}}
	err := source.Write(t.Context(), filepath.Join(dir, "x.db"), fill(t))
	if left, _ := os.ReadDir(dir); !errors.Is(err, backup.ErrIncomplete) || len(left) > 0 {
		t.Errorf("%v, and %v is left", err, left)
	}
}

// TestStoreLeavesReserve: the size of a store is unknown at first, so the backup ends when it reaches the reserve.
func TestStoreLeavesReserve(t *testing.T) {
	for _, chunks := range []int{1, 100} { // within one transaction, and in many
		dir, written := t.TempDir(), 0
		source := backup.Source{Reserve: func(string) uint64 { return uint64(min(written, 1)) << 60 },
			Store: func(_ context.Context, put func([]byte) error) (_ backup.StoreInfo, err error) {
				for ; written < chunks && err == nil; written++ {
					err = put(make([]byte, 1<<20))
				}
				return backup.StoreInfo{}, err
			}}
		err := source.Write(t.Context(), filepath.Join(dir, "x.db"), fill(t))
		if left, _ := os.ReadDir(dir); !errors.Is(err, backup.ErrNoRoom) || len(left) > 0 || written > 8 {
			t.Errorf("%v after %d chunks, and %v is left", err, written, left)
		}
	}
}

// TestBackupOfLowMember: a member that lacks its reserve already is where a backup is needed most.
func TestBackupOfLowMember(t *testing.T) {
	source := backup.Source{Reserve: func(string) uint64 { return 1 << 60 }}
	if err := source.Write(t.Context(), filepath.Join(t.TempDir(), "x.db"), fill(t)); err != nil {
		t.Error(err)
	}
}

// TestRulesRaiseTheFormat: earlier releases read only format 1, and would restore a file without its rules.
func TestRulesRaiseTheFormat(t *testing.T) {
	for rules, format := range map[string]int{"": 1, "rules": 2} {
		path := filepath.Join(t.TempDir(), "x.db")
		source := backup.Source{Store: func(context.Context, func([]byte) error) (backup.StoreInfo, error) {
			return backup.StoreInfo{Rules: []byte(rules)}, nil
		}}
		if err := source.Write(t.Context(), path, fill(t, &kv.Put{Key: []byte("k")})); err != nil {
			t.Fatal(err)
		}
		if s := open(t, path, backup.Options{}).Store; s.Format != format || string(s.Rules) != rules {
			t.Errorf("with %q: %+v", rules, s)
		}
	}
}
