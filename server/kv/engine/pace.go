package engine

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// paceSlice is how long a flush or a merge works between two pauses.
	paceSlice = 2 * time.Millisecond
	// longestPause leaves it an eighth of the time.
	longestPause = 7 * paceSlice
	// unpacedLayers is the number of unmerged layers of files from which a merge makes no pauses: three times the
	// number at which it begins.
	unpacedLayers = 3 * mergedLayers
	// recordOverhead is about what a record takes in a write buffer besides its bytes.
	recordOverhead = 48

	flushes vfs.DiskWriteCategory = "pebble-memtable-flush"
)

// A pace throttles the flushes and merges of a state while writes arrive. At full speed each occupies a core for most
// of a second, on all members at once, and requests queue up behind it. The pauses shrink to zero as the engine falls
// behind, so they do not lower the peak throughput.
type pace struct {
	vfs.FS
	bufferBytes int64
	sleep       func(time.Duration)

	arrived   atomic.Int64 // bytes of all changes, as a write buffer counts them
	flushFrom atomic.Int64 // arrived when the last flush began
	layers    atomic.Int32 // of files that are not merged, as last measured
}

// arrive counts a batch, and measures the engine four times for each write buffer. A nil pace does nothing.
func (p *pace) arrive(b *pebble.Batch, db *pebble.DB) {
	if p == nil {
		return
	}
	size, step := int64(b.Len())+recordOverhead*int64(b.Count()), p.bufferBytes/4
	if now := p.arrived.Add(size); now/step != (now-size)/step {
		p.layers.Store(db.Metrics().Levels[0].Sublevels)
	}
}

func (p *pace) beginFlush(pebble.FlushInfo) { p.flushFrom.Store(p.arrived.Load()) }

// pause returns how long a flush or a merge is to wait now. A flush is to end before the next buffer is full.
func (p *pace) pause(category vfs.DiskWriteCategory) time.Duration {
	behind := float64(p.layers.Load()-mergedLayers) / (unpacedLayers - mergedLayers)
	if category == flushes {
		behind = float64(p.arrived.Load()-p.flushFrom.Load()) / float64(p.bufferBytes)
	}
	return time.Duration(float64(longestPause) * (1 - min(max(behind, 0), 1)))
}

func (p *pace) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	if err != nil || category != flushes && !merges[category] {
		return f, err
	}
	return &pacedFile{File: f, pace: p, category: category, resumed: time.Now(), seen: p.arrived.Load()}, nil
}

type pacedFile struct {
	vfs.File
	pace     *pace
	category vfs.DiskWriteCategory
	resumed  time.Time // after the last pause
	seen     int64     // pace.arrived when it began
}

func (f *pacedFile) Write(b []byte) (int, error) {
	if arrived := f.pace.arrived.Load(); arrived != f.seen && time.Since(f.resumed) >= paceSlice {
		f.pace.sleep(f.pace.pause(f.category))
		f.resumed, f.seen = time.Now(), arrived
	}
	return f.File.Write(b)
}
