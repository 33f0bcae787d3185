package world_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"althing/process"
	"althing/process/memrecords/tally"
	"althing/world"
)

func count(t *testing.T, bug tally.Bug, slow bool) (w *world.World, do func(error)) {
	w = world.New(tally.Protocol(bug), world.Config{Replicas: 1, SlowReads: slow})
	do = func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	do(w.Restart(1))
	return w, do
}

func ask(cmd string, n uint64) []process.Request {
	return []process.Request{{Seq: n, Cmd: []byte(cmd)}}
}

// TestSlowReads: inputs that need one record keep their order, and others do not wait.
func TestSlowReads(t *testing.T) {
	w, do := count(t, tally.NoBug, true)
	do(w.Submit(1, ask("inc a", 1)))
	do(w.Submit(1, ask("inc a", 2)))
	do(w.Submit(1, ask("inc b", 3)))
	if w.Fetching(1) != 3 || w.Unsynced(1) != 0 {
		t.Fatalf("%d inputs wait, and %d records were saved", w.Fetching(1), w.Unsynced(1))
	}
	do(w.Fetch(1, 2)) // b
	do(w.Fetch(1, 1)) // the first a, for the second must wait
	do(w.Fetch(1, 0))
	do(w.Sync(1, 3))
	for _, f := range w.Flights() {
		do(w.Deliver(f.ID))
	}
	var got string
	for _, a := range w.News.Answers {
		got += fmt.Sprintf("%d:%s ", a.Req.Seq, a.Result)
	}
	if got != "3:1 1:1 2:2 " {
		t.Errorf("the answers are %s", got)
	}
	if err := w.Fetch(1, 0); err == nil {
		t.Error("nothing waits, and is fetched")
	}
}

// TestAWriteIsWhole: whatever a crash leaves, the log and the records tell the same. A process
// that saves the message apart from its record is found out.
func TestAWriteIsWhole(t *testing.T) {
	for bug, whole := range map[tally.Bug]bool{tally.NoBug: true, tally.WritesApart: false} {
		torn := 0
		for seed := range uint64(30) {
			w, do := count(t, bug, seed%2 == 0)
			rng := rand.New(rand.NewPCG(seed, 1))
			for n := range uint64(40) {
				switch k := rng.IntN(20); {
				case k < 12:
					do(w.Submit(1, ask(fmt.Sprintf("inc %d", rng.IntN(3)), n)))
				case k == 12:
					do(w.Submit(1, ask("clear", n)))
				case k < 16 && w.Fetching(1) > 0:
					do(w.Fetch(1, rng.IntN(w.Fetching(1))))
				case k < 18 && w.Unsynced(1) > 0:
					do(w.Sync(1, 1+rng.IntN(w.Unsynced(1))))
				}
			}
			do(w.Crash(1, rng.IntN(w.Unsynced(1)+1)))
			do(w.Restart(1))
			sum := uint64(0)
			for _, r := range w.Records(1) {
				sum += uint64(r.Value[0])
			}
			if sum != w.Process(1).(*tally.Tally).Total {
				torn++
			}
		}
		if whole != (torn == 0) {
			t.Errorf("bug %d: %d runs ended with another sum than the log has", bug, torn)
		}
	}
}

// TestScan: a Scanned has what was written before its Scan, in portions, and a Keeper writes
// only what it needed.
func TestScan(t *testing.T) {
	w, do := count(t, tally.NoBug, false)
	for n := range uint64(7) {
		do(w.Submit(1, ask(fmt.Sprintf("inc %d", n), n)))
	}
	w.News.Reset()
	if do(w.Submit(1, ask("sum", 7))); len(w.News.Answers) != 1 || string(w.News.Answers[0].Result) != "7" {
		t.Errorf("the sum: %+v", w.News.Answers)
	}
	w, _ = count(t, tally.WritesOther, false)
	if err := w.Submit(1, ask("inc a", 1)); err == nil {
		t.Error("a record was written that was not needed")
	}
}
