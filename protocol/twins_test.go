package protocol_test

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"althing/internal/testsuite"
	"althing/process"
	"althing/protocol"
	"althing/protocol/pbft"
	"althing/world"
)

// TestTwins has a liar in each group, and decides again and again who hears whom: so replicas accept,
// lock and time out in ways that faults which last for a while rarely lead to. Bano et
// al., "Twins: BFT Systems Made Robust", OPODIS 2021
func TestTwins(t *testing.T) {
	for _, p := range protocol.All {
		if p.Facts.Faults != process.Byzantine {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			committed := 0
			for seed := range uint64(cmp.Or(*twins, testsuite.Size(50, 300))) {
				w, err := scenario(p, rand.New(rand.NewPCG(seed, 1)))
				if err != nil {
					t.Fatalf("scenario %d: %v", seed, err)
				}
				committed += len(w.Chosen())
				if p.Facts.Stores {
					committed += int(w.Status(1).Last)
				}
			}
			if committed == 0 {
				t.Error("nothing was committed")
			}
		})
	}
}

// TestTwinRelapses: a twin that starts again knows what it knew long ago, and one more time the newest.
func TestTwinRelapses(t *testing.T) {
	w := world.New(pbft.Protocol, world.Config{Replicas: 4, Seed: 1})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for id := process.ID(1); id <= 4; id++ {
		must(w.Restart(id))
	}
	const twin = 5
	rng := rand.New(rand.NewPCG(1, 1))
	must(w.Twin(2))
	for n := range 3 {
		must(w.Submit(1, []process.Request{{Cmd: fmt.Appendf(nil, "append k %d", n)}}))
		must(pass(w, rng, func(*rand.Rand) func(_, _ process.ID) bool {
			return func(_, _ process.ID) bool { return true }
		}))
	}
	newest := w.Status(twin).Last
	if newest == 0 {
		t.Fatal("the twin has taken part in nothing")
	}
	for _, want := range []uint64{0, newest} {
		must(w.Crash(twin, 0))
		must(w.Restart(twin))
		if got := w.Status(twin).Last; got != want {
			t.Errorf("the twin goes on at %d, want %d", got, want)
		}
	}
}

// scenario plays a group of four, of which one lies, for some steps.
func scenario(p process.Protocol, rng *rand.Rand) (*world.World, error) {
	const replicas, steps = 4, 24
	w := world.New(p, world.Config{Replicas: replicas, Seed: rng.Uint64()})
	for id := process.ID(1); id <= replicas; id++ {
		if err := w.Restart(id); err != nil {
			return w, err
		}
	}
	if err := w.Twin(process.ID(1 + rng.IntN(replicas))); err != nil {
		return w, err
	}
	for step := range steps {
		if step < 2*replicas {
			id := process.ID(1 + step%w.Replicas())
			cmd := fmt.Appendf(nil, "append k %d", step)
			if p.Facts.Stores {
				cmd = fmt.Appendf(nil, "put k%d %d", step%2, step)
			}
			if err := w.Submit(id, []process.Request{{Cmd: cmd}}); err != nil {
				return w, err
			}
		}
		if p.Facts.Seals {
			if id := process.ID(1 + rng.IntN(w.Replicas())); w.Mining(id) != nil {
				if err := w.Seal(id); err != nil {
					return w, err
				}
			}
		}
		if err := pass(w, rng, links); err != nil {
			return w, err
		}
		for id := process.ID(1); int(id) <= w.Replicas(); id++ {
			for timer := process.Timer(1); timer <= process.MaxTimer; timer++ {
				if _, armed := w.Armed(id, timer); armed && rng.IntN(2) == 0 {
					if err := w.Timeout(id, timer); err != nil {
						return w, err
					}
				}
			}
		}
	}
	return w, nil
}

// pass lets the messages arrive, in waves. Before each, links decides anew who hears whom.
func pass(w *world.World, rng *rand.Rand, links func(*rand.Rand) func(from, to process.ID) bool) error {
	for range 100 {
		for id := process.ID(1); int(id) <= w.Replicas(); id++ {
			if n := w.Unsynced(id); n > 0 {
				if err := w.Sync(id, n); err != nil {
					return err
				}
			}
		}
		flights := w.Flights()
		if len(flights) == 0 {
			return nil
		}
		rng.Shuffle(len(flights), func(i, j int) { flights[i], flights[j] = flights[j], flights[i] })
		hears := links(rng)
		for _, f := range flights {
			do := w.Deliver
			if f.From != f.To && !hears(f.From, f.To) {
				do = w.Drop
			}
			if err := do(f.ID); err != nil {
				return err
			}
		}
	}
	return errors.New("messages for ever")
}

// links draws two sides that do not hear each other, with some replicas between them; or one link in
// four is broken.
func links(rng *rand.Rand) (hears func(from, to process.ID) bool) {
	var side [8]int
	var broken [8][8]bool
	split := rng.IntN(2) == 0
	for i := range side {
		side[i] = rng.IntN(3)
		for j := range side {
			broken[i][j] = rng.IntN(4) == 0
		}
	}
	return func(from, to process.ID) bool {
		if split {
			return side[from] == side[to] || side[from] == 0 || side[to] == 0
		}
		return !broken[from][to]
	}
}
