package oplog

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"althing/internal/wire"
	"althing/process"
)

// An outline that merges what a log takes in remains that log's outline.
func TestOutlineFollowsTheLog(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	l := New()
	l.Reset(&process.State{Index: 5, Epoch: 1, Group: process.Group{Voters: []process.ID{1}}})
	o := l.Outline()
	for epoch := uint64(2); epoch < 200; epoch++ {
		prev := l.Last() - min(rng.Uint64N(3), l.Last()-l.Base())
		l.Truncate(prev)
		members := process.AppendGroup(nil, process.Group{Voters: []process.ID{process.ID(epoch)}})
		l.Propose(epoch, []process.Request{{}, {Kind: process.Members, Cmd: members}, {}}[:1+rng.IntN(3)])
		o = o.Merge(l.Slice(max(prev-1, l.Base()), l.Last()))
		o = o.Merge(l.Slice(l.Base(), l.Base()+1)) // An entry that it has cuts nothing off.

		want := l.Outline()
		d := Decoder{wire.Decoder{B: AppendOutline(nil, &o)}}
		if got := d.Outline(); !d.Done() || !bytes.Equal(AppendOutline(nil, &got), AppendOutline(nil, &want)) {
			t.Fatalf("epoch %d: got %+v, want %+v", epoch, got, want)
		}
	}
	for i := range l.Last() + 2 {
		for epoch := range uint64(200) {
			if o.Has(i, epoch) != l.Has(i, epoch) {
				t.Fatalf("the outline and the log differ on entry %d of epoch %d", i, epoch)
			}
		}
	}
}
