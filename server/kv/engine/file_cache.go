package engine

import (
	"runtime"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/fdlimit"
)

const (
	// maxOpenTables bounds the memory for open files where descriptors are plentiful.
	maxOpenTables = 8192
	// minShardTables keeps each shard of a file cache large enough to be useful.
	minShardTables = 32
)

// fileCaches has one cache of open files for each block cache. A store shares its block cache with its ranges, so their
// open files have one bound, however many ranges there are.
var fileCaches = struct {
	sync.Mutex
	of map[*pebble.Cache]*fileCache
}{of: make(map[*pebble.Cache]*fileCache)}

type fileCache struct {
	*pebble.FileCache
	users int
}

// shareFiles returns the file cache that belongs to a block cache. The caller calls release once.
func shareFiles(blocks *pebble.Cache) (files *pebble.FileCache, release func()) {
	if blocks == nil { // The engine makes both caches.
		return nil, func() {}
	}
	fileCaches.Lock()
	defer fileCaches.Unlock()
	c := fileCaches.of[blocks]
	if c == nil {
		size := min(max(fdlimit.Tables(), minShardTables), maxOpenTables)
		c = &fileCache{FileCache: pebble.NewFileCache(min(runtime.GOMAXPROCS(0), size/minShardTables), size)}
		fileCaches.of[blocks] = c
	}
	c.users++
	return c.FileCache, func() {
		fileCaches.Lock()
		c.users--
		last := c.users == 0
		if last {
			delete(fileCaches.of, blocks)
		}
		fileCaches.Unlock()
		if last {
			c.Unref() // It closes files, which must not hold up other stores.
		}
	}
}

// openEngine opens the database with the shared file cache.
func (s *State) openEngine(opts *pebble.Options) error {
	opts.FileCache, s.releaseFiles = shareFiles(opts.Cache)
	s.files = opts.FileCache
	var err error
	s.db, err = pebble.Open(s.dir, opts)
	if err != nil {
		s.releaseFiles()
	}
	return err
}

func (s *State) closeEngine() error {
	defer s.releaseFiles()
	return closeDB(s.db, s.files)
}

// closeDB closes a database. If a reader was left open, which a panic on a damaged file can cause, the file cache is
// never closed: it would panic. That costs a few descriptors, and the error reports the leak.
func closeDB(db *pebble.DB, files *pebble.FileCache) error {
	if files == nil {
		return db.Close()
	}
	files.Ref()
	err := db.Close()
	if err == nil || db.Metrics().TableIters == 0 {
		files.Unref()
	}
	return err
}
