package member

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"althing/process"
	"althing/server/capability"
	"althing/server/etcd"
	"althing/server/node/transport"
)

// meet accepts the connection of a replica if it still has the data that it had at
// its first connection. A replica that returns under its ID with other data may have
// forgotten its votes. A second vote could then elect a leader that lacks committed
// entries.
func (m *Member) meet(id process.ID, life uint64) error {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	switch known := m.id.Incarnations[id]; {
	case m.wasRemoved(id):
		return fmt.Errorf("replica %d was %w", id, transport.ErrRemoved)
	case m.tooOld(id):
		return fmt.Errorf("replica %d runs an earlier release, which does not support cluster version %d: upgrade "+
			"it, and if it has just joined, first empty its data directory except for its signing key",
			id, m.store.ClusterVersion())
	case life == 0:
		return fmt.Errorf("replica %d does not identify its data", id)
	case known == life:
		return nil
	case known != 0:
		return fmt.Errorf("replica %d %w: "+
			"remove the member, and add it again with an empty directory", id, transport.ErrLost)
	}
	lives := m.id.Incarnations
	m.id.Incarnations = map[process.ID]uint64{id: life}
	for k, v := range lives {
		m.id.Incarnations[k] = v
	}
	if err := m.id.save(m.c.Dir); err != nil { // or it would be met anew after a crash
		m.id.Incarnations = lives
		return err
	}
	return nil
}

// tooOld reports whether a member's release does not support the cluster version. m.idMu is held.
func (m *Member) tooOld(id process.ID) bool {
	if m.linked == nil || m.store.ClusterVersion() == 0 {
		return false
	}
	level := m.linked.WireVersion(id)
	return level >= 0 && level < etcd.LevelClusterVersion
}

// A logEnd is the durable end of a member's log, as its process reported it.
type logEnd struct {
	Process uint64 `json:"process"`
	End     uint64 `json:"end"`
}

// saveLogsEvery is the longest time that reported log ends are only in memory.
const saveLogsEvery = time.Minute

// heard records the reported end of another member's log.
func (m *Member) heard(id process.ID, data transport.DiskState) {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	is := logEnd{data.Process, data.End}
	if m.id.Logs[id] == is {
		return
	}
	if m.id.Logs == nil {
		m.id.Logs = make(map[process.ID]logEnd)
	}
	m.id.Logs[id] = is
	if m.logsAt == 0 {
		m.logsAt = m.now()
	}
}

// saveLogs saves the reported log ends if the oldest unsaved one is older than after.
func (m *Member) saveLogs(after time.Duration) error {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	if m.logsAt == 0 || m.now()-m.logsAt < after {
		return nil
	}
	m.logsAt = 0
	return m.id.save(m.c.Dir)
}

// recall returns what is known of the data of another member.
func (m *Member) recall(id process.ID) transport.DiskState {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	log := m.id.Logs[id]
	return transport.DiskState{Incarnation: m.id.Incarnations[id], Process: log.Process, End: log.End}
}

// onRefused handles a refusal of this member's connection by another member. It stops this
// member, before several refused members can elect a leader. But if this member has a leader,
// the other one may be the one that left, or that belongs to another cluster.
func (m *Member) onRefused(by process.ID, why error) {
	switch led := m.led.Load(); {
	case errors.Is(why, transport.ErrLeftBehind) && led:
		m.log.Error("another member was started with --force-new-cluster, but this cluster has a leader: "+
			"two clusters run with the same data; stop one of them", "peer", by)
	case errors.Is(why, transport.ErrLost) && led:
		m.log.Error("another member expects other data at this one, but this cluster has a leader: two clusters run "+
			"with the same members; if that member has the right data, stop the others, and replace them one by "+
			"one", "peer", by,
			"error", why)
	case errors.Is(why, transport.ErrRemoved), errors.Is(why, transport.ErrLeftBehind):
		m.fail(fmt.Errorf("%w, according to replica %d (%w): to bring this member back, add it again with an empty "+
			"data directory", ErrRemoved, by, why))
	default:
		m.fail(m.advise(by, why))
	}
}

// advise returns an error with the reason for the refusal and the remedy.
func (m *Member) advise(by process.ID, why error) error {
	what, said := "does not have this member's data", transport.ErrLost
	switch {
	case errors.Is(why, transport.ErrCopied):
		return fmt.Errorf("another process runs with the same data: stop this one. %s is a copy; a further member "+
			"needs an empty data directory: %s. Replica %d: %w", m.c.Dir,
			m.mode().Grow(capability.Target{Endpoint: m.another()}), by, why)
	case errors.Is(why, transport.ErrOlder):
		what, said = "is an older copy of this member's data, or the end of its log is lost", transport.ErrOlder
	}
	return fmt.Errorf("%s %s: start it with the right data (--data-dir). If they are lost, %s. "+
		"Replica %d reports that this member %w", m.c.Dir, what, m.wayOut(), by, said)
}

// first returns the members that a new member must reach before it takes part. If one of
// them already knows it, the new member has lost its data.
func (m *Member) first() map[process.ID]string {
	if m.id.Started {
		return nil
	}
	others := maps.Clone(m.id.Peers)
	delete(others, m.id.Replica)
	return others
}

// started records that the log and the store exist.
func (m *Member) started() error {
	m.idMu.Lock()
	defer m.idMu.Unlock()
	if m.id.Started && !m.id.Alone {
		return nil
	}
	m.id.Started, m.id.Alone = true, false
	return m.id.save(m.c.Dir)
}
