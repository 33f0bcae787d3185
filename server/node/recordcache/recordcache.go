// Package recordcache caches the recently used records of a process.Keeper. While records are read from disk, it keeps
// the inputs that need the same record in order.
//
// A node calls Enter with each input. If all records are cached, the process steps immediately. Otherwise the input
// waits: the node reads the keys that Missing returns, calls Loaded, and steps what Next returns. It reports each
// change with Write or Erase. Changed records stay cached until Applied says that the database has them.
package recordcache

import "althing/process"

// An Item is an input that waits.
type Item struct {
	In     process.Input
	queues []*waitQueue
	left   int           // lines in which it is not first, or whose record is not here
	inline [1]*waitQueue // for lines: most inputs need one record
}

// A waitQueue holds the inputs that need one record, in arrival order.
type waitQueue struct {
	key    string
	items  []*Item
	value  []byte
	loaded bool     // the value is that of the record
	erased bool     // the record was erased while it was read
	inline [1]*Item // for items
}

// A Cache belongs to one goroutine.
type Cache struct {
	cache  cache
	queues map[string]*waitQueue
	erased []erasedRange
	ready  []*Item
	absent []string         // to be read
	lent   []process.Record // what Enter has returned last
}

// An erasedRange is an erased range whose records may still be in the database.
type erasedRange struct {
	process.Range
	lsn uint64
}

// New returns a cache of about the given size. Records that the database does not have yet do not count towards it.
func New(bytes int64) *Cache {
	return &Cache{cache: newCache(bytes), queues: make(map[string]*waitQueue)}
}

// Enter returns the records that an input needs, if it may step now. Otherwise it waits. The slice is valid until the
// next call.
func (d *Cache) Enter(in process.Input, keys []string) (records []process.Record, now bool) {
	clear(d.lent)
	d.lent = d.lent[:0]
	for _, key := range keys {
		value, here := d.find(key)
		if !here || d.queues[key] != nil {
			break
		}
		d.lent = append(d.lent, process.Record{Key: key, Value: value})
	}
	if len(d.lent) == len(keys) {
		return d.lent, true
	}
	it := &Item{In: in}
	it.queues, it.In.Records = it.inline[:0], make([]process.Record, 0, len(keys))
	for _, key := range keys {
		l := d.queues[key]
		if l == nil {
			l = &waitQueue{key: key}
			l.items = l.inline[:0]
			if l.value, l.loaded = d.find(key); !l.loaded {
				d.absent = append(d.absent, key)
			}
			d.queues[key] = l
		}
		if l.items = append(l.items, it); len(l.items) > 1 || !l.loaded {
			it.left++
		}
		it.queues = append(it.queues, l)
	}
	return nil, false
}

// find returns the value of a record, if it is here.
func (d *Cache) find(key string) (value []byte, here bool) {
	if value, here = d.cache.get(key); here {
		return value, true
	}
	for i := range d.erased {
		if d.erased[i].Has(key) {
			return nil, true
		}
	}
	return nil, false
}

// Missing returns the keys that are to be read since the last call.
func (d *Cache) Missing() []string {
	keys := d.absent
	d.absent = nil
	return keys
}

// Loaded takes in what the database has under a key.
func (d *Cache) Loaded(key string, value []byte) { d.load(key, value, true) }

// LoadedOnce is Loaded for a record that is unlikely to be needed again: it displaces no other.
func (d *Cache) LoadedOnce(key string, value []byte) { d.load(key, value, false) }

func (d *Cache) load(key string, value []byte, keep bool) {
	l := d.queues[key]
	if l == nil || l.loaded {
		return
	}
	if l.loaded = true; !l.erased {
		l.value = value
	}
	if keep {
		d.cache.put(key, l.value, 0)
	}
	d.advance(l)
}

// advance lets the first input of a line go on.
func (d *Cache) advance(l *waitQueue) {
	it := l.items[0]
	if it.left--; it.left == 0 {
		d.ready = append(d.ready, it)
	}
}

// Next returns an input that has all its records now, or nil. The process is stepped with it, and Done called.
func (d *Cache) Next() *Item {
	if len(d.ready) == 0 {
		return nil
	}
	it := d.ready[0]
	d.ready[0] = nil
	if d.ready = d.ready[1:]; len(d.ready) == 0 {
		d.ready = nil
	}
	for _, l := range it.queues {
		it.In.Records = append(it.In.Records, process.Record{Key: l.key, Value: l.value})
	}
	return it
}

// Done lets those go on that waited behind an input.
func (d *Cache) Done(it *Item) {
	for _, l := range it.queues {
		if l.items = l.items[1:]; len(l.items) == 0 {
			delete(d.queues, l.key)
			continue
		}
		d.advance(l)
	}
}

// Waiting returns how many records inputs wait for.
func (d *Cache) Waiting() int { return len(d.queues) }

// Write takes in a change of a record that the log has at lsn.
func (d *Cache) Write(r process.Record, lsn uint64) {
	if l := d.queues[r.Key]; l != nil {
		l.value = r.Value
	}
	d.cache.put(r.Key, r.Value, lsn)
}

// Erase takes in that all records of a range are removed.
func (d *Cache) Erase(r process.Range, lsn uint64) {
	d.erased = append(d.erased, erasedRange{r, lsn})
	for key, l := range d.queues {
		if r.Has(key) {
			l.value, l.erased = nil, true
		}
	}
	d.cache.erase(r)
}

// Applied says that the database has all changes up to lsn.
func (d *Cache) Applied(lsn uint64) {
	for len(d.erased) > 0 && d.erased[0].lsn <= lsn {
		d.erased = d.erased[1:]
	}
	d.cache.clean(lsn)
}

// Unapplied returns the bytes of records that the database does not have yet.
func (d *Cache) Unapplied() int64 { return d.cache.dirty }
