// Package recordcache has the records of a process.Keeper that were used lately, and keeps inputs that need a common
// record in order while records are read from disk.
//
// A node asks Enter about each input. If all records are here, the process steps immediately. Else the input waits,
// the node reads what Missing names, tells Loaded, and steps what Next returns. It reports each change of the
// process with Write and Erase, and with Applied how far the database has them: until then they stay here.
package recordcache

import "althing/process"

// An Item is an input that waits.
type Item struct {
	In    process.Input
	lines []*line
	left  int      // lines in which it is not first, or whose record is not here
	room  [1]*line // for lines: most inputs need one record
}

// A line is the inputs that need one record, in the order in which they came.
type line struct {
	key   string
	items []*Item
	value []byte
	here  bool     // the value is that of the record
	gone  bool     // the record was erased while it was read
	room  [1]*Item // for items
}

// A Cache belongs to one goroutine.
type Cache struct {
	cache  cache
	lines  map[string]*line
	wiped  []wiped
	ready  []*Item
	absent []string         // to be read
	lent   []process.Record // what Enter has returned last
}

// wiped is a range whose records the database may still have.
type wiped struct {
	process.Range
	lsn uint64
}

// New returns a desk that keeps about so many bytes of records, and in addition all that the database does not
// have yet.
func New(bytes int64) *Cache {
	return &Cache{cache: newCache(bytes), lines: make(map[string]*line)}
}

// Enter returns the records that an input needs, if it may step now. Otherwise it waits. The slice is valid until the
// next call.
func (d *Cache) Enter(in process.Input, keys []string) (records []process.Record, now bool) {
	clear(d.lent)
	d.lent = d.lent[:0]
	for _, key := range keys {
		value, here := d.find(key)
		if !here || d.lines[key] != nil {
			break
		}
		d.lent = append(d.lent, process.Record{Key: key, Value: value})
	}
	if len(d.lent) == len(keys) {
		return d.lent, true
	}
	it := &Item{In: in}
	it.lines, it.In.Records = it.room[:0], make([]process.Record, 0, len(keys))
	for _, key := range keys {
		l := d.lines[key]
		if l == nil {
			l = &line{key: key}
			l.items = l.room[:0]
			if l.value, l.here = d.find(key); !l.here {
				d.absent = append(d.absent, key)
			}
			d.lines[key] = l
		}
		if l.items = append(l.items, it); len(l.items) > 1 || !l.here {
			it.left++
		}
		it.lines = append(it.lines, l)
	}
	return nil, false
}

// find returns the value of a record, if it is here.
func (d *Cache) find(key string) (value []byte, here bool) {
	if value, here = d.cache.get(key); here {
		return value, true
	}
	for i := range d.wiped {
		if d.wiped[i].Has(key) {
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
	l := d.lines[key]
	if l == nil || l.here {
		return
	}
	if l.here = true; !l.gone {
		l.value = value
	}
	if keep {
		d.cache.put(key, l.value, 0)
	}
	d.advance(l)
}

// advance lets the first input of a line go on.
func (d *Cache) advance(l *line) {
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
	for _, l := range it.lines {
		it.In.Records = append(it.In.Records, process.Record{Key: l.key, Value: l.value})
	}
	return it
}

// Done lets those go on that waited behind an input.
func (d *Cache) Done(it *Item) {
	for _, l := range it.lines {
		if l.items = l.items[1:]; len(l.items) == 0 {
			delete(d.lines, l.key)
			continue
		}
		d.advance(l)
	}
}

// Waiting returns how many records inputs wait for.
func (d *Cache) Waiting() int { return len(d.lines) }

// Write takes in a change of a record that the log has at lsn.
func (d *Cache) Write(r process.Record, lsn uint64) {
	if l := d.lines[r.Key]; l != nil {
		l.value = r.Value
	}
	d.cache.put(r.Key, r.Value, lsn)
}

// Erase takes in that all records of a range are removed.
func (d *Cache) Erase(r process.Range, lsn uint64) {
	d.wiped = append(d.wiped, wiped{r, lsn})
	for key, l := range d.lines {
		if r.Has(key) {
			l.value, l.gone = nil, true
		}
	}
	d.cache.erase(r)
}

// Applied says that the database has all changes up to lsn.
func (d *Cache) Applied(lsn uint64) {
	for len(d.wiped) > 0 && d.wiped[0].lsn <= lsn {
		d.wiped = d.wiped[1:]
	}
	d.cache.clean(lsn)
}

// Unapplied returns the bytes of records that the database does not have yet.
func (d *Cache) Unapplied() int64 { return d.cache.dirty }
