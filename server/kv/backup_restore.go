package kv

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/auth"
	"althing/server/kv/engine"
)

// buildBytes is when a Builder writes what it has gathered.
const buildBytes = 4 << 20

// A Builder reads little but the filters of its store, so it needs far less memory than a running member.
const buildCacheBytes, buildMemTableBytes = 64 << 20, 16 << 20

// ErrBackup says that a change cannot be part of a backup.
var ErrBackup = errors.New("the backup is malformed")

// A Builder writes the initial state of a new cluster from the changes of a backup, as if each had been applied in
// order. The same calls produce the same state, byte for byte.
type Builder struct {
	dir     *engine.DataDir
	e       *engine.State
	cache   *pebble.Cache
	b       *pebble.Batch
	it      *pebble.Iterator        // over what is written; nil until needed
	newest  map[string]priorVersion // of the keys that b changes
	meta    meta
	last    int64 // revision of the last change
	scratch []byte
}

// A priorVersion is the newest version of a key before the current change. The zero value means that there is none.
type priorVersion struct {
	mod, lease int64
	size       uint64
}

// Build starts a state in o.Dir, which must not hold a store. The state will have the given revision and compaction
// revision, and omits what that compaction makes obsolete.
func Build(o Options, revision, compacted int64) (*Builder, error) {
	o.CacheBytes, o.MemTableBytes = cmp.Or(o.CacheBytes, buildCacheBytes), cmp.Or(o.MemTableBytes, buildMemTableBytes)
	o.setDefaults()
	if revision < 1 || compacted < 0 || compacted > revision {
		return nil, fmt.Errorf("revision %d, compacted at %d: %w", revision, compacted, ErrBackup)
	}
	p, err := engine.OpenDataDir(o.FS, o.Dir, formatVersion, digestVersion)
	if err != nil {
		return nil, err
	}
	if p.Number() != 0 {
		return nil, errors.Join(fmt.Errorf("%s already contains a store", o.Dir), p.Close())
	}
	w := &Builder{dir: p, cache: pebble.NewCache(o.CacheBytes), newest: make(map[string]priorVersion),
		meta: meta{rev: revision, compacted: compacted, access: auth.New()}}
	w.e, err = engine.Open(engine.Config{FS: o.FS, Comparer: comparer, Cache: w.cache,
		MemTableBytes: o.MemTableBytes, Log: o.Log, Fault: engine.NewFault()}, p.Path(1))
	if err != nil {
		w.cache.Unref()
		return nil, errors.Join(err, p.Close())
	}
	w.b = w.e.DB().NewBatch()
	return w, nil
}

// Add adds a change. Each must be of a later revision than the one before.
func (w *Builder) Add(c *Change) error {
	if c.Revision <= w.last || c.Revision > w.meta.rev {
		return fmt.Errorf("revision %d after %d, of %d: %w", c.Revision, w.last, w.meta.rev, ErrBackup)
	}
	if next := max(w.last, w.meta.compacted, 1) + 1; c.Revision > next {
		return fmt.Errorf("nothing made the revisions %d to %d: %w", next, c.Revision-1, ErrBackup)
	}
	w.last = c.Revision
	var log []byte
	for i := range c.Events {
		l, err := w.event(&c.Events[i], c.Revision)
		if err != nil {
			return err
		}
		log = appendLogEvent(log, &l)
	}
	if c.Revision >= w.meta.compacted && len(log) > 0 { // watchers may ask for it
		if err := w.b.Set(eventKey(c.Revision), log, nil); err != nil {
			return err
		}
	}
	if w.b.Len() >= buildBytes {
		return w.write()
	}
	return nil
}

