package member

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/kv"
	"althing/server/mode/sharded"
	"althing/server/ranges"
)

const (
	rangesDir = "ranges"
	// levelRanges is the first level of members that know ranges.
	levelRanges = 5
	// levelRelays is the first level of members that relay the packets of ranges.
	levelRelays = 6
)

// Ranges has the settings of a member that concern ranges.
type Ranges struct {
	// Shard has the cluster divided, unless it is. Nil: it stays as it is.
	Shard *ranges.Settings
	// Uncertainty is that of this member's clock; see sharded.Options.
	Uncertainty time.Duration
}

// newRanges returns the ranges of a member, which may have none yet.
func (m *Member) newRanges() *sharded.Ranges {
	election := 2 * m.c.Election
	return sharded.New(sharded.Options{
		Self: m.id.Replica, Dir: filepath.Join(m.c.Dir, rangesDir), Protocol: m.c.Protocol, Roster: m.id.Replicas,
		Save: m.saveRoster, Election: election, Timeout: 5*time.Second + 2*election,
		Uncertainty: m.c.Ranges.Uncertainty, MayShard: m.mayDivide, Coming: m.c.Ranges.Shard, Log: m.log,
		Full: m.isLow, Relays: func(id process.ID) bool { return m.node.WireVersion(id) >= levelRelays },
		Resign: func(ctx context.Context) error {
			return m.handOver(ctx, func(id process.ID) bool { return !m.isLow(id) })
		},
	})
}

func (m *Member) saveRoster(r sharded.Roster) error {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	m.id.Replicas = r
	return m.id.save(m.c.Dir)
}

// mayDivide returns why the store cannot be divided now. A member of an earlier release would stop at the entry.
func (m *Member) mayDivide() error {
	if name := m.c.Protocol.Name; name != raft.Protocol.Name {
		return fmt.Errorf("ranges need --protocol=raft, and this cluster has %s", name)
	}
	levels := m.levels()
	for _, r := range m.store.Members() {
		switch level, met := levels[process.ID(r.Replica)]; {
		case process.ID(r.Replica) == m.id.Replica:
		case !met || level < 0:
			return fmt.Errorf("member %s has not been reached yet, so its release is unknown: start it, or remove it",
				m.nameOf(&r))
		case level < levelRanges:
			return fmt.Errorf("member %s runs an earlier release, which does not know ranges: upgrade it first",
				m.nameOf(&r))
		}
	}
	return nil
}

// divide divides the store as soon as that is possible, if the settings ask for it.
func (m *Member) divide(ctx context.Context) {
	s := m.c.Ranges.Shard
	if s == nil {
		return
	}
	tick := time.NewTicker(m.c.Heartbeat / 2)
	defer tick.Stop()
	for said := ""; m.ranges.Directory() == nil; {
		if st, _ := m.group.Status(); st.Leader != 0 {
			short, cancel := context.WithTimeout(ctx, 10*m.c.Election)
			_, err := m.group.Barrier(short) // so that it knows the members, and whether there are keys
			if err == nil && m.ranges.Directory() == nil {
				err = m.ranges.Shard(short, *s)
			}
			if cancel(); err != nil && err.Error() != said && ctx.Err() == nil {
				said = err.Error()
				m.log.Warn("the store is not divided into ranges yet", "reason", said)
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
	if has := m.ranges.Directory().Settings; has.Ranges != s.Ranges || has.Clock != s.Clock {
		m.log.Warn("the cluster was divided with other settings than --ranges and --range-order say, and keeps them: "+
			"see \"althing ranges set\"", "ranges", has.Ranges, "by clock", has.Clock)
	}
}

// stores returns all stores of this member.
func (m *Member) stores() []*kv.Store { return append([]*kv.Store{m.store}, m.ranges.Stores()...) }

// isRange reports whether a group of the node is a range or the sequencer. Logs and metrics of leaders and terms are
// those of the home group.
func (m *Member) isRange(group uint32) bool {
	return group != groupID && m.c.Protocol.Name == raft.Protocol.Name
}
