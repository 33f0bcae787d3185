package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
)

// A batchReader reads the batches of one log.
type batchReader struct {
	nonce      uint64 // of the log; 0 as long as nothing has told it
	identified uint64 // the batches up to this one are known to have this version
	buf        []byte // one batch
}

// read reads batch seq at off of f. The body is nil if it is not there, and valid until the next call.
func (r *batchReader) read(f File, s *segment, off int64, seq uint64) (h header, body []byte, err error) {
	var head [batchHeader]byte
	if s.size-off < batchHeader {
		return header{}, nil, nil
	}
	if _, err := f.ReadAt(head[:], off); err != nil {
		return header{}, nil, fmt.Errorf("read at %d: %w", off, err)
	}
	h, what := parseHeader(head[:], r.nonce)
	switch {
	case what == newer && seq > r.identified:
		return h, nil, fmt.Errorf("offset %d: %w", off, ErrVersion)
	case what == foreign && off == 0:
		return h, nil, &CorruptError{s.name, off, seq, "the file belongs to another log"}
	case what != ours || h.seq != seq || frameSize(int64(h.length)) > s.size-off:
		return h, nil, nil
	}
	if uint32(cap(r.buf)) < h.length {
		r.buf = make([]byte, h.length) // at most the size of the file
	}
	body = r.buf[:h.length:h.length]
	if _, err := f.ReadAt(body, off+batchHeader); err != nil {
		return h, nil, fmt.Errorf("read at %d: %w", off, err)
	}
	if len(body) == 0 || crc32.Checksum(body, castagnoli) != h.sum {
		return h, nil, nil
	}
	return h, body, nil
}

// search returns the first header from off on whose sequence number is above seq, and its offset, or -1. One is enough
// to prove that seq was durable, whether or not the rest of its batch was torn.
func (r *batchReader) search(f File, s *segment, off int64, seq uint64) (header, int64, error) {
	var chunk [256 * sector]byte
	for off < s.size {
		n, err := f.ReadAt(chunk[:min(int64(len(chunk)), s.size-off)], off)
		if err != nil && !errors.Is(err, io.EOF) {
			return header{}, 0, fmt.Errorf("read at %d: %w", off, err)
		}
		if n == 0 {
			return header{}, 0, fmt.Errorf("read at %d: %w", off, io.ErrUnexpectedEOF)
		}
		for b := chunk[:n]; len(b) > 0; b = b[min(sector, len(b)):] {
			if h, what := parseHeader(b, r.nonce); what == ours && h.seq > seq {
				return h, off + int64(n-len(b)), nil
			}
		}
		off += int64(n)
	}
	return header{}, -1, nil
}

// A run is a sequence of readable batches in one segment.
type run struct {
	segment  *segment
	offset   int64
	from, to uint64 // sequence numbers; to is excluded
}

// A scanner finds out what a log holds, and what it lacks. It changes nothing on disk.
type scanner struct {
	batchReader
	fs   FS
	segs []segment
	ids  identifiers

	next     uint64 // sequence number of the batch that is looked for
	lsn      uint64 // of the last record before it; a lower bound unless lsnKnown
	lsnKnown bool
	floor    uint64 // the highest that was found

	pins     retention
	dropped  map[uint32]uint64 // the batch of each group's last drop record
	runs     []run
	holes    []hole        // ascending
	restored []*identifier // the slots that stand in for unreadable batches
	lastSeq  uint64        // of the last readable batch
	lastAt   int64         // its offset
	remains  bool          // the last segment ends with what may be a part of batch next
}

// scan reads all segments.
func (r *scanner) scan() error {
	if id := r.ids.newest(0); id != nil {
		r.identified = id.seq
	}
	r.next, r.lsnKnown = 1, true
	if len(r.segs) > 0 && r.segs[0].first > 1 {
		r.next, r.lsnKnown = r.segs[0].first, false
	}
	for i := range r.segs {
		s, limit := &r.segs[i], uint64(math.MaxUint64)
		if i+1 < len(r.segs) {
			limit = r.segs[i+1].first
		}
		if r.next < s.first {
			r.skip(s.first, r.segs[i-1].name, r.segs[i-1].end, fmt.Sprintf(
				"the batch is damaged or its file is missing, for the next file begins with %d", s.first))
		}
		if err := withFile(r.fs, s.name, func(f File) error { return r.scanSegment(f, s, limit) }); err != nil {
			return err
		}
	}
	return nil
}

