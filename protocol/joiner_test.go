package protocol_test

import (
	"slices"
	"testing"

	"althing/process"
	"althing/protocol/hotstuff"
	"althing/protocol/internal/signed"
	"althing/protocol/internal/signed/reconfig"
	"althing/protocol/pbft"
	"althing/protocol/tendermint"
)

// A checkpoint of an idle era has the index of the era's link. The joiner must still compare the state that comes with
// it, although the instance that checks the proof believes that the application has that index already.
func TestJoinerComparesTheStateOfACheckpoint(t *testing.T) {
	const linked = 37
	genuine, votes := []byte("genuine"), []signed.Voter{{By: 1}, {By: 2}, {By: 3}}
	link := &reconfig.Link{Era: 2, Index: linked, Content: genuine, Former: signed.Group{1, 2, 3, 4},
		Voters: signed.Group{1, 2, 3, 5}, Last: 5, Votes: votes}
	for _, p := range []process.Protocol{pbft.Protocol, hotstuff.Protocol, tendermint.Protocol} {
		for _, c := range []struct {
			index uint64
			sent  process.State
			loads bool
		}{
			{linked, process.State{Index: linked, Digest: genuine}, true},
			{linked, process.State{Index: linked, Digest: []byte("forged")}, false},
			{linked, process.State{Index: linked + 1, Digest: genuine}, false},
			{linked + 1, process.State{Index: linked + 1, Digest: genuine}, true},
			{linked + 1, process.State{Index: linked + 1, Digest: []byte("forged")}, false},
		} {
			joiner := p.New(process.Config{Self: 5, Known: &process.Group{Voters: link.Voters}})
			out := process.Output{Chooser: func(int) int { return 0 }}
			joiner.Step(process.Input{Kind: process.Start, State: &process.State{}}, &out)
			joiner.Step(process.Input{Kind: process.Receive, From: 1,
				Msg: &reconfig.News{By: 1, Links: []*reconfig.Link{link}}}, &out)
			summary := signed.Summary{N: signed.CheckpointEvery, Index: c.index}
			cp := signed.Checkpoint{Summary: summary, Content: genuine}
			proof := &signed.Certificate{Phase: signed.Stable, N: cp.Summary.N, Digest: cp.Digest(), Votes: votes}
			joiner.Step(process.Input{Kind: process.Receive, From: 2, State: &c.sent,
				Msg: &reconfig.In{Era: 2, Msg: &signed.State{By: 2, Proof: proof, Checkpoint: cp}}}, &out)
			isLoad := func(x process.Effect) bool { return x.Kind == process.LoadState }
			loads := slices.ContainsFunc(out.Effects, isLoad)
			if loads != c.loads {
				t.Errorf("%s, checkpoint at %d: loads the %s state at %d: %t", p.Name, c.index, c.sent.Digest,
					c.sent.Index, loads)
			}
		}
	}
}