// event writes the version that an event made, and returns its part of the event log.
func (w *Builder) event(e *Event, rev int64) (logEvent, error) {
	kv := &e.KV
	l := logEvent{key: kv.Key, delete: e.Delete}
	if len(kv.Key) == 0 || kv.Mod != rev ||
		!e.Delete && (kv.Create < 1 || kv.Create > rev || kv.Version < 1) {
		return l, fmt.Errorf("key %.60q at revision %d: %w", kv.Key, rev, ErrBackup)
	}
	was, err := w.lookup(kv.Key)
	if err != nil {
		return l, err
	}
	compacted := rev <= w.meta.compacted
	if compacted && was.mod != 0 {
		err = w.b.Delete(appendDataKey(nil, kv.Key, was.mod, false), nil)
		w.meta.written -= was.size
	} else if !compacted {
		l.ended, l.freeable = was.mod, was.size
	}
	now := priorVersion{}
	if !e.Delete {
		now = priorVersion{mod: rev, lease: kv.Lease, size: versionSize(kv.Key, kv.Value)}
	}
	if was.lease != now.lease {
		if was.lease != 0 {
			err = errors.Join(err, w.b.Delete(attachKey(was.lease, kv.Key), nil))
		}
		if now.lease != 0 {
			err = errors.Join(err, w.b.Set(attachKey(now.lease, kv.Key), nil, nil))
		}
	}
	w.newest[string(kv.Key)] = now
	k := appendDataKey(nil, kv.Key, rev, e.Delete)
	w.scratch = w.scratch[:0]
	if !e.Delete {
		w.scratch = appendData(w.scratch, kv)
	}
	if e.Delete && compacted {
		return l, err
	}
	w.meta.written += versionSize(kv.Key, kv.Value)
	return l, errors.Join(err, w.b.Set(k, w.scratch, nil))
}

// lookup returns the newest version of a key so far.
func (w *Builder) lookup(key []byte) (priorVersion, error) {
	if p, ok := w.newest[string(key)]; ok {
		return p, nil
	}
	if w.it == nil {
		it, err := w.e.DB().NewIter(&pebble.IterOptions{
			LowerBound: []byte{tableData}, UpperBound: []byte{tableData + 1}, UseL6Filters: true,
		})
		if err != nil {
			return priorVersion{}, err
		}
		w.it = it
	}
	if !w.it.SeekPrefixGE(seekKey(key)) {
		return priorVersion{}, w.it.Error()
	}
	_, rev, tombstone := cutSuffix(w.it.Key())
	if tombstone {
		return priorVersion{}, nil
	}
	v, err := w.it.ValueAndErr()
	if err != nil {
		return priorVersion{}, err
	}
	kv := KeyValue{Mod: rev}
	err = cutData(v, &kv)
	return priorVersion{mod: rev, lease: kv.Lease, size: versionSize(key, kv.Value)}, err
}

// write writes what was gathered.
func (w *Builder) write() error {
	err := w.forget()
	b := w.b
	err = errors.Join(err, w.e.UnlessFailed(func() error { return errors.Join(b.Commit(pebble.NoSync), b.Close()) }))
	w.b = w.e.DB().NewBatch()
	return err
}

// forget closes what reads the state as it was before the batch.
func (w *Builder) forget() (err error) {
	if w.it != nil {
		err, w.it = w.it.Close(), nil
	}
	clear(w.newest)
	return err
}

// Leases adds the leases, after all changes. A key whose lease is not among them is detached from it, because that
// lease has expired and would never delete the key.
func (w *Builder) Leases(ls []Lease) error {
	alive := make(map[int64]bool, len(ls))
	for _, l := range ls {
		l.Granted = 1 // by what stands for the first entry: see Finish
		record := appendLease(nil, &l)
		if _, err := cutLease(l.ID, record); err != nil || alive[l.ID] {
			return fmt.Errorf("lease %x of %d s: %w", uint64(l.ID), l.TTL, ErrBackup)
		}
		alive[l.ID] = true
		if err := w.b.Set(id64(tableLease, uint64(l.ID)), record, nil); err != nil {
			return err
		}
	}
	if err := w.write(); err != nil {
		return err
	}
	err := eachOf(w.e.DB(), tableAttach, func(k, _ []byte) error {
		if id := int64(binary.BigEndian.Uint64(k[1:])); alive[id] {
			return nil
		}
		return w.detachKey(k)
	})
	return errors.Join(err, w.write())
}

