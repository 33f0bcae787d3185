// Package receipts archives the decisions of a consortium's transactions on disk, for a limited time and up to a
// limited size.
//
// The archive has no log of its own. A decision is durable in the member's WAL first, and is added again when that is
// replayed. The member calls Sync before its WAL drops a decision. The archive is expendable, because the other members
// have the same receipts: if it is damaged, it starts again empty.
package receipts

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/protocol/pnyx"
	"althing/server/member/core"
)

const (
	// defaultRetention and defaultBytes are the default Limits.
	defaultRetention = 7 * 24 * time.Hour
	defaultBytes     = 1 << 30

	// maxQueued bounds the bytes of the records that wait for a slow or full disk.
	maxQueued = 64 << 20
	// writeEvery is the time between two writes of the queue, and between two looks for expired records.
	writeEvery = time.Second
	// reopenPause is the time between two attempts to replace a database that has failed.
	reopenPause = time.Minute
	// closeTimeout is how long Close waits for the disk.
	closeTimeout = 5 * time.Second
)

// Limits say how long records are kept. Zeros select the defaults.
type Limits struct {
	Retention time.Duration
	Bytes     int64
}

// Options configure an Archive.
type Options struct {
	Limits
	Dir     string
	FS      vfs.FS
	Cluster uint64 // The records of another cluster are discarded.
	Clock   core.Clock
	Log     *slog.Logger
	// LowDisk reports whether the disk is nearly full. The archive does not grow then.
	LowDisk func() bool
}

// An Archive keeps records. It is safe for concurrent use, and only Get and Close wait for the disk.
type Archive struct {
	o      Options
	wakeup chan struct{} // holds one wake-up
	stop   context.CancelFunc
	done   chan struct{}

	mu      sync.Mutex
	queue   []*Record     // not yet in the database
	queued  int           // their bytes
	dropped int           // records that found no room, since the last warning
	synced  chan struct{} // for the next turn to close; nil: nobody waits

	use     sync.RWMutex // is held for writing to replace db
	db      *database    // nil: none could be opened
	retryAt time.Time    // the writer's own
}

// Open opens the archive in a directory, or creates it. It logs failures, and works without a database then.
func Open(o Options) *Archive {
	if o.Retention == 0 {
		o.Retention = defaultRetention
	}
	if o.Bytes == 0 {
		o.Bytes = defaultBytes
	}
	ctx, stop := context.WithCancel(context.Background())
	a := &Archive{o: o, wakeup: make(chan struct{}, 1), stop: stop, done: make(chan struct{})}
	var err error
	if a.db, err = openDatabase(&a.o); err != nil {
		a.discard(err)
	}
	go a.run(ctx)
	return a
}

// Add archives a record, unless there is one of its transaction.
func (a *Archive) Add(r *Record) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.queued+len(r.Decision) > maxQueued {
		a.dropped++
		return
	}
	if a.queue, a.queued = append(a.queue, r), a.queued+len(r.Decision); a.queued > bufferBytes {
		a.wake()
	}
}

// Sync returns a channel that is closed when the records added so far are durable, or lost.
func (a *Archive) Sync() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.synced == nil {
		a.synced = make(chan struct{})
	}
	a.wake()
	return a.synced
}

func (a *Archive) wake() {
	select {
	case a.wakeup <- struct{}{}:
	default:
	}
}

// Get returns the record of a transaction, or nil.
func (a *Archive) Get(id pnyx.ID) (found *Record) {
	a.mu.Lock() // A record leaves the queue only after it has entered the database.
	if i := slices.IndexFunc(a.queue, func(r *Record) bool { return r.ID == id }); i >= 0 {
		found = a.queue[i]
	}
	a.mu.Unlock()
	a.use.RLock()
	defer a.use.RUnlock()
	if a.db == nil {
		return found
	}
	stored, err := a.db.get(id)
	if err != nil {
		a.db.Condemn(err)
		a.wake()
	}
	if stored == nil {
		return found
	}
	return stored
}

func (a *Archive) run(ctx context.Context) {
	defer close(a.done)
	ticks, stop := a.o.Clock.Tick(writeEvery)
	defer stop()
	for {
		select {
		case <-ticks:
		case <-a.wakeup:
		case <-ctx.Done():
			return
		}
		a.turn(ctx)
	}
}

// turn writes the queue, and replaces the database if that fails.
func (a *Archive) turn(ctx context.Context) {
	a.mu.Lock()
	records, synced, dropped := a.queue, a.synced, a.dropped
	a.synced, a.dropped = nil, 0
	a.mu.Unlock()
	if dropped > 0 {
		a.o.Log.Warn("the disk is too slow or full for receipts, so some are not archived; other members may have them",
			"lost", dropped)
	}
	if a.db == nil && !a.o.Clock.Now().Before(a.retryAt) {
		a.discard(errors.New("it could not be created"))
	}
	if err := a.write(records, synced != nil); err != nil && ctx.Err() == nil {
		a.discard(err)
		_ = a.write(records, synced != nil) // The next turn finds a failure.
	}
	a.mu.Lock()
	for _, r := range records {
		a.queued -= len(r.Decision)
	}
	a.queue = slices.Clone(a.queue[len(records):])
	a.mu.Unlock()
	if synced != nil {
		close(synced)
	}
}

func (a *Archive) write(records []*Record, durably bool) error {
	db, now := a.db, a.o.Clock.Date()
	if db == nil {
		return nil
	}
	limit := a.o.Bytes
	if a.o.LowDisk() {
		limit = min(limit, max(db.bytes, bufferBytes))
	}
	err := db.Err()
	if err == nil {
		err = db.add(records, now)
	}
	if err == nil {
		err = db.enforce(Limits{a.o.Retention, limit}, now)
	}
	if err == nil && durably {
		err = db.Sync()
	}
	return err
}

// discard replaces the database by an empty one.
func (a *Archive) discard(cause error) {
	a.o.Log.Warn("the archive of receipts is unusable, and starts again empty; this member asks the others for older "+
		"receipts", "directory", a.o.Dir, "cause", cause)
	a.use.Lock()
	defer a.use.Unlock()
	if a.db != nil {
		_ = a.db.Close() // It has failed already.
	}
	a.db, a.retryAt = nil, a.o.Clock.Now().Add(reopenPause)
	err := a.o.FS.RemoveAll(a.o.Dir)
	if err == nil {
		a.db, err = openDatabase(&a.o)
	}
	if err != nil {
		a.o.Log.Error("could not create the archive of receipts; trying again in a minute", "error", err)
	}
}

// Close writes what is queued, if the disk allows, and closes the database.
func (a *Archive) Close() {
	select {
	case <-a.Sync():
	case <-a.o.Clock.After(closeTimeout):
	}
	a.stop()
	a.use.RLock()
	if a.db != nil {
		a.db.Interrupt()
	}
	a.use.RUnlock()
	<-a.done
	a.use.Lock()
	defer a.use.Unlock()
	if a.db != nil {
		if err := a.db.Close(); err != nil {
			a.o.Log.Warn("could not close the archive of receipts", "error", err)
		}
		a.db = nil
	}
}
