package protocol_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/process/simsig"
	"althing/protocol/hotstuff"
	"althing/protocol/internal/signed"
	"althing/protocol/tendermint"
)

// smallFrames makes the size limits cheap to reach.
var smallFrames = process.Config{FrameBytes: 32 << 10}

// fillFrame returns the largest message that fits in a frame, of those that build makes from a bundle of a replica.
func fillFrame(by process.ID, build func(*signed.Bundle) process.Msg) process.Msg {
	sized := func(n int) process.Msg {
		b := &signed.Bundle{By: by, Life: 9, Number: 1, Reqs: []process.Request{{Cmd: make([]byte, n)}}}
		return build(simsig.Sign(b, by).(*signed.Bundle))
	}
	n := smallFrames.Frame() * 3 / 4
	wire, _ := simsig.Sign(sized(n), by).AppendBinary(nil)
	return sized(n + smallFrames.Frame() - len(wire))
}

// No proposal can carry a bundle that fills a frame by itself.
func TestBundleThatFillsAFrame(t *testing.T) {
	for _, p := range bftLogs {
		t.Run(p.Name, func(t *testing.T) {
			c := newCluster(t, p, 4, smallFrames)
			c.byzantine, c.replicas[4].down = 4, true
			for id := range process.ID(3) {
				c.send(4, id+1, fillFrame(4, func(b *signed.Bundle) process.Msg { return b }))
			}
			c.run(5 * time.Second)
			if c.mustCommit(1, 5); len(c.oversized) > 0 {
				t.Errorf("honest replicas cannot send their messages: %v", c)
			}
		})
	}
}

// A Byzantine leader fills the frame of its proposal. If that batch were decided, nobody could send it to a replica
// that lacks it.
func TestProposalThatFillsAFrame(t *testing.T) {
	for _, p := range []process.Protocol{hotstuff.Protocol, tendermint.Protocol} {
		t.Run(p.Name, func(t *testing.T) {
			c, filled := newCluster(t, p, 4, smallFrames), 0
			c.byzantine = 2
			c.tamper = func(_ process.ID, m process.Msg) process.Msg {
				if m.Kind() != "Proposal" {
					return m
				}
				filled++
				return fillFrame(2, func(b *signed.Bundle) process.Msg { return withBatch(m, b) })
			}
			c.mustCommit(1, 8)
			c.run(time.Second)
			c.replicas[2].down = true
			if c.mustCommit(4, 1); filled == 0 || len(c.oversized) > 0 {
				t.Errorf("after %d large proposals: %v", filled, c)
			}
		})
	}
}

// withBatch returns a copy of a proposal with another batch.
func withBatch(proposal process.Msg, batch ...*signed.Bundle) process.Msg {
	if m, ok := proposal.(*tendermint.Proposal); ok {
		return &tendermint.Proposal{By: m.By, N: m.N, Round: m.Round, Batch: batch}
	}
	m := proposal.(*hotstuff.Proposal)
	b := m.Block
	return &hotstuff.Proposal{By: m.By, Block: &hotstuff.Block{Round: b.Round, N: b.N, Parent: b.Parent,
		Timeouts: b.Timeouts, Epoch: b.Epoch, Line: b.Line, Batch: batch}}
}

// The largest loads that a replica accepts are committed, and reach a replica that was down.
func TestLargestRequestsAreCommitted(t *testing.T) {
	limits := signed.LimitsOf(&smallFrames)
	loads := [][]process.Request{
		{{Cmd: make([]byte, limits.Command())}},
		slices.Repeat([]process.Request{{Cmd: make([]byte, limits.Command()/5)}}, 6),
		slices.Repeat([]process.Request{{Seq: 1 << 63}}, 900),
	}
	for _, p := range []process.Protocol{hotstuff.Protocol, tendermint.Protocol} {
		for _, n := range []int{4, 7} {
			t.Run(fmt.Sprint(p.Name, "/", n), func(t *testing.T) {
				c, want := newCluster(t, p, n, smallFrames), uint64(0)
				c.replicas[4].down = true
				for _, reqs := range slices.Repeat(loads, 2) {
					c.step(1, process.Input{Kind: process.Submit, Reqs: reqs})
					c.run(5 * time.Second)
					want += uint64(len(reqs))
				}
				c.replicas[4].down = false
				if c.run(5 * time.Second); c.replicas[4].state.Index != want || len(c.oversized) > 0 {
					t.Errorf("want %d entries at replica 4: %v", want, c)
				}
			})
		}
	}
}

// One vote for a distant round must not keep an idle group changing rounds.
func TestVoteForADistantRound(t *testing.T) {
	c := newCluster(t, tendermint.Protocol, 4, process.Config{})
	c.byzantine, c.replicas[4].down = 4, true
	for id := range process.ID(3) {
		c.send(4, id+1, &signed.Vote{Phase: signed.Prevote, By: 4, N: 1, View: 1 << 60})
		c.send(4, id+1, &signed.Vote{Phase: signed.Precommit, By: 4, N: 1, View: 1 << 60})
		c.send(4, id+1, &tendermint.Proposal{By: 4, N: 1, Round: 1<<60 + 2})
	}
	if c.run(10 * time.Second); c.sent["Prevote"] > 0 {
		t.Errorf("honest replicas sent %d Prevotes without a request", c.sent["Prevote"])
	}
	c.mustCommit(1, 1)
}

// An overlong signature does not decode in a message, but a log that holds one still opens.
func TestOverlongSignatures(t *testing.T) {
	for _, length := range []int{process.MaxSignatureBytes, process.MaxSignatureBytes + 1} {
		sig := make(signed.Signature, length)
		batch, c := []*signed.Bundle{{Sig: sig}}, &signed.Certificate{Votes: []signed.Voter{{Sig: sig}}}
		for _, x := range []struct {
			p      process.Protocol
			m      process.Msg
			record bool
		}{
			{hotstuff.Protocol, batch[0], false},
			{hotstuff.Protocol, &signed.Vote{Sig: sig}, false},
			{hotstuff.Protocol, &hotstuff.Proposal{Block: &hotstuff.Block{Parent: c}}, false},
			{hotstuff.Protocol, &hotstuff.Timeout{High: c}, false},
			{hotstuff.Protocol, &hotstuff.Kept{Block: &hotstuff.Block{Parent: c, Batch: batch}}, true},
			{hotstuff.Protocol, c, true},
			{tendermint.Protocol, &tendermint.Proposal{Batch: batch}, false},
			{tendermint.Protocol, &tendermint.Certified{Proof: c, Batch: batch, Sig: sig}, true},
		} {
			wire, _ := x.m.AppendBinary(nil)
			if _, err := x.p.Decode(wire); (err == nil) != (x.record || length <= process.MaxSignatureBytes) {
				t.Errorf("%s: %T with a signature of %d bytes: %v", x.p.Name, x.m, length, err)
			}
		}
	}
}
