package hotstuff

import (
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

// A leader that proposes two blocks is accused, and one whose vote in a certificate is not for the block that
// it proposed here, and a replica that sends two votes.
func TestAccusations(t *testing.T) {
	r := replica(1, 4)
	one, other := after(r, r.head(), 1, "a"), after(r, r.head(), 1, "b")
	receive(r, 2, &Proposal{By: 2, Block: one})
	receive(r, 2, &Proposal{By: 2, Block: other})
	for _, b := range []*Block{one, other} {
		receive(r, 3, b.vote(3))
	}
	accuses(t, r, 2, 3)

	r = replica(1, 4)
	receive(r, 2, &Proposal{By: 2, Block: one})
	next := after(r, other, 2, "")
	next.Parent = &Certificate{Phase: signed.Endorse, View: 1, N: 1, Digest: other.digest()}
	for _, id := range []process.ID{2, 3, 4} {
		v := simsig.Sign(other.vote(id), id).(*Vote)
		next.Parent.Votes = append(next.Parent.Votes, signed.Voter{By: id, Sig: v.Sig})
	}
	next.sum = next.hash()
	receive(r, next.Line[0], &Proposal{By: next.Line[0], Block: next})
	accuses(t, r, 2)
}

// accuses checks that r has a proof against each liar.
func accuses(t *testing.T, r *HotStuff, liars ...process.ID) {
	t.Helper()
	all := r.Accusations()
	if len(all) != len(liars) {
		t.Fatalf("accused: %v, want %v", all, liars)
	}
	for i, p := range all {
		if p.Liar != liars[i] || !simsig.Holds(p.Msg, p.Liar) {
			t.Errorf("no proof against %d: %s", liars[i], p.Text)
		}
	}
}

func TestExplain(t *testing.T) {
	r := replica(1, 4)
	const now = 14 * time.Second
	explain := func(want string) {
		t.Helper()
		for _, id := range []process.ID{2, 3} {
			m := simsig.Sign(&Status{By: id, Round: r.round(), High: r.high.View, Voted: r.round()}, id)
			r.Step(process.Input{Kind: process.Receive, From: id, Now: now, Msg: m}, &process.Output{})
		}
		if want != "" {
			want += "; nothing heard of replica 4 for 14s"
		}
		if got := r.Explain(now); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	explain("")
	receive(r, 1, batchOf("a")[0])
	explain("round 1 waits for a block of replica 2")
	one := after(r, r.head(), 1, "a")
	receive(r, 2, &Proposal{By: 2, Block: one})
	explain("round 1 has 1 of 3 Votes")
	r.end(&process.Output{})
	receive(r, 3, &Timeout{By: 3, Round: 1, High: first})
	explain("round 1 brought nothing, and 1 of 3 replicas have ended it")
	receive(r, 2, &Advance{By: 2, High: certificate(after(r, one, 2, ""))})
	explain("round 3 waits for block 2, which this replica lacks")
}
