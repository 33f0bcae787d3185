package signed

import (
	"testing"

	"althing/process"
)

// checkpointed returns a ledger that has executed one interval, and its vote for the checkpoint.
func checkpointed(self process.ID) (*Ledger, *Vote) {
	l := new(Ledger)
	l.Start(&process.State{Group: process.Group{Voters: Group{1, 2, 3, 4}}}, true)
	l.At.N = CheckpointEvery
	l.Mark(new(process.Output))
	return l, l.Certified(&process.State{Digest: []byte("state")}, self)
}

// The votes for a stable checkpoint are gone, so a replica that passes it late needs the certificate.
func TestOutdatedVoteIsAnswered(t *testing.T) {
	ahead, _ := checkpointed(1)
	for id := range process.ID(3) {
		_, v := checkpointed(id + 1)
		ahead.OnVote(v, 1, new(process.Output))
	}
	late, vote := checkpointed(4)
	var out process.Output
	for range 10 {
		ahead.OnVote(vote, 1, &out)
	}
	answers := 0
	for _, e := range out.Effects {
		if m, ok := e.Msg.(*State); ok && e.To == 4 {
			answers++
			late.Adopt(m, 4, new(process.Output))
		}
	}
	if answers != 1 || late.StableN() != CheckpointEvery {
		t.Errorf("after %d answers within one heartbeat, the stable checkpoint is at slot %d", answers, late.StableN())
	}
}
