package recordcache

import (
	"encoding/binary"
	"hash/maphash"

	"althing/process"
)

// pages keep records without a pointer to each: the garbage collector would follow all of them in each cycle, and
// requests would wait for that. Records are appended to the newest page and never changed. The oldest page is dropped
// when there are too many; a record that is used in the older half is appended again. If most bytes belong to
// records that were replaced, the rest of the oldest page moves to the newest.
type pages struct {
	list      [][]byte
	first     uint32              // number of list[0]; it may wrap around
	index     map[uint64]position // by the hash of the key: of two keys with one hash, one is forgotten
	seed      maphash.Seed
	sizeBytes int64 // of list
	liveBytes int64 // of the records in index
	maxBytes  int64
}

type position struct{ page, offset, size uint32 }

const (
	// pageBytes is the size of a page, unless it is for one large record or fewer than leastPages would have room.
	pageBytes, minPages = 64 << 10, 8
	// headBytes precede a record: the lengths of its key and of its value.
	headBytes = 8
	// indexBytes is about what a record costs in the index.
	indexBytes = 40
)

func newPages(maxBytes int64) pages {
	return pages{index: make(map[uint64]position), seed: maphash.MakeSeed(), maxBytes: maxBytes}
}

// cut returns the record at the beginning of b.
func cut(b []byte) (key, value []byte) {
	k := headBytes + binary.LittleEndian.Uint32(b)
	end := k + binary.LittleEndian.Uint32(b[4:])
	if end == k {
		return b[headBytes:k], nil
	}
	return b[headBytes:k], b[k:end:end]
}

func (p *pages) get(key string) (value []byte, ok bool) {
	at, ok := p.index[maphash.String(p.seed, key)]
	if !ok {
		return nil, false
	}
	i := int(at.page - p.first)
	found, value := cut(p.list[i][at.offset:])
	if string(found) != key {
		return nil, false
	}
	if i < len(p.list)/2 && p.used() > p.maxBytes/2 && !p.sparse() {
		p.put(key, value)
	}
	return value, true
}

func (p *pages) used() int64 { return p.sizeBytes + indexBytes*int64(len(p.index)) }

// sparse reports whether so few bytes are in use that it pays to move them.
func (p *pages) sparse() bool { return p.liveBytes < p.sizeBytes*2/3 }

func (p *pages) put(key string, value []byte) {
	add(p, maphash.String(p.seed, key), key, value)
	if p.used() > p.maxBytes && p.sparse() || p.liveBytes < p.sizeBytes/2 && len(p.list) > minPages {
		p.dropOldest(true)
	}
	for p.used() > p.maxBytes+p.maxBytes/32 && len(p.list) > 0 { // the margin gives the moves time to make room
		p.dropOldest(false)
	}
}

// add appends a record.
func add[Key string | []byte](p *pages, hash uint64, key Key, value []byte) {
	size, last := headBytes+len(key)+len(value), len(p.list)-1
	if last < 0 || cap(p.list[last])-len(p.list[last]) < size {
		room := min(pageBytes, p.maxBytes/minPages)
		if int64(size) > room/4 {
			room = int64(size)
		}
		p.list, p.sizeBytes, last = append(p.list, make([]byte, 0, room)), p.sizeBytes+room, last+1
	}
	b := p.list[last]
	p.liveBytes += int64(size) - int64(p.index[hash].size)
	p.index[hash] = position{p.first + uint32(last), uint32(len(b)), uint32(size)}
	b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, uint32(len(key))), uint32(len(value)))
	p.list[last] = append(append(b, key...), value...)
}

// dropOldest drops a page, and moves its records to the newest or forgets them.
func (p *pages) dropOldest(move bool) {
	page, number := p.list[0], p.first
	p.list[0] = nil
	p.list, p.first, p.sizeBytes = p.list[1:], p.first+1, p.sizeBytes-int64(cap(page))
	for offset := 0; offset < len(page); {
		key, value := cut(page[offset:])
		hash, size := maphash.Bytes(p.seed, key), headBytes+len(key)+len(value)
		switch {
		case p.index[hash] != position{number, uint32(offset), uint32(size)}: // it was replaced
		case move:
			add(p, hash, key, value)
		default:
			p.forget(hash)
		}
		offset += size
	}
}

// erase forgets the records of a range.
func (p *pages) erase(r process.Range) {
	for _, b := range p.list {
		for len(b) > 0 {
			key, value := cut(b)
			if b = b[headBytes+len(key)+len(value):]; r.From <= string(key) && string(key) < r.To {
				p.forget(maphash.Bytes(p.seed, key))
			}
		}
	}
}

func (p *pages) forget(hash uint64) {
	p.liveBytes -= int64(p.index[hash].size)
	delete(p.index, hash)
}
