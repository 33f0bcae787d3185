package kv

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
)

// A member whose first start failed with other founders has the same digest as the rest.
func TestSetFoundersAfterTheStoreWasOpened(t *testing.T) {
	group := process.Group{Voters: []process.ID{1}}
	digestAfter := func(tries ...Member) []byte {
		o := Options{Dir: "store", FS: vfs.NewMem(), MemTableBytes: 1 << 20, CacheBytes: 1 << 20, Digest: true}
		w, err := Build(o, 1, 0)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.Finish(group, founders), w.Close()); err != nil {
			t.Fatal(err)
		}
		var digest []byte
		for _, m := range tries {
			if err := SetFounders(o, group, []Member{m}); err != nil {
				t.Fatal(err)
			}
			s, err := Open(o)
			if err != nil {
				t.Fatal(err)
			}
			digest = (&rig{t: t, Store: s}).digest()
			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
		}
		return digest
	}
	wrong, right := Member{Replica: 1, ID: 71}, Member{Replica: 1, ID: 81}
	if got, want := digestAfter(wrong, right), digestAfter(right); !bytes.Equal(got, want) {
		t.Errorf("digest %x, want %x", got, want)
	}
}
