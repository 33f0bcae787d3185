package engine

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// The pauses shrink as the engine falls behind, and end before it would stop the writer.
func TestPausesShrink(t *testing.T) {
	for _, c := range []struct {
		category vfs.DiskWriteCategory
		arrived  int64 // since the flush began
		layers   int32
		want     time.Duration
	}{
		{flushes, 0, unpacedLayers, longestPause},
		{flushes, 500, 0, longestPause / 2},
		{flushes, 1000, 0, 0},
		{flushes, 5000, 0, 0},
		{"pebble-compaction", 5000, 0, longestPause},
		{"pebble-compaction", 0, (mergedLayers + unpacedLayers) / 2, longestPause / 2},
		{"pebble-compaction", 0, 100, 0},
	} {
		p := pace{bufferBytes: 1000}
		p.arrived.Store(7000)
		p.beginFlush(pebble.FlushInfo{})
		p.arrived.Add(c.arrived)
		p.layers.Store(c.layers)
		if got := p.pause(c.category); got != c.want {
			t.Errorf("%+v: a pause of %v", c, got)
		}
	}
}

// Only flushes and merges pause, and only if changes have arrived since their last pause.
func TestPausesNeedChanges(t *testing.T) {
	pauses := 0
	p := &pace{FS: vfs.NewMem(), bufferBytes: 1000, sleep: func(time.Duration) { pauses++ }}
	if f, err := p.Create("manifest", vfs.WriteCategoryUnspecified); err != nil {
		t.Fatal(err)
	} else if _, paced := f.(*pacedFile); paced {
		t.Error("the manifest is paced")
	}
	f, err := p.Create("table", flushes)
	if err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct{ arrives, want int }{{0, 0}, {1, 1}, {0, 1}, {1, 2}} {
		p.arrived.Add(int64(c.arrives))
		f.(*pacedFile).resumed = time.Now().Add(-paceSlice)
		if _, err := f.Write([]byte("block")); err != nil || pauses != c.want {
			t.Errorf("after write %d: %d pauses, want %d; %v", i, pauses, c.want, err)
		}
	}
}

// The engine creates its tables under the category that a pace knows.
func TestFlushesArePaced(t *testing.T) {
	s, err := Open(Config{FS: vfs.NewMem(), Comparer: pebble.DefaultComparer, MemTableBytes: 1 << 20,
		Fault: NewFault(), Paced: true}, "state")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	var created []vfs.DiskWriteCategory
	s.pace.FS = creations{s.pace.FS, &created}
	b := s.DB().NewBatch()
	must(b.Set([]byte("k"), []byte("v"), nil))
	must(s.Defer(b))
	must(s.DB().Flush())
	if len(created) == 0 || created[0] != flushes || s.pace.flushFrom.Load() == 0 {
		t.Errorf("a flush created %q, and began after %d bytes", created, s.pace.flushFrom.Load())
	}
}

type creations struct {
	vfs.FS
	list *[]vfs.DiskWriteCategory
}

func (c creations) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	*c.list = append(*c.list, category)
	return c.FS.Create(name, category)
}
