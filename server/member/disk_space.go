package member

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/etcd"
	"althing/server/etcd/backup"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

const (
	// spaceInterval is how often the free space is measured.
	spaceInterval = 100 * time.Millisecond
	// checksPerUnit is how often it is also measured while the log grows by one unit. A fast disk could otherwise use
	// up the reserve within one interval.
	checksPerUnit = 4
	// largeUnit is the size of a log segment and of a write buffer of the store, on a disk that is large enough.
	largeUnit = 64 << 20
	smallUnit = 1 << 20
	// unitsOfDisk is how many units a small disk must have room for.
	unitsOfDisk = 64
	// reserveUnits are kept free: two log segments, three write buffers of the store, and three more for merging the
	// store's files, without which no compaction frees space.
	reserveUnits = 8
	// gossipInterval is how often the peers are told of a disk that is or was nearly full, since messages may be lost.
	gossipInterval = 2 * time.Second
)

// A spaceMonitor tracks the free disk space of all members, and checks that this member's data directory still exists.
// It implements deploy.Space.
type spaceMonitor struct {
	host   *deploy.Host
	advice *advisor
	life   *core.Lifecycle

	unit    int64        // in bytes; set by open
	written atomic.Int64 // bytes that the log wrote since the last measurement

	subdirs []string               // watched; "" is the data directory itself
	opened  map[string]fs.FileInfo // of subdirs, at the first check; used only by run

	mu       sync.Mutex // guards the next three
	free     int64
	changed  time.Time // when low last changed; zero if it never did
	gossiped time.Time // when the peers were last told

	low          atomic.Bool                // less than the reserve is free here
	transferring atomic.Bool                // a leadership transfer is in progress
	lowPeers     sync.Map                   // keys are the process.IDs of peers that report a nearly full disk
	published    atomic.Pointer[etcd.Space] // nil before the first measurement
}

func newSpaceMonitor(h *deploy.Host, advice *advisor, life *core.Lifecycle) *spaceMonitor {
	return &spaceMonitor{host: h, advice: advice, life: life, subdirs: []string{"", logDir, storeDir}}
}

// open chooses the unit. It refuses a full disk, on which the storage engine cannot open.
func (s *spaceMonitor) open() error {
	dir := s.host.Dir
	free, total, err := diskSpace(dir)
	if err != nil {
		return err
	}
	s.unit = unitOf(total)
	if least := s.unit / 2; free < least {
		return fmt.Errorf("%w of %s: %s are free, but a start needs %s; no data are lost: free some space, and "+
			"start again", ErrFull, dir.Path, megabytes(free), megabytes(least))
	}
	return nil
}

// unitOf returns the size of a log segment on a disk, a power of two.
func unitOf(total int64) int64 {
	unit := int64(largeUnit)
	for unit > smallUnit && unit > total/unitsOfDisk {
		unit /= 2
	}
	return unit
}

