package nakamoto

import (
	"testing"

	"althing/blocks"
	"althing/process"
)

// A Byzantine miner's single vote is the most that any state has, but it is not enough.
func TestStateWithTooFewVotes(t *testing.T) {
	r, _ := replica(2)
	var forged *State
	for height := uint32(1); height <= 2*checkpointEvery+2; height++ {
		tip := r.tip()
		b := &Block{By: 2, Header: blocks.Header{Version: 1, Previous: tip.Hash, Time: 1000 + height,
			Bits: r.bits(&tip)}}
		if height == checkpointEvery+5 {
			c := Checkpoint{Ledger{Place: r.at(checkpointEvery).Place, Index: 9}, []byte("forged")}
			forged, b.Vote = &State{By: 2, Checkpoint: c}, Vote{c.Height, c.Digest()}
		}
		b.Header.Root, _ = b.root()
		r.link(r.insert(b.Header, tip), b)
	}
	r.adrift, r.settled = &Adrift{Fork: r.at(0).Place}, Place{}
	out := &process.Output{}
	r.Step(process.Input{Kind: process.Receive, From: 2, Msg: forged,
		State: &process.State{Index: 9, Digest: forged.Content}}, out)
	for i := range out.Effects {
		if out.Effects[i].Kind == process.LoadState {
			t.Error("it was loaded")
		}
	}
}
