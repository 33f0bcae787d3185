// Package recorddb keeps the records of a process.Keeper in a database on disk. The log of the node is the only log:
// what the database loses in a crash is written again from there.
package recorddb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv/engine"
	"althing/server/node"
)

// The versions of the directory.
const (
	formatVersion  = 1 // records under their own keys
	deadlineFormat = 2 // likewise, but records may have deadlines, which earlier releases take for damage
)

const (
	defaultMemTableBytes = 16 << 20
	defaultCacheBytes    = 32 << 20
)

// Options are where the records lie. Zeros stand for the defaults.
type Options struct {
	Dir           string // made if it is not there
	FS            vfs.FS // nil: that of the operating system
	MemTableBytes int    // what is gathered before it is written to a file; 16 MiB
	CacheBytes    int64  // for parts of files; 32 MiB
	Log           *slog.Logger
	// Existing says that the database has been created: Open returns engine.ErrDamaged if it is missing.
	Existing bool
	Salvage  Salvage // used only if the database is created
}

// A DB has the records. It implements node.Records.
type DB struct {
	files *engine.WaitForSpaceFS
	dir   *engine.DataDir
	state *engine.State
	cache *pebble.Cache
	fault *engine.Fault

	config engine.Config
	close  func() error // releases everything once

	interrupt sync.Once

	cacheBytes int64
	unmeasured atomic.Int64 // bytes written since measure
	quick      atomic.Bool
	keys       keyFilter
}

// measureEvery is how many bytes of changes lie between two looks at the size.
const measureEvery = 4 << 20

// Quick implements node.Records.
func (d *DB) Quick() bool { return d.quick.Load() }

// measure finds out whether all files fit into the cache.
func (d *DB) measure() {
	quick := int64(d.Size()) < d.cacheBytes
	if d.quick.Store(quick); !quick {
		d.keys.forget()
	}
}

