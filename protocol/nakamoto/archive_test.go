package nakamoto

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/blocks"
	"althing/process"
	"althing/sim"
)

const archiveID process.ID = 1000

// archives are the block stores of a test, by replica. They survive crashes.
type archives struct {
	blocks   map[process.ID]map[blocks.Hash]Block
	loads    int  // blocks that they have sent
	unlisted bool // a reorganization has reached archived blocks
}

// An archived is a miner with its host's block store, whose answers travel as messages to the miner itself.
type archived struct {
	*Nakamoto
	all *archives
}

func (a archived) Clone() process.Process { return archived{a.Nakamoto.Clone().(*Nakamoto), a.all} }

func (a archived) Step(in process.Input, out *process.Output) {
	self := a.cfg.Self
	switch in.Msg.(type) {
	case *Archived, *Body:
		if in.From == self {
			in.From = archiveID
		}
	}
	inner := process.Output{Chooser: out.Chooser}
	a.Nakamoto.Step(in, &inner)
	for _, e := range inner.Effects {
		a.all.unlisted = a.all.unlisted || e.Kind == process.Undone && len(e.Entries) == 0
		if e.To != archiveID {
			out.Effects = append(out.Effects, e)
		} else {
			a.all.answer(self, e.Msg, out)
		}
	}
}

func (s *archives) answer(self process.ID, m process.Msg, out *process.Output) {
	if s.blocks[self] == nil {
		s.blocks[self] = map[blocks.Hash]Block{}
	}
	switch m := m.(type) {
	case *Archive:
		for _, b := range m.Blocks {
			s.blocks[self][b.Header.Hash()] = b
		}
		out.Send(self, &Archived{m.Blocks[len(m.Blocks)-1].Header.Hash()})
	case *Load:
		for _, h := range m.Blocks {
			if b, ok := s.blocks[self][h]; ok {
				s.loads++
				out.Send(m.For, &Body{b})
			}
		}
	}
}

// unwrapped shows a monitor the miner inside an archived.
type unwrapped struct{ *monitor }

func (m unwrapped) Stepped(id process.ID, p process.Process, in *process.Input, effects []process.Effect) error {
	return m.monitor.Stepped(id, p.(archived).Nakamoto, in, effects)
}

// withArchives returns an open network whose miners keep so many archived blocks in memory.
func withArchives(recent uint64) (process.Protocol, *archives) {
	all := &archives{blocks: map[process.ID]map[blocks.Hash]Block{}}
	o := OpenOptions{Archive: archiveID, Recent: recent}
	for id := range process.ID(maxPeers) {
		o.Contacts = append(o.Contacts, id+1)
	}
	p := Open(o)
	plain := p.New
	p.New = func(c process.Config) process.Process { return archived{plain(c).(*Nakamoto), all} }
	p.Monitor = func() process.Monitor { return unwrapped{newMonitor().(*monitor)} }
	return p, all
}

func (w *miners) miner(id process.ID) *Nakamoto {
	if a, ok := w.Process(id).(archived); ok {
		return a.Nakamoto
	}
	return w.Process(id).(*Nakamoto)
}

// write lets intervals pass, with a write at one replica in each.
func (w *miners) write(id process.ID, intervals int) {
	for range intervals {
		w.do(w.Submit(id, []process.Request{{Cmd: fmt.Appendf(nil, "append k %d@%d,", id, w.Now()/time.Second)}}))
		w.run(1)
	}
}

func (w *miners) join() process.ID {
	id, err := w.Join()
	w.do(err)
	w.ids = append(w.ids, id)
	return id
}

func (w *miners) leave(id process.ID) {
	w.do(w.LoseDisk(id))
	w.ids = slices.DeleteFunc(slices.Clone(w.ids), func(o process.ID) bool { return o == id })
}

// The second joiner can get the first blocks only from the archive of the first.
func TestJoinersComputeTheStateFromArchivedBlocks(t *testing.T) {
	p, all := withArchives(4)
	w := newMinersOf(t, p, 2)
	w.write(1, 60)
	first := w.join()
	w.write(2, 10)
	w.leave(1)
	w.leave(2)
	loads := all.loads
	w.join()
	w.run(4)
	w.recovers(w.ids, 10)
	if all.loads < loads+48 || w.Status(first).Commit < 60 {
		t.Errorf("%d blocks came from the archive, and replica %d is %+v", all.loads-loads, first, w.Status(first))
	}
	for _, id := range w.ids {
		r := w.miner(id)
		if held := r.tip().Height - r.lastDropped().Height; held > 12+checkpointEvery {
			t.Errorf("replica %d has %d contents in memory", id, held)
		}
	}
}

