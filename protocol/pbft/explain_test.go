package pbft

import (
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

// A primary that proposes two batches is accused, and a replica whose vote in a certificate is not the
// one that it cast here.
func TestAccusations(t *testing.T) {
	r := replica(1, 4)
	first, second := batchOf("a"), batchOf("b")
	receive(r, 2, &PrePrepare{By: 2, View: 1, N: 1, Batch: first}, signed.Prepare)
	receive(r, 2, &PrePrepare{By: 2, View: 1, N: 1, Batch: second}, signed.Prepare)
	receive(r, 3, &Vote{Phase: signed.Prepare, By: 3, View: 1, N: 1, Digest: signed.DigestOf(first)}, signed.Prepare)
	c := &Certificate{Phase: signed.Prepare, View: 1, N: 1, Digest: signed.DigestOf(second)}
	for _, id := range []process.ID{2, 3, 4} {
		v := &Vote{Phase: signed.Prepare, View: 1, N: 1, Digest: c.Digest}
		c.Votes = append(c.Votes, signed.Voter{By: id, Sig: simsig.Sign(v, id).(*Vote).Sig})
	}
	receive(r, 4, &ViewChange{By: 4, View: 2, Prepared: []*Certificate{c}}, signed.Prepare)
	all := r.Accusations()
	if len(all) != 2 || all[0].Liar != 2 || all[1].Liar != 3 {
		t.Fatalf("accused: %v", all)
	}
	for _, p := range all {
		if !simsig.Holds(p.Msg, p.Liar) {
			t.Errorf("no proof: %s", p.Text)
		}
	}
}

func TestExplain(t *testing.T) {
	r := replica(1, 4)
	const now = 14 * time.Second
	explain := func(want string) {
		t.Helper()
		for _, id := range []process.ID{2, 3} {
			m := simsig.Sign(&Status{By: id, View: 1, Active: true}, id)
			r.Step(process.Input{Kind: process.Receive, From: id, Now: now, Msg: m}, &process.Output{})
		}
		if got := r.Explain(now); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	const silent = "; nothing heard of replica 4 for 14s"
	explain("")
	batch := batchOf("a")
	receive(r, 1, batch[0], signed.Prepare)
	explain("slot 1 waits for a proposal of the primary, replica 2" + silent)
	own := receive(r, 2, &PrePrepare{By: 2, View: 1, N: 1, Batch: batch}, signed.Prepare)
	receive(r, 1, own[0], signed.Commit)
	explain("slot 1 has 2 of 3 Prepares" + silent)
	other := *own[0]
	other.By = 3
	receive(r, 3, &other, signed.Commit)
	explain("slot 1 has 0 of 3 Commits" + silent)
	r.Step(process.Input{Kind: process.Timeout, Timer: progressTimer}, &process.Output{})
	explain("view 2 has not begun, 0 of 3 replicas want it or a later one" + silent)
}
