package archive

import (
	"bytes"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"althing/blocks"
	"althing/process"
	"althing/process/simsig"
	"althing/protocol/nakamoto"
	"althing/server/node"
)

type delivery struct {
	to  process.ID
	msg process.Msg
}

func open(t *testing.T, fs vfs.FS) (*Store, chan delivery) {
	t.Helper()
	answers := make(chan delivery, 16)
	s, err := Open(Options{Dir: Dir, FS: fs, Log: slog.New(slog.DiscardHandler), Self: 1,
		Deliver: func(to process.ID, m process.Msg) { answers <- delivery{to, m} }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() }) // A test may have closed it.
	return s, answers
}

// block returns the first block that a miner seals in a network.
func block(network uint64) nakamoto.Block {
	var out process.Output
	nakamoto.Open(nakamoto.OpenOptions{Network: network}).New(process.Config{Self: 1}).Step(
		process.Input{Kind: process.Start, State: &process.State{Group: process.Group{Voters: []process.ID{1}}}}, &out)
	return simsig.Work(out.Effects[len(out.Effects)-1].Msg.(process.Sealed)).(*nakamoto.Template).Block
}

func wantBody(t *testing.T, got delivery, to process.ID, b nakamoto.Block) {
	t.Helper()
	have, _ := got.msg.AppendBinary(nil)
	if want, _ := (&nakamoto.Body{Block: b}).AppendBinary(nil); got.to != to || !bytes.Equal(have, want) {
		t.Errorf("replica %d is sent %v; want %d and %v", got.to, got.msg, to, b)
	}
}

func TestArchivedBlocksSurvivePowerLoss(t *testing.T) {
	fs, a, b := vfs.NewCrashableMem(), block(1), block(2)
	s, answers := open(t, fs)
	s.Send(&nakamoto.Archive{Blocks: []nakamoto.Block{a, b}})
	if got := <-answers; got.to != 1 || got.msg.(*nakamoto.Archived).Last != b.Header.Hash() {
		t.Fatalf("the answer is %v", got)
	}
	s, answers = open(t, fs.CrashClone(vfs.CrashCloneCfg{}))
	s.Send(&nakamoto.Load{For: 7, Blocks: []blocks.Hash{a.Header.Hash(), b.Header.Hash()}})
	wantBody(t, <-answers, 7, a)
	wantBody(t, <-answers, 7, b)
}

func TestMissingAndAlteredBlocksAreNotSent(t *testing.T) {
	s, answers := open(t, vfs.NewMem())
	good, altered := block(1), block(2)
	altered.Extra++
	s.Send(&nakamoto.Archive{Blocks: []nakamoto.Block{good, altered}})
	<-answers
	if err := s.db.Apply([]node.Change{{Records: []process.Record{
		{Key: string(make([]byte, len(blocks.Hash{}))), Value: []byte("no block")},
	}}}); err != nil {
		t.Fatal(err)
	}
	for i, h := range []blocks.Hash{altered.Header.Hash(), {}, {1}, good.Header.Hash()} {
		s.Send(&nakamoto.Load{For: process.ID(2 + i), Blocks: []blocks.Hash{h}})
	}
	wantBody(t, <-answers, 5, good)
}

func TestDamagedArchiveIsReplaced(t *testing.T) {
	fs, b := vfs.NewMem(), block(1)
	s, answers := open(t, fs)
	s.Send(&nakamoto.Archive{Blocks: []nakamoto.Block{b}})
	<-answers
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	names, _ := fs.List(Dir)
	for _, name := range names {
		if info, err := fs.Stat(fs.PathJoin(Dir, name)); err == nil && info.IsDir() {
			_ = fs.RemoveAll(fs.PathJoin(Dir, name)) // The marker still names the database.
		}
	}
	s, answers = open(t, fs)
	if _, err := s.read(b.Header.Hash()); err == nil {
		t.Fatal("the test has damaged nothing")
	}
	s.Send(&nakamoto.Archive{Blocks: []nakamoto.Block{b}})
	<-answers
	s.Send(&nakamoto.Load{For: 1, Blocks: []blocks.Hash{b.Header.Hash()}})
	wantBody(t, <-answers, 1, b)
}

func TestDamageAtRunTimeIsRepaired(t *testing.T) {
	s, answers := open(t, vfs.NewMem())
	s.db.Condemn(errors.New("a table is corrupt"))
	b := block(1)
	s.write(&nakamoto.Archive{Blocks: []nakamoto.Block{b}})
	if len(answers) != 1 || s.db.Err() != nil {
		t.Fatalf("%d answers; the database: %v", len(answers), s.db.Err())
	}
	<-answers
	s.Send(&nakamoto.Load{For: 1, Blocks: []blocks.Hash{b.Header.Hash()}})
	wantBody(t, <-answers, 1, b)
}

func TestClosesOnAFullDisk(t *testing.T) {
	var full atomic.Bool
	refused := make(chan struct{})
	refuse := sync.OnceFunc(func() { close(refused) })
	s, answers := open(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpCreate || !full.Load() {
			return nil
		}
		refuse()
		return syscall.ENOSPC
	})))
	full.Store(true)
	s.Send(&nakamoto.Archive{Blocks: []nakamoto.Block{block(1)}})
	<-refused
	if err := s.Close(); err != nil || len(answers) > 0 {
		t.Errorf("%d answers; Close: %v", len(answers), err)
	}
}
