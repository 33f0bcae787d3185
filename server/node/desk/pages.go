package desk

import (
	"encoding/binary"
	"hash/maphash"

	"althing/process"
)

// pages keep records without a pointer to each: the garbage collector would follow all of them in each cycle, and
// requests would wait for that. Records are appended to the newest page and never changed. The oldest page is dropped
// when there are too many; a record that is used in the older half is appended again.
type pages struct {
	list      [][]byte
	first     uint32              // number of list[0]; it may wrap around
	index     map[uint64]position // by the hash of the key: of two keys with one hash, one is forgotten
	seed      maphash.Seed
	sizeBytes int64 // of list
	mostBytes int64
}

type position struct{ page, offset uint32 }

const (
	// pageBytes is the size of a page, unless a record is larger or fewer than leastPages would have room.
	pageBytes, leastPages = 64 << 10, 8
	// headBytes precede a record: the lengths of its key and of its value.
	headBytes = 8
	// indexBytes is about what a record costs in the index.
	indexBytes = 32
)

func newPages(most int64) pages {
	return pages{index: make(map[uint64]position), seed: maphash.MakeSeed(), mostBytes: most}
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
	if i < len(p.list)/2 && p.used() > p.mostBytes/2 {
		p.put(key, value)
	}
	return value, true
}

func (p *pages) used() int64 { return p.sizeBytes + indexBytes*int64(len(p.index)) }

func (p *pages) put(key string, value []byte) {
	size, last := headBytes+len(key)+len(value), len(p.list)-1
	if last < 0 || cap(p.list[last])-len(p.list[last]) < size {
		room := max(int64(size), min(pageBytes, p.mostBytes/leastPages))
		p.list, p.sizeBytes, last = append(p.list, make([]byte, 0, room)), p.sizeBytes+room, last+1
	}
	b := p.list[last]
	p.index[maphash.String(p.seed, key)] = position{p.first + uint32(last), uint32(len(b))}
	b = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(b, uint32(len(key))), uint32(len(value)))
	p.list[last] = append(append(b, key...), value...)
	for p.used() > p.mostBytes && len(p.list) > 0 {
		p.forget(0, func([]byte) bool { return true })
		p.sizeBytes -= int64(cap(p.list[0]))
		p.list[0] = nil
		p.list, p.first = p.list[1:], p.first+1
	}
}

// erase forgets the records of a range.
func (p *pages) erase(r process.Range) {
	for i := range p.list {
		p.forget(i, func(key []byte) bool { return r.From <= string(key) && string(key) < r.To })
	}
}

// forget removes chosen records of the i-th page from the index.
func (p *pages) forget(i int, chosen func(key []byte) bool) {
	for b := p.list[i]; len(b) > 0; {
		key, value := cut(b)
		if b = b[headBytes+len(key)+len(value):]; !chosen(key) {
			continue
		}
		if hash := maphash.Bytes(p.seed, key); p.index[hash].page == p.first+uint32(i) {
			delete(p.index, hash)
		}
	}
}
