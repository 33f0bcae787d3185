package nakamoto

import (
	"fmt"
	"slices"
	"testing"

	"althing/process"
)

// leaveBehind partitions replica 3 until the others have pruned blocks that it lacks. It commits ownBlocks of its own.
func leaveBehind(t *testing.T, ownBlocks int) *miners {
	w := newMiners(t, 3)
	w.run(4) // The gap in its chain must not begin right after its base.
	w.connect(3)
	if ownBlocks > 0 {
		w.commitAlone(3, ownBlocks)
	}
	for i := range 2 * keepContents {
		if i%20 == 0 {
			w.do(w.Submit(1, []process.Request{{Cmd: fmt.Appendf(nil, "append k %d,", i)}}))
			w.deliver()
		}
		w.seal(w.ids[i%2])
	}
	for _, id := range w.ids[:2] {
		w.do(w.Flush(id))
		w.do(w.Compact(id))
	}
	w.deliver()
	w.connect()
	return w
}

func TestCatchUpPastPrunedBlocks(t *testing.T) {
	for _, ownBlocks := range []int{0, 3} {
		w := leaveBehind(t, ownBlocks)
		w.announce(1)
		w.recovers(w.ids, 100)
	}
}

// awaitGap delivers messages until replica 3 has adopted a chain with contents that it cannot get.
func (w *miners) awaitGap() {
	w.do(w.Timeout(1, tickTimer))
	for w.Status(3).Role != "adrift" {
		for _, id := range w.ids {
			w.do(w.Sync(id, w.Unsynced(id)))
		}
		if len(w.Flights()) == 0 {
			w.t.Fatalf("replica 3 has not noticed the gap: %+v", w.Status(3))
		}
		w.do(w.Deliver(w.Flights()[0].ID))
	}
}

func TestRestartWithAGapInTheChain(t *testing.T) {
	w := leaveBehind(t, 0)
	w.reboot(3)
	w.awaitGap()
	w.do(w.Sync(3, w.Unsynced(3)))
	w.reboot(3)
	w.recovers(w.ids, 100)
}

// A replica's own branch may have the most work for a moment, which ends its wait for a state. The chain with the gap
// then wins again, and still contains all that the replica has committed.
func TestReturnToAChainWithAGap(t *testing.T) {
	w := leaveBehind(t, 0)
	w.reboot(3)
	w.awaitGap()
	r := w.Process(3).Clone().(*Nakamoto)
	r.adrift = nil // as after rejoin
	if r.follow(new(process.Output)); r.adrift == nil {
		t.Error("the replica goes on without the contents of its chain")
	}
}

func TestReorganizationOfPrunedBlocksIsReported(t *testing.T) {
	r := leaveBehind(t, 0).Process(1).Clone().(*Nakamoto)
	r.lead(r.at(1)) // The chain now lacks all later blocks, as after a reorganization.
	var out process.Output
	r.parting(&out)
	if !slices.ContainsFunc(out.Effects, func(e process.Effect) bool {
		return e.Kind == process.Undone && len(e.Entries) == 0
	}) {
		t.Errorf("the blocks up to height %d are pruned, and their loss is not reported", r.base.Height)
	}
}
