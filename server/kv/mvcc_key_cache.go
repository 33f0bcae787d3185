package kv

// headBytes bounds each half of the heads: with keys of usual length, one half covers the entries between two
// checkpoints.
const headBytes = 12 << 20

// headOverhead is what a head and its map entry take besides the key.
const headOverhead = 96

// A head is what a write must know of the version it replaces. The zero head
// is that of a key that does not exist.
type head struct {
	create, mod, version, lease int64
	size                        uint64 // versionSize
}

func headOf(kv *KeyValue, keySize int) head {
	return head{kv.Create, kv.Mod, kv.Version, kv.Lease, uint64(keySize + len(kv.Value) + versionOverhead)}
}

// heads remembers what is in force of keys written of late. It holds all keys
// that the batch in the making has changed: it forgets only between batches.
type heads struct {
	young, old map[string]*head
	bytes      int  // of young
	shift      uint // see rangeShift

	// Indexes of entries.
	youngSince uint64 // young has all keys that later entries changed
	forgotten  uint64 // young or old has all keys that later entries changed
	dropped    bool   // forget was called in this batch
}

// find returns the head of key, to be changed in place.
func (c *heads) find(key []byte) (*head, bool) {
	if h, ok := c.young[string(key)]; ok {
		return h, true
	}
	if h, ok := c.old[string(key)]; ok {
		c.add(key, h)
		return h, true
	}
	return nil, false
}

func (c *heads) put(key []byte, h head) *head {
	p := new(head)
	*p = h
	c.add(key, p)
	return p
}

func (c *heads) add(key []byte, h *head) {
	if c.young == nil {
		c.young = make(map[string]*head)
	}
	c.young[string(key)] = h
	c.bytes += len(key) + headOverhead
}

// forget drops a key that was changed, where the batch ends before it is asked for.
func (c *heads) forget(key []byte) {
	delete(c.young, string(key))
	delete(c.old, string(key))
	c.dropped = true
}

// turn is called after each batch, with its last entry, and reports whether keys were forgotten. When young is full,
// those are forgotten that were not used since it was full before.
func (c *heads) turn(index uint64) (forgot bool) {
	if c.dropped {
		c.forgotten, c.youngSince, c.dropped, forgot = index, index, false, true
	}
	if c.bytes >= headBytes>>c.shift {
		c.old, c.young, c.bytes = c.young, make(map[string]*head, len(c.young)), 0
		c.forgotten, c.youngSince, forgot = c.youngSince, index, true
	}
	return forgot
}
