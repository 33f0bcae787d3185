package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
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
// is an error that wraps ErrDamaged, and does not stop the state.
func (s *State) VerifyFiles(
	ctx context.Context, c Config, dir string, f func(context.Context, pebble.Reader) error,
) error {
	ctx, cancel := s.unlessEnded(ctx)
	defer cancel()
	if err := errors.Join(s.Flush(ctx), s.fs.RemoveAll(dir)); err != nil {
		return err
	}
	err := s.Checkpoint(dir)
	if err == nil {
		err = verifyFiles(ctx, c, dir, f)
	}
	if isDamage(err) && !errors.Is(err, ErrDamaged) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return errors.Join(err, s.fs.RemoveAll(dir))
}

func verifyFiles(ctx context.Context, c Config, dir string, f func(context.Context, pebble.Reader) error) error {
	cache := pebble.NewCache(verifyCacheBytes)
	defer cache.Unref()
	files := pebble.NewFileCache(1, verifyOpenFiles)
	defer files.Unref()
	db, err := pebble.Open(dir, &pebble.Options{
		FormatMajorVersion: engineFormat, FileCache: files,
		FS:       footerGuard{c.FS, NewFault()},
		Comparer: c.Comparer, Cache: cache, ReadOnly: true, DisableWAL: true, Logger: silentLogger{},
		EventListener: &pebble.EventListener{DataCorruption: func(pebble.DataCorruptionInfo) {}}, // also an error
	})
	if err != nil {
		return err
	}
	return errors.Join(f(ctx, db), db.Close())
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
