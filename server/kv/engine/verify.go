package engine

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// verifyCacheBytes is the memory for what VerifyFiles reads: it must come from the files, and not from memory.
	verifyCacheBytes = 4 << 20
	// verifyOpenFiles is how many files VerifyFiles keeps open. It reads in key order, so it needs few.
	verifyOpenFiles = 16
	// verifyChunkBytes is how much is read between two pauses.
	verifyChunkBytes = 256 << 10
	// checkName is the directory of what VerifyFiles reads. A place removes it when it is opened.
	checkName = statesName + "check"
)

// Check returns the directory for VerifyFiles.
func (p *DataDir) Check() string { return p.fs.PathJoin(p.dir, checkName) }

// VerifyFiles flushes the state and calls f with a database of the same files, as a start after a crash would find
// them. It opens them in dir, as links, so what the state removes meanwhile stays on the disk until f returns. Damage
// is an error that wraps ErrDamaged, and does not stop the state. The files are read from the disk, and not from the
// page cache.
func (s *State) VerifyFiles(
	ctx context.Context, c Config, dir string, f func(context.Context, pebble.Reader) error,
) error {
	ctx, cancel := s.unlessEnded(ctx)
	defer cancel()
	if err := errors.Join(s.Flush(ctx), s.fs.RemoveAll(dir)); err != nil {
		return err
	}
	err := s.evictMetadata()
	if err == nil {
		err = s.Checkpoint(dir)
	}
	if isUnopenable(err) {
		err = asDamage(err)
	} else if err == nil {
		err = readOnly(c, &uncachedFS{FS: c.FS}, dir, func(db *pebble.DB) error { return f(ctx, db) })
	}
	if isDamage(err) {
		err = asDamage(err)
	}
	return errors.Join(err, s.fs.RemoveAll(dir))
}

// evictMetadata drops the files from the page cache that a checkpoint copies instead of linking them.
func (s *State) evictMetadata() error {
	names, err := s.fs.List(s.dir)
	for _, name := range names {
		if strings.HasPrefix(name, "MANIFEST-") || strings.HasPrefix(name, "OPTIONS-") {
			Evict(s.fs, s.fs.PathJoin(s.dir, name))
		}
	}
	return err
}

// readOnly calls f with the state in dir, opened with caches of its own and without background work.
func readOnly(c Config, fs vfs.FS, dir string, f func(*pebble.DB) error) error {
	cache := pebble.NewCache(verifyCacheBytes)
	defer cache.Unref()
	files := pebble.NewFileCache(1, verifyOpenFiles)
	defer files.Unref()
	db, err := pebble.Open(dir, &pebble.Options{
		FormatMajorVersion: engineFormat, FileCache: files,
		FS:       corruptionGuard{fs, NewFault()},
		Comparer: c.Comparer, Cache: cache, ReadOnly: true, DisableWAL: true, Logger: silentLogger{},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // also an error
	})
	if isUnopenable(err) {
		return asDamage(err)
	} else if err != nil {
		return err
	}
	return errors.Join(f(db), closeDB(db, files))
}

// silentLogger drops what an engine says of itself that has an error to return, too.
type silentLogger struct{}

func (silentLogger) Infof(string, ...any)  {}
func (silentLogger) Errorf(string, ...any) {}

// Fatalf is for what only a program's mistake can cause in an engine that writes nothing.
func (silentLogger) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

// A Pace holds up whoever reads more than so many bytes a second. 0: nobody.
type Pace struct {
	PerSecond int64

	began       time.Time
	read, piece int64
}

// Read waits if more bytes were read than the time allows. It returns an error if ctx ends.
func (p *Pace) Read(ctx context.Context, bytes int) error {
	if p.began.IsZero() {
		p.began = time.Now()
	}
	p.read += int64(bytes)
	if p.piece += int64(bytes); p.piece < verifyChunkBytes {
		return nil
	}
	p.piece = 0
	if p.PerSecond <= 0 {
		return ctx.Err()
	}
	due := time.Duration(float64(p.read) / float64(p.PerSecond) * float64(time.Second))
	pause := time.NewTimer(due - time.Since(p.began))
	defer pause.Stop()
	select {
	case <-pause.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
