package kv

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/lthash"
	"althing/process"
	"althing/server/kv/engine"
)

// digestName is the domain separator of the digest. It must change whenever the digest's coverage or algorithm does,
// because all members of a group must compute the same.
const digestName = "althing kv digest 1"

// digestOf returns the digest of a store with these records and this meta record.
func digestOf(records *lthash.Hash, m *meta) []byte {
	sum := sha256.Sum256(m.append(records.Append([]byte(digestName))))
	return sum[:]
}

// A recordHash is the set hash of all records that Apply has written. It includes those that the sweeper has removed,
// which the sweeper hashes separately. It is nil if the store keeps no digest.
type recordHash struct {
	hash    lthash.Hash
	small   map[string]lthash.Element // of the tables whose records are replaced
	scratch []byte
}

func newRecordHash() *recordHash { return &recordHash{small: make(map[string]lthash.Element)} }

// isSmall reports whether records of a table are replaced. The others are written once, and removed with their values
// at hand.
func isSmall(table byte) bool {
	return table != tableAttach && table != tableData && table != tableEvent
}

// insert adds a record whose key is new.
func (r *recordHash) insert(k, v []byte) {
	if r == nil {
		return
	}
	e := lthash.Of(k, v)
	r.hash.Add(e)
	if isSmall(k[0]) {
		r.small[string(k)] = e
	}
}

// erase takes out a record that insert added.
func (r *recordHash) erase(k, v []byte) {
	if r != nil {
		r.hash.Remove(lthash.Of(k, v))
	}
}

// replace replaces a record of a small table. A nil v only removes it.
func (r *recordHash) replace(k, v []byte) {
	if r == nil {
		return
	}
	if e, ok := r.small[string(k)]; ok {
		r.hash.Remove(e)
		delete(r.small, string(k))
	}
	if v != nil {
		r.insert(k, v)
	}
}

// save writes the hash with the batch that ends with entry index.
func (r *recordHash) save(b *pebble.Batch, index uint64) error {
	if r == nil {
		return nil
	}
	r.scratch = appendHash(r.scratch[:0], index, &r.hash)
	return b.Set(keyRecords, r.scratch, nil)
}

// appendHash appends a hash together with the index or revision that it is valid for.
func appendHash(b []byte, at uint64, h *lthash.Hash) []byte {
	return h.Append(binary.BigEndian.AppendUint64(b, at))
}

// readHash reads what appendHash wrote. ok is false unless there is a hash that is valid for at.
func readHash(r pebble.Reader, key []byte, at uint64, h *lthash.Hash) (ok bool, err error) {
	b, err := value(r, key)
	return err == nil && len(b) > 8 && binary.BigEndian.Uint64(b) == at && h.Load(b[8:]), err
}

// readHashes reads the hash of the records written up to an index, and of those removed up to a revision. known is
// false if either is missing or outdated, because a release without digests has written since.
func readHashes(r pebble.Reader, index uint64, swept int64, written, removed *lthash.Hash) (known bool, err error) {
	known, err = readHash(r, keyRecords, index, written)
	if err == nil && known {
		known, err = readHash(r, keyRemoved, uint64(swept), removed)
	}
	return known, err
}

// A garbageTracker computes when records become garbage. It must see them in key order.
type garbageTracker struct {
	prefix []byte // of the version before, in table d
	rev    int64  // of that version
}

// next returns the least revision at which a compaction gives up the next record; never if none does.
func (r *garbageTracker) next(k []byte) int64 {
	switch k[0] {
	case tableData:
		prefix, rev, tombstone := cutSuffix(k)
		at := int64(never)
		if bytes.Equal(prefix, r.prefix) {
			at = r.rev // which ended it
		}
		if tombstone {
			at = rev
		}
		r.prefix, r.rev = append(r.prefix[:0], prefix...), rev
		return at
	case tableEvent: // watchers may ask for the events of the compaction's own revision
		return int64(binary.BigEndian.Uint64(k[1:])) + 1
	}
	return never
}

const never = math.MaxInt64

