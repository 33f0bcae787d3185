package signed

import (
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
)

func cast(p Phase, by process.ID, view, n uint64, d byte) *Vote {
	return simsig.Sign(&Vote{Phase: p, By: by, View: view, N: n, Digest: Digest{d}}, by).(*Vote)
}

// A proof convicts nobody who did not sign both votes, or who may sign both.
func TestContradictions(t *testing.T) {
	one := cast(Prepare, 3, 1, 7, 'a')
	forged := *cast(Prepare, 3, 1, 7, 'b')
	forged.Digest = Digest{'c'}
	for name, c := range map[string]struct {
		one, other *Vote
		noticed    bool // by Compare, which gets verified votes
		holds      bool
	}{
		"two digests":      {one, cast(Prepare, 3, 1, 7, 'b'), true, true},
		"the same again":   {one, cast(Prepare, 3, 1, 7, 'a'), false, false},
		"another slot":     {one, cast(Prepare, 3, 1, 8, 'b'), false, false},
		"another view":     {one, cast(Prepare, 3, 2, 7, 'b'), false, false},
		"another phase":    {one, cast(Commit, 3, 1, 7, 'b'), false, false},
		"another replica":  {one, cast(Prepare, 2, 1, 7, 'b'), false, false},
		"a forged vote":    {one, &forged, true, false},
		"two checkpoints":  {cast(Stable, 3, 0, 16, 'a'), cast(Stable, 3, 0, 16, 'b'), false, false},
		"nothing, then it": {nil, one, false, false},
	} {
		var e Evidence
		e.Compare(c.one, c.other)
		if (len(e) == 1) != c.noticed {
			t.Errorf("%s: noticed %v", name, e)
		}
		if c.one == nil {
			continue
		}
		m := &Contradiction{c.one, c.other}
		if simsig.Holds(m, 3) != c.holds {
			t.Errorf("%s: a proof: %v", name, !c.holds)
		}
		b, err := m.AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		tag, d := Open(b)
		again, err := d.Close("test", d.Shared(tag))
		if err != nil || simsig.Holds(again, 3) != c.holds {
			t.Errorf("%s: from its bytes %v, %v", name, again, err)
		}
		if c.noticed && again.(process.Accusation).Accuses().Text != e[0].Text {
			t.Errorf("%s: from its bytes it proves %v, want %v", name, again.(process.Accusation).Accuses(), e[0])
		}
	}
}

// One proof against each replica is enough.
func TestEvidenceIsBounded(t *testing.T) {
	var e Evidence
	for n := range uint64(100) {
		for by := process.ID(1); by <= 3; by++ {
			e.Compare(cast(Prepare, by, 1, n, 'a'), cast(Prepare, by, 1, n, 'b'))
		}
	}
	if len(e) != 3 || e[0].Text != "replica 1 signed two different Prepares for slot 0 in view 1" {
		t.Errorf("%d proofs: %v", len(e), e)
	}
}

func TestContacts(t *testing.T) {
	g := Group{1, 2, 3}
	c := NewContacts(g, time.Second)
	c.Hear(g, 2, 10*time.Second)
	if s := c.Silent(g, 1, 15*time.Second, 5*time.Second); s != "; nothing heard of replica 3 for 14s" {
		t.Error(s)
	}
}
