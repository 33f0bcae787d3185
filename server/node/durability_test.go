package node

import (
	"testing"

	"althing/process"
	"althing/server/node/wal"
)

// heldFS is a directory whose files sync only when they are let.
type heldFS struct {
	wal.FS
	asked, let chan struct{}
}

type heldFile struct {
	wal.File
	fs heldFS
}

func (f heldFS) Open(name string) (wal.File, error) {
	file, err := f.FS.Open(name)
	return heldFile{file, f}, err
}

func (f heldFile) Datasync() error {
	f.fs.asked <- struct{}{}
	<-f.fs.let
	return f.File.Datasync()
}

// note is a message, and a save, of one byte.
type note byte

func (n note) Kind() string { return "note" }

func (n note) AppendBinary(b []byte) ([]byte, error) { return append(b, byte(n)), nil }

// writer saves once, and tells itself of it before and after.
type writer struct {
	process.Process
	got []process.Msg
}

func (w *writer) Step(in process.Input, out *process.Output) {
	switch in.Kind {
	case process.Start:
		out.Save(note(1))
		out.SendNow(1, note(2))
		out.Send(1, note(3))
	case process.Receive:
		w.got = append(w.got, in.Msg)
	}
}

// TestSendWaitsForTheDisk: what rests on a save leaves when the save is
// durable, however long the disk takes, and not before.
func TestSendWaitsForTheDisk(t *testing.T) {
	fs := heldFS{wal.Dir(t.TempDir()), make(chan struct{}), make(chan struct{})}
	w := &writer{}
	n := &Node{o: Options{Self: 1, Protocol: process.Protocol{New: func(process.Config) process.Process { return w }}}}
	n.ctx = t.Context()
	g := n.newGroup(0, nil, n.o.Protocol)
	n.groups = map[uint32]*Group{0: g}
	n.newLoops()
	var err error
	n.log, err = wal.Open(fs, wal.Options{SegmentBytes: wal.MinSegmentBytes, Durable: n.onDurable}, nil)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(when string, want ...process.Msg) {
		t.Helper()
		if len(w.got) != len(want) {
			t.Fatalf("%s the process has got %v, not %v", when, w.got, want)
		}
		for i := range want {
			if w.got[i] != want[i] {
				t.Fatalf("%s the process has got %v, not %v", when, w.got, want)
			}
		}
	}
	g.step(process.Input{Kind: process.Start})
	n.log.Flush()
	g.waitForDisk()
	<-fs.asked
	g.release()
	expect("before the sync has ended", note(2))
	fs.let <- struct{}{}
	<-g.loop.wakeup
	g.release()
	expect("after it", note(2), note(3))
	if err := n.log.Close(); err != nil {
		t.Fatal(err)
	}
}

// joiner saves its first record and loads its first state in one step.
type joiner struct{ process.Process }

func (joiner) Step(_ process.Input, out *process.Output) {
	out.Save(note(1))
	out.LoadState()
}

// loadHook is an empty machine that calls a function when it loads a state.
type loadHook struct {
	process.Machine
	loaded func()
}

func (m loadHook) State() process.State { return process.State{} }

func (m loadHook) Load() error {
	m.loaded()
	return nil
}

// A crash must not leave a state without a WAL: the next start would take the WAL for lost.
func TestFirstStateWaitsForTheFirstRecord(t *testing.T) {
	p := process.Protocol{New: func(process.Config) process.Process { return joiner{} }}
	n := &Node{o: Options{Self: 1, Protocol: p}, ctx: t.Context(), durableChanged: make(chan struct{}, 1)}
	var durable uint64
	g := n.newGroup(0, loadHook{loaded: func() { durable = n.durable.Load() }}, p)
	n.groups = map[uint32]*Group{0: g}
	n.newLoops()
	o := wal.Options{SegmentBytes: wal.MinSegmentBytes, Durable: n.onDurable}
	log, err := wal.Open(wal.Dir(t.TempDir()), o, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.log, g.blank = log, true
	g.app.start(g)
	defer g.app.close()
	g.step(process.Input{Kind: process.Start})
	if durable < g.lsn {
		t.Errorf("the state was loaded with the WAL durable up to %d of %d", durable, g.lsn)
	}
	if err := n.log.Close(); err != nil {
		t.Fatal(err)
	}
}
