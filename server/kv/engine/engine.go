// Package engine manages the Pebble databases of a store. A DataDir holds several states, each a database of its own,
// and an atomic marker names the current one. The package also batches and paces writes, reclaims space and survives a
// full disk.
package engine

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// What is wrong with a directory.
var (
	ErrForeign = errors.New("directory holds something else")
	ErrFormat  = errors.New("unknown format version")
)

const (
	// markerName names the file whose own name says which directory is the current state. It moves by one rename.
	markerName = "store"
	statesName = "state-"
)

// engineFormat is the Pebble format that release 0.2 writes. It is pinned, because Pebble upgrades a database
// permanently when it opens it: pebble.FormatNewest would let an update of the library prevent downgrades, and make
// snapshots unreadable for older members.
const engineFormat = pebble.FormatValueSeparation

// blockBytes is what is read for one key that is not in the cache. With 32 KiB, puts of random keys into a store of
// several times the cache cost 1.7 times as much; with 4 KiB the indexes fill the cache, and ranges are slower.
const blockBytes = 8 << 10

// inline keeps older versions of a key beside the newest. The engine would put them into blocks of their own, and
// hold 32 KiB of memory for each of these, however small it is, until the table is written.
func inline([]byte) (policy pebble.SpanPolicy, end []byte, err error) {
	return pebble.SpanPolicy{DisableValueSeparationBySuffix: true}, nil, nil
}

// A Config is what all states of a store share.
type Config struct {
	FS            vfs.FS
	Comparer      *pebble.Comparer
	Cache         *pebble.Cache
	MemTableBytes int
	Log           *slog.Logger // of the storage engine's complaints
	Fault         *Fault
	Paced         bool // flushes and merges make pauses while changes arrive; see pace
	Existing      bool // the state must exist: Open returns ErrDamaged instead of creating it
}

// A State is one database on disk. It is reference-counted, so that it can be replaced at any time and is closed when
// its last reader is done.
type State struct {
	db      *pebble.DB
	backlog backlog
	pace    *pace // nil: none

	files        *pebble.FileCache
	releaseFiles func() // see shareFiles

	fs     vfs.FS
	fault  *Fault
	dir    string
	refs   atomic.Int64
	doomed atomic.Bool   // remove the directory when closed
	closed chan struct{} // after the last release
	err    error         // of closing; read after closed

	commits    sync.Mutex
	ctx        context.Context // ends with End
	cancel     context.CancelFunc
	compare    pebble.Compare
	reclaims   chan struct{} // holds one: Reclaim is at work
	aggressive atomic.Bool   // files with little garbage are written anew too
}

// WriteBuffers is how many write buffers a state has at most: more than the two that are needed, so that a flush in
// progress does not stop Apply.
const WriteBuffers = 3

// mergedLayers is how many flushed layers of files are merged at once.
const mergedLayers = 8

