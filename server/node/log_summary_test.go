package node

import (
	"slices"
	"testing"

	"althing/process"
	"althing/protocol/raft"
)

// A Send must not leave before the saves that precede it, and those must not precede the LoadState.
func TestSaveAfterLoad(t *testing.T) {
	g := &Group{proc: raft.Protocol.New(process.Config{Self: 1})}
	kinds := []process.EffectKind{process.Save, process.Send, process.Commit, process.LoadState, process.Checkpoint}
	for _, kind := range kinds {
		g.out.Effects = append(g.out.Effects, process.Effect{Kind: kind})
	}
	g.saveAfterLoad()
	for i, e := range g.out.Effects {
		kinds[i] = e.Kind
	}
	want := []process.EffectKind{process.Commit, process.LoadState, process.Save, process.Send, process.Checkpoint}
	if !slices.Equal(kinds, want) {
		t.Fatalf("got %v, want %v", kinds, want)
	}
}
