package node

import (
	"slices"
	"testing"

	"althing/process"
	"althing/server/node/transport"
	"althing/server/node/wal"
)

func TestStoreDropsAForgedMessage(t *testing.T) {
	k := gateKeys{signer: 2, gate: make(chan struct{})}
	close(k.gate)
	n := &Node{o: Options{Self: 1, Keys: func(uint32) Keys { return k }}}
	s := n.newLeaderless(1, LeaderlessOptions{Protocol: process.Protocol{
		Facts:  process.Facts{Faults: process.Byzantine},
		New:    func(process.Config) process.Process { return &writer{} },
		Decode: func([]byte) (process.Msg, error) { return bulkNote{}, nil }}})
	for _, from := range []process.ID{3, 2} {
		if err := s.handleFrame(from, &transport.Frame{Kind: frameMessage}); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.in.msgs) != 1 || s.in.msgs[0].from != 2 {
		t.Errorf("member 2 signed the message, and the inbox has %+v", s.in.msgs)
	}
}

// Rule 4 of package process: a Send leaves when the saves before it are durable.
func TestStoreSendWaitsForTheDisk(t *testing.T) {
	fs, w := heldFS{wal.Dir(t.TempDir()), make(chan struct{}), make(chan struct{})}, &writer{}
	n := &Node{ctx: t.Context(), o: Options{Self: 1}}
	p := process.Protocol{New: func(process.Config) process.Process { return w }}
	s := n.newLeaderless(1, LeaderlessOptions{Protocol: p})
	n.leaderless = map[uint32]*LeaderlessReplica{1: s}
	var err error
	n.log, err = wal.Open(fs, wal.Options{SegmentBytes: wal.MinSegmentBytes, Durable: n.onDurable}, nil)
	if err != nil {
		t.Fatal(err)
	}
	s.input(process.Input{Kind: process.Start})
	n.log.Flush()
	s.waitForDisk()
	<-fs.asked
	if s.release(); !slices.Equal(w.got, []process.Msg{note(2)}) {
		t.Fatalf("before the sync has ended, the process has received %v", w.got)
	}
	fs.let <- struct{}{}
	<-s.wakeup
	if s.release(); !slices.Equal(w.got, []process.Msg{note(2), note(3)}) {
		t.Errorf("after the sync, the process has received %v", w.got)
	}
	if err := n.log.Close(); err != nil {
		t.Fatal(err)
	}
}

// A checkpointCounter counts the requests for a checkpoint.
type checkpointCounter struct {
	process.Process
	asked int
}

func (c *checkpointCounter) Step(in process.Input, _ *process.Output) {
	if in.Kind == process.Compact {
		c.asked++
	}
}

// The WAL is shared, so a store that writes nothing keeps all segments that the replicated log has filled since.
func TestIdleStoreCheckpointsACrowdedWAL(t *testing.T) {
	counter := new(checkpointCounter)
	n := &Node{ctx: t.Context(), o: Options{Self: 1}}
	s := n.newLeaderless(1, LeaderlessOptions{Protocol: process.Protocol{
		New: func(process.Config) process.Process { return counter }}})
	n.leaderless = map[uint32]*LeaderlessReplica{1: s}
	if s.compact(0, s.in.crowded); counter.asked != 0 {
		t.Fatal("an idle store makes a checkpoint without a reason")
	}
	n.onCrowded([]uint32{1})
	if s.compact(0, s.in.crowded); counter.asked != 1 {
		t.Errorf("%d checkpoints after the WAL was reported as crowded", counter.asked)
	}
}
