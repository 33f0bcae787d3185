package pbft

import (
	"testing"

	"althing/process"
	"althing/process/processtest"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

func FuzzDecode(f *testing.F) {
	batch := []*Bundle{{By: 1, Life: 2, Number: 3, Reqs: []process.Request{{Client: 1, Seq: 2, Cmd: []byte("x")}},
		Sig: Signature("s")}}
	c := &Certificate{Phase: signed.Prepare, View: 2, N: 7,
		Votes: []signed.Voter{{By: 1, Sig: Signature("s")}, {By: 2}}}
	change := &ViewChange{By: 1, View: 3, Stable: &Certificate{Phase: signed.Stable}, Prepared: []*Certificate{c}}
	state := &State{By: 1, Proof: c,
		Checkpoint: signed.Checkpoint{Content: []byte("c"),
			Summary: Summary{N: 16, Index: 20, Done: []signed.Mark{{By: 1, Life: 2, Number: 3}}}}}
	view := &NewView{By: 1, View: 3, Changes: []*ViewChange{change}, Sig: Signature("s")}
	processtest.Fuzz(f, Protocol, batch[0], &PrePrepare{By: 1, View: 2, N: 3, Batch: batch},
		&Vote{Phase: signed.Stable, By: 2, N: 16, Sig: Signature("s")}, c, change, view, state,
		&Status{By: 1, View: 2, Active: true, Executed: 3, Last: 5, Lacks: []uint64{4}},
		&Batch{By: 1, N: 4, Batch: batch}, &Position{Life: 1, View: 2, Active: true},
		&Accepted{View: 1, N: 2, Batch: batch}, &Snapshot{NewView: view, Stable: state,
			Slots: []Slot{{View: 1, Batches: [][]*Bundle{batch}, Prepared: c, Decided: true}}})
}

// replica returns one of n that has started, in view 1.
func replica(id process.ID, n int) *PBFT {
	r := New(process.Config{Self: id}).(*PBFT)
	s := &process.State{}
	for i := range n {
		s.Group.Voters = append(s.Group.Voters, process.ID(i+1))
	}
	r.Step(process.Input{Kind: process.Start, State: s}, &process.Output{})
	return r
}

// receive steps r with a message, and returns the votes of one phase that it casts.
func receive(r *PBFT, from process.ID, m process.Msg, p signed.Phase) (votes []*Vote) {
	var out process.Output
	r.Step(process.Input{Kind: process.Receive, From: from, Msg: simsig.Sign(m, from)}, &out)
	for i := range out.Effects {
		if v, ok := out.Effects[i].Msg.(*Vote); ok && out.Effects[i].Kind == process.Send &&
			out.Effects[i].To == r.cfg.Self && v.Phase == p {
			votes = append(votes, v)
		}
	}
	return votes
}

func batchOf(cmd string) []*Bundle {
	b := &Bundle{By: 1, Life: 1, Number: 1, Reqs: []process.Request{{Cmd: []byte(cmd)}}}
	return []*Bundle{simsig.Sign(b, 1).(*Bundle)}
}

// Two quorums share an honest replica, also where n is not 3f+1.
func TestQuorums(t *testing.T) {
	for n := 1; n <= 13; n++ {
		r := replica(1, n)
		q, f := r.group.Quorum(), r.group.Faults()
		if 2*q-n <= f || q > n-f || n < 3*f+1 || n >= 3*(f+1)+1 {
			t.Errorf("%d replicas: a quorum of %d with %d liars", n, q, f)
		}
	}
}

func TestAReplicaAcceptsOneProposalForASlot(t *testing.T) {
	r := replica(1, 4)
	first := &PrePrepare{By: 2, View: 1, N: 1, Batch: batchOf("a")}
	if v := receive(r, 2, first, signed.Prepare); len(v) != 1 || v[0].Digest != signed.DigestOf(first.Batch) {
		t.Fatalf("the first proposal: %v", v)
	}
	if v := receive(r, 2, &PrePrepare{By: 2, View: 1, N: 1, Batch: batchOf("b")}, signed.Prepare); len(v) != 0 {
		t.Errorf("the second proposal for the slot: %v", v)
	}
	for _, m := range []*PrePrepare{
		{By: 3, View: 1, N: 2, Batch: batchOf("a")},             // not the primary
		{By: 2, View: 5, N: 2, Batch: batchOf("a")},             // of another view
		{By: 2, View: 1, N: logWindow + 1, Batch: batchOf("a")}, // too far ahead
	} {
		if v := receive(r, m.By, m, signed.Prepare); len(v) != 0 {
			t.Errorf("%v: %v", m, v)
		}
	}
}

// The primary's proposal counts as its Prepare: with f silent, 2f others are enough.
func TestAQuorumPrepares(t *testing.T) {
	r := replica(1, 4)
	m := &PrePrepare{By: 2, View: 1, N: 1, Batch: batchOf("a")}
	own := receive(r, 2, m, signed.Prepare)[0]
	if v := receive(r, 1, own, signed.Commit); len(v) != 0 {
		t.Fatalf("two of four are a quorum: %v", v)
	}
	if v := receive(r, 2, m, signed.Commit); len(v) != 0 {
		t.Fatalf("a vote counts twice: %v", v)
	}
	other := *own
	other.By = 3
	if v := receive(r, 3, &other, signed.Commit); len(v) != 1 {
		t.Fatalf("three of four are no quorum: %v", v)
	}
}

// What a new view proposes again follows from the certificates alone.
func TestProposals(t *testing.T) {
	at := func(n, view uint64, d byte) *Certificate { return &Certificate{N: n, View: view, Digest: Digest{d}} }
	m := &NewView{Changes: []*ViewChange{
		{Stable: &Certificate{Phase: signed.Stable, N: 16}, Prepared: []*Certificate{at(17, 3, 'a'), at(19, 1, 'b')}},
		{Prepared: []*Certificate{at(16, 9, 'x'), at(17, 2, 'c')}},
		{Prepared: []*Certificate{at(19, 2, 'd')}},
	}}
	after, ds := m.proposals()
	if after != 16 || len(ds) != 3 || ds[0] != (Digest{'a'}) || ds[1] != signed.Null || ds[2] != (Digest{'d'}) {
		t.Errorf("after slot %d: %v", after, ds)
	}
}

// A new primary may not leave out, or replace, what was prepared.
func TestANewViewBinds(t *testing.T) {
	r := replica(1, 4)
	r.enter(&NewView{By: 3, View: 2, Changes: []*ViewChange{
		{Prepared: []*Certificate{{N: 1, View: 1, Digest: signed.DigestOf(batchOf("a"))}}}}})
	r.slots[0].View = 0 // as if it had been too far behind
	if v := receive(r, 3, &PrePrepare{By: 3, View: 2, N: 1, Batch: batchOf("b")}, signed.Prepare); len(v) != 0 {
		t.Errorf("another batch: %v", v)
	}
	if v := receive(r, 3, &PrePrepare{By: 3, View: 2, N: 1, Batch: batchOf("a")}, signed.Prepare); len(v) != 1 {
		t.Errorf("the prepared batch: %v", v)
	}
}

// A liar can sign a vote that belongs to another protocol.
func TestVotesOfOtherProtocols(t *testing.T) {
	r := replica(1, 4)
	for p := signed.Stable + 1; p <= signed.Precommit; p++ {
		before := string(r.AppendState(nil))
		receive(r, 2, &Vote{Phase: p, By: 2, View: 1, N: 1}, p)
		if string(r.AppendState(nil)) != before {
			t.Errorf("%v counts", p)
		}
	}
}

// A replica that has not heard of a slot gets votes for it, and the batch only when it asks for it:
// under load most slots are on their way, and batches sent twice would stop the group.
func TestABatchOnItsWayIsNotSentAgain(t *testing.T) {
	r := replica(1, 4)
	m := &PrePrepare{By: 2, View: 1, N: 1, Batch: batchOf("a")}
	receive(r, 2, m, signed.Prepare)
	for _, lacks := range [][]uint64{nil, {1}} {
		var out process.Output
		r.Step(process.Input{Kind: process.Receive, From: 3,
			Msg: &Status{By: 3, View: 1, Active: true, Lacks: lacks}}, &out)
		votes, batches := 0, 0
		for _, e := range out.Effects {
			switch e.Msg.(type) {
			case *Vote:
				votes++
			case *Batch:
				batches++
			}
		}
		if votes != 1 || batches != len(lacks) {
			t.Errorf("a replica that lacks %v was sent %d votes and %d batches", lacks, votes, batches)
		}
	}
}

// What a replica lacks is not on its way if it lacked it at its last Status, too.
func TestAReplicaAsksForWhatItLacksForLong(t *testing.T) {
	r := replica(1, 4)
	receive(r, 3, &Vote{Phase: signed.Prepare, By: 3, View: 1, N: 1, Digest: Digest{1}}, signed.Prepare)
	for _, want := range []int{0, 1, 1} {
		var out process.Output
		r.tell(&out)
		if m, ok := out.Effects[0].Msg.(*Status); !ok || len(m.Lacks) != want {
			t.Errorf("%+v, want %d slots that it lacks", out.Effects[0].Msg, want)
		}
	}
}

// A replica that is late does not blame the primary: others have executed more. And once it has left a
// view by itself, requests do not take it further and further away from the others.
func TestALateReplicaStays(t *testing.T) {
	expire := func(r *PBFT) uint64 {
		r.Step(process.Input{Kind: process.Timeout, Timer: progressTimer}, &process.Output{})
		return r.view
	}
	r := replica(1, 4)
	receive(r, 1, batchOf("a")[0], signed.Prepare)
	for _, by := range []process.ID{2, 3} {
		receive(r, by, &Status{By: by, View: 1, Active: true, Executed: 2}, signed.Prepare)
	}
	if v := expire(r); v != 1 || !r.timed {
		t.Errorf("a late replica is in view %d, and its timer runs: %v", v, r.timed)
	}
	r = replica(1, 4)
	receive(r, 1, batchOf("a")[0], signed.Prepare)
	if v := expire(r); v != 2 || r.timed {
		t.Errorf("a replica whose request waits is in view %d, and its timer runs: %v", v, r.timed)
	}
	b := &Bundle{By: 1, Life: 1, Number: 2, Reqs: []process.Request{{Cmd: []byte("b")}}}
	if receive(r, 1, b, signed.Prepare); r.timed {
		t.Error("a request started the timer of a view that no quorum wants")
	}
}