// The application was never durable, so a restart needs blocks that are no longer in the log.
func TestRestartReloadsArchivedBlocks(t *testing.T) {
	for _, lost := range []bool{false, true} {
		p, all := withArchives(4)
		w := newMinersOf(t, p, 2)
		w.write(1, 50)
		w.do(w.Compact(1))
		w.deliver()
		w.do(w.Crash(1, 0))
		had := len(all.blocks[1])
		if lost { // The peer has them.
			clear(all.blocks[1])
		}
		w.do(w.Restart(1))
		if role := w.Status(1).Role; w.Status(1).Leader != 0 {
			t.Errorf("it serves as %s before it has its state", role)
		}
		w.run(4)
		w.recovers(w.ids, 10)
		if len(all.blocks[1]) < had {
			t.Errorf("the archive had %d blocks, and has %d", had, len(all.blocks[1]))
		}
	}
}

func TestReplayAfterADeepReorganization(t *testing.T) {
	p, _ := withArchives(8)
	w := newMinersOf(t, p, 3)
	w.write(1, 40)
	w.run(4)
	w.connect(3)
	w.commitAlone(3, 3)
	w.reboot(3) // It loses its earlier states.
	w.commitAlone(1, 8)
	w.connect()
	w.announce(1)
	if !w.miner(3).NeedsReplay() || len(w.Undone()) != 1 {
		t.Fatalf("replica 3 is %+v, and %d entries are undone", w.Status(3), len(w.Undone()))
	}
	w.do(w.Crash(3, 0))
	w.do(w.Restart(3))
	w.run(2)
	w.recovers(w.ids, 10)
}

// A host may stop before it has reset the application.
func TestRestartBeforeTheReplay(t *testing.T) {
	r, _ := founder(OpenOptions{})
	records := []process.Msg{r.snapshot(), &Adrift{Fork: r.tip().Place, Index: 1}}
	for index, want := range map[uint64]bool{0: false, 5: true} {
		again := Open(OpenOptions{}).New(r.cfg).(*Nakamoto)
		for _, m := range records {
			again.Step(process.Input{Kind: process.Recover, Msg: m}, &process.Output{})
		}
		s := &process.State{Index: index, Group: process.Group{Voters: r.group}}
		if again.Step(process.Input{Kind: process.Start, State: s}, &process.Output{}); again.NeedsReplay() != want {
			t.Errorf("with an application at %d, it needs a replay: %t", index, !want)
		}
	}
}

// A miner's own earlier state saves it the replay.
func TestRollbackAfterAReorganization(t *testing.T) {
	p, all := withArchives(8)
	w := newMinersOf(t, p, 3)
	w.write(1, 40)
	w.run(4)
	w.connect(3)
	w.commitAlone(3, 3)
	w.commitAlone(1, 8)
	w.connect()
	w.recovers(w.ids, 10)
	if len(w.Undone()) != 1 || all.loads > checkpointEvery {
		t.Errorf("%d entries are undone, and %d blocks were reloaded", len(w.Undone()), all.loads)
	}
}

// Blocks without entries never make the application ask for a truncation of the log.
func TestBlocksWithoutEntriesLeaveMemoryAndLog(t *testing.T) {
	p, _ := withArchives(4)
	w := newMinersOf(t, p, 2)
	w.run(20)
	w.miner(1).open.archive.dropped = checkpointFrames * MaxOpenMessage
	w.run(2 * checkpointEvery)
	for i := 0; w.Saved(1, i) != nil; i++ {
		if s, ok := w.Saved(1, i).(*Snapshot); ok && len(s.Headers) >= 20 && len(s.Blocks) < len(s.Headers) {
			return
		}
	}
	t.Error("the log was not truncated")
}

// The simulator's hosts have no archive, so this runs it with one.
func TestArchivesUnderFaults(t *testing.T) {
	seeds, loads, joins := uint64(150), 0, 0
	if testing.Short() {
		seeds = 8
	}
	for seed := range seeds {
		p, all := withArchives(2 + seed%8)
		r, err := sim.Run(p, sim.Options{Seed: seed, Faults: sim.All, Duration: 15 * time.Second, Rate: 20})
		// The simulator wants each undone entry named, which a miner cannot do for archived blocks.
		if v := r.Violation; err != nil || v != nil && !(all.unlisted && v.Name == "Undone") {
			t.Errorf("seed %d: %v, %v", seed, err, v)
		}
		loads, joins = loads+all.loads, joins+r.Faults["join"]
	}
	if loads == 0 || joins == 0 {
		t.Errorf("%d blocks were reloaded, and %d miners joined", loads, joins)
	}
}
