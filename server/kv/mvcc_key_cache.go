package kv

// keyMetaCacheBytes bounds each half of the heads: with keys of usual length, one half covers the entries between two
// checkpoints.
const keyMetaCacheBytes = 12 << 20

// keyMetaOverhead is what a head and its map entry take besides the key.
const keyMetaOverhead = 96

// A keyMetadata is what a write must know of the version it replaces. The zero head
// is that of a key that does not exist.
type keyMetadata struct {
	create, mod, version, lease int64
	size                        uint64 // versionSize
}

func keyMetaOf(kv *KeyValue, keySize int) keyMetadata {
	return keyMetadata{kv.Create, kv.Mod, kv.Version, kv.Lease, uint64(keySize + len(kv.Value) + versionOverhead)}
}

// keyMetaCache remembers what is in force of keys written of late. It holds all keys
// that the batch in the making has changed: it forgets only between batches.
type keyMetaCache struct {
	young, old map[string]*keyMetadata
	bytes      int  // of young
	shift      uint // see rangeShift

	// Indexes of entries.
	youngSince uint64 // young has all keys that later entries changed
	forgotten  uint64 // young or old has all keys that later entries changed
	dropped    bool   // forget was called in this batch
}

// find returns the head of key, to be changed in place.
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

// forget drops a key that was changed, where the batch ends before it is asked for.
func (c *keyMetaCache) forget(key []byte) {
	delete(c.young, string(key))
	delete(c.old, string(key))
	c.dropped = true
}

// rotate is called after each batch, with its last entry, and reports whether keys were forgotten. When young is full,
// those are forgotten that were not used since it was full before.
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
