package hotstuff

import (
	"slices"
	"testing"

	"althing/process"
)

// heartbeat returns the Status that r sends when its timer ends.
func heartbeat(r *HotStuff) *Status {
	var out process.Output
	r.Step(process.Input{Kind: process.Timeout, Timer: statusTimer}, &out)
	return out.Effects[0].Msg.(*Status)
}

// A block that is on its way is not asked for, and one that was lost is.
func TestBlockIsAskedForAfterAHeartbeat(t *testing.T) {
	r := replica(1, 4)
	one := after(r, r.head(), 1, "a")
	receive(r, 3, &Advance{By: 3, High: certificate(one)})
	if m := heartbeat(r); m.Lacks != (Digest{}) {
		t.Errorf("the first Status asks for block %d", m.N)
	}
	if m := heartbeat(r); m.Lacks != one.digest() || m.N != one.N {
		t.Errorf("the second Status asks for block %d, %v", m.N, m.Lacks)
	}
}

// A leader proposes its block again only when its round has lasted for a heartbeat.
func TestProposalIsRepeatedAfterAHeartbeat(t *testing.T) {
	r := replica(2, 4)
	receive(r, 1, batchOf("a")[0])
	if r.current() == nil {
		t.Fatal("the leader has not proposed")
	}
	for beats, want := range []bool{false, false, true, true} {
		effects := receive(r, 4, &Status{By: 4, Round: 1})
		if slices.ContainsFunc(effects, func(e process.Effect) bool { _, is := e.Msg.(*Proposal); return is }) != want {
			t.Errorf("after %d heartbeats the leader does %v", beats, effects)
		}
		heartbeat(r)
	}
}
