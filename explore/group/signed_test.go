package group_test

import (
	"math/rand/v2"
	"testing"

	"althing/explore"
	"althing/explore/group"
	"althing/process"
	"althing/process/simsig/signtest"
	"althing/protocol/pbft"
)

// Twins: what one of them says is not known to the other, and the World plays it alike.
func TestTwins(t *testing.T) {
	for _, p := range []process.Protocol{signtest.Protocol(signtest.None), pbft.Protocol} {
		g := model(t, p, group.Bounds{Replicas: 4, Elections: 1, Requests: 2, Liar: 2})
		r := run(t, g, explore.Options{MaxStates: 5_000})
		if f := r.Broken(); f != nil || r.Distinct < 100 {
			t.Errorf("%s: %v, %v", p.Name, &r, f)
		}
		rng := rand.New(rand.NewPCG(1, 1))
		for range 20 {
			if _, broken, err := g.Replay(wander(t, g, rng, 60), nil); broken != nil || err != nil {
				t.Errorf("%s: in the World %v, %v", p.Name, broken, err)
			}
		}
	}
}

// Three replicas do not survive a liar: the primary proposes one thing to the second replica,
// and its twin another to the third. The World finds the same.
func TestALiarTooMany(t *testing.T) {
	g := model(t, pbft.Protocol, group.Bounds{Replicas: 3, Requests: 2, Liar: 2, Ordered: true})
	r := run(t, g, explore.Options{})
	f := r.Broken()
	if f == nil {
		t.Fatalf("nothing is broken: %v", &r)
	}
	if _, broken, err := g.Replay(f.Trace, nil); broken == nil || err != nil {
		t.Errorf("%v; in the World %v, %v", f.Err, broken, err)
	}
}

// The explorer delivers no message with a forged signature: the process would panic. In
// the World the same runs lead to the same states.
func TestSignatures(t *testing.T) {
	for _, c := range []struct {
		lie      signtest.Lie
		distinct uint64
	}{{signtest.None, 13}, {signtest.Invents, 5}, {signtest.Poses, 3}} {
		g := model(t, signtest.Protocol(c.lie), group.Bounds{Replicas: 2, Requests: 1})
		r := run(t, g, explore.Options{})
		if f := r.Broken(); f != nil {
			t.Errorf("lie %d: %v", c.lie, f.Err)
		}
		if r.Distinct != c.distinct {
			t.Errorf("lie %d: %v, want %d distinct", c.lie, &r, c.distinct)
		}
	}
}