func megabytes(bytes int64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

func (s *spaceMonitor) Unit() int64         { return s.unit }
func (s *spaceMonitor) Watch(subdir string) { s.subdirs = append(s.subdirs, subdir) }
func (s *spaceMonitor) reserve() int64      { return reserveUnits * s.unit }

// ample is the free space at which a disk no longer counts as nearly full. Without this hysteresis, the state would
// flip with every file.
func (s *spaceMonitor) ample() int64 { return s.reserve() + s.reserve()/4 }

// reserveIn returns how many bytes this member needs free on the disk of a directory.
func (s *spaceMonitor) reserveIn(dir string) uint64 {
	if own := s.host.Dir; backup.SameDisk(dir, own.Path) || backup.SameDisk(dir, own.Join(logDir)) {
		return uint64(s.reserve())
	}
	return 0
}

func (s *spaceMonitor) Low(id process.ID) bool {
	if id == s.host.Self.Replica() {
		return s.low.Load()
	}
	_, low := s.lowPeers.Load(id)
	return low
}

func (s *spaceMonitor) State() etcd.Space {
	if s.written.Load() > s.unit/checksPerUnit {
		s.measure()
	}
	if state := s.published.Load(); state != nil {
		return *state
	}
	return etcd.Space{}
}

// usage returns how much space is free, and how much must be free for writes.
func (s *spaceMonitor) usage() (free, reserve int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.free, s.reserve()
}

// onPeerReport records what a peer says of its disk.
func (s *spaceMonitor) onPeerReport(from process.ID, low bool) {
	if low {
		s.lowPeers.Store(from, true)
	} else {
		s.lowPeers.Delete(from)
	}
}

// run measures until ctx ends, and gives up the leadership while the disk is nearly full. It returns an error if the
// data directory is lost.
func (s *spaceMonitor) run(ctx context.Context) error {
	h := s.host
	for range h.NowAndEvery(ctx, spaceInterval) {
		if err := s.checkSubdirs(); err != nil {
			return err
		}
		s.measure()
		if s.low.Load() && h.Leads() && !s.transferring.Swap(true) {
			s.life.Go(s.transferLeadership)
		}
	}
	return nil
}

func (s *spaceMonitor) transferLeadership(ctx context.Context) {
	defer s.transferring.Store(false)
	ctx, cancel := context.WithTimeout(ctx, core.TransferTimeout)
	defer cancel()
	_ = s.host.LeaveFullDisk(ctx) // The next check tries again.
}

// checkSubdirs returns an error if a watched directory is no longer the one that this member has open. Its writes
// would then vanish with the process.
func (s *spaceMonitor) checkSubdirs() error {
	first := s.opened == nil
	if first {
		s.opened = make(map[string]fs.FileInfo)
	}
	for _, subdir := range s.subdirs {
		name := s.host.Dir.Join(subdir)
		is, err := s.host.FS.Stat(name)
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && !first && !s.host.FS.SameFile(is, s.opened[subdir]):
			if store := s.host.Repairs.Opened(subdir); store != nil && s.host.Repairs.Repairable(store) {
				store.Condemn(fmt.Errorf("%s was deleted or replaced while this member ran", name))
				return store.Err()
			}
			return fmt.Errorf("%s was deleted or replaced while this member ran: its data are lost, unless they were "+
				"moved and can be moved back; %s", name, s.advice.recovery())
		case err == nil && first:
			s.opened[subdir] = is
		}
	}
	return nil
}

// measure measures the free space, and publishes the result.
func (s *spaceMonitor) measure() {
	h := s.host
	s.mu.Lock()
	defer s.mu.Unlock()
	s.written.Store(0)
	if free, _, err := diskSpace(h.Dir); err == nil {
		s.setFree(free)
	}
	s.publish()
	if !s.changed.IsZero() && h.Since(s.gossiped) > gossipInterval {
		s.gossiped = h.Clock.Now()
		h.Node.TellNews()
	}
}

// setFree records the free space, and logs when it crosses the reserve. The caller holds mu.
func (s *spaceMonitor) setFree(free int64) {
	h := s.host
	was, needed := s.low.Load(), s.reserve()
	if was {
		needed = s.ample()
	}
	low := free < needed
	if s.free = free; low == was {
		return
	}
	s.low.Store(low)
	s.changed, s.gossiped = h.Clock.Now(), time.Time{}
	if low {
		h.Log.Warn("the disk is nearly full: free some space", "directory", h.Dir.Path, "free", megabytes(free),
			"needed", megabytes(s.reserve()))
	} else {
		h.Log.Info("the disk has enough free space again", "directory", h.Dir.Path, "free", megabytes(free))
	}
}

// publish computes the result of State. The caller holds mu.
func (s *spaceMonitor) publish() {
	h := s.host
	group, state := h.Store.State().Group, new(etcd.Space)
	for _, voters := range [][]process.ID{group.Voters, group.Outgoing} {
		low := 0
		for _, id := range voters {
			if s.Low(id) {
				low++
			}
		}
		state.Refuses = state.Refuses || low > 0 && 2*(len(voters)-low) <= len(voters)
	}
	if s.low.Load() && (h.Self.InOpenNetwork() || h.Leads() && h.Since(s.changed) > core.TransferTimeout) {
		state.Refuses = true
	}
	for _, record := range h.Store.Members() {
		if s.Low(process.ID(record.Replica)) {
			state.Low = append(state.Low, record.ID)
		}
	}
	if s.low.Load() {
		state.Here = fmt.Sprintf("%s are free in %s, but %s are needed", megabytes(s.free), h.Dir.Path,
			megabytes(s.reserve()))
	}
	s.published.Store(state)
}
