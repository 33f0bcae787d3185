package diskfault

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"althing/sim/rng"
)

const segment = "wal/0000000000000001.log"

// directory returns the files of a member whose WAL has one batch for each owner's marker.
func directory(owners int) fstest.MapFS {
	le, data := binary.LittleEndian, make([]byte, 256<<10)
	for i, at := 0, 0; i < owners; i++ {
		value := Marker("r", i, i)
		copy(data[at:], batchMagic)
		le.PutUint64(data[at+seqAt:], uint64(1+i))
		le.PutUint32(data[at+lengthAt:], uint32(recordHeader+len(value)))
		le.PutUint32(data[at+batchHeader:], uint32(len(value)))
		le.PutUint32(data[at+batchHeader+groupAt:], metaGroup)
		at += batchHeader + recordHeader
		at = (at + copy(data[at:], value) + sector - 1) / sector * sector
	}
	files := fstest.MapFS{segment: {Data: data}}
	for _, name := range []string{"kv/state-1/1.sst", "wal/identifiers", "member.json", "member.json.copy"} {
		files[name] = &fstest.MapFile{Data: bytes.Repeat([]byte{1}, 2*block)}
	}
	return files
}

// logAfter returns what faults leave of a segment.
func logAfter(files fstest.MapFS, faults []Fault) []byte {
	data := slices.Clone(files[segment].Data)
	for _, f := range faults {
		switch {
		case f.Path != segment || f.Offset >= int64(len(data)):
		case f.Kind == Delete:
			data = nil
		case f.Kind == Truncate:
			data = data[:f.Offset]
		default:
			f.Corrupt(data[f.Offset:])
		}
	}
	return data
}

// TestPlan: every plan leaves a store and a copy of each record, and some plans leave no more than that.
func TestPlan(t *testing.T) {
	const size = 3
	files := directory(size)
	m, err := Inspect(files, "r")
	members := slices.Repeat([]*Member{m}, size)
	if err != nil || len(m.batches) != size || !Replicated(members) {
		t.Fatalf("%+v: %v", m, err)
	}
	seen := make(map[string]bool)
	for seed := range uint64(500) {
		r, state := rng.New(seed, 0), State(seed%3)
		plan, stores, logs, cut := Plan(&r, members, state), 0, 0, 0
		for _, faults := range plan {
			for _, f := range faults {
				seen[f.Class()] = true
			}
			if !slices.ContainsFunc(faults, func(f Fault) bool { return strings.HasPrefix(f.Path, "kv") }) {
				stores++
			}
			if log := logAfter(files, faults); bytes.Equal(log, files[segment].Data) {
				logs++
			} else if len(log) < len(files[segment].Data) {
				cut++
			}
		}
		for _, b := range m.batches {
			if !slices.ContainsFunc(plan, func(faults []Fault) bool {
				log := logAfter(files, faults)
				return int64(len(log)) >= b.to && bytes.Equal(log[b.from:b.to], files[segment].Data[b.from:b.to])
			}) {
				t.Fatalf("%v destroys every copy of the batch at %d", plan, b.from)
			}
		}
		if stores == 0 || cut > 1 && state != Stopped {
			t.Fatalf("%v leaves %d stores, and cuts %d logs of members that are %v", plan, stores, cut, state)
		}
		if stores == 1 && logs == 0 {
			seen["one store, and no intact WAL"] = true
		}
	}
	// Four kinds in four parts, two in a record, and the hardest case.
	if len(seen) != 4*int(kinds)+2+1 {
		t.Errorf("the plans have only %q", slices.Sorted(maps.Keys(seen)))
	}
}
