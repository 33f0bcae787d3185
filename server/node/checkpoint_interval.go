package node

import (
	"slices"
	"time"

	"althing/process"
)

const (
	// compactBytes is the size of applied commands that triggers a checkpoint, however few entries they are.
	compactBytes = 32 << 20

	// The log and the machine's memtables hold everything since the last checkpoint. So a small state has a checkpoint
	// after 1/stateToCompactBytes of its size, which bounds the write amplification, but not before minCompactBytes.
	stateToCompactBytes = 32
	minCompactBytes     = 3 << 20
	// minCompactEntries exempts very large entries: a checkpoint rewrites those in flight, which may be megabytes.
	minCompactEntries = 512
	// Merging more and smaller files costs CPU time for each record. That is a fifth of the total if entries are
	// smaller than smallEntryBytes, and arrive more often than every busyEntryInterval. These get no early checkpoint.
	smallEntryBytes   = 1 << 10
	busyEntryInterval = time.Millisecond
)

// A sized machine knows the bytes of its state, and makes that durable incrementally.
type sized interface{ InUse() int64 }

// stagger offsets the first checkpoint of each member, and thus all later ones. A checkpoint slows its member for up to
// a second, so simultaneous checkpoints would slow down every quorum.
func (a *applier) stagger() {
	const (
		turns        = 4
		leastEntries = 10_000 // a checkpoint of fewer is short
	)
	turn := uint64(a.g.n.o.Self-1) % turns
	a.staggerBytes = int(turn) * a.checkpointBytes() / turns
	if every := a.g.n.o.CompactEvery; every >= leastEntries {
		a.staggerEntries = turn * (every / turns)
	}
}

// checkpointBytes is compactBytes within the memory limit. Signed protocols are exempt, because each of their
// checkpoints rewrites megabytes of recent requests.
func (a *applier) checkpointBytes() int {
	if a.g.n.o.Keys != nil {
		return compactBytes
	}
	return compactBytes >> a.g.n.o.MemoryShift
}

// compact starts a checkpoint once enough has been applied since the last one.
func (a *applier) compact() {
	if a.sinceSync+a.staggerEntries >= a.g.n.o.CompactEvery || a.sinceSize+a.staggerBytes >= a.checkpointBytes() {
		if a.checkpoint(); a.sinceSync == 0 {
			a.staggerEntries, a.staggerBytes = 0, 0
		}
	} else if a.earlyCheckpointDue() {
		a.checkpoint()
	}
}

// earlyCheckpointDue reports whether a checkpoint would save memory that a small state does not need. Protocols with
// signatures or forks are exempt, because their checkpoints are large.
func (a *applier) earlyCheckpointDue() bool {
	o := &a.g.n.o
	m, ok := a.g.machine.(sized)
	if !ok || o.Keys != nil || !o.Protocol.Facts.Order.One() || a.sinceSync < minCompactEntries ||
		int64(a.sinceSize) < max(minCompactBytes, m.InUse()/stateToCompactBytes) {
		return false
	}
	if uint64(a.sinceSize) < a.sinceSync*smallEntryBytes &&
		a.g.n.clock()-a.sinceTime < time.Duration(a.sinceSync)*busyEntryInterval {
		return false
	}
	// A follower that is down or loads a snapshot needs the log to catch up.
	lag, applied := min(a.sinceSync, o.Config.Trailing/2), a.g.applied.Load()
	return !slices.ContainsFunc(a.g.progress(), func(p process.Progress) bool { return p.Match+lag < applied })
}