// skip notes that the batches from r.next up to seq are unreadable.
func (r *scanner) skip(seq uint64, file string, offset int64, reason string) {
	r.holes = append(r.holes, hole{CorruptError{file, offset, r.next, reason}, seq})
	r.next, r.lsnKnown = seq, false
}

// scanSegment reads the batches of s, whose sequence numbers are below limit.
func (r *scanner) scanSegment(f File, s *segment, limit uint64) error {
	for r.next < limit {
		h, body, err := r.read(f, s, s.end, r.next)
		if err != nil {
			return err
		}
		if id := r.ids.mirror(s, r.next); body == nil && id != nil && id.seq == r.next && id.offset == s.end {
			h, _ = parseHeader(id.frame, r.nonce)
			body = id.frame[min(batchHeader, len(id.frame)):]
			r.restored = append(r.restored, id)
		}
		if body != nil {
			if err := r.note(s, &h, body); err != nil {
				return err
			}
		} else if found, err := r.resynchronize(f, s, limit); err != nil || !found {
			return err
		}
	}
	return nil
}

// note takes in the batch at the end of what has been read of s.
func (r *scanner) note(s *segment, h *header, body []byte) error {
	if r.lsnKnown && h.lsn != r.lsn+1 {
		return &CorruptError{s.name, s.end, h.seq, fmt.Sprintf(
			"its first record is %d, and the one before is %d", h.lsn, r.lsn)}
	}
	_, err := r.pins.note(h, body)
	if err == nil {
		err = eachRecord(h, body, func(_ uint64, rec record) error {
			if rec.kind == drop {
				r.dropped[rec.group] = h.seq
			}
			return nil
		})
	}
	if err != nil {
		return &CorruptError{s.name, s.end, h.seq, err.Error()}
	}
	if n := len(r.runs); n == 0 || r.runs[n-1].segment != s || r.runs[n-1].to != h.seq {
		r.runs = append(r.runs, run{segment: s, offset: s.end, from: h.seq})
	}
	r.next++
	r.runs[len(r.runs)-1].to = r.next
	r.nonce, r.floor = h.nonce, max(r.floor, h.floor)
	r.lsn, r.lsnKnown = h.lsn+uint64(h.count)-1, true
	r.lastSeq, r.lastAt = h.seq, s.end
	s.end += frameSize(int64(h.length))
	return nil
}

// resynchronize moves on to the next batch of s that has a valid header or a copy in a slot, if there is one.
func (r *scanner) resynchronize(f File, s *segment, limit uint64) (found bool, err error) {
	h, at, err := r.search(f, s, s.end, r.next)
	if err != nil {
		return false, err
	}
	if id := r.ids.mirror(s, r.next+1); id != nil && (at < 0 || id.seq < h.seq) {
		h, _ = parseHeader(id.frame, r.nonce)
		at = id.offset
	}
	if at < 0 || h.seq <= r.next || h.seq >= limit {
		r.remains, err = r.hasRemains(f, s)
		return false, err
	}
	r.skip(h.seq, s.name, s.end, fmt.Sprintf("the batch is damaged, for a later one, %d, is at offset %d", h.seq, at))
	s.end, r.lsn, r.lsnKnown = at, h.lsn-1, true
	return true, nil
}

// hasRemains reports whether the bytes after the last batch of s resemble the header of the next one, in spite of
// damage to one field.
func (r *scanner) hasRemains(f File, s *segment) (bool, error) {
	var b [batchHeader]byte
	if s.size-s.end < batchHeader {
		return false, nil
	}
	if _, err := f.ReadAt(b[:], s.end); err != nil {
		return false, fmt.Errorf("read at %d: %w", s.end, err)
	}
	le := binary.LittleEndian
	return (le.Uint32(b[:]) == magic || le.Uint64(b[8:]) == r.nonce) &&
		(le.Uint64(b[16:]) == r.next || le.Uint64(b[24:]) == r.lsn+1), nil
}
