package kv

import "github.com/cockroachdb/pebble/v2"

// insert writes a record whose key is new.
func (w *applyBatch) insert(k, v []byte) {
	must(w.b.Set(k, v, nil))
	w.s.recordHash.insert(k, v)
}

// replace replaces a record of a small table. A nil v only removes it.
func (w *applyBatch) replace(k, v []byte) {
	if v == nil {
		must(w.b.Delete(k, nil))
	} else {
		must(w.b.Set(k, v, nil))
	}
	w.s.recordHash.replace(k, v)
}

// lookup returns the metadata of the current version of key, including the changes of the batch.
func (w *applyBatch) lookup(key []byte) *keyMetadata {
	h, ok := w.s.keyCache.find(key)
	if ok {
		return h
	}
	if rest := w.rest; rest != nil {
		w.rest, w.prefetched = nil, true
		w.prefetch(rest)
		return w.lookup(key)
	}
	var err error
	if w.keyReader == nil {
		w.keyReader, err = w.newKeyMetaReader()
		must(err)
	}
	found, err := w.keyReader.read(key)
	must(err)
	return w.s.keyCache.put(key, found)
}

// A keyMetaReader reads the metadata of uncached keys from the engine, which always has their last change.
type keyMetaReader struct {
	it  *pebble.Iterator
	key []byte // scratch
}

func (w *applyBatch) newKeyMetaReader() (*keyMetaReader, error) {
	it, err := w.engine.RawDB().NewIter(&pebble.IterOptions{
		LowerBound: []byte{tableData}, UpperBound: []byte{tableData + 1}, UseL6Filters: true,
		// If the files have that change too, the write buffers need no search.
		OnlyReadGuaranteedDurable: w.s.keyCache.forgotten <= w.flushed.Load(),
	})
	return &keyMetaReader{it: it}, err
}

func (r *keyMetaReader) read(key []byte) (keyMetadata, error) {
	r.key = appendKey(append(r.key[:0], tableData), key)
	if !r.it.SeekPrefixGE(r.key) {
		return keyMetadata{}, r.it.Error()
	}
	_, rev, tombstone := cutSuffix(r.it.Key())
	if tombstone {
		return keyMetadata{}, nil
	}
	b, err := r.it.ValueAndErr()
	if err != nil {
		return keyMetadata{}, err
	}
	kv := KeyValue{Mod: rev}
	err = cutData(b, &kv)
	return keyMetaOf(&kv, len(key)), err
}

// current returns the version of key that is in effect, with Version 0 if there is none; nil if its value is not in
// memory.
func (w *applyBatch) current(key []byte) *KeyValue {
	h := w.lookup(key)
	if h.version == 0 {
		return &KeyValue{}
	}
	return w.cachedVersion(key, h)
}

// cachedVersion returns the version that h describes, or nil if its value is not cached.
func (w *applyBatch) cachedVersion(key []byte, h *keyMetadata) *KeyValue {
	if kv := w.recent.find(key, h.mod); kv != nil && kv.Mod == h.mod {
		return kv
	}
	return nil
}

// readVersion returns the version that h describes, with its value.
func (w *applyBatch) readVersion(key []byte, h *keyMetadata) *KeyValue {
	if kv := w.cachedVersion(key, h); kv != nil {
		return kv
	}
	w.key = appendDataKey(w.key[:0], key, h.mod, false)
	b, err := value(w.reader(), w.key)
	must(err)
	kv := &KeyValue{Key: key, Mod: h.mod}
	must(cutData(b, kv))
	return kv
}

// set makes kv the newest version of its key.
func (w *applyBatch) set(kv *KeyValue, h *keyMetadata) {
	if h.version == 0 {
		w.stats.Keys++
	}
	w.log(Event{KV: *kv}, h)
	w.key = appendDataKey(w.key[:0], kv.Key, kv.Mod, false)
	w.value = appendData(w.value[:0], kv)
	w.insert(w.key, w.value)
	if was := h.lease; was != kv.Lease {
		w.detach(kv.Key, was)
		if kv.Lease != 0 {
			w.insert(attachKey(kv.Lease, kv.Key), nil)
		}
	}
	w.s.meta.written += versionSize(kv.Key, kv.Value)
	*h = keyMetaOf(kv, len(kv.Key))
}

// remove writes a tombstone for a key.
func (w *applyBatch) remove(key []byte, h *keyMetadata) {
	w.stats.Keys--
	rev := w.s.meta.rev + 1
	w.log(Event{Delete: true, KV: KeyValue{Key: key, Mod: rev}}, h)
	w.key = appendDataKey(w.key[:0], key, rev, true)
	w.insert(w.key, nil)
	w.detach(key, h.lease)
	w.s.meta.written += versionSize(key, nil)
	*h = keyMetadata{}
}

func (w *applyBatch) detach(key []byte, lease int64) {
	if lease != 0 {
		k := attachKey(lease, key)
		must(w.b.Delete(k, nil))
		w.s.recordHash.erase(k, nil)
	}
}

// log records a change in the event log. h describes the version that it replaces.
func (w *applyBatch) log(e Event, h *keyMetadata) {
	w.events = append(w.events, e)
	w.size += len(e.KV.Key) + len(e.KV.Value) + versionOverhead
	l := logEvent{key: e.KV.Key, delete: e.Delete, ended: h.mod, freeable: h.size}
	w.eventRecord = appendLogEvent(w.eventRecord, &l)
}
