package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// A Fault records the first fatal error of a store's engine.
type Fault struct {
	once sync.Once
	done chan struct{}
	err  error // set before seen is closed

	stuckOnce sync.Once
	stuck     chan struct{}
}

// ErrStuck says that the engine has stopped with its locks held. Unlike one that has found damage, it cannot be closed.
var ErrStuck = errors.New("the storage engine has stopped")

// NewFault returns one that has not happened.
func NewFault() *Fault { return &Fault{done: make(chan struct{}), stuck: make(chan struct{})} }

// Done is closed when the engine cannot go on: Err then says why.
func (f *Fault) Done() <-chan struct{} { return f.done }

// Err returns why the engine cannot go on, nil if it can.
func (f *Fault) Err() error {
	select {
	case <-f.done:
		return f.err
	default:
		return nil
	}
}

// Stuck is closed when the engine can no longer be closed.
func (f *Fault) Stuck() <-chan struct{} { return f.stuck }

// StuckErr returns an error that wraps ErrStuck and Err, or nil if the engine can be closed.
func (f *Fault) StuckErr() error {
	select {
	case <-f.stuck:
		return fmt.Errorf("%w: %w", ErrStuck, f.err)
	default:
		return nil
	}
}

// unlessStuck is like race, but outlasts damage. It is for calls that take or release the files of a state.
func (f *Fault) unlessStuck(do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-f.stuck:
		return f.StuckErr()
	}
}

func (f *Fault) set(err error) {
	f.once.Do(func() {
		f.err = err
		close(f.done)
	})
}

// race does f, which may never return if there is a fault; then the fault is returned.
func (f *Fault) race(do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }()
	select {
	case err := <-done:
		return err
	case <-f.done:
		return f.err
	}
}

// catchSyncPanic turns a panic with an I/O error into the result of do. Pebble panics if it cannot sync a directory
// after it has moved a marker file.
func catchSyncPanic(do func() error) (err error) {
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		var io *fs.PathError
		if cause, ok := r.(error); !ok || !errors.As(cause, &io) {
			panic(r)
		}
		err = fmt.Errorf("storage engine: %w", io)
	}()
	return do()
}

// UnlessFailed returns the result of do, or the engine's fault if that comes first: a commit or a flush would then wait
// forever. It is for callers that do not watch the Fault themselves.
func (s *State) UnlessFailed(do func() error) error { return s.fault.race(do) }

// FlushUnlessFailed is Flush under UnlessFailed. The caller may close the state as soon as it returns.
func (s *State) FlushUnlessFailed() error {
	return s.UnlessFailed(func() error {
		if !s.Acquire() { // After a fault, this may run later than the caller.
			return errClosing
		}
		defer s.Release()
		return s.fault.unlessStuck(func() error { return s.Flush(context.Background()) })
	})
}

// Sync flushes the state. It gives up if the engine fails, since a flush into a deleted directory is retried forever.
func (s *State) Sync() error {
	flushed, err := s.DB().AsyncFlush()
	if err != nil {
		return err
	}
	select {
	case <-flushed:
		return nil
	case <-s.fault.done:
		return s.fault.err
	}
}

// Checkpoint makes a copy of the flushed state in a new directory, with hard links where it can.
func (s *State) Checkpoint(dir string) error {
	return s.fault.unlessStuck(func() error { return s.DB().Checkpoint(dir) })
}

// logger forwards the errors of the storage engine.
type logger struct {
	to      *slog.Logger
	fault   *Fault
	limiter *logLimiter
}

func (l logger) Infof(string, ...any) {}

func (l logger) Errorf(format string, args ...any) {
	ended := func(a any) bool { err, ok := a.(error); return ok && errors.Is(err, errClosing) }
	if !slices.ContainsFunc(args, ended) && l.limiter.isNew(format) {
		l.to.Error("storage engine", "error", fmt.Sprintf(format, args...))
	}
}

// Fatalf must not return: the engine cannot go on. So its goroutine stays here, with
// the locks that it holds, until the process ends.
func (l logger) Fatalf(format string, args ...any) {
	f := &fatal{text: fmt.Sprintf(format, args...)}
	for _, a := range args {
		if err, ok := a.(error); ok {
			f.causes = append(f.causes, err)
		}
	}
	l.fault.set(fmt.Errorf("storage engine: %w", f))
	l.fault.stuckOnce.Do(func() { close(l.fault.stuck) })
	select {}
}

// A fatal is what the engine said last.
type fatal struct {
	text   string
	causes []error
}

func (f *fatal) Error() string   { return f.text }
func (f *fatal) Unwrap() []error { return f.causes }

// logInterval is how often the same complaint is passed on.
const logInterval = time.Minute

// A logLimiter remembers when each kind of engine error was last logged, by its format string.
type logLimiter struct {
	mu   sync.Mutex
	last map[string]time.Time
}

func (c *logLimiter) isNew(format string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, ok := c.last[format]; ok && time.Since(at) < logInterval {
		return false
	}
	if c.last == nil {
		c.last = make(map[string]time.Time)
	}
	c.last[format] = time.Now()
	return true
}

// report records damage that the engine has met, and returns it.
func (f *Fault) report(damage error) error {
	f.set(damage)
	return damage
}

// listen has the engine tell the fault of files that are damaged.
func (f *Fault) listen() *pebble.EventListener {
	return &pebble.EventListener{DataCorruption: func(i pebble.DataCorruptionInfo) {
		_ = f.report(fmt.Errorf("%w: %s: %w", ErrDamaged, i.Path, i.Details)) // The engine has its own error.
	}}
}

// retryPause follows each background error. Pebble retries flushes, merges and the collection of statistics without a
// pause, which would occupy a core until the store is closed. It is short, because the engine's lock may be held.
const retryPause = 10 * time.Millisecond

// onBackgroundError logs a failed flush or merge. Retrying cannot help if a file is corrupt or the directory is gone.
func (l logger) onBackgroundError(err error) {
	if l.Errorf("background error: %s", err); isDamage(err) {
		l.fault.Condemn(err)
	}
	time.Sleep(retryPause)
}

// onRewriteEnd handles a failed rewrite of a blob file, which Pebble 2.1.7 retries without a background error.
func (l logger) onRewriteEnd(i pebble.BlobFileRewriteInfo) {
	if i.Err != nil && !errors.Is(i.Err, pebble.ErrCancelledCompaction) {
		l.onBackgroundError(i.Err)
	}
}
