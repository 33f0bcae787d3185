package raft

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"althing/explore"
	explored "althing/explore/group"
	"althing/script"
)

func TestRepairExploration(t *testing.T) {
	g, err := explored.New(Protocol, explored.Bounds{Replicas: 2, Elections: 2, Requests: 1, Crashes: 1, Corruptions: 1,
		Ordered: true})
	if err != nil {
		t.Fatal(err)
	}
	r, err := explore.Run(t.Context(), g, explore.Options{})
	if err != nil || r.Broken() != nil || r.Stopped != "" {
		t.Errorf("%+v, %v", r, err)
	}
}

// The explorer and the World must damage a disk in the same way, or a counterexample would not replay.
func TestExploredCorruptionsReplay(t *testing.T) {
	g, err := explored.New(Protocol, explored.Bounds{Replicas: 3, Elections: 8, Beats: 2, Requests: 2, Crashes: 4,
		Corruptions: 3, Compactions: 1, SlowDisks: true})
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for seed := range uint64(100) {
		text, err := g.Script(randomWalk(t, g, seed), "")
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if out, err := script.Run(Protocol, []byte(text)); err != nil || bytes.Contains(out, []byte("cannot:")) {
			t.Fatalf("seed %d: %v\n%s", seed, err, out)
		}
		all.WriteString(text)
	}
	for _, want := range []string{" records=", " summary", " state", "RepairReply"} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("no run has %q", want)
		}
	}
}

// randomWalk returns a run in which crashes are rare enough to leave time for elections and repairs.
func randomWalk(t *testing.T, g *explored.Model, seed uint64) []explore.Step {
	var next explore.Steps
	g.Initial(&next)
	way, d := []explore.Step{{State: bytes.Clone(next.State(0))}}, rand.New(rand.NewPCG(seed, 0))
	for range 300 {
		next = explore.Steps{}
		if g.Next(way[len(way)-1].State, &next); next.Len() == 0 {
			break
		}
		i := d.IntN(next.Len())
		if err := next.Err(i); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if g.Kinds()[next.Action(i).Kind()] != "crash" || d.IntN(30) == 0 {
			way = append(way, explore.Step{Action: next.Action(i), State: bytes.Clone(next.State(i))})
		}
	}
	return way
}
