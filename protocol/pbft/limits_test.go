package pbft

import (
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
)

const smallFrame = 16 << 10

// smallReplica returns replica 1 of four, with a small frame.
func smallReplica() *PBFT {
	r := New(process.Config{Self: 1, FrameBytes: smallFrame}).(*PBFT)
	s := &process.State{Group: process.Group{Voters: []process.ID{1, 2, 3, 4}}}
	r.Step(process.Input{Kind: process.Start, State: s}, new(process.Output))
	return r
}

// proposal returns what the first primary proposes for slot n: one command of a size.
func proposal(n uint64, size int) *PrePrepare {
	b := &Bundle{By: 2, Life: 1, Number: n, Reqs: []process.Request{{Cmd: make([]byte, size)}}}
	return &PrePrepare{By: 2, View: 1, N: n, Batch: []*Bundle{simsig.Sign(b, 2).(*Bundle)}}
}

// certificate returns the votes of the replicas 2 to 4 for a statement.
func certificate(statement Vote) *Certificate {
	var votes []*Vote
	for statement.By = 2; statement.By <= 4; statement.By++ {
		votes = append(votes, simsig.Sign(&statement, statement.By).(*Vote))
	}
	return statement.Collect(votes)
}

// newViewAfter returns a NewView for view 2 that proposes digest d again, for the slot after a stable checkpoint.
func newViewAfter(stable *Certificate, d Digest) *NewView {
	m := &NewView{By: 3, View: 2}
	prepared := certificate(Vote{Phase: signed.Prepare, View: 1, N: stable.N + 1, Digest: d})
	for by := process.ID(2); by <= 4; by++ {
		m.Changes = append(m.Changes, &ViewChange{By: by, View: 2, Stable: stable, Prepared: []*Certificate{prepared}})
	}
	return m
}

func TestDistantNewViewAllocatesNoSlots(t *testing.T) {
	r := replica(1, 4)
	stable := certificate(Vote{Phase: signed.Stable, N: 100_000})
	receive(r, 3, newViewAfter(stable, Digest{1}), signed.Prepare)
	if r.view != 2 || len(r.slots) > logWindow {
		t.Errorf("view %d with %d slots", r.view, len(r.slots))
	}
}

// What a NewView proposed beyond the window gets its vote when the window has moved.
func TestReproposalIsAcceptedAfterStateTransfer(t *testing.T) {
	r := replica(1, 4)
	c := signed.Checkpoint{Summary: Summary{N: 2 * logWindow, Index: 7}, Content: []byte("state")}
	stable := certificate(Vote{Phase: signed.Stable, N: c.Summary.N, Digest: c.Digest()})
	if v := receive(r, 3, newViewAfter(stable, Digest{1}), signed.Prepare); len(v) > 0 {
		t.Fatalf("a vote beyond the window: %+v", v[0])
	}
	var out process.Output
	r.Step(process.Input{Kind: process.Receive, From: 2, Msg: &State{By: 2, Proof: stable, Checkpoint: c},
		State: &process.State{Index: 7, Digest: c.Content}}, &out)
	want := &Vote{Phase: signed.Prepare, View: 2, N: stable.N + 1, Digest: Digest{1}}
	if !slices.ContainsFunc(out.Effects, func(e process.Effect) bool {
		v, ok := e.Msg.(*Vote)
		return ok && want.Agrees(v)
	}) {
		t.Errorf("no Prepare among %+v", out.Effects)
	}
}

func TestProposalMustFitInAFrame(t *testing.T) {
	r := smallReplica()
	longest := r.pool.Limits.Command()
	if v := receive(r, 2, proposal(1, longest+1), signed.Prepare); len(v) != 0 {
		t.Error("a vote for a batch that is too large")
	}
	if v := receive(r, 2, proposal(1, longest), signed.Prepare); len(v) != 1 {
		t.Error("no vote for the largest batch")
	}
}

// A Byzantine primary fills the window, and leaves out the slot that could be executed.
func TestUnexecutedBatchesAreBounded(t *testing.T) {
	r := smallReplica()
	for n := uint64(logWindow); n > 1; n-- {
		receive(r, 2, proposal(n, smallFrame/2), signed.Prepare)
	}
	if size := len(r.AppendState(nil)); size > 3*smallFrame {
		t.Errorf("the replica holds %d bytes", size)
	}
	if v := receive(r, 2, proposal(1, smallFrame/2), signed.Prepare); len(v) != 1 {
		t.Error("no vote for the next slot")
	}
}

func TestDecidedSlotKeepsOneBatch(t *testing.T) {
	r := smallReplica()
	receive(r, 2, proposal(1, smallFrame/2), signed.Prepare)
	for n := range uint64(2) {
		for by := process.ID(3); by <= 4; by++ {
			receive(r, by, &Vote{Phase: signed.Decided, By: by, N: n + 1, Digest: signed.Null}, signed.Prepare)
		}
	}
	receive(r, 2, proposal(2, smallFrame/2), signed.Prepare)
	if size := len(r.AppendState(nil)); r.led.At.N != 2 || size > smallFrame/2 {
		t.Errorf("after slot %d the replica holds %d bytes", r.led.At.N, size)
	}
}

func TestVotesOfOneReplicaAreBounded(t *testing.T) {
	r := replica(1, 4)
	flood := func(from, to uint64) int {
		for i := from; i < to; i++ {
			for p := signed.Prepare; p <= signed.Stable; p++ {
				receive(r, 4, &Vote{Phase: p, By: 4, View: i, N: i}, p)
			}
			receive(r, 4, &ViewChange{By: 4, View: i}, signed.Prepare)
		}
		return len(r.AppendState(nil))
	}
	if before, after := flood(1, 200), flood(200, 1000); after > before {
		t.Errorf("the state grew from %d to %d bytes", before, after)
	}
}

// A Status of a few bytes asks for whole batches.
func TestRetransmissionIsRateLimited(t *testing.T) {
	r := smallReplica()
	receive(r, 2, proposal(1, smallFrame/2), signed.Prepare)
	batches := func(by process.ID, now time.Duration) (n int) {
		var out process.Output
		for range 100 {
			m := &Status{By: by, View: 1, Active: true, Lacks: []uint64{1}}
			r.Step(process.Input{Kind: process.Receive, Now: now, From: by, Msg: m}, &out)
		}
		for _, e := range out.Effects {
			if _, ok := e.Msg.(*Batch); ok {
				n++
			}
		}
		return n
	}
	if first, other, later := batches(4, 0), batches(3, 0), batches(4, time.Second); first != 2 || other != 2 ||
		later != 2 {
		t.Errorf("%d batches, %d to another replica, and %d later; want a frame's worth each", first, other, later)
	}
}

// One of f+1 replicas that claim to be ahead may be Byzantine, and the other one alone cannot prove its decisions.
func TestClaimedProgressDelaysViewChangeOnce(t *testing.T) {
	for ahead, want := range map[process.ID]uint64{2: 2, 3: 1} {
		r := replica(1, 4)
		receive(r, 1, batchOf("a")[0], signed.Prepare)
		for i := range ahead {
			receive(r, 2+i, &Status{By: 2 + i, View: 1, Active: true, Executed: 2}, signed.Prepare)
		}
		for range 2 {
			r.Step(process.Input{Kind: process.Timeout, Timer: progressTimer}, new(process.Output))
		}
		if r.view != want {
			t.Errorf("with %d replicas ahead: view %d, want %d", ahead, r.view, want)
		}
	}
}
