package node_test

import (
	"errors"
	"testing"

	"althing/process"
	"althing/server/node"
)

// The second change was planned before the first, and would undo it.
func TestStaleChangeIsRefused(t *testing.T) {
	c := newCluster(t, 3, nil)
	lead := c.leader()
	c.do(lead, "x")
	c.barrier(lead)
	g := c.group(lead)
	change := func(basedOn uint64, learner process.ID) error {
		want := process.Group{Voters: []process.ID{1, 2, 3}, Learners: []process.ID{learner}}
		_, err := g.DoChange(t.Context(), basedOn, process.AppendGroup(nil, want))
		return err
	}
	before := g.Applied()
	if err := change(before, 4); err != nil {
		t.Fatal(err)
	}
	if refusal, ok := errors.AsType[*node.RefusedError](change(before, 5)); !ok || refusal.Why != process.Changing {
		t.Errorf("the stale change: %v", refusal)
	}
	if c.barrier(lead); change(g.Applied(), 5) != nil {
		t.Error("a current change is refused")
	}
}
