package backup

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// Record types and field numbers of etcd's WAL: walpb in its server/storage/wal, and raftpb.
const (
	recordMetadata = 1
	recordEntry    = 2
	recordState    = 3
	recordCRC      = 4
	recordSnapshot = 5

	fieldRecordType, fieldRecordCRC, fieldRecordData = 1, 2, 3
	fieldEntryType, fieldEntryIndex, fieldEntryData  = 1, 3, 4
	fieldSnapshotIndex, fieldSnapshotConf            = 1, 3
	fieldNodeID                                      = 1

	entryNormal     = 0
	entryConfChange = 1

	// maxTailBytes bounds the entries that are held in memory. etcd updates its database every 100 ms.
	maxTailBytes = 1 << 30
)

var (
	errNoWAL   = errors.New("etcd's write-ahead log is missing")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// A wal is what etcd's write-ahead log has beyond its database.
type wal struct {
	applied uint64 // the database's consistent index
	self    uint64
	// entries are those after applied, and all changes of the membership, in order.
	entries []entry
	last    uint64 // index of the last entry or snapshot
	whole   bool   // it has the log from its first entry on

	snapshot uint64 // index of the last snapshot
	conf     []byte // its raftpb.ConfState, which etcd 3.4 does not record here

	crc   uint32
	bytes int
}

// An entry is one of the Raft log.
type entry struct {
	index, kind uint64
	data        []byte
}

// readWAL reads all segments in a directory, and verifies their checksums.
func readWAL(dir string, applied uint64) (*wal, error) {
	names, err := filesOf(dir, ".wal")
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, errNoWAL
	}
	w := &wal{applied: applied}
	for i, name := range names {
		if err := w.read(name, i == len(names)-1); err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
	}
	if w.self == 0 {
		return nil, fmt.Errorf("the files in %s name no member", dir)
	}
	return w, nil
}

// filesOf returns the files of a directory that have an extension, sorted by name, which in etcd is by age.
func filesOf(dir, extension string) (names []string, err error) {
	all, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range all {
		if filepath.Ext(e.Name()) == extension {
			names = append(names, filepath.Join(dir, e.Name()))
		}
	}
	return names, err
}

// read reads one segment. The last one may end in a torn record, which was never synced and so never acknowledged.
func (w *wal) read(name string, last bool) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	in := bufio.NewReaderSize(f, 1<<16)
	var head [8]byte
	for at := int64(len(head)); at <= info.Size(); at += int64(len(head)) {
		if _, err := io.ReadFull(in, head[:]); err != nil {
			return err
		}
		// The low seven bytes are the length. With its high bit set, the eighth is the padding to a multiple of 8.
		size, padding := int64(binary.LittleEndian.Uint64(head[:])&(1<<56-1)), int64(head[7]>>7*(head[7]&7))
		if size == 0 {
			return nil // The rest of the file is preallocated.
		}
		if size+padding > min(info.Size()-at, maxTailBytes) {
			return fmt.Errorf("the record at byte %d is truncated", at)
		}
		b := make([]byte, size+padding)
		if _, err := io.ReadFull(in, b); err != nil {
			return err
		}
		record, err := w.verify(b[:size])
		if err != nil && last && torn(b, at) {
			return nil
		}
		if err == nil {
			err = w.take(record.number(fieldRecordType), record.bytes(fieldRecordData))
		}
		if err != nil {
			return fmt.Errorf("the record at byte %d: %w", at, err)
		}
		at += int64(len(b))
	}
	return nil
}

// torn reports whether a record at an offset has a disk sector that was never written.
func torn(b []byte, at int64) bool {
	for len(b) > 0 {
		n := min(int64(len(b)), sector-at%sector)
		if len(bytes.TrimLeft(b[:n], "\x00")) == 0 {
			return true
		}
		b, at = b[n:], at+n
	}
	return false
}

// verify parses a record and checks its CRC, which runs over the data of all records of all segments.
func (w *wal) verify(b []byte) (message, error) {
	record, err := parse(b)
	if err != nil {
		return nil, err
	}
	stated := uint32(record.number(fieldRecordCRC))
	if record.number(fieldRecordType) == recordCRC && w.crc == 0 {
		w.crc = stated // Earlier segments were purged.
	}
	if w.crc = crc32.Update(w.crc, castagnoli, record.bytes(fieldRecordData)); w.crc != stated {
		return nil, errors.New("its checksum is wrong")
	}
	return record, nil
}

func (w *wal) take(kind uint64, data []byte) error {
	m, err := parse(data)
	if err != nil {
		return err
	}
	switch kind {
	case recordMetadata:
		w.self = m.number(fieldNodeID)
	case recordEntry:
		return w.append(entry{m.number(fieldEntryIndex), m.number(fieldEntryType), m.bytes(fieldEntryData)})
	case recordSnapshot:
		if index := m.number(fieldSnapshotIndex); index > w.snapshot {
			w.snapshot, w.conf, w.last = index, m.bytes(fieldSnapshotConf), max(w.last, index)
		}
	case recordState, recordCRC:
	default:
		return fmt.Errorf("its type %d is unknown", kind)
	}
	return nil
}

// append adds an entry. As in Raft, it replaces the one with its index and all later ones.
func (w *wal) append(e entry) error {
	if end := max(w.last, w.applied); e.index > end+1 {
		return fmt.Errorf("entries %d to %d are neither in the WAL nor in the database", end+1, e.index-1)
	}
	for n := len(w.entries); n > 0 && w.entries[n-1].index >= e.index; n-- {
		w.bytes, w.entries = w.bytes-len(w.entries[n-1].data), w.entries[:n-1]
	}
	w.last, w.whole = e.index, w.whole || e.index == 1
	if e.index <= w.applied && e.kind == entryNormal {
		return nil
	}
	if w.bytes += len(e.data); w.bytes > maxTailBytes {
		return fmt.Errorf("more than %d MiB of entries are not in the database", maxTailBytes>>20)
	}
	w.entries = append(w.entries, e)
	return nil
}

// A message is a protocol buffer whose type only etcd's server module defines.
type message []field

// A field is one occurrence of a field in a message.
type field struct {
	id     protowire.Number
	number uint64
	bytes  []byte
}

func parse(b []byte) (m message, err error) {
	for len(b) > 0 {
		id, kind, size := protowire.ConsumeTag(b)
		if size < 0 {
			return nil, errRecord
		}
		b = b[size:]
		f := field{id: id}
		switch kind {
		case protowire.VarintType:
			f.number, size = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			f.bytes, size = protowire.ConsumeBytes(b)
		default:
			size = protowire.ConsumeFieldValue(id, kind, b)
		}
		if size < 0 {
			return nil, errRecord
		}
		b, m = b[size:], append(m, f)
	}
	return m, nil
}

func (m message) find(id protowire.Number) field {
	if i := slices.IndexFunc(m, func(f field) bool { return f.id == id }); i >= 0 {
		return m[i]
	}
	return field{}
}

func (m message) number(id protowire.Number) uint64 { return m.find(id).number }
func (m message) bytes(id protowire.Number) []byte  { return m.find(id).bytes }
