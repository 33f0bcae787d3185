package wal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"syscall"
	"time"
)

// scrubStride is how many bytes Scrub reads between two pauses.
const scrubStride = 1 << 20

// Scrub reads the log past the page cache, at about pace bytes per second, or at full speed if that is 0. It rewrites
// damaged identifiers, and calls Options.Repaired for them. It condemns damaged segments; see Condemned.
func (l *Log) Scrub(ctx context.Context, pace int64) error {
	var segs []segment
	if err := l.do(ctx, func() error {
		segs = slices.DeleteFunc(slices.Clone(l.segs), func(s segment) bool { return s.first < l.condemned })
		return nil
	}); err != nil {
		return err
	}
	r := batchReader{nonce: l.nonce, identified: math.MaxUint64}
	for i := range segs {
		s := &segs[i]
		damage := withFile(l.fs, s.name, func(f File) error { return r.verify(ctx, f, s, pace) })
		if damage == nil {
			continue
		}
		if !unreadable(damage) {
			return damage
		}
		if err := l.do(ctx, func() error { return l.condemn(s, damage) }); err != nil {
			return err
		}
	}
	return l.do(ctx, l.scrubIdentifiers)
}

var errMismatch = errors.New("the batch is damaged")

// unreadable reports whether an error of a read means that the data are gone.
func unreadable(err error) bool {
	var corrupt *CorruptError
	return errors.Is(err, errMismatch) || errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) ||
		errors.Is(err, syscall.EIO) || errors.As(err, &corrupt)
}

// verify reads the batches that s is known to have.
func (r *batchReader) verify(ctx context.Context, f File, s *segment, pace int64) error {
	if err := Evict(f); err != nil {
		return err
	}
	paid := int64(0)
	for off, seq := int64(0), s.first; off < s.end; seq++ {
		h, body, err := r.read(f, s, off, seq)
		if err != nil {
			return err
		}
		if body == nil {
			return fmt.Errorf("offset %d, batch %d: %w", off, seq, errMismatch)
		}
		if off += frameSize(int64(h.length)); off-paid >= scrubStride && pace > 0 {
			select {
			case <-time.After(time.Duration(off-paid) * time.Second / time.Duration(pace)):
			case <-ctx.Done():
				return ctx.Err()
			}
			paid = off
		}
	}
	return nil
}

// condemn marks s and the segments before it for deletion, unless s was released while it was read.
func (l *Log) condemn(s *segment, damage error) error {
	i := slices.IndexFunc(l.segs, func(x segment) bool { return x.first == s.first })
	if i < 0 || s.first < l.condemned {
		return nil
	}
	if i == len(l.segs)-1 {
		if err := l.rotate(l.seq+1, 0); err != nil {
			return err
		}
	}
	if i == len(l.segs)-1 { // It had no batch, so the new segment has taken its name.
		l.o.Repaired(fmt.Sprintf("a segment without batches was replaced: %v", damage))
		return l.ids.writeAll(l.active, 0)
	}
	l.condemned = l.segs[i+1].first
	l.o.Noted(fmt.Sprintf("a scrub found damage, which checkpoints will replace: %v", damage))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage.Cause = damage.Error()
	l.publishCondemned()
	return nil
}

// scrubIdentifiers checks syncedFile and the slots of the active segment.
func (l *Log) scrubIdentifiers() error {
	var slots [2]*identifier
	var synced *identifier
	err := withFile(l.fs, l.last().name, func(f File) (err error) {
		if err = Evict(f); err == nil {
			slots, err = readSlots(f, l.last())
		}
		return err
	})
	if err == nil {
		err = withFile(l.fs, syncedFile, Evict)
	}
	if err == nil {
		synced, _, err = readIdentifierFile(l.fs, syncedFile)
	}
	damaged := "the file " + syncedFile
	switch {
	case err != nil && !unreadable(err):
		return harmless{err}
	case slots[0] == nil || slots[1] == nil:
		damaged = "an identifier at the end of " + l.last().name
		if l.ids.slot = 0; slots[0] != nil {
			l.ids.slot = 1
		}
	case synced != nil:
		return nil
	}
	if err := l.ids.writeAll(l.active, 0); err != nil {
		return err
	}
	l.o.Repaired(damaged + " was damaged or missing, and was rewritten from memory")
	return nil
}

// Damage describes the condemned segments.
type Damage struct {
	// Cause is the latest damage that was found in them.
	Cause string
	// Segments is how many are left.
	Segments int
	// Groups still need them, ascending. A checkpoint of each lets the log delete the segments.
	Groups []uint32
}

// Condemned describes the segments that wait for deletion because they are damaged, or precede one that is. If no group
// needs them any more, it also starts the batch that deletes them.
func (l *Log) Condemned() Damage {
	l.mu.Lock()
	d := l.damage
	idle := l.stats.Durable == l.lsn
	l.mu.Unlock()
	if d.Segments > 0 && len(d.Groups) == 0 && idle {
		l.Release(0, 0) // No mark has this LSN, so the record has no effect.
		l.Flush()
	}
	return d
}

// publishCondemned updates l.damage. The caller is the writer, and holds l.mu.
func (l *Log) publishCondemned() {
	l.damage.Segments, l.damage.Groups = 0, nil
	if l.condemned <= l.floor && l.condemned <= l.segs[0].first {
		return
	}
	// Missing segments count as one, as long as the floor is below them.
	l.damage.Segments = max(1, slices.IndexFunc(l.segs, func(s segment) bool { return s.first >= l.condemned }))
	l.damage.Groups, _ = l.pins.before(l.condemned)
}

// A task is a function that the writer calls between two batches. Its error fails the log, unless it is harmless or
// the disk is full.
type task struct {
	do   func() error
	done chan error
}

type harmless struct{ error }

func (h harmless) Unwrap() error { return h.error }

// do has the writer call f, and waits for the result.
func (l *Log) do(ctx context.Context, f func() error) error {
	t := task{f, make(chan error, 1)}
	l.mu.Lock()
	l.tasks = append(l.tasks, t)
	l.work.Signal()
	l.mu.Unlock()
	select {
	case err := <-t.done:
		return err
	case <-l.done:
		return errClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// runTasks runs the waiting tasks. The caller is the writer, and holds l.mu.
func (l *Log) runTasks() {
	for len(l.tasks) > 0 && l.err == nil {
		t := l.tasks[0]
		l.tasks = l.tasks[1:]
		l.mu.Unlock()
		err := t.do()
		t.done <- err
		l.mu.Lock()
		if err != nil && !errors.As(err, new(harmless)) && !full(err) {
			l.err = err
		}
	}
}
