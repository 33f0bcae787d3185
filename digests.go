package althing

import (
	"bytes"
	"context"
	"encoding/hex"
	"maps"
	"slices"
	"sync"
	"time"

	"althing/process"
	"althing/server/rsm"
)

// A digestChecker compares the replicas. At a probe in the log each one computes its digest, and reports that through
// the log too.
type digestChecker struct {
	*host
	mu       sync.Mutex
	own      []rsm.Report // at the latest probes, oldest first
	probedAt time.Time
	commands uint64              // that the machine had applied at the last probe, at least
	skipped  bool                // the last probe has no digest here, so its reports cannot be compared
	differs  map[process.ID]bool // the members whose last report differs from this one's digest
}

// maxProbes bounds the probes for which a late report can be compared.
const maxProbes = 16

func (d *digestChecker) onProbe(index uint64, digest func() []byte) {
	// Only the applier writes probedAt. A replay or a Byzantine member must not keep it busy with digests.
	if d.config.env.Since(d.probedAt) < d.config.DigestInterval/2 {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.skipped = true
		return
	}
	own := rsm.Report{Index: index, Digest: slices.Clone(digest())}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.own = append(d.own[max(0, len(d.own)+1-maxProbes):], own)
	d.probedAt, d.commands = d.config.env.Clock.Now(), d.store.Summary().Commands
	d.skipped = false
}

func (d *digestChecker) onReport(r rsm.Report) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.own, func(own rsm.Report) bool { return own.Index == r.Index })
	switch {
	case i < 0:
	case bytes.Equal(d.own[i].Digest, r.Digest):
		delete(d.differs, r.Replica)
	case !d.differs[r.Replica]:
		if d.differs == nil {
			d.differs = make(map[process.ID]bool)
		}
		d.differs[r.Replica] = true
		d.log.Error("the replicas have diverged: Apply is not deterministic, or Restore is incomplete. Fix the state "+
			"machine, and replace the members that differ from the majority", "other", d.nameOf(r.Replica),
			"index", r.Index, "digest", hex.EncodeToString(d.own[i].Digest), "theirs", hex.EncodeToString(r.Digest))
	}
}

// diverged returns the names of the members that differ from this one.
func (d *digestChecker) diverged() (names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s := d.store.Summary()
	for _, id := range slices.Sorted(maps.Keys(d.differs)) {
		if name := s.Numbered(id).Name; name != "" {
			names = append(names, name)
		}
	}
	return names
}

func (d *digestChecker) run(ctx context.Context) {
	started, reported := d.config.env.Clock.Now(), uint64(0)
	for range d.config.env.Ticks(ctx, d.config.heartbeat()) {
		latest, due := d.pending(started)
		switch {
		case latest.Index > reported:
			if latest.Replica = d.ID; d.propose(ctx, latest.Command()) {
				reported = latest.Index
			}
		case due:
			d.propose(ctx, rsm.Probe())
		}
	}
}

// pending returns this member's latest report, and whether it should propose a probe. The voters take turns, so that
// no leader is needed and one probe usually serves all.
func (d *digestChecker) pending(started time.Time) (latest rsm.Report, due bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.own) > 0 {
		latest, started = d.own[len(d.own)-1], d.probedAt
	}
	s := d.store.Summary()
	turn := slices.Index(s.Group.Voters, d.ID)
	wait := d.config.DigestInterval + time.Duration(turn)*d.config.ElectionTimeout
	return latest, turn >= 0 && (s.Commands != d.commands || d.skipped) && d.config.env.Since(started) >= wait
}