// Open opens the state in dir, or makes an empty one there. It is held once.
func Open(c Config, dir string) (*State, error) {
	s := &State{fs: c.FS, fault: c.Fault, dir: dir, closed: make(chan struct{}),
		compare: c.Comparer.Compare, reclaims: make(chan struct{}, 1)}
	s.refs.Store(1)
	s.backlog.limitBytes = min(backlogBytes, c.MemTableBytes/16) // twice that is no large batch to the engine
	s.ctx, s.cancel = context.WithCancel(context.Background())
	log := logger{c.Log, c.Fault, new(logLimiter)}
	opts := &pebble.Options{
		FS:                          c.FS,
		Comparer:                    c.Comparer,
		Cache:                       c.Cache,
		DisableWAL:                  true, // the consensus log is the log: what is lost here is applied anew
		MemTableSize:                uint64(c.MemTableBytes),
		MemTableStopWritesThreshold: WriteBuffers,
		// What is written is merged with all that lies below it, for keys come in
		// any order: the more at once, the less often. Filters keep a read of one
		// key from having to look into each level.
		L0CompactionThreshold: mergedLayers,
		// Without it Apply waits for a merge of the whole store when a few flushes have come while one was in progress.
		// Their tables are small: large values lie elsewhere.
		L0StopWritesThreshold: 128,
		LBaseMaxBytes:         256 << 20,
		FormatMajorVersion:    engineFormat,
		Logger:                log,
		EventListener:         c.Fault.listen(),
	}
	if c.Paced {
		s.pace = &pace{FS: c.FS, bufferBytes: int64(c.MemTableBytes), sleep: time.Sleep}
		opts.FS, opts.EventListener.FlushBegin = s.pace, s.pace.beginFlush
	}
	opts.FS = panicGuard{corruptionGuard{opts.FS, c.Fault}, log}
	opts.ErrorIfNotExists, opts.EventListener.BackgroundError = c.Existing, log.onBackgroundError
	opts.EventListener.BlobFileRewriteEnd = log.onRewriteEnd
	opts.TargetFileSizes[0] = 8 << 20
	opts.Experimental.ValueSeparationPolicy = s.separation
	opts.Experimental.SpanPolicyFunc = inline
	// The default scheduler polls every 100 ms, in each store, for a concurrency limit that is constant here.
	opts.Experimental.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
	for i := range opts.Levels {
		opts.Levels[i].FilterPolicy = bloom.FilterPolicy(10)
		opts.Levels[i].BlockSize = blockBytes
	}
	var err error
	if c.Existing {
		err = requireBlobFiles(c, dir)
	}
	if err == nil {
		err = c.Fault.unlessStuck(func() error { return s.openEngine(opts) })
	}
	if isDamage(err) || c.Existing && isUnopenable(err) {
		err = asDamage(err)
	}
	if err != nil {
		s.cancel()
		return nil, fmt.Errorf("open state %s: %w", dir, err)
	}
	return s, nil
}

// Commit makes a batch part of the state, not yet durable, while others read.
func (s *State) Commit(b *pebble.Batch) error {
	s.pace.arrive(b, s.db)
	s.commits.Lock()
	defer s.commits.Unlock()
	s.drainBacklog(s.backlog.deferred.Load())
	return s.write(b)
}

// write gives a batch to the engine. s.commits is held.
//
// A snapshot holds what the batch replaces until all readers see the batch. Without it Pebble 2.1.7 may drop the old
// versions in between, and a reader that begins in that moment finds neither: its snapshot had the revision of long ago
// with the events of today. See cockroachdb/pebble, issue 6085.
func (s *State) write(b *pebble.Batch) error {
	before := s.db.NewSnapshot()
	return errors.Join(b.Commit(pebble.NoSync), before.Close())
}

// Acquire holds s open, unless it is closed.
func (s *State) Acquire() bool {
	for {
		n := s.refs.Load()
		if n == 0 {
			return false
		}
		if s.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release ends one hold. The last closes the state.
func (s *State) Release() {
	if s.refs.Add(-1) > 0 {
		return
	}
	s.cancel()
	s.err = s.fault.unlessStuck(s.closeEngine)
	if s.doomed.Load() {
		// What is left over is removed by the next Open.
		s.err = errors.Join(s.err, s.fs.RemoveAll(s.dir))
	}
	close(s.closed)
}

// End stops Reclaim and Flush, which would hold s open.
func (s *State) End() { s.cancel() }

// MarkForRemoval makes the last Release remove the state from the disk.
func (s *State) MarkForRemoval() {
	s.End()
	s.doomed.Store(true)
}

// Wait waits until the state is closed, and returns how that went.
func (s *State) Wait() error {
	<-s.closed
	return s.err
}

// A DataDir is a directory of states, with a marker that names the current one.
type DataDir struct {
	fs  vfs.FS
	dir string

	mu      sync.Mutex // of what follows: the version may be set while a state is loaded
	marker  *atomicfs.Marker
	version uint64
	number  uint64 // of the current state; 0: there is none
}

// OpenDataDir finds out what the directory holds, and removes states that are not the current one: staged and never
// loaded, or replaced. It returns ErrForeign, and ErrFormat if the states are of an unknown version. A new place has
// the first version.
func OpenDataDir(fs vfs.FS, dir string, versions ...uint64) (*DataDir, error) {
	if err := fs.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("make %s: %w", dir, err)
	}
	if err := syncDir(fs, fs.PathDir(dir)); err != nil {
		return nil, fmt.Errorf("sync the parent of %s: %w", dir, err)
	}
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}
	m, value, err := atomicfs.LocateMarkerInListing(fs, dir, markerName, names)
	if err != nil {
		return nil, fmt.Errorf("locate the marker of %s: %w", dir, err)
	}
	p := &DataDir{fs: fs, dir: dir, marker: m, version: versions[0]}
	err = p.read(value, names, versions)
	if err == nil {
		err = m.RemoveObsolete()
	}
	if err != nil {
		return nil, errors.Join(err, m.Close())
	}
	return p, nil
}

