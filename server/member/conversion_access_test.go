package member

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"althing/server/etcd/backup"
	"althing/server/kv"
)

// setAuth overwrites the authentication switch and the auth revision in a data directory of etcd.
func setAuth(t *testing.T, dir string, enabled byte, revision uint64) {
	t.Helper()
	db, err := bbolt.Open(backup.Database(dir), 0o600, &bbolt.Options{NoSync: true})
	must(t, err)
	err = db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket([]byte("auth"))
		return errors.Join(b.Put([]byte("authEnabled"), []byte{enabled}),
			b.Put([]byte("authRevision"), binary.BigEndian.AppendUint64(nil, revision)))
	})
	must(t, errors.Join(err, db.Close()))
}

// convertDatabase converts a directory without its WAL, which no longer fits a database that setAuth has changed.
func convertDatabase(dir string) *Restoration {
	r := conversionOf(dir)
	r.File, r.SkipDigest = backup.Database(dir), true
	return r
}

// TestUsersWithoutAuthentication: users and roles survive a conversion and a restore while authentication is disabled,
// whatever auth revision the source has.
func TestUsersWithoutAuthentication(t *testing.T) {
	for _, revision := range []uint64{1, 7} {
		dir := filepath.Join(etcdData(t, "grown34"), "d1")
		setAuth(t, dir, 0, revision)
		fromFile := convertDatabase(dir)
		fromFile.Dir, fromFile.Founders = t.TempDir(), map[string][]string{"default": {"http://a:1"}}
		for _, r := range []*Restoration{fromFile, convertDatabase(dir)} {
			_, err := r.Run()
			must(t, err)
			s, err := kv.Open(kv.Options{Dir: filepath.Join(r.Dir, storeDir)})
			if err != nil {
				t.Errorf("auth revision %d, in place %t: %v", revision, r.Dir == dir, err)
				continue
			}
			if a := s.Auth(); a.On || !slices.Contains(a.Users(), "root") || len(a.Roles()) == 0 {
				t.Errorf("enabled %t, users %q, roles %q", a.On, a.Users(), a.Roles())
			}
			must(t, s.Close())
		}
	}
}

// TestConvertMissedPassword: a member that missed only a password change gets another cluster ID. All three have
// different hashes, so only the auth revision tells which one it is.
func TestConvertMissedPassword(t *testing.T) {
	all := etcdData(t, "grown34")
	cluster := func(name string, revision uint64) uint64 {
		dir := filepath.Join(all, name)
		setAuth(t, dir, 1, revision)
		done, err := convertDatabase(dir).Run()
		must(t, err)
		return done.Cluster
	}
	if a, b, missed := cluster("d1", 8), cluster("d2", 8), cluster("d3", 7); a != b || missed == a {
		t.Errorf("cluster IDs %x and %x, and %x without the change", a, b, missed)
	}
}

// TestUsersChangedAfterConversion: a change of users that etcd takes after the conversion is not silently dropped.
func TestUsersChangedAfterConversion(t *testing.T) {
	dir := filepath.Join(etcdData(t, "grown34"), "d1")
	_, err := conversionOf(dir).Run()
	must(t, err)
	id, err := load(dir)
	must(t, err)
	setAuth(t, dir, 1, 8)
	if err := superseded(id, dir); !errors.Is(err, ErrEtcd) {
		t.Errorf("before the first start: %v", err)
	}
	id.Started = true
	if err := superseded(id, dir); err == nil || !strings.Contains(err.Error(), "two histories") {
		t.Errorf("after the first start: %v", err)
	}
}
