package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

var faultSeeds = flag.Uint64("fault-seeds", 300, "seeds of TestStorageFaults")

// TestStorageFaults ends a log by a power cut, a kill or Close, damages its files, and opens it again, many times on
// the same disk. A group gets back all that was durable, or a Loss that admits what is missing.
func TestStorageFaults(t *testing.T) {
	seeds := *faultSeeds
	if testing.Short() {
		seeds /= 3
	}
	seen := make(map[string]int)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &faultModel{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), disk: newRAM(), seen: seen}
			for i := 0; i < 15 && m.live(); i++ {
			}
		})
	}
	for _, outcome := range []string{"bounded", "unbounded", "repaired", "noted", "reported again"} {
		if seen[outcome] == 0 && seeds >= 100 {
			t.Errorf("never %s: %v", outcome, seen)
		}
	}
}

// A faultModel knows what three groups with summaries have saved.
type faultModel struct {
	t       *testing.T
	rnd     *rand.Rand
	seen    map[string]int
	disk    *ram
	boot    int
	durable atomic.Uint64
	groups  [3]modelGroup

	damaged bool // since the last Open that succeeded
	exact   bool // what is left tells where the log ended
}

type modelGroup struct {
	saved     []modelRecord
	lossAt    int // the group needs a checkpoint from this position on; 0 if it has had no loss
	unbounded bool
}

type modelRecord struct {
	body         []byte // starts with its position in saved
	isCheckpoint bool
	promise      uint64
	lsn          uint64
}

func position(body []byte) int { return int(binary.LittleEndian.Uint64(body)) }

func (g *modelGroup) promise(records int) uint64 {
	if records == 0 {
		return 0
	}
	return g.saved[records-1].promise
}

func (g *modelGroup) summary() Summary {
	n := len(g.saved)
	return Summary{text(binary.LittleEndian.AppendUint64(nil, uint64(n))), [2]uint64{g.promise(n)}}
}

// live runs one process. It returns false if the log is beyond recovery.
func (m *faultModel) live() bool {
	d, rnd := m.disk, m.rnd
	until, part := rnd.IntN(250), rnd.Float64()
	d.fault = func(d *ram, op, _ string, size int) (int, error) {
		if d.ops < until {
			return 0, nil
		}
		d.off = true
		return int(part * float64(size+1)), errPower
	}
	before := d.content()
	l, err := m.open()
	var corrupt *CorruptError
	if errors.As(err, &corrupt) {
		if !m.damaged || m.exact || parseIdentifier(before[syncedFile]) != nil && len(m.groups[0].saved) > 0 &&
			len(m.groups[1].saved) > 0 && len(m.groups[2].saved) > 0 {
			m.t.Fatal(err)
		}
		if !maps.EqualFunc(d.content(), before, bytes.Equal) {
			m.t.Fatal("a refusal changed the disk")
		}
		return false
	}
	if err == nil {
		m.work(l)
		l.Close()
	} else if !errors.Is(err, errPower) {
		m.t.Fatal(err)
	}
	killed := rnd.IntN(2) == 0
	if killed {
		m.disk = d.restart()
	} else {
		m.disk, m.exact = d.crash(rnd), false
		m.boot++
	}
	if err == nil && rnd.IntN(3) > 0 {
		m.damage(killed)
	}
	return true
}

func (m *faultModel) open() (*Log, error) {
	losses, got, groups := make(map[uint32]*Loss), make(map[uint32][][]byte), m.groups
	var expected []uint32
	for i := range m.groups {
		if len(m.groups[i].saved) > 0 && m.groups[i].saved[0].lsn <= m.durable.Load() {
			expected = append(expected, uint32(i))
		}
	}
	l, err := Open(m.disk, Options{
		SegmentBytes: MinSegmentBytes, Spares: 1 + m.rnd.IntN(3), Boot: fmt.Sprint("boot", m.boot), Groups: expected,
		Durable: m.durable.Store,
		Damaged: func(group uint32, loss *Loss) error {
			if losses[group] = loss; loss.Summary == nil {
				return loss.Err
			}
			return nil
		},
		Recovered: func() (map[uint32]Summary, error) {
			summaries := make(map[uint32]Summary)
			for i := range uint32(len(groups)) {
				if m.check(&groups[i], got[i], losses[i]); len(groups[i].saved) > 0 {
					summaries[i] = groups[i].summary()
				}
			}
			return summaries, nil
		},
		Noted: func(string) { m.seen["noted"]++ },
		Repaired: func(detail string) {
			if m.seen["repaired"]++; !m.damaged {
				m.t.Errorf("a crash is reported as damage: %s", detail)
			}
		},
	}, func(group uint32, rec []byte) error {
		got[group] = append(got[group], slices.Clone(rec))
		return nil
	})
	if err != nil {
		return nil, err
	}
	end := l.Stats().Durable
	if end < m.durable.Load() {
		m.t.Fatalf("the log ends at %d, and %d was durable", end, m.durable.Load())
	}
	m.groups, m.damaged = groups, false
	m.durable.Store(end)
	return l, nil
}

