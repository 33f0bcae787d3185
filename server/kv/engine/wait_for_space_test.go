package engine

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A state that closes gives up its merges, says nothing of that, and loses nothing.
func TestEndStopsMerges(t *testing.T) {
	files, said := NewWaitForSpaceFS(vfs.NewMem(), "", 0), new(bytes.Buffer)
	s, err := Open(Config{FS: files, Comparer: pebble.DefaultComparer, MemTableBytes: 1 << 20,
		Log: slog.New(slog.NewTextHandler(said, nil)), Fault: NewFault()}, "state")
	if err != nil {
		t.Fatal(err)
	}
	const keys = 100
	for round := range 2 { // two files with the same keys: a merge has to write
		for i := range keys {
			deferKey(s, fmt.Sprint(i))
		}
		if round == 1 {
			files.End() // the last flush is done all the same
		}
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.DB().Compact(t.Context(), []byte{0}, []byte{0xff}, false); !errors.Is(err, errClosing) {
		t.Errorf("a merge after End: %v", err)
	}
	if s.Release(); s.Wait() != nil || said.Len() > 0 {
		t.Errorf("closed with %v, and said %q", s.Wait(), said)
	}
	if got := contentOf(t, openState(t, files.FS).DB()); len(got) != keys {
		t.Errorf("%d of %d keys are left", len(got), keys)
	}
}
