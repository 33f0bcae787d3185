package recordcache

import "althing/process"

// A cache has records by key: all that the database does not have yet, and some of the others.
type cache struct {
	changed map[string]change // the latest change of each record that the database does not have yet
	changes []change          // all of them, in the order of the log
	dirty   int64             // bytes of changed
	stored  pages
}

// A change is a record as of an LSN.
type change struct {
	process.Record
	lsn uint64
}

// changeBytes is about what a change costs beside its key and its value.
const changeBytes = 160

func newCache(maxBytes int64) cache {
	return cache{changed: make(map[string]change), stored: newPages(maxBytes)}
}

func (c *change) size() int64 { return int64(len(c.Key) + len(c.Value) + changeBytes) }

func (c *cache) get(key string) (value []byte, ok bool) {
	if x, ok := c.changed[key]; ok {
		return x.Value, true
	}
	return c.stored.get(key)
}

// put stores a value. The log has it at lsn; 0: the database has it.
func (c *cache) put(key string, value []byte, lsn uint64) {
	if lsn == 0 {
		c.stored.put(key, value)
		return
	}
	if was, ok := c.changed[key]; ok {
		c.dirty -= was.size()
	}
	x := change{process.Record{Key: key, Value: value}, lsn}
	c.changed[key], c.changes = x, append(c.changes, change{process.Record{Key: key}, lsn})
	c.dirty += x.size()
}

// erase forgets the records of a range.
func (c *cache) erase(r process.Range) {
	for key, x := range c.changed {
		if r.Has(key) {
			c.dirty -= x.size()
			delete(c.changed, key)
		}
	}
	c.stored.erase(r)
}

// clean notes that the database has all changes up to lsn.
func (c *cache) clean(lsn uint64) {
	n := 0
	for ; n < len(c.changes) && c.changes[n].lsn <= lsn; n++ {
		if x, ok := c.changed[c.changes[n].Key]; ok && x.lsn <= lsn {
			c.dirty -= x.size()
			delete(c.changed, x.Key)
			c.stored.put(x.Key, x.Value)
		}
	}
	if n > 0 {
		rest := copy(c.changes, c.changes[n:])
		clear(c.changes[rest:])
		c.changes = c.changes[:rest]
	}
}
