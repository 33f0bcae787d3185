package cluster

import (
	"testing"

	"althing/server/kv"
	"althing/server/ranges"
)

// The next leader of the sequencer continues above a raised revision, even if no write has used it.
func TestRaiseOutlastsTheSequencersLeader(t *testing.T) {
	const revision = 1 << 40
	w, key := sixMembers(t), []byte("z")
	w.await(4, &kv.Put{Key: key, Value: []byte("old")})
	m, raised := w.members[5], false
	m.post(func() { m.node.Raise(revision, func(err error) { raised = err == nil }) })
	if w.until(100*w.electionTimeout(), func() bool { return raised }); !raised {
		t.Fatal("the revision was not raised")
	}
	w.deceive(t, ranges.SequencerGroup, 1, 2, 3)
	w.pass(5 * w.electionTimeout())
	if r := w.await(2, &kv.Put{Key: key, Value: []byte("new")}); r.Err != nil || r.Revision <= revision {
		t.Errorf("a write has revision %d: %v", r.Revision, r.Err)
	}
	if r := w.await(3, &kv.Range{Key: key}); valueOf(r) != "new" {
		t.Errorf("read %q: %v", valueOf(r), r.Err)
	}
}
