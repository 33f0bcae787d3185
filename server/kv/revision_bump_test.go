package kv

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/server/kv/auth"
)

// TestRaise raises the revision in the middle of a batch. Keys stay, earlier revisions are compacted, and the event
// log continues at the new revision.
func TestRaise(t *testing.T) {
	r := newRig(t)
	r.ok(put("a", "1"), put("a", "2"), &Raise{Revision: 1000}, put("b", "3"), &Raise{Revision: 500})
	if current, compacted := r.Revisions(); current != 1001 || compacted != 1000 {
		t.Fatalf("revision %d, compacted at %d", current, compacted)
	}
	if got := r.get(all()).KVs; len(got) != 2 || string(got[0].Value) != "2" || got[1].Mod != 1001 {
		t.Errorf("keys: %s", showKVs(got))
	}
	if _, _, err := r.Events(4, 1001, 1<<20); !errors.Is(err, ErrCompacted) {
		t.Errorf("events from a skipped revision: %v", err)
	}
	if cs, _, err := r.Events(1000, 1001, 1<<20); err != nil || len(cs) != 1 {
		t.Errorf("events from the new revision: %v, %v", cs, err)
	}
	if err := errors.Join(r.WaitSwept(t.Context(), 1000), r.Verify(t.Context(), 0)); err != nil {
		t.Error(err)
	}
	if err := r.do(&Raise{Revision: MaxRevision + 1}).Err; !errors.Is(err, ErrFutureRev) {
		t.Errorf("beyond the limit: %v", err)
	}
}

// With authentication, a Byzantine member cannot use up the revisions, not even in the name of root.
func TestByzantineMemberCannotRaise(t *testing.T) {
	r := openWith(t, Options{FS: vfs.NewMem(), Byzantine: true})
	defer r.Close()
	guard(r)
	raise := &Raise{Revision: MaxRevision}
	for _, c := range []Command{raise, r.AsRoot(raise)} {
		if err := r.do(c).Err; !errors.Is(err, auth.ErrDenied) {
			t.Errorf("%T: %v, want %v", c, err, auth.ErrDenied)
		}
	}
}
