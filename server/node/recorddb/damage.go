package recorddb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2"

	"althing/process"
	"althing/server/kv/engine"
)

// A Salvage names a damaged database whose readable records a new one begins with.
type Salvage struct {
	Dir string
	// Spans are read independently, from both ends, so a bad block costs little more than the records in it.
	Spans []process.Range
}

// salvageBatchBytes of records are written together.
const salvageBatchBytes = 1 << 20

// salvage copies what is readable of a damaged database, durably. It fails only if it cannot write.
func (d *DB) salvage(s Salvage) error {
	b := d.state.RawDB().NewBatch()
	var err error
	copied := 0
	add := func(key, value []byte) {
		copied++
		if err = errors.Join(err, b.Set(key, value, nil)); err == nil && b.Len() >= salvageBatchBytes {
			err = errors.Join(d.state.Commit(b), b.Close())
			b = d.state.RawDB().NewBatch()
		}
	}
	unreadable := engine.ReadDamaged(d.config, s.Dir, func(r pebble.Reader) {
		for _, span := range s.Spans {
			if err == nil && !readSpan(r, span, (*pebble.Iterator).First, (*pebble.Iterator).Next, add) {
				readSpan(r, span, (*pebble.Iterator).Last, (*pebble.Iterator).Prev, add)
			}
		}
	})
	if err = errors.Join(err, d.state.Commit(b), b.Close()); err == nil {
		err = d.Sync()
	}
	if err != nil {
		return fmt.Errorf("copy the readable records of %s: %w", s.Dir, err)
	}
	d.config.Log.Info("copied the readable records of a damaged store", "store", s.Dir, "records", copied,
		"error", unreadable)
	return nil
}

// readSpan passes on the records of a span in one direction, and reports whether it reached the other end.
func readSpan(r pebble.Reader, span process.Range, first, next func(*pebble.Iterator) bool, f func(k, v []byte)) bool {
	defer func() { _ = recover() }() // Pebble panics on some damage. The audit finds out what is missing.
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: []byte(span.From), UpperBound: []byte(span.To)})
	if err != nil {
		return false
	}
	defer func() { _ = it.Close() }()
	for ok := first(it); ok; ok = next(it) {
		value, err := it.ValueAndErr()
		if err != nil {
			return false
		}
		f(it.Key(), value)
	}
	return it.Error() == nil
}

// Condemn fails the database with an error that wraps engine.ErrDamaged and the cause.
func (d *DB) Condemn(cause error) { d.fault.Condemn(cause) }

// readError describes a failed read. If a file is corrupt or missing, the database has failed when it returns.
func (d *DB) readError(err error) error {
	if err == nil {
		return nil
	}
	if pebble.IsCorruptionError(err) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, engine.ErrDamaged) {
		d.Condemn(err)
		err = d.Err()
	}
	return fmt.Errorf("read records: %w", err)
}

// Verify reads all records from the disk, at most so many bytes a second, while the database serves. Damage is an error
// that wraps engine.ErrDamaged, and does not fail the database.
func (d *DB) Verify(ctx context.Context, bytesPerSecond int64) error {
	if !d.state.Acquire() {
		return context.Canceled
	}
	defer d.state.Release()
	return d.state.VerifyFiles(ctx, d.config, d.dir.Check(), func(ctx context.Context, r pebble.Reader) error {
		it, err := r.NewIter(nil)
		if err != nil {
			return err
		}
		pace := engine.Pace{PerSecond: bytesPerSecond}
		for ok := it.First(); ok && err == nil; ok = it.Next() {
			var value []byte
			if value, err = it.ValueAndErr(); err == nil {
				err = pace.Read(ctx, len(it.Key())+len(value))
			}
		}
		return errors.Join(err, it.Close())
	})
}
