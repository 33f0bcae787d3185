package archive

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"althing/server/kv"
	"althing/server/kv/auth"
	"althing/server/member/core"
)

// DefaultBufferBytes is the default of Settings.BufferBytes, which a memory limit lowers.
const DefaultBufferBytes = 64 << 20

// stopTimeout is how long a member that shuts down waits for its last upload.
const stopTimeout = 2 * time.Second

// Settings are the operator's choices. All members of a cluster should have the same.
type Settings struct {
	Repository                // without a Store, there is no continuous backup
	Flush       time.Duration // between two uploads of changes
	BaseEvery   time.Duration // between two base backups
	Retention   time.Duration // how far back a restore must be possible; 0: forever
	BufferBytes int64         // of compressed changes that wait for the repository
}

// A Feed has the keys of a cluster; see etcd.ChangeFeed.
type Feed interface {
	Barrier(context.Context) error
	Revision(context.Context) (int64, error)
	PollInterval() time.Duration
	Changes(ctx context.Context, from, to int64) (cs []kv.Change, next int64, err error)
	Backup(ctx context.Context, file string) (revision int64, err error)
}

// Metadata has the leases, users and roles of a cluster; see kv.Store.
type Metadata interface {
	TakeMetadata() kv.MetadataChanges
	StopMetadata()
	Auth() *auth.Table
}

// Options connect an Archiver to its member.
type Options struct {
	Settings
	core.Env
	Log *slog.Logger

	Cluster, Member uint64
	Protocol        string
	Restored        bool       // this member was created from a backup
	Continuous      bool       // Feed.Changes has all data, and never takes a change back
	NeedsQuorum     bool       // a base backup is current only after Feed.Barrier
	Rank            func() int // of this member among all, from 0; the lowest takes over first
	Feed            Feed
	Metadata        Metadata
	Scratch         string          // a directory for a base backup on its way
	Ready           <-chan struct{} // is closed when the member has caught up
}

// Status is what an Archiver knows of the backup.
type Status struct {
	Writer bool
	// Lag is the age of the latest restorable point, or the time since the start if none is known.
	Lag time.Duration
	// Period is how long Lag grows in normal operation.
	Period      time.Duration
	Base        time.Time // of the last base backup; zero if none is known
	BaseFailing bool      // this member is the writer, and its last base backup has failed
	Buffered    int64     // bytes
	// Since the start of this member:
	Gaps, Failures int64
}

// An Archiver is one member's part in continuous backup: it is either the writer or a standby.
type Archiver struct {
	Options
	report *reporter
	cancel context.CancelFunc // ends everything at once
	stop   context.CancelFunc // lets the writer finish its uploads
	done   chan struct{}
}

// Start starts an Archiver. Close stops it.
func Start(o Options) *Archiver {
	a := &Archiver{Options: o, done: make(chan struct{})}
	a.report = &reporter{log: o.Log.With("target", o.Store.String()), restorable: o.Clock.Date(),
		failing: make(map[string]bool)}
	life, cancel := context.WithCancel(context.Background())
	running, stop := context.WithCancel(life)
	a.cancel, a.stop = cancel, stop
	go func() {
		defer close(a.done)
		a.run(life, running)
	}()
	return a
}

// Close uploads the last changes if that is quick, and lets another member take over at once.
func (a *Archiver) Close() {
	a.stop()
	select {
	case <-a.done:
	case <-a.Clock.After(stopTimeout):
	}
	a.cancel()
	<-a.done
}

// Status returns the current state.
func (a *Archiver) Status() Status {
	r := a.report
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.status
	s.Lag, s.Period = max(0, a.Clock.Date().Sub(r.restorable)), a.BaseEvery
	if a.Continuous {
		s.Period = a.Flush
	}
	return s
}

func (a *Archiver) run(life, running context.Context) {
	select {
	case <-a.Ready:
	case <-running.Done():
	}
	s := &standby{Archiver: a}
	for running.Err() == nil {
		w := s.await(running)
		for w != nil {
			err := w.run(life, running)
			if g, ok := errors.AsType[gapError](err); ok {
				w = a.restart(running, w.current(), g.reason)
				continue
			}
			if w = nil; running.Err() == nil {
				a.report.log.Info("no longer writing the continuous backup", "cause", err)
				s.backOff()
			}
		}
	}
}

// A gapError ends a generation.
type gapError struct{ reason Reason }

func (g gapError) Error() string { return string(g.reason) }

// restart starts the generation after a gap. If that fails, the next writer finds the gap again, or closes it.
func (a *Archiver) restart(ctx context.Context, previous Head, reason Reason) *writer {
	w, err := a.startGeneration(ctx, previous, reason)
	if ctx.Err() == nil {
		a.report.result("start a generation", err)
	}
	return w
}

// A reporter keeps the Status, and logs a failure only when it begins and when it ends.
type reporter struct {
	log *slog.Logger

	mu         sync.Mutex
	status     Status
	restorable time.Time
	failing    map[string]bool // by task
}

func (r *reporter) update(f func(*Status)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.status)
}

// observe takes the progress from a head that is in the repository.
func (r *reporter) observe(h Head) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !h.Restorable.IsZero() {
		r.restorable = h.Restorable
	}
	if b, ok := parseBase(h.Base); ok {
		r.status.Base = b.at.Time()
	}
}

// result records the outcome of a task, and reports whether it has succeeded.
func (r *reporter) result(task string, err error) bool {
	if errors.Is(err, context.Canceled) {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.status.Failures++
	}
	switch was := r.failing[task]; {
	case err != nil && !was:
		r.log.Error("continuous backup: could not "+task, "error", err)
	case err == nil && was:
		r.log.Info("continuous backup: can " + task + " again")
	}
	r.failing[task] = err != nil
	return err == nil
}
