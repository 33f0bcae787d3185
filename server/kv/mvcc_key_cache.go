package kv

// keyMetaCacheBytes bounds each generation of the cache. With typical keys, one generation covers the entries between
// two checkpoints.
const keyMetaCacheBytes = 12 << 20

// keyMetaOverhead is the size of a cache entry without its key.
const keyMetaOverhead = 96

// A keyMetadata is what a write needs to know about the version that it replaces. The zero value stands for a missing
// key.
type keyMetadata struct {
	create, mod, version, lease int64
	size                        uint64 // versionSize
}

func keyMetaOf(kv *KeyValue, keySize int) keyMetadata {
	return keyMetadata{kv.Create, kv.Mod, kv.Version, kv.Lease, uint64(keySize + len(kv.Value) + versionOverhead)}
}

// A keyMetaCache holds the metadata of recently written keys, in two generations. It evicts only between batches, so it
// has every key that the current batch has changed.
type keyMetaCache struct {
	young, old map[string]*keyMetadata
	bytes      int  // of young
	shift      uint // see rangeShift

	// Indexes of entries.
	youngSince uint64 // young has all keys that later entries changed
	forgotten  uint64 // young or old has all keys that later entries changed
	dropped    bool   // forget was called in this batch
}

// find returns the metadata of key, which the caller may update in place.
func (c *keyMetaCache) find(key []byte) (*keyMetadata, bool) {
	if h, ok := c.young[string(key)]; ok {
		return h, true
	}
	if h, ok := c.old[string(key)]; ok {
		c.add(key, h)
		return h, true
	}
	return nil, false
}

func (c *keyMetaCache) put(key []byte, h keyMetadata) *keyMetadata {
	p := new(keyMetadata)
	*p = h
	c.add(key, p)
	return p
}

func (c *keyMetaCache) add(key []byte, h *keyMetadata) {
	if c.young == nil {
		c.young = make(map[string]*keyMetadata)
	}
	c.young[string(key)] = h
	c.bytes += len(key) + keyMetaOverhead
}

// forget evicts a changed key. The batch must end before the key is looked up again.
func (c *keyMetaCache) forget(key []byte) {
	delete(c.young, string(key))
	delete(c.old, string(key))
	c.dropped = true
}

// rotate is called after each batch with its last index, and reports whether keys were evicted. When the young
// generation is full, it replaces the old one.
func (c *keyMetaCache) rotate(index uint64) (forgot bool) {
	if c.dropped {
		c.forgotten, c.youngSince, c.dropped, forgot = index, index, false, true
	}
	if c.bytes >= keyMetaCacheBytes>>c.shift {
		c.old, c.young, c.bytes = c.young, make(map[string]*keyMetadata, len(c.young)), 0
		c.forgotten, c.youngSince, forgot = c.youngSince, index, true
	}
	return forgot
}
