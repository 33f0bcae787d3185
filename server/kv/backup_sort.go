package kv

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

const (
	// sortBytes is how much a sorter keeps in memory before it writes a sorted run.
	sortBytes = 16 << 20
	// sizeHead is what a record of a sorter begins with: revision, and the sizes of key
	// and value.
	sizeHead = 16
)

// A sorter orders records of table d by revision, and by key within one. What is more
// than sortBytes goes to a temporary file, as sorted runs that are merged in the end.
type sorter struct {
	dir      string
	maxBytes int // sortBytes if 0

	block []byte // records, one after another
	at    []int  // where each begins in block

	file *os.File // nil: everything fits in memory
	size int64    // of file
	runs []*run
}

// A run is records in order.
type run struct {
	from *bufio.Reader
	size int64
	at   int64 // where it begins in the file

	rev  int64
	k, v []byte
}

func (s *sorter) add(rev int64, k, v []byte) error {
	if len(s.block) > 0 && len(s.block)+len(k)+len(v) > cmp.Or(s.maxBytes, sortBytes) {
		if err := s.spill(); err != nil {
			return err
		}
	}
	s.at = append(s.at, len(s.block))
	s.block = binary.BigEndian.AppendUint64(s.block, uint64(rev))
	s.block = binary.BigEndian.AppendUint32(s.block, uint32(len(k)))
	s.block = binary.BigEndian.AppendUint32(s.block, uint32(len(v)))
	s.block = append(append(s.block, k...), v...)
	return nil
}

// sort orders the records in memory.
func (s *sorter) sort() {
	key := func(at int) []byte {
		n := int(binary.BigEndian.Uint32(s.block[at+8:]))
		return s.block[at+sizeHead : at+sizeHead+n]
	}
	slices.SortFunc(s.at, func(a, b int) int {
		return cmp.Or(bytes.Compare(s.block[a:a+8], s.block[b:b+8]), bytes.Compare(key(a), key(b)))
	})
}

// record returns the bytes of the record that begins at a place in memory.
func (s *sorter) record(at int) []byte {
	k, v := binary.BigEndian.Uint32(s.block[at+8:]), binary.BigEndian.Uint32(s.block[at+12:])
	return s.block[at : at+sizeHead+int(k)+int(v)]
}

// spill writes the records in memory to the file, as a run.
func (s *sorter) spill() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, "sort-*"); err != nil {
			return fmt.Errorf("sort by revision: %w", err)
		}
	}
	s.sort()
	w := bufio.NewWriterSize(s.file, 1<<20)
	for _, at := range s.at {
		if _, err := w.Write(s.record(at)); err != nil {
			return fmt.Errorf("sort by revision: %w", err)
		}
	}
	// Nobody needs the run after a crash; but what waits to be written holds up a member's log
	// on the same disk, once it is much.
	if err := errors.Join(w.Flush(), s.file.Sync()); err != nil {
		return fmt.Errorf("sort by revision: %w", err)
	}
	s.runs = append(s.runs, &run{at: s.size, size: int64(len(s.block))})
	s.size += int64(len(s.block))
	s.block, s.at = s.block[:0], s.at[:0]
	return nil
}

// each calls f with all records in order. They are valid only during the call.
func (s *sorter) each(f func(rev int64, k, v []byte) error) error {
	if s.file == nil {
		s.sort()
		for _, at := range s.at {
			r := s.record(at)
			n := sizeHead + int(binary.BigEndian.Uint32(r[8:]))
			if err := f(int64(binary.BigEndian.Uint64(r)), r[sizeHead:n], r[n:]); err != nil {
				return err
			}
		}
		return nil
	}
	if err := s.spill(); err != nil {
		return err
	}
	s.block = nil
	var m merge
	for _, r := range s.runs {
		r.from = bufio.NewReaderSize(io.NewSectionReader(s.file, r.at, r.size), 64<<10)
		if more, err := r.next(); err != nil {
			return err
		} else if more {
			m = append(m, r)
		}
	}
	heap.Init(&m)
	for len(m) > 0 {
		if err := f(m[0].rev, m[0].k, m[0].v); err != nil {
			return err
		}
		more, err := m[0].next()
		if err != nil {
			return err
		}
		if more {
			heap.Fix(&m, 0)
		} else {
			heap.Pop(&m)
		}
	}
	return nil
}

// next reads the next record of a run; more is false at its end.
func (r *run) next() (more bool, err error) {
	var head [sizeHead]byte
	if _, err := io.ReadFull(r.from, head[:]); errors.Is(err, io.EOF) {
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("read a sorted run: %w", err)
	}
	r.rev = int64(binary.BigEndian.Uint64(head[:]))
	r.k = slices.Grow(r.k[:0], int(binary.BigEndian.Uint32(head[8:])))[:binary.BigEndian.Uint32(head[8:])]
	r.v = slices.Grow(r.v[:0], int(binary.BigEndian.Uint32(head[12:])))[:binary.BigEndian.Uint32(head[12:])]
	_, err = io.ReadFull(r.from, r.k)
	if err == nil {
		_, err = io.ReadFull(r.from, r.v)
	}
	if err != nil {
		return false, fmt.Errorf("read a sorted run: %w", err)
	}
	return true, nil
}

// close removes the file.
func (s *sorter) close() error {
	if s.file == nil {
		return nil
	}
	return errors.Join(s.file.Close(), os.Remove(s.file.Name()))
}

// A merge is a heap of runs, by their next records.
type merge []*run

func (m merge) Len() int { return len(m) }

func (m merge) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(m[i].rev, m[j].rev), bytes.Compare(m[i].k, m[j].k)) < 0
}

func (m merge) Swap(i, j int) { m[i], m[j] = m[j], m[i] }

func (m *merge) Push(r any) { *m = append(*m, r.(*run)) }

func (m *merge) Pop() any {
	last := (*m)[len(*m)-1]
	*m = (*m)[:len(*m)-1]
	return last
}
