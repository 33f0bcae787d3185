package hotstuff

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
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

// chain returns blocks of consecutive rounds after the last decided one.
func chain(r *HotStuff, n int) (blocks []*Block) {
	for b := r.head(); len(blocks) < n; {
		b = after(r, b, b.Round+1, "")
		blocks = append(blocks, b)
	}
	return blocks
}

// questions counts the messages among effects that ask for a block.
func questions(effects []process.Effect) (n int) {
	for _, e := range effects {
		if m, ok := e.Msg.(*Status); ok && m.Lacks != (Digest{}) {
			n++
		}
	}
	return n
}

// Two leaders take turns, and the connection of one is always some blocks behind. A replica that is not needed for
// the quorum executes all blocks, and asks for none.
func TestProposalsOutOfOrder(t *testing.T) {
	const rounds, inOrder, behind = 60, 4, 6
	r := replica(4, 4)
	blocks := chain(r, rounds)
	for i := range rounds + behind {
		at := i
		if i >= inOrder && i%2 == 1 {
			at = i - behind
		}
		if at >= rounds || at < inOrder && at != i {
			continue
		}
		b := blocks[at]
		if questions(receive(r, b.Line[0], &Proposal{By: b.Line[0], Block: b})) > 0 {
			t.Fatalf("it asks for a block when that of round %d arrives", b.Round)
		}
		if i%8 == 7 {
			heartbeat(r)
		}
		if i == rounds-1 && r.last() < rounds-2*behind {
			t.Errorf("it has decided only %d blocks while some are on their way", r.last())
		}
	}
	if r.last() != rounds-2 {
		t.Errorf("it has decided %d blocks", r.last())
	}
}

// A replica that has missed blocks asks once in a heartbeat, however many proposals arrive. It takes the answer
// although more have arrived since.
func TestOneQuestionAtATime(t *testing.T) {
	r := replica(4, 4)
	blocks, asked := chain(r, 12), 0
	for _, b := range blocks[5:] {
		asked += questions(receive(r, b.Line[0], &Proposal{By: b.Line[0], Block: b}))
	}
	if asked != 1 {
		t.Errorf("it has asked %d times", asked)
	}
	answer := slices.Clone(blocks[:5])
	slices.Reverse(answer)
	if receive(r, 1, &Blocks{By: 1, Blocks: answer}); r.last() != 10 {
		t.Errorf("it has decided %d blocks", r.last())
	}
}

// A replica that lacks old blocks goes on saving new ones. If each of them cost more than the one before, it would fall
// behind for good, and never reach the answers to its questions. Allocated bytes stand for the work.
func TestGapDoesNotSlowProposals(t *testing.T) {
	const gap, measured = 5, 50
	cost := func(open int) uint64 {
		r := replica(4, 4)
		blocks := chain(r, gap+open+measured)
		var before, after runtime.MemStats
		for i, b := range blocks[gap:] {
			if i == open {
				runtime.ReadMemStats(&before)
			}
			receive(r, b.Line[0], &Proposal{By: b.Line[0], Block: b})
		}
		runtime.ReadMemStats(&after)
		answer := slices.Clone(blocks[:gap])
		slices.Reverse(answer)
		if receive(r, 1, &Blocks{By: 1, Blocks: answer}); r.last() != uint64(len(blocks)-2) {
			t.Errorf("it has decided %d blocks of %d", r.last(), len(blocks))
		}
		return (after.TotalAlloc - before.TotalAlloc) / measured
	}
	if few, many := cost(10), cost(1000); many > 2*few {
		t.Errorf("a proposal takes %d bytes beside 10 open blocks, and %d beside 1,000", few, many)
	}
}

// Blocks without a certificate are neither saved nor executed, and take a bounded amount of memory.
func TestSpareBlocksAreBounded(t *testing.T) {
	r := replica(4, 4)
	parent := chain(r, 1)[0]
	for i := range 2 * maxSpare {
		b := after(r, parent, 2, strconv.Itoa(i))
		for _, e := range receive(r, b.Line[0], &Proposal{By: b.Line[0], Block: b}) {
			if _, ok := e.Msg.(*Kept); ok {
				t.Fatal("it saves a block without a certificate")
			}
		}
	}
	if len(r.spare) > maxSpare {
		t.Errorf("it holds %d blocks", len(r.spare))
	}
	b := after(r, parent, 2, strings.Repeat("x", maxSpareBatches*r.cfg.BatchBytes+1))
	if receive(r, b.Line[0], &Proposal{By: b.Line[0], Block: b}); slices.Contains(r.spare, b) {
		t.Error("it holds a block that is too large")
	}
}

// Nobody verifies the certificates within Blocks. So a liar's own chain, with invented ones, must not be taken in.
func TestBlocksNeedACertificate(t *testing.T) {
	r := replica(4, 4)
	invented := chain(r, 4)
	slices.Reverse(invented)
	if receive(r, 1, &Blocks{By: 1, Blocks: invented}); r.last() != 0 || len(r.open) > 0 {
		t.Errorf("it has decided %d blocks, and %d are open", r.last(), len(r.open))
	}
}

// A Byzantine proposer cannot displace the spare blocks of another, nor fill the memory with empty requests.
func TestSpareBlocksAreBoundedForEachProposer(t *testing.T) {
	r := New(process.Config{Self: 4, FrameBytes: 16 << 10}).(*HotStuff)
	begin(r, 4)
	parent := chain(r, 1)[0]
	honest := after(r, parent, 2, "x")
	receive(r, honest.Line[0], &Proposal{By: honest.Line[0], Block: honest})
	for i := range uint64(2 * maxSpare) {
		b := after(r, parent, 2, "")
		b.Line, b.Batch = []process.ID{3, 1, 2, 4}, []*Bundle{{By: 3, Number: i, Reqs: make([]process.Request, 300)}}
		b.sum = b.hash()
		receive(r, 3, &Proposal{By: 3, Block: b})
	}
	if size := len(r.AppendState(nil)); !slices.Contains(r.spare, honest) || size > r.pool.Limits.Share() {
		t.Errorf("it holds %d bytes; the honest block among them: %t", size, slices.Contains(r.spare, honest))
	}
}

// The digest of a block does not cover the signatures of its bundles, and nobody verifies those in Blocks. A Byzantine
// replica pads one, so that the block fills the frame.
func TestPaddedBlocksAreNotPassedOn(t *testing.T) {
	r := replica(4, 4)
	b := after(r, r.head(), 1, "x")
	receive(r, 1, &Advance{By: 1, High: certificate(b)})
	b.Batch[0].Sig = make(Signature, 1<<16)
	receive(r, 1, &Blocks{By: 1, Blocks: []*Block{b}})
	for _, e := range receive(r, 2, &Status{By: 2, Round: 2, High: 1, N: 1, Lacks: b.digest()}) {
		if m, ok := e.Msg.(*Blocks); ok {
			if wire, _ := m.AppendBinary(nil); len(wire) > 1<<10 || m.Blocks[0].hash() != b.digest() {
				t.Errorf("it passes on %d bytes with digest %v, want %v", len(wire), m.Blocks[0].hash(), b.digest())
			}
			return
		}
	}
	t.Error("it does not pass on the block")
}