// garbage adds to h all that the sweeper removes on its way from one revision to another.
func garbage(r pebble.Reader, from, to int64, h *lthash.Hash) error {
	if from >= to {
		return nil
	}
	return each(r, eventKey(from), eventKey(to+1), func(k, v []byte) error {
		rev := int64(binary.BigEndian.Uint64(k[1:]))
		if rev < to {
			h.Add(lthash.Of(k, v))
		}
		if rev == from { // the versions that it ended are gone already
			return nil
		}
		ls, err := cutLogEvents(v, rev)
		for i := range ls {
			if ls[i].delete {
				h.Add(lthash.Of(appendDataKey(nil, ls[i].key, rev, true), nil))
			}
			if ls[i].ended == 0 || err != nil {
				continue
			}
			old := appendDataKey(nil, ls[i].key, ls[i].ended, false)
			var was []byte
			if was, err = value(r, old); was != nil {
				h.Add(lthash.Of(old, was))
			}
		}
		return err
	})
}

// A garbageHashCache holds the hash of everything that compactions up to a revision made obsolete, whether removed or
// not. It saves the next digest from reading all of that again.
type garbageHashCache struct {
	mu   sync.Mutex
	rev  int64
	hash lthash.Hash
}

// reach returns the hash as of a later revision. The sweeper had come to from when r was taken, with removed.
func (f *garbageHashCache) reach(r pebble.Reader, from int64, removed *lthash.Hash, to int64) (lthash.Hash, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	h := *removed
	if f.rev > from && f.rev <= to {
		from, h = f.rev, f.hash
	}
	if err := garbage(r, from, to, &h); err != nil {
		return h, err
	}
	f.rev, f.hash = to, h
	return h, nil
}

var _ process.Digested = (*storeSnapshot)(nil)

// Digest implements process.Digested. It reads the whole snapshot if the store keeps no hash of its records.
func (i *storeSnapshot) Digest() ([]byte, error) {
	in, err := i.hashes()
	if err != nil {
		return nil, fmt.Errorf("digest of a snapshot: %w", err)
	}
	return digestOf(&in, &i.meta), nil
}

func (i *storeSnapshot) hashes() (h lthash.Hash, err error) {
	_, s, err := readProgress(i.snap)
	if err != nil {
		return h, err
	}
	var removed lthash.Hash
	known, err := readHashes(i.snap, i.meta.state.Index, s.rev, &h, &removed)
	if err != nil {
		return h, err
	}
	if known {
		gone, err := i.garbage.reach(i.snap, s.rev, &removed, i.meta.compacted)
		h.RemoveAll(&gone)
		return h, err
	}
	h = lthash.Hash{}
	return h, i.each(func(k, v []byte) error {
		if k[0] != tableMeta {
			h.Add(lthash.Of(k, v))
		}
		return nil
	})
}

// keepDigest starts or stops maintaining the record hash of a newly opened state, as Options.Digest says.
func (s *Store) keepDigest(e *engine.State, in *loadedState) error {
	if !s.opts.Digest {
		return s.dropDigest(e)
	}
	if !s.pinned.Load() {
		if err := s.dir.SetVersion(digestVersion); err != nil { // before there are records that others would not know
			return err
		}
	}
	in.recordHash, in.removed = newRecordHash(), new(lthash.Hash)
	var hash lthash.Hash
	known, err := readHashes(e.DB(), in.meta.state.Index, in.swept.rev, &hash, in.removed)
	if !known && in.meta.rev > 1 {
		s.opts.Log.Info("computing the digest of the store, once", "bytes", in.meta.written-in.swept.freed)
	}
	for _, table := range tables {
		if isSmall(table) || !known {
			err = errors.Join(err, eachOf(e.DB(), table, func(k, v []byte) error {
				in.recordHash.insert(k, v)
				return nil
			}))
		}
	}
	if err != nil {
		return err
	}
	if known {
		in.recordHash.hash = hash
		return nil
	}
	*in.removed = lthash.Hash{}
	return in.saveHashes(e)
}

// dropDigest removes the hashes from a state that has them: without them any release can open it.
func (s *Store) dropDigest(e *engine.State) error {
	if s.dir.Version() == formatVersion {
		return nil
	}
	if err := errors.Join(e.DB().Delete(keyRecords, pebble.NoSync), e.DB().Delete(keyRemoved, pebble.NoSync),
		e.DB().Flush()); err != nil {
		return fmt.Errorf("drop the digest: %w", err)
	}
	if s.pinned.Load() {
		return nil
	}
	return s.dir.SetVersion(formatVersion)
}

// saveHashes writes both hashes as of now.
func (in *loadedState) saveHashes(e *engine.State) error {
	b := e.DB().NewBatch()
	defer b.Close()
	return errors.Join(in.recordHash.save(b, in.meta.state.Index),
		b.Set(keyRemoved, appendHash(nil, uint64(in.swept.rev), in.removed), nil), e.Commit(b))
}