// OpenExistingDataDir is OpenDataDir for a directory that once had a state. If the state or its marker is gone, it
// returns ErrDamaged and changes nothing.
func OpenExistingDataDir(fs vfs.FS, dir string, versions ...uint64) (*DataDir, error) {
	value, err := atomicfs.ReadMarker(fs, dir, markerName)
	if isUnopenable(err) {
		return nil, asDamage(err)
	} else if err != nil {
		return nil, err
	}
	if value == "" {
		return nil, fmt.Errorf("%w: %s is empty, or has lost its marker file", ErrDamaged, dir)
	}
	return OpenDataDir(fs, dir, versions...)
}

// AdviseUpgrade adds the cause and the way out to an ErrFormat from opening a directory with all versions that this
// release knows. It returns other errors as they are.
func AdviseUpgrade(err error) error {
	if errors.Is(err, ErrFormat) {
		return fmt.Errorf("%w: a later release wrote it, and this one cannot read it: upgrade again", err)
	}
	return err
}

func (p *DataDir) read(value string, names []string, versions []uint64) error {
	if value != "" {
		if _, err := fmt.Sscanf(value, "%d-%d", &p.version, &p.number); err != nil || p.number == 0 {
			return fmt.Errorf("marker %q of %s: %w", value, p.dir, ErrForeign)
		}
		if !slices.Contains(versions, p.version) {
			return fmt.Errorf("%s is of version %d: %w", p.dir, p.version, ErrFormat)
		}
		if !slices.Contains(names, p.fs.PathBase(p.Path(p.number))) {
			return fmt.Errorf("%w: %s is missing", ErrDamaged, p.Path(p.number))
		}
	}
	for _, name := range names {
		switch {
		case strings.HasPrefix(name, "marker."+markerName+"."):
		case !strings.HasPrefix(name, statesName):
			return fmt.Errorf("%s holds %s: %w", p.dir, name, ErrForeign)
		case value == "" || p.Path(p.number) != p.fs.PathJoin(p.dir, name):
			if err := p.fs.RemoveAll(p.fs.PathJoin(p.dir, name)); err != nil {
				return fmt.Errorf("remove the state %s: %w", name, err)
			}
		}
	}
	return nil
}

// Path returns the directory of a state.
func (p *DataDir) Path(number uint64) string {
	return p.fs.PathJoin(p.dir, fmt.Sprintf("%s%08d", statesName, number))
}

// Move makes a state the current one, durably and at once.
func (p *DataDir) Move(number uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mark(p.version, number)
}

func (p *DataDir) mark(version, number uint64) error {
	if err := catchSyncPanic(func() error { return p.marker.Move(fmt.Sprintf("%d-%d", version, number)) }); err != nil {
		return fmt.Errorf("move the marker of %s: %w", p.dir, err)
	}
	p.version, p.number = version, number
	return nil
}

// Version returns the version of the states.
func (p *DataDir) Version() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.version
}

// SetVersion changes the version, durably and at once.
func (p *DataDir) SetVersion(version uint64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if version == p.version {
		return nil
	}
	return p.mark(version, p.number)
}

// Number returns which state is the current one; 0: there is none.
func (p *DataDir) Number() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.number
}

// Sync makes durable which states there are.
func (p *DataDir) Sync() error { return syncDir(p.fs, p.dir) }

// Close lets go of the directory.
func (p *DataDir) Close() error { return p.marker.Close() }

func syncDir(fs vfs.FS, dir string) error {
	if dir == "" {
		dir = "."
	}
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
