package wal

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
	"slices"
)

// The files that hold an identifier apart from the segments.
const (
	syncedFile = "identifiers"
	liveFile   = "identifiers.live"
)

const (
	identifierMagic   = 0x4449574c // bytes "LWID"
	identifierVersion = 1
	// identifierHeader is not a multiple of a sector, so the copy of a batch that follows it is never found by a search
	// for batches.
	identifierHeader = 96

	// maxSlotBytes is about where writing a batch twice costs as much as a second sync.
	maxSlotBytes = 64 << 10
	minSlotBytes = 1 << 10
	// slotShare keeps the slots of a small segment small.
	slotShare = 32
)

// slotBytes returns the size of each of the two slots at the end of a segment.
func slotBytes(segmentBytes int64) int64 {
	return min(max(segmentBytes/slotShare/sector*sector, minSlotBytes), maxSlotBytes)
}

// slotOffset returns where slot 0 or 1 of a segment starts. It is negative if the file is too small for slots.
func slotOffset(segmentBytes int64, slot int) int64 {
	return segmentBytes/sector*sector - int64(2-slot)*slotBytes(segmentBytes)
}

// capacity returns how many bytes of a segment are for batches.
func capacity(segmentBytes int64) int64 { return slotOffset(segmentBytes, 0) }

// The flags of an identifier. The values are on disk.
const (
	flagSynced   uint32 = 1 << iota // It was written after the sync of its batch.
	flagClosed                      // The log was closed, so no batch follows.
	flagCopying                     // syncedFile is written next, so a crash may tear that file.
	flagAbridged                    // The summaries did not fit into the slot.
)

// An identifier states how far the log reaches, and what its groups had saved by then.
type identifier struct {
	flags     uint32
	nonce     uint64 // of the log
	serial    uint64 // orders the identifiers of one batch
	seq       uint64 // of the last batch; 0 if there is none
	lsn       uint64 // of its last record
	floor     uint64 // as in a batch header
	boot      uint64 // hash of Options.Boot; 0 if unknown
	segment   uint64 // the number in the name of the active segment
	size      int64  // of that segment
	offset    int64  // of frame in that segment
	frame     []byte // a copy of the batch without padding, or nothing
	summaries []byte // see summaryTable.append
}

func (id *identifier) has(flag uint32) bool { return id.flags&flag != 0 }

func (id *identifier) compare(other *identifier) int {
	return cmp.Or(cmp.Compare(id.seq, other.seq), cmp.Compare(id.serial, other.serial))
}

// encode returns the identifier's bytes in the memory of b.
func (id *identifier) encode(b []byte) []byte {
	le := binary.LittleEndian
	b = b[:0]
	for _, v := range [...]uint32{identifierMagic, 0, identifierVersion, id.flags} {
		b = le.AppendUint32(b, v)
	}
	for _, v := range [...]uint64{id.nonce, id.serial, id.seq, id.lsn, id.floor, id.boot, id.segment,
		uint64(id.size), uint64(id.offset)} {
		b = le.AppendUint64(b, v)
	}
	b = le.AppendUint32(le.AppendUint32(b, uint32(len(id.frame))), uint32(len(id.summaries)))
	b = append(append(b, id.frame...), id.summaries...)
	le.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
	return b
}

// parseIdentifier returns the identifier at the start of b, whose memory it shares, or nil if there is no valid one.
func parseIdentifier(b []byte) *identifier {
	le := binary.LittleEndian
	if len(b) < identifierHeader || le.Uint32(b) != identifierMagic || le.Uint32(b[8:]) != identifierVersion {
		return nil
	}
	frameEnd := identifierHeader + int64(le.Uint32(b[88:]))
	end := frameEnd + int64(le.Uint32(b[92:]))
	if end > int64(len(b)) || le.Uint32(b[4:]) != crc32.Checksum(b[8:end], castagnoli) {
		return nil
	}
	field := func(i int) uint64 { return le.Uint64(b[16+8*i:]) }
	return &identifier{
		flags: le.Uint32(b[12:]), nonce: field(0), serial: field(1), seq: field(2), lsn: field(3), floor: field(4),
		boot: field(5), segment: field(6), size: int64(field(7)), offset: int64(field(8)),
		frame: b[identifierHeader:frameEnd], summaries: b[frameEnd:end],
	}
}

func hashBoot(boot string) uint64 {
	if boot == "" {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(boot))
	return h.Sum64() | 1
}

// A Summary identifies all that a group has saved. The log stores it apart from the records; see Loss.
type Summary struct {
	Body encoding.BinaryAppender
	// Promise changes when the Summary must survive the loss of all segments. That costs a second sync.
	Promise [2]uint64
}

type groupSummary struct {
	group     uint32
	promise   [2]uint64
	unbounded bool // the group has had an unbounded Loss, and no checkpoint since
	body      []byte
}

// A summaryTable holds the latest Summary of each group that has one.
type summaryTable struct {
	groups   []groupSummary // ascending
	promised bool           // a promise has changed since the writer last took a batch
}

func (t *summaryTable) find(group uint32) (int, bool) {
	return slices.BinarySearchFunc(t.groups, group, func(s groupSummary, g uint32) int {
		return cmp.Compare(s.group, g)
	})
}

// set replaces the summary of a group. The result is valid until the table changes again.
func (t *summaryTable) set(group uint32, s Summary) (at *groupSummary, err error) {
	i, known := t.find(group)
	if !known {
		t.groups = slices.Insert(t.groups, i, groupSummary{group: group})
	}
	at = &t.groups[i]
	t.promised = t.promised || !known || at.promise != s.Promise
	at.promise = s.Promise
	at.body, err = s.Body.AppendBinary(at.body[:0])
	return at, err
}

func (t *summaryTable) drop(group uint32) {
	if i, known := t.find(group); known {
		t.groups = slices.Delete(t.groups, i, i+1)
	}
}

// append appends two varints for each group, its number and twice the length of its summary plus 1 if it is unbounded,
// and then the summary.
func (t *summaryTable) append(b []byte) []byte {
	for i := range t.groups {
		s := &t.groups[i]
		n := uint64(len(s.body)) << 1
		if s.unbounded {
			n |= 1
		}
		b = append(binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.group)), n), s.body...)
	}
	return b
}

// parseSummaries reads what summaryTable.append wrote. It returns nil if b is malformed.
func parseSummaries(b []byte) map[uint32]groupSummary {
	all := make(map[uint32]groupSummary)
	for r := bytes.NewBuffer(b); r.Len() > 0; {
		group, _ := binary.ReadUvarint(r)
		n, err := binary.ReadUvarint(r)
		if err != nil || n>>1 > uint64(r.Len()) {
			return nil
		}
		all[uint32(group)] = groupSummary{group: uint32(group), unbounded: n&1 != 0, body: r.Next(int(n >> 1))}
	}
	return all
}
