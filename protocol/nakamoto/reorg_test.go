package nakamoto

import (
	"slices"
	"testing"

	"althing/blocks"
	"althing/process"
)

// connect heals all links, and then partitions the given replicas from everyone.
func (w *miners) connect(except ...process.ID) {
	w.do(w.Heal())
	for _, a := range except {
		for _, b := range w.ids {
			if a != b {
				w.do(w.Cut(a, b))
				w.do(w.Cut(b, a))
			}
		}
	}
}

func (w *miners) announce(id process.ID) {
	w.do(w.Timeout(id, tickTimer))
	w.deliver()
}

// A replica that waits for a state can see a second reorganization, which forks before the first.
func TestDeeperReorganizationWhileAdrift(t *testing.T) {
	w := newMiners(t, 3)
	w.connect(3)
	w.commitAlone(1, 3) // shared with replica 2
	w.isolateAll()
	w.commitAlone(1, 3)
	w.reboot(1)
	w.commitAlone(2, 5)
	w.commitAlone(3, 12)

	w.connect(3)
	w.announce(2)
	if n := len(w.Undone()); n != 1 {
		t.Fatalf("the first reorganization undid %d entries, want 1", n)
	}
	w.do(w.Crash(2, 0)) // It would report the shared entry itself.
	w.connect()
	w.announce(3)
	if n := len(w.Undone()); n != 2 {
		t.Fatalf("both reorganizations undid %d entries, want 2", n)
	}
	w.recovers([]process.ID{1, 3}, 400)
}

// The host drops its oldest state for each new one, even if the newer ones belong to abandoned branches.
func TestOwnStateThatTheHostDropped(t *testing.T) {
	w := newMiners(t, process.CertifiedStates+2)
	w.isolateAll()
	for i, id := range w.ids {
		w.commitAlone(id, checkpointEvery+2+i) // Each branch has a checkpoint, and more work than the one before.
	}
	for _, id := range w.ids[1:] {
		w.connect(slices.DeleteFunc(slices.Clone(w.ids), func(x process.ID) bool { return x == 1 || x == id })...)
		w.announce(id)
	}
	w.connect()
	w.recovers(w.ids, 400)
}

// A replica that was isolated must not commit the blocks that it sealed alone as soon as it hears another one.
func TestNoCommitOfSolitaryBlocksOnReconnecting(t *testing.T) {
	w := newMiners(t, 3)
	w.connect(3)
	for range maxSilent + 1 {
		w.announce(3)
	}
	w.do(w.Submit(3, []process.Request{{Cmd: []byte("append k alone,")}}))
	w.deliver()
	for range 3 {
		w.seal(3)
	}
	w.commitAlone(1, 8)
	w.connect()
	w.announce(1)
	if undone := w.Undone(); len(undone) > 0 {
		t.Errorf("replica 3 has committed %d entries, and taken them back", len(undone))
	}
	w.recovers(w.ids, 100)
}

// The first announcement after a partition may be an old one, or come from a peer that lags. Neither says that the
// network has no better chain.
func TestNoCommitOfSolitaryBlocksOnAnOldAnnouncement(t *testing.T) {
	for solitary := 2; solitary <= 3; solitary++ {
		w := newMiners(t, 3)
		w.isolateAll()
		for range maxSilent + 1 {
			w.announce(3)
		}
		r := w.Process(3).(*Nakamoto)
		shared := r.tip()
		for range solitary {
			w.seal(3)
		}
		receive(r, 2, &Headers{[]blocks.Header{shared.header}})
		if r.settled.Height > shared.Height {
			t.Errorf("%d solitary blocks: it commits block %d, which no peer has", solitary, r.settled.Height)
		}
	}
}

// A lagging peer adopts the solitary blocks. That proves nothing while a chain with more work is being fetched.
func TestNoCommitOfSolitaryBlocksWhileFetchingABetterChain(t *testing.T) {
	w := newMiners(t, 3)
	w.isolateAll()
	for range maxSilent + 1 {
		w.announce(3)
	}
	r, other := w.Process(3).(*Nakamoto), w.Process(1).(*Nakamoto)
	shared := r.tip()
	for range 3 {
		w.seal(3)
	}
	w.commitAlone(1, 8)
	better := new(Headers)
	for height := shared.Height + 1; height <= other.tip().Height; height++ {
		better.Headers = append(better.Headers, other.at(height).header)
	}
	receive(r, 1, better)
	if len(r.path) == 0 {
		t.Fatal("it does not fetch the better chain")
	}
	receive(r, 2, &Headers{[]blocks.Header{r.tip().header}})
	if r.settled.Height > shared.Height {
		t.Errorf("it commits block %d, which it is about to replace", r.settled.Height)
	}
}

// If the solitary blocks have the most work, the peers adopt them, and all commit them without a further block.
func TestSolitaryBlocksAreCommittedOnceAPeerHasThem(t *testing.T) {
	w := newMiners(t, 2)
	w.isolateAll()
	for range maxSilent + 1 {
		w.announce(1)
		w.announce(2)
	}
	before := w.Status(1).Commit
	w.do(w.Submit(1, []process.Request{{Cmd: []byte("append k alone,")}}))
	w.deliver()
	for range 5 {
		w.seal(1)
	}
	w.seal(2)
	w.connect()
	for range 2 {
		w.announce(2)
		w.announce(1)
	}
	for _, id := range w.ids {
		if got := w.Status(id).Commit; got != before+1 {
			t.Errorf("replica %d has committed entry %d, want %d", id, got, before+1)
		}
	}
}

// isolateOutgoing lets replica 3 hear the others, which do not hear it. So it learns of their blocks, but gets none.
func isolateOutgoing(t *testing.T) *miners {
	w := newMiners(t, 3)
	w.do(w.Cut(3, 1))
	w.do(w.Cut(3, 2))
	return w
}

func TestNoCommitAgainstAnAnnouncedBetterChain(t *testing.T) {
	w := isolateOutgoing(t)
	w.commitAlone(1, 8)
	for range 2 * maxSilent { // It gives up on the contents.
		w.announce(1)
		w.announce(3)
	}
	w.do(w.Submit(3, []process.Request{{Cmd: []byte("append k unheard,")}}))
	w.deliver()
	for range 4 {
		w.seal(3)
	}
	w.connect()
	w.run(withheldFor)
	if undone := w.Undone(); len(undone) > 0 {
		t.Errorf("replica 3 has committed %d entries, and taken them back", len(undone))
	}
	w.recovers(w.ids, 100)
}

// Headers whose contents never come hold commits back only until the chain has more work than they have.
func TestCommitOnceAWithheldChainIsOvertaken(t *testing.T) {
	w := isolateOutgoing(t)
	w.commitAlone(1, 4)
	w.commitAlone(3, 6)
}
