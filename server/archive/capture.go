package archive

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"althing/server/kv"
	"althing/server/kv/auth"
)

// segmentBytes is the size at which a segment ends early, before compression.
const segmentBytes = 4 << 20

// A sample is a revision, and a time at which the cluster had reached it.
type sample struct {
	revision int64
	time     time.Time
	until    time.Time   // when it was last seen at the revision
	access   *auth.Table // only in the samples of a standby
}

// A capture turns the changes of the cluster into segments. Only one goroutine uses it.
type capture struct {
	*Archiver
	generation string
	encoder    *encoder
	out        *uploadQueue
	failing    atomic.Bool // the last poll has failed; any goroutine may read it

	cursor  int64     // all changes up to this revision are captured
	now     time.Time // all captured changes happened before
	quiet   time.Time // the last mark was current until then
	through time.Time // all writes that were acknowledged before are captured
	backlog []sample  // to be passed before the present

	// The open segment.
	from, marked Position
	records      []byte
	unmarked     bool       // there are records after the last mark
	last         *kv.Change // nil if it has no change
	witness      witness

	// Metadata that is not in the log yet; see the package comment.
	access        []kv.AccessChange
	logged        *auth.Table
	ending, ended map[int64]bool // leases, since the last poll and before it
	alive         map[int64]bool // not nil: all leases, after a reset
}

func newCapture(a *Archiver, generation string, at Position, last witness) *capture {
	return &capture{Archiver: a, generation: generation, encoder: newEncoder(a.Key), cursor: at.Revision,
		now: at.Time(), quiet: at.Time(), from: at, marked: at, witness: last,
		ending: map[int64]bool{}, ended: map[int64]bool{}}
}

// run captures until running ends, and then once more. It ends a segment after each barrier, whose start time it
// receives. It returns an error if the generation cannot continue.
func (c *capture) run(life, running context.Context, barriers <-chan time.Time) error {
	defer c.Metadata.StopMetadata()
	for flushed := c.Clock.Now(); ; {
		var barrier time.Time
		select {
		case barrier = <-barriers:
		case <-c.Clock.After(c.Feed.PollInterval()):
		case <-running.Done():
			return c.finish(life)
		}
		err := c.poll(running)
		if errors.Is(err, kv.ErrCompacted) {
			err = gapError{ReasonCompacted}
		}
		if _, gap := errors.AsType[gapError](err); gap {
			_ = c.flush(running) // What was captured is valid, if there is room for it.
			return err
		}
		c.failing.Store(err != nil)
		if c.report.result("read the changes", err) && !barrier.IsZero() {
			c.through = barrier
		}
		if !barrier.IsZero() || c.Since(flushed) > c.Flush*5/4 { // Without a quorum, the last changes matter most.
			if err := c.flush(running); err != nil && running.Err() == nil {
				return err
			}
			flushed = c.Clock.Now()
		}
	}
}

// finish captures the last changes before a shutdown.
func (c *capture) finish(life context.Context) error {
	ctx, cancel := context.WithTimeout(life, stopTimeout/4)
	defer cancel()
	_ = c.poll(ctx) // The next writer reads what is left.
	return c.flush(life)
}

// poll captures everything up to the present. After an error, the next call continues.
func (c *capture) poll(ctx context.Context) error {
	revision, err := c.Feed.Revision(ctx)
	if err != nil {
		return err
	}
	c.takeMetadata()
	now := c.Clock.Date()
	present := sample{revision: revision, time: now, until: now}
	for ; len(c.backlog) > 0; c.backlog = c.backlog[1:] {
		if s := c.backlog[0]; s.revision >= c.cursor && s.revision <= revision {
			if err := c.advance(ctx, s); err != nil {
				return err
			}
			c.logAccess(s.access)
			c.reached(s)
		}
	}
	if err := c.advance(ctx, present); err != nil {
		return err
	}
	c.logAccessBefore(c.cursor + 1)
	c.logEndedLeases()
	c.reached(present)
	return nil
}

// reached marks a sample that is captured completely.
func (c *capture) reached(s sample) {
	c.now = s.time
	c.markIfChanged()
	c.quiet = s.until
}

