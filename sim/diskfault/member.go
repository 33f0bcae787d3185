package diskfault

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The layout of a WAL segment. It is repeated here, so that a bug in the WAL's own reader does not hide a fault.
const (
	sector       = 512
	batchMagic   = "LWAL"
	seqAt        = 16
	lengthAt     = 40
	batchHeader  = 56
	groupAt      = 4
	kindAt       = 8
	recordHeader = 9
	checkpoint   = 1 // the kind of a record
	slotShare    = 32
	maxSlotBytes = 64 << 10
)

// metaGroup is the group whose store is kv/.
const metaGroup = 1

var (
	segmentPath = regexp.MustCompile(`^wal/([0-9a-f]{16})\.log$`)
	rangePath   = regexp.MustCompile(`^(ranges/(\d+)-\d+)/`)
)

// A Member is what Inspect has found in a data directory.
type Member struct {
	files   map[string]int64  // sizes, by path
	stores  map[uint32]string // directories, by group
	batches []batch           // in order
}

type batch struct {
	path       string
	from, to   int64 // without the padding
	markers    []marker
	checkpoint bool
}

// A marker identifies a write in the WALs of all members.
type marker struct {
	owner, number int
	group         uint32
}

// Marker returns a value whose WAL batch Plan may damage at one member, its owner. A cluster must write its markers one
// at a time, and never use the name of a round twice. The value is larger than a block.
func Marker(round string, owner, number int) string {
	return fmt.Sprintf("%s%d %d>%s", markerPrefix(round), owner, number, strings.Repeat("m", 2*block))
}

func markerPrefix(round string) string { return "<marker " + round + " " }

// Inspect reads a data directory, and finds the markers of a round. The member may be running.
func Inspect(dir fs.FS, round string) (*Member, error) {
	m := &Member{files: make(map[string]int64), stores: make(map[uint32]string)}
	err := fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			err = m.add(dir, path, round)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	return m, err
}

func (m *Member) add(dir fs.FS, path, round string) error {
	info, err := fs.Stat(dir, path)
	if err != nil {
		return err
	}
	m.files[path] = info.Size()
	if strings.HasPrefix(path, "kv/") {
		m.stores[metaGroup] = "kv"
	} else if found := rangePath.FindStringSubmatch(path); found != nil {
		group, _ := strconv.ParseUint(found[2], 10, 32) // The pattern has only digits.
		m.stores[uint32(group)] = found[1]
	} else if found := segmentPath.FindStringSubmatch(path); found != nil {
		first, _ := strconv.ParseUint(found[1], 16, 64)
		data, err := fs.ReadFile(dir, path)
		m.batches = append(m.batches, readBatches(path, data, first, round)...)
		return err
	}
	return nil
}

// readBatches skips earlier damage, and the stale batches of a recycled segment, which have lower sequence numbers.
func readBatches(path string, data []byte, next uint64, round string) (batches []batch) {
	le := binary.LittleEndian
	for at := 0; at+batchHeader <= len(data); at += sector {
		h := data[at:]
		seq, end := le.Uint64(h[seqAt:]), at+batchHeader+int(le.Uint32(h[lengthAt:]))
		if string(h[:len(batchMagic)]) != batchMagic || seq < next || seq-next > uint64(at/sector) || end > len(data) {
			continue
		}
		b := batch{path: path, from: int64(at), to: int64(end)}
		b.readRecords(data[at+batchHeader:end], []byte(markerPrefix(round)))
		batches, next, at = append(batches, b), seq+1, (end-1)/sector*sector
	}
	return batches
}

func (b *batch) readRecords(records, prefix []byte) {
	for le := binary.LittleEndian; len(records) >= recordHeader; {
		end := min(len(records), recordHeader+int(le.Uint32(records)))
		b.checkpoint = b.checkpoint || records[kindAt] == checkpoint
		for _, after := range bytes.Split(records[recordHeader:end], prefix)[1:] {
			found := marker{group: le.Uint32(records[groupAt:])}
			if _, err := fmt.Fscanf(bytes.NewReader(after), "%d %d>", &found.owner, &found.number); err == nil {
				b.markers = append(b.markers, found)
			}
		}
		records = records[end:]
	}
}

// SameStores reports whether two inspections have found the same replicas.
func (m *Member) SameStores(other *Member) bool { return maps.Equal(m.stores, other.stores) }

func (m *Member) has(wanted marker) bool {
	return slices.ContainsFunc(m.batches, func(b batch) bool { return slices.Contains(b.markers, wanted) })
}

// keepsMarkers reports whether the WAL has every entry from the first marker on, because no checkpoint follows that.
func (m *Member) keepsMarkers() bool {
	first := slices.IndexFunc(m.batches, func(b batch) bool { return len(b.markers) > 0 })
	return first >= 0 && !slices.ContainsFunc(m.batches[first:], func(b batch) bool { return b.checkpoint })
}

// Replicated reports whether there are markers, and each is in the WAL of every replica of its group.
func Replicated(members []*Member) (found bool) {
	for _, m := range members {
		for _, b := range m.batches {
			if !replicated(members, b) {
				return false
			}
			found = found || len(b.markers) > 0
		}
	}
	return found
}

func replicated(members []*Member, b batch) bool {
	for _, found := range b.markers {
		if slices.ContainsFunc(members, func(m *Member) bool { return m.stores[found.group] != "" && !m.has(found) }) {
			return false
		}
	}
	return true
}
