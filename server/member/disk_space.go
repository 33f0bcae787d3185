package member

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/etcd"
)

const (
	// spaceInterval is how often the free space is looked at. It is also looked at before a write,
	// if the log has grown by a part of its reserve since: a fast disk does that sooner.
	spaceInterval = 100 * time.Millisecond
	// looksPerUnit is how often the space is looked at while the log writes largeUnit.
	looksPerUnit = 4
	// largeUnit is the size of a log file and of a write buffer of the store, where there is
	// room for them.
	largeUnit = 64 << 20
	smallUnit = 1 << 20
	// unitsOfDisk is how many such files a small disk has room for.
	unitsOfDisk = 64
	// reserveUnits are kept free: two files of the log, three write buffers of the store, and as much
	// again for merges, without which no compaction gives space back.
	reserveUnits = 8
	// moveTime is how long a leader with a full disk may look for another leader before writes
	// are refused.
	moveTime = 5 * time.Second
	// tellInterval is how often the other members are told of a disk that is or was nearly
	// full, for messages may be lost.
	tellInterval = 2 * time.Second
)

// A room is what is known of the free space of the members.
type room struct {
	unit    int64        // bytes; see largeUnit. Set before the member runs
	written atomic.Int64 // bytes that the log wrote since the last look

	mu    sync.Mutex // guards the next three
	free  int64
	since time.Time // of the last change of low; zero: it never changed
	told  time.Time // when the others were last told of it

	parts map[string]os.FileInfo // the data directory, and what it must hold; for watchSpace alone

	low       atomic.Bool                // less than the reserve is free here
	moving    atomic.Bool                // another member is asked to lead
	others    sync.Map                   // by process.ID: members that say that their disks are low
	published atomic.Pointer[etcd.Space] // nil: nothing is known yet
}

// unitOf returns the size of a log file on a disk, a power of two.
func unitOf(total int64) int64 {
	unit := int64(largeUnit)
	for unit > smallUnit && unit > total/unitsOfDisk {
		unit /= 2
	}
	return unit
}

// now returns how much space is free, and how much must be for writes.
func (r *room) now() (free, reserve int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.free, r.reserve()
}

func (r *room) reserve() int64 { return reserveUnits * r.unit }

// isLow reports whether the disk of a member is nearly full, as far as it has said so.
func (m *Member) isLow(id process.ID) bool {
	if id == m.id.Replica {
		return m.room.low.Load()
	}
	_, low := m.room.others.Load(id)
	return low
}

// onSpace notes what another member says of its disk.
func (m *Member) onSpace(from process.ID, low bool) {
	if low {
		m.room.others.Store(from, true)
	} else {
		m.room.others.Delete(from)
	}
}

// openSpace locks the data directory and measures the disk. It refuses to start on one that is full: the
// storage engine cannot be opened there.
func (m *Member) openSpace() error {
	if err := m.lock(); err != nil {
		return err
	}
	free, total, err := m.diskSpace()
	if err != nil {
		return err
	}
	m.room.unit = unitOf(total)
	if least := m.room.unit / 2; free < least {
		return fmt.Errorf("%w of %s: %s are free, but a start needs %s; no data are lost: free some space, and "+
			"start again",
			ErrFull, m.c.Dir, megabytes(free), megabytes(least))
	}
	return nil
}

func megabytes(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

// watchSpace looks after the data directory: whether it is there, and how much room it has.
func (m *Member) watchSpace(ctx context.Context) {
	tick := time.NewTicker(spaceInterval)
	defer tick.Stop()
	for {
		if err := m.lookAtParts(); err != nil {
			m.fail(err)
			return
		}
		m.lookAtSpace()
		m.moveLead(ctx)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// lookAtParts returns an error if the data directory, or a part of it, is not the one that this
// member has open: what it writes would go with the process.
func (m *Member) lookAtParts() error {
	first := m.room.parts == nil
	if first {
		m.room.parts = make(map[string]os.FileInfo)
	}
	parts := []string{"", logDir, storeDir}
	if m.records != nil {
		parts = append(parts, dataDir)
	}
	for _, part := range parts {
		name := filepath.Join(m.c.Dir, part)
		is, err := os.Stat(name)
		switch {
		case errors.Is(err, os.ErrNotExist), err == nil && !first && !os.SameFile(is, m.room.parts[part]):
			return fmt.Errorf("%s was deleted or replaced while this member ran: its data are lost, unless they were "+
				"moved and can be moved back; %s", name, m.wayOut())
		case err == nil && first:
			m.room.parts[part] = is
		}
	}
	return nil
}

// lookAtSpace measures how much room there is, and publishes it.
func (m *Member) lookAtSpace() {
	r := &m.room
	r.mu.Lock()
	defer r.mu.Unlock()
	r.written.Store(0)
	if free, _, err := m.diskSpace(); err == nil {
		m.noteSpace(free)
	}
	m.publishSpace()
	if !r.since.IsZero() && time.Since(r.told) > tellInterval {
		r.told = time.Now()
		m.node.TellNews()
	}
}

// noteSpace notes how much room there is, and says so when that changes. The caller holds room.mu.
func (m *Member) noteSpace(free int64) {
	r := &m.room
	was, needed := r.low.Load(), r.reserve()
	if was { // or it would change with every file
		needed += needed / 4
	}
	low := free < needed
	if r.free = free; low == was {
		return
	}
	r.low.Store(low)
	r.since, r.told = time.Now(), time.Time{}
	if low {
		m.log.Warn("the disk is nearly full: free some space", "directory", m.c.Dir, "free", megabytes(free),
			"needed", megabytes(r.reserve()))
	} else {
		m.log.Info("the disk has enough free space again", "directory", m.c.Dir, "free", megabytes(free))
	}
}

// moveLead has a member lead whose disk has room, if this one leads and has none.
func (m *Member) moveLead(ctx context.Context) {
	status, _ := m.group.Status()
	if !m.room.low.Load() || status.Leader != m.id.Replica || m.room.moving.Swap(true) {
		return
	}
	m.work.Go(func() {
		defer m.room.moving.Store(false)
		bounded, cancel := context.WithTimeout(ctx, moveTime)
		defer cancel()
		_ = m.handOver(bounded, func(id process.ID) bool { return !m.isLow(id) }) // it is tried again
	})
}

// publishSpace works out what all members have room for. The caller holds room.mu.
func (m *Member) publishSpace() {
	group := m.store.State().Group
	status, _ := m.group.Status()
	r, s := &m.room, new(etcd.Space)
	for _, voters := range [][]process.ID{group.Voters, group.Outgoing} {
		low := 0
		for _, id := range voters {
			if m.isLow(id) {
				low++
			}
		}
		s.Refuses = s.Refuses || low > 0 && 2*(len(voters)-low) <= len(voters)
	}
	if status.Leader == m.id.Replica && r.low.Load() && time.Since(r.since) > moveTime {
		s.Refuses = true
	}
	for _, record := range m.store.Members() {
		if m.isLow(process.ID(record.Replica)) {
			s.Low = append(s.Low, record.ID)
		}
	}
	if r.low.Load() {
		s.Here = fmt.Sprintf("%s are free in %s, but %s are needed", megabytes(r.free), m.c.Dir, megabytes(r.reserve()))
	}
	r.published.Store(s)
}

// space returns what the members have room for.
func (m *Member) space() etcd.Space {
	if m.room.written.Load() > m.room.unit/looksPerUnit {
		m.lookAtSpace()
	}
	if s := m.room.published.Load(); s != nil {
		return *s
	}
	return etcd.Space{}
}