// Open opens the records in a directory.
func Open(o Options) (*DB, error) {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.MemTableBytes == 0 {
		o.MemTableBytes = defaultMemTableBytes
	}
	if o.CacheBytes == 0 {
		o.CacheBytes = defaultCacheBytes
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	files := engine.NewWaitForSpaceFS(o.FS, o.Dir, uint64(o.MemTableBytes))
	openDir := engine.OpenDataDir
	if o.Existing {
		openDir = engine.OpenExistingDataDir
	}
	p, err := openDir(files, o.Dir, formatVersion, deadlineFormat)
	if err != nil {
		return nil, fmt.Errorf("open the records: %w", engine.AdviseUpgrade(err))
	}
	cache := pebble.NewCache(o.CacheBytes + 2*int64(o.MemTableBytes)) // the engine takes its write buffers off it
	d := &DB{files: files, dir: p, cache: cache, fault: engine.NewFault(),
		cacheBytes: o.CacheBytes}
	number := max(1, p.Number())
	d.close = sync.OnceValue(d.release)
	d.config = engine.Config{FS: files, Comparer: pebble.DefaultComparer, Cache: d.cache, Existing: p.Number() != 0,
		MemTableBytes: o.MemTableBytes, Log: o.Log, Fault: d.fault, Paced: true}
	if d.state, err = engine.Open(d.config, p.Path(number)); err != nil {
		d.cache.Unref()
		return nil, errors.Join(err, p.Close())
	}
	if p.Number() == 0 {
		if o.Salvage.Dir != "" { // A crash before the marker moves discards the partial copy.
			err = d.salvage(o.Salvage)
		}
		if err == nil {
			err = p.Move(number)
		}
		if err != nil {
			return nil, errors.Join(err, d.Close())
		}
	}
	if d.measure(); d.Quick() {
		if err := d.loadKeyFilter(); err != nil {
			return nil, errors.Join(d.readError(err), d.Close())
		}
	}
	files.Wait() // or the engine ends when the disk is full
	return d, nil
}

// Failed is closed when the database cannot go on; Err then says why.
func (d *DB) Failed() <-chan struct{} { return d.fault.Done() }

// Err returns why the database cannot go on, nil if it can.
func (d *DB) Err() error { return d.fault.Err() }

// Size returns the bytes on disk.
func (d *DB) Size() uint64 { return d.state.RawDB().Metrics().DiskSpaceUsage() }

// Read implements node.Records.
func (d *DB) Read(key string) ([]byte, error) {
	if d.keys.lacks(key) {
		return nil, nil
	}
	// Get would not use the filters of the lowest level, and so read a block for each key that is new.
	it, err := d.state.DB().NewIter(&pebble.IterOptions{UseL6Filters: true})
	if err != nil {
		return nil, d.readError(err)
	}
	var value []byte
	if it.SeekPrefixGE([]byte(key)) {
		value, err = it.ValueAndErr()
		value = append([]byte(nil), value...)
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return nil, d.readError(err)
	}
	return value, nil
}

// ReadRun implements node.RunReader.
func (d *DB) ReadRun(keys []string) ([]process.Record, error) {
	it, err := d.state.DB().NewIter(&pebble.IterOptions{UpperBound: []byte(keys[len(keys)-1] + "\x00")})
	if err != nil {
		return nil, d.readError(err)
	}
	found := make([]process.Record, len(keys))
	more := it.SeekGE([]byte(keys[0]))
	for i, key := range keys {
		if more && string(it.Key()) < key {
			more = it.Next() && (string(it.Key()) >= key || it.SeekGE([]byte(key)))
		}
		if found[i].Key = key; more && string(it.Key()) == key {
			value, failed := it.ValueAndErr()
			found[i].Value, err = append([]byte(nil), value...), errors.Join(err, failed)
		}
	}
	if err = errors.Join(err, it.Close()); err != nil {
		return nil, d.readError(err)
	}
	return found, nil
}

// Apply implements node.Records.
func (d *DB) Apply(changes []node.Change) error {
	if d.unmeasured.Load() >= measureEvery {
		d.unmeasured.Store(0)
		d.measure()
	}
	b, commit := d.state.RawDB().NewBatch(), d.state.Defer
	var err error
	for i := range changes {
		c := &changes[i]
		if c.Erase != nil {
			commit = d.state.Commit
			err = errors.Join(err, b.DeleteRange([]byte(c.Erase.From), []byte(c.Erase.To), nil))
		}
		for _, r := range c.Records {
			if len(r.Value) == 0 {
				err = errors.Join(err, b.Delete([]byte(r.Key), nil))
			} else {
				d.keys.add(r.Key)
				err = errors.Join(err, b.Set([]byte(r.Key), r.Value, nil))
			}
		}
	}
	d.unmeasured.Add(int64(b.Len()))
	if err = errors.Join(err, commit(b), b.Close()); err != nil {
		return fmt.Errorf("change records: %w", err)
	}
	return nil
}

// Scan implements node.Records.
func (d *DB) Scan(r process.Range) (records []process.Record, rest process.Range, err error) {
	rest = r
	rest.From = r.To
	bounds := &pebble.IterOptions{UpperBound: []byte(r.To)}
	if r.From != "" { // Pebble does not seek to an empty key.
		bounds.LowerBound = []byte(r.From)
	}
	it, err := d.state.DB().NewIter(bounds)
	if err != nil {
		return nil, rest, d.readError(err)
	}
	defer func() { err = d.readError(errors.Join(err, it.Close())) }()
	bytes := 0
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return nil, rest, err
		}
		key := string(it.Key())
		if bytes += len(key) + len(value); bytes > r.Bytes && len(records) > 0 {
			rest.From = key
			break
		}
		records = append(records, process.Record{Key: key, Value: append([]byte(nil), value...)})
	}
	return records, rest, it.Error()
}

// AllowDeadlines makes earlier releases refuse the directory.
func (d *DB) AllowDeadlines() error { return d.dir.SetVersion(deadlineFormat) }

// Reclaim returns the space of deleted and overwritten records to the file system. On its own, the engine does that
// only as further writes arrive.
func (d *DB) Reclaim(ctx context.Context) error {
	if !d.state.Acquire() {
		return nil // It is closed.
	}
	defer d.state.Release()
	return d.state.Reclaim(ctx)
}

// Settle moves all files to the lowest level of the database, where nearly all are after long use.
func (d *DB) Settle(ctx context.Context) error {
	return d.state.DB().Compact(ctx, []byte{0}, []byte{0xff}, true)
}

// Sync implements node.Records.
func (d *DB) Sync() error { return d.state.FlushUnlessFailed() }

// Interrupt fails the calls that wait for free space, now and later, so that their callers can end before Close.
func (d *DB) Interrupt() {
	d.interrupt.Do(func() {
		d.files.End()
		d.state.End()
	})
}

// Close implements node.Records. It may be called again.
func (d *DB) Close() error { return d.close() }

func (d *DB) release() error {
	d.Interrupt()
	d.state.Release()
	err := errors.Join(d.state.Wait(), d.dir.Close())
	d.cache.Unref()
	return err
}
