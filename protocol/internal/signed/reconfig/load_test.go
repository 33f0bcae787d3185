package reconfig

import (
	"testing"

	"althing/process"
	"althing/protocol/internal/signed"
)

// bare is an Instance that has only a ledger.
type bare struct {
	Instance
	led  signed.Ledger
	pool signed.Pool
}

func (b *bare) Parts() (*signed.Ledger, *signed.Pool) { return &b.led, &b.pool }

// A step that loads a state may also execute the slots after it. Only the loaded state is durable: if the rest counted
// too, the next era's first snapshot would drop records that the application needs after a crash.
func TestOnlyTheLoadedStateIsDurable(t *testing.T) {
	const loaded = 21
	group, b := signed.Group{1, 2, 3, 4}, &bare{}
	r := &Replica{now: &era{Instance: b, Link: first(group)}}
	b.led.Start(&process.State{Group: process.Group{Voters: group}}, true)
	c := signed.Checkpoint{Summary: signed.Summary{N: signed.CheckpointEvery, Index: loaded}}
	proof := &signed.Certificate{Phase: signed.Stable, N: c.Summary.N, Digest: c.Digest(),
		Votes: []signed.Voter{{By: 1}, {By: 2}, {By: 3}}}
	var out process.Output
	b.led.Load(&signed.State{Proof: proof, Checkpoint: c}, &process.State{Index: loaded}, group, &b.pool, &out)
	b.led.Execute([]*signed.Bundle{{By: 2, Number: 1, Reqs: make([]process.Request, 1)}}, &b.pool, &out)
	if r.dress(r.now, 0, &out); r.safe != loaded || r.applied != loaded+1 {
		t.Errorf("%d entries count as durable and %d as applied, want %d and %d", r.safe, r.applied, loaded, loaded+1)
	}
}