// AttachedLeases calls f with the lease of each key that has one so far.
func (w *Builder) AttachedLeases(f func(id int64)) error {
	if err := w.write(); err != nil {
		return err
	}
	return eachOf(w.e.DB(), tableAttach, func(k, _ []byte) error {
		f(int64(binary.BigEndian.Uint64(k[1:])))
		return nil
	})
}

// Keys calls f with each key so far, in order. The state must be compacted at its revision.
func (w *Builder) Keys(f func(*KeyValue) error) error {
	assert(w.meta.compacted == w.meta.rev, "a state with history has several versions of a key")
	if err := w.write(); err != nil {
		return err
	}
	return eachOf(w.e.DB(), tableData, func(k, v []byte) error {
		e, err := storedEvent(k, v)
		if err != nil {
			return err
		}
		return f(&e.KV)
	})
}

// Access adds users and roles. Tokens that the old cluster gave out are worth nothing in the new one.
func (w *Builder) Access(t *auth.Table) error {
	w.meta.access = t.WithoutSecret()
	if t.Used() { // The meta record is read before users and roles, and must show by itself that the table is in use.
		w.meta.access.Revision = max(t.Revision, 2)
	}
	return writeAuth(t, auth.Diff{Users: t.Users(), Roles: t.Roles()}, func(k, record []byte) error {
		return w.b.Set(k, record, nil)
	})
}

// detachKey takes the lease from the newest version of the key that k attaches to it.
func (w *Builder) detachKey(k []byte) error {
	v := &view{r: w.e.DB(), rev: w.meta.rev}
	kv, err := v.version(k[9:], v.rev)
	if err != nil || kv == nil {
		return errors.Join(err, errMalformed)
	}
	kv.Lease = 0
	return errors.Join(w.b.Delete(k, nil), w.b.Set(appendDataKey(nil, kv.Key, kv.Mod, false), appendData(nil, kv), nil))
}

// Digest identifies the keys, their history, the leases, the roles and the revisions. It reads the finished state,
// and not the changes that were added, so that versions which the compaction gave up do not count.
func (w *Builder) Digest() ([]byte, error) {
	sum := sha256.New()
	add := func(k, v []byte) error {
		sum.Write(wire.AppendBytes(nil, k))
		sum.Write(wire.AppendBytes(nil, v))
		return nil
	}
	err := errors.Join(w.write(), add(eventKey(w.meta.rev), eventKey(w.meta.compacted)))
	for _, table := range []byte{tableData, tableEvent, tableLease, tableRole} {
		err = errors.Join(err, eachOf(w.e.DB(), table, add))
	}
	return sum.Sum(nil), err
}

// Finish adds who founds the cluster, and makes the state durable.
func (w *Builder) Finish(g process.Group, members []Member) error {
	if last := max(w.last, w.meta.compacted, 1); last != w.meta.rev {
		return fmt.Errorf("revision %d, and the last change made %d: %w", w.meta.rev, last, ErrBackup)
	}
	err := writeFounders(w.b, w.meta, g, members)
	if w.meta.compacted > 0 {
		err = errors.Join(err, w.b.Set(keySwept, swept{rev: w.meta.compacted}.append(nil), nil))
	}
	if err = errors.Join(err, w.write(), w.e.UnlessFailed(w.e.DB().Flush)); err != nil {
		return fmt.Errorf("finish a state: %w", err)
	}
	return w.dir.Move(1)
}

// Close lets go of the directory. A state that is not finished is none.
func (w *Builder) Close() error {
	err := errors.Join(w.forget(), w.b.Close())
	w.e.Release()
	err = errors.Join(err, w.e.Wait(), w.dir.Close())
	w.cache.Unref()
	return err
}