// check compares what a group has recovered with what it had saved, and forgets the rest.
func (m *faultModel) check(g *modelGroup, got [][]byte, loss *Loss) {
	durable := 0
	for durable < len(g.saved) && g.saved[durable].lsn <= m.durable.Load() {
		durable++
	}
	end := 0
	if loss != nil {
		end, got = position(loss.Summary), loss.Later
	}
	for i, body := range got {
		at := position(body)
		if at >= len(g.saved) || !bytes.Equal(body, g.saved[at].body) ||
			at != end && (i > 0 || !g.saved[at].isCheckpoint) {
			m.t.Fatalf("record %d is replayed after %d", at, end-1)
		}
		end = at + 1
	}
	if end < durable && (loss == nil || !loss.Unbounded) || g.promise(end) < g.promise(durable) {
		m.t.Fatalf("%d records are accounted for, and %d were durable; loss: %v", end, durable, loss != nil)
	}
	g.saved = g.saved[:end:end]
	if slices.ContainsFunc(g.saved[min(g.lossAt, end):], func(r modelRecord) bool { return r.isCheckpoint }) {
		g.lossAt, g.unbounded = 0, false
	}
	switch {
	case loss == nil && g.lossAt > 0, g.unbounded && !loss.Unbounded:
		m.t.Fatal("a loss is forgotten without a checkpoint")
	case loss == nil:
		return
	case !m.damaged && g.lossAt == 0:
		m.t.Fatalf("a loss without damage: %v", loss.Err)
	case !m.damaged:
		m.seen["reported again"]++
	case loss.Unbounded && m.exact && !g.unbounded:
		m.t.Fatalf("the loss is unbounded, although the end of the log is known: %v", loss.Err)
	case loss.Unbounded:
		m.seen["unbounded"]++
	default:
		m.seen["bounded"]++
	}
	g.lossAt, g.unbounded = end, loss.Unbounded
}

// work saves records until the power is off, or for a while.
func (m *faultModel) work(l *Log) {
	for range m.rnd.IntN(40) {
		for range 1 + m.rnd.IntN(3) {
			m.step(l, uint32(m.rnd.IntN(len(m.groups))))
		}
		l.Flush()
		for s := l.Stats(); s.Durable < s.Appended; s = l.Stats() {
			select {
			case <-l.done:
				return
			default:
				yield()
			}
		}
	}
}

func (m *faultModel) step(l *Log, group uint32) {
	g := &m.groups[group]
	if len(g.saved) == 0 {
		l.Drop(group) // Earlier holes have no records of it.
	}
	records := make([]Record, 1+m.rnd.IntN(2))
	for i := range records {
		size := []int{20, 20, 20, 100, 100, 100, 300, 1500}[m.rnd.IntN(8)]
		if m.rnd.IntN(100) == 0 {
			size = 2 * MinSegmentBytes
		}
		body := binary.LittleEndian.AppendUint64(nil, uint64(len(g.saved)))
		body = append(body, bytes.Repeat([]byte{byte(m.rnd.Uint32())}, m.rnd.IntN(size))...)
		r := modelRecord{body: body, isCheckpoint: m.rnd.IntN(8) == 0, promise: g.promise(len(g.saved))}
		if m.rnd.IntN(15) == 0 {
			r.promise++
		}
		g.saved, records[i] = append(g.saved, r), Record{text(body), r.isCheckpoint}
	}
	lsn := l.AppendAll(group, records, g.summary())
	for i := range records {
		g.saved[len(g.saved)-1-i].lsn = lsn - uint64(i)
	}
}

// damage applies one fault of any kind, or several that spare one copy of the last identifier.
func (m *faultModel) damage(killed bool) {
	m.damaged, m.exact = true, false
	switch live := m.disk.content()[liveFile]; {
	case m.rnd.IntN(3) == 0:
		m.fault("", false)
	case killed && parseIdentifier(live) != nil && m.rnd.IntN(2) == 0:
		m.exact = true
		for range 1 + m.rnd.IntN(4) {
			m.fault(logExt, false)
		}
	default:
		m.exact = true
		for range 1 + m.rnd.IntN(4) {
			m.fault("", true)
		}
	}
}

// fault damages one file whose name has the suffix, in the cache and on the medium.
func (m *faultModel) fault(suffix string, spareSlots bool) {
	const block = minSlotBytes
	d, rnd := m.disk, m.rnd
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(d.names)), func(name string) bool {
		return !strings.HasSuffix(name, suffix) || len(d.names[name].cache) == 0 ||
			!strings.HasSuffix(name, logExt) && !strings.HasPrefix(name, syncedFile)
	})
	if len(names) == 0 {
		return
	}
	name := names[len(names)-1-min(rnd.IntN(len(names)), rnd.IntN(len(names)))] // mostly the later ones
	b, kinds := d.names[name].cache, 5
	if spareSlots && strings.HasSuffix(name, logExt) {
		if b, kinds = b[:max(0, capacity(int64(len(b))))], 3; len(b) == 0 {
			return
		}
	}
	at, kind := rnd.IntN(len(b)), rnd.IntN(kinds)
	m.t.Logf("fault %d at %d of %s", kind, at, name)
	switch kind {
	case 0:
		b[at/sector*sector+min(at%sector, rnd.IntN(120))] ^= 1 << rnd.IntN(8)
	case 1:
		if len(b) > MinSegmentBytes { // Its slots are not aligned with the blocks.
			b = b[:min(len(b), at/sector*sector+sector)]
		}
		clear(b[at/block*block : min(len(b), at/block*block+block)])
	case 2:
		clear(b[at:])
	case 3:
		d.names[name].cache = b[:at]
	case 4:
		d.change(func(names map[string]*inode) { delete(names, name) })
		delete(d.durable, name)
		return
	}
	f := d.names[name]
	f.medium, f.pending = slices.Clone(f.cache), nil
}