// takeMetadata logs new leases at once, and holds back the rest.
func (c *capture) takeMetadata() {
	m := c.Metadata.TakeMetadata()
	if m.Reset {
		c.alive = make(map[int64]bool, len(m.Leases))
		for i := range m.Access { // It is unknown since when the table has been in force.
			m.Access[i].Revision = max(m.Access[i].Revision, c.latestSample())
		}
	}
	c.access = append(c.access, m.Access...)
	for _, l := range m.Leases {
		if l.TTL == 0 {
			c.ending[l.ID] = true
			continue
		}
		delete(c.ending, l.ID)
		delete(c.ended, l.ID)
		if c.alive != nil {
			c.alive[l.ID] = true
		}
		c.add(appendLease(c.records, l.ID, l.TTL))
	}
}

// latestSample returns the highest revision for which the backlog knows the users and roles, or the cursor.
func (c *capture) latestSample() int64 {
	if n := len(c.backlog); n > 0 {
		return max(c.cursor, c.backlog[n-1].revision)
	}
	return c.cursor
}

// logEndedLeases logs the leases that had ended by the previous poll, so that the deletion of their keys comes first.
func (c *capture) logEndedLeases() {
	if c.alive != nil {
		c.add(appendLeases(c.records, slices.Sorted(maps.Keys(c.alive))))
		c.alive = nil
	}
	for _, id := range slices.Sorted(maps.Keys(c.ended)) {
		c.add(appendLease(c.records, id, 0))
	}
	clear(c.ended)
	c.ending, c.ended = c.ended, c.ending
}

// logAccessBefore logs the users and roles that were in force just before a revision.
func (c *capture) logAccessBefore(revision int64) {
	table := c.logged
	for ; len(c.access) > 0 && c.access[0].Revision < revision; c.access = c.access[1:] {
		table = c.access[0].Table
	}
	c.logAccess(table)
}

func (c *capture) logAccess(t *auth.Table) {
	if t != c.logged {
		c.logged = t
		c.add(appendAccess(c.records, t))
	}
}

// advance captures the changes up to a sample.
func (c *capture) advance(ctx context.Context, to sample) error {
	for c.cursor < to.revision {
		changes, next, err := c.Feed.Changes(ctx, c.cursor+1, to.revision)
		if err != nil {
			return err
		}
		if next <= c.cursor+1 && !c.Sleep(ctx, c.Feed.PollInterval()) { // A range waits for a transaction.
			return ctx.Err()
		}
		for i := range changes {
			c.logAccessBefore(changes[i].Revision)
			c.add(appendChange(c.records, &changes[i]))
			if c.cursor, c.now, c.last = changes[i].Revision, to.time, &changes[i]; len(c.records) < segmentBytes {
				continue
			}
			if err := c.flush(ctx); err != nil {
				return err
			}
		}
		c.cursor = max(c.cursor, next-1)
	}
	return nil
}

func (c *capture) add(records []byte) { c.records, c.unmarked = records, true }

func (c *capture) markIfChanged() {
	if c.unmarked {
		c.mark()
	}
}

func (c *capture) mark() {
	c.marked = c.marked.next(c.cursor, c.now)
	c.records, c.unmarked = appendMark(c.records, c.marked, c.quiet.UnixNano()), false
}

// flush queues the open segment, or only the progress if it is empty.
func (c *capture) flush(ctx context.Context) error {
	if err := c.out.awaitRoom(ctx); err != nil {
		return err
	}
	c.markIfChanged()
	u, err := c.encode()
	if err == nil {
		c.out.push(u)
	}
	return err
}

// encode ends the open segment, which must end with a mark.
func (c *capture) encode() (upload, error) {
	u := upload{revision: c.cursor, through: c.through}
	if len(c.records) == 0 {
		return u, nil
	}
	if c.last != nil {
		c.witness, c.last = witnessOf(c.last), nil
	}
	u.id = segmentID{from: c.from, to: c.marked}
	plain := io.MultiReader(bytes.NewReader(appendHeader(nil, c.witness)), bytes.NewReader(c.records))
	var data bytes.Buffer
	if err := c.encoder.encode(u.id.path(c.generation), &data, plain); err != nil {
		return u, err
	}
	u.data = bytes.Clone(data.Bytes()) // The queue counts the length, and not the capacity.
	if c.from, c.records = c.marked, c.records[:0]; cap(c.records) > 2*segmentBytes {
		c.records = nil
	}
	return u, nil
}
