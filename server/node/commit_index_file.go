package node

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"althing/server/node/stall"
	"althing/server/node/wal"
)

// A commitIndexFile persists the commit index of each group. It lets a restarted member serve the state that it served
// before, even if it cannot reach a quorum. An entry counts only once its WAL records are durable.
//
// The file has one slot per group: the group number (4 bytes), a CRC-32C of the slot computed with this field zeroed (4
// bytes) and the index (8 bytes), all little-endian. Killing the process loses nothing. A power failure loses at most
// the last second. One zero byte may follow the slots; see probe.
type commitIndexFile struct {
	file  wal.File
	slots map[uint32]*commitSlot // fixed at open
	dirty atomic.Bool            // the file has changed since it was made durable

	mu        sync.Mutex
	content   []byte // what the file is to hold
	unwritten bool
}

// A commitSlot is the record of one group. Only the group's loop writes it.
type commitSlot struct {
	at    int    // in the file
	index uint64 // 0: nothing is known
}

// CommitFile records commit indexes in a node's directory. It is valid only with the log beside it.
const CommitFile = "committed"

const (
	slotSize = 16
	// commitSyncInterval is how often the file is made durable.
	commitSyncInterval = stall.ProbeInterval
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendSlot(b []byte, group uint32, index uint64) []byte {
	start := len(b)
	b = binary.LittleEndian.AppendUint32(b, group)
	b = append(b, 0, 0, 0, 0)
	b = binary.LittleEndian.AppendUint64(b, index)
	binary.LittleEndian.PutUint32(b[start+4:], crc32.Checksum(b[start:], castagnoli))
	return b
}

// openCommitIndexFile opens the file in dir for the given groups. A slot with a bad checksum was torn by a power
// failure, and counts as unknown.
func openCommitIndexFile(dir wal.FS, groups []uint32) (*commitIndexFile, error) {
	f, err := dir.Open(CommitFile)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = dir.Create(CommitFile)
	}
	if err != nil {
		return nil, fmt.Errorf("open the record of the commit index: %w", err)
	}
	old, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<20))
	known := make(map[uint32]uint64)
	for ; len(old) >= slotSize; old = old[slotSize:] {
		group, index := binary.LittleEndian.Uint32(old), binary.LittleEndian.Uint64(old[8:])
		if string(appendSlot(nil, group, index)) == string(old[:slotSize]) {
			known[group] = index
		}
	}
	m := &commitIndexFile{file: f, slots: make(map[uint32]*commitSlot)}
	for _, g := range groups {
		m.slots[g] = &commitSlot{at: len(m.content), index: known[g]}
		m.content = appendSlot(m.content, g, known[g])
	}
	if err == nil {
		_, err = f.WriteAt(m.content, 0)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("read the record of the commit index: %w", err), f.Close())
	}
	return m, nil
}

// record sets the commit index of a group. It reaches the file with the next write.
func (m *commitIndexFile) record(group uint32, index uint64) {
	if index > m.slots[group].index {
		m.set(group, index)
	}
}

// lower durably reduces the commit index of a group to at most index.
func (m *commitIndexFile) lower(group uint32, index uint64) error {
	if index >= m.slots[group].index {
		return nil
	}
	m.set(group, index)
	if err := m.write(); err != nil {
		return err
	}
	if err := m.file.Sync(); err != nil {
		return fmt.Errorf("record the commit index: %w", err)
	}
	return nil
}

func (m *commitIndexFile) set(group uint32, index uint64) {
	s := m.slots[group]
	s.index = index
	m.mu.Lock()
	defer m.mu.Unlock()
	appendSlot(m.content[s.at:s.at], group, index)
	m.unwritten = true
}

// write writes the recorded indexes of all groups with one system call.
func (m *commitIndexFile) write() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.unwritten {
		return nil
	}
	m.unwritten = false
	if _, err := m.file.WriteAt(m.content, 0); err != nil {
		return fmt.Errorf("record the commit index: %w", err)
	}
	m.dirty.Store(true)
	return nil
}

// runSyncer periodically syncs the commit index file and tells peers the durable end of the WAL, until the node closes.
func (n *Node) runSyncer() {
	defer n.done.Done()
	tick := time.NewTicker(commitSyncInterval)
	defer tick.Stop()
	told := uint64(0)
	for {
		select {
		case <-tick.C:
		case <-n.failed:
			return
		case <-n.ctx.Done():
			return
		}
		if n.durable.Load() != told {
			told = n.broadcastWALEnd()
		}
		n.stalls.syncing.start(n.clock())
		if !n.commitFile.dirty.Swap(false) {
			n.commitFile.probe()
		} else if err := n.commitFile.file.Sync(); err != nil {
			n.fail(fmt.Errorf("record the commit index: %w", err))
		}
		n.stalls.directory.Observe(n.stalls.syncing.stop(n.clock()))
	}
}

// probe writes and syncs a byte behind the slots, so that a disk without load is measured too. A failure, as on a full
// copy-on-write file system, must not stop an idle member. It may have dropped the slots' page, so they are rewritten.
func (m *commitIndexFile) probe() {
	if _, err := m.file.WriteAt([]byte{0}, int64(len(m.slots)*slotSize)); err == nil && m.file.Datasync() != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.unwritten = true
	}
}

// A commitPoint is an index that the process has committed.
type commitPoint struct {
	index uint64
	lsn   uint64 // of the last save before it
}

// recordCommitIndex records the newest commit point whose saves are durable.
func (g *Group) recordCommitIndex() {
	durable := g.n.durable.Load()
	for _, c := range g.unrecorded {
		if c.index == 0 || c.lsn > durable {
			break
		}
		g.n.commitFile.record(g.id, c.index)
	}
	switch {
	case g.unrecorded[1].lsn <= durable:
		g.unrecorded = [2]commitPoint{}
	case g.unrecorded[0].lsn <= durable:
		g.unrecorded[0] = g.unrecorded[1] // Otherwise a busy group would never record anything.
	}
}
