package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"althing/process"
	"althing/server/node/transport"
)

// CheckIncarnation accepts the connection of a replica if it still has the data that it had at its first connection.
// A replica that returns under its ID with other data may have forgotten its votes. A second vote could then elect a
// leader that lacks committed entries.
func (p *Peers) CheckIncarnation(id process.ID, incarnation uint64) error {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	self := p.self.id
	version, minWireVersion := p.o.Membership.ClusterVersion()
	switch known := self.Incarnations[id]; {
	case p.wasRemoved(id):
		return fmt.Errorf("replica %d was %w", id, transport.ErrRemoved)
	case version == 0 && p.olderThan(id, minWireVersion):
		return fmt.Errorf("replica %d runs an earlier release, which does not support zones, leader priorities or "+
			"expiry as the cluster uses them: upgrade it", id)
	case p.olderThan(id, minWireVersion):
		return fmt.Errorf("replica %d runs an earlier release, which does not support cluster version %d: upgrade "+
			"it, and if it has just joined, first empty its data directory except for its signing key", id, version)
	case incarnation == 0:
		return fmt.Errorf("replica %d does not identify its data", id)
	case known == incarnation:
		return nil
	case known != 0:
		return fmt.Errorf("replica %d %w: "+
			"remove the member, and add it again with an empty directory", id, transport.ErrLost)
	}
	before := self.Incarnations
	self.Incarnations = map[process.ID]uint64{id: incarnation}
	maps.Copy(self.Incarnations, before)
	if err := self.Save(p.self.dir); err != nil { // After a crash, any incarnation would pass as the first.
		self.Incarnations = before
		return err
	}
	return nil
}

// wasRemoved reports whether a replica was once in the member list, and no longer is.
func (p *Peers) wasRemoved(id process.ID) bool {
	members := p.o.Membership.Members()
	listed := slices.ContainsFunc(members, func(r Record) bool { return r.Replica == id })
	return !listed && len(members) > 0 && id <= p.o.Membership.LastReplica() && !p.reconfiguring.Load()
}

// olderThan reports whether a peer is known to have a lower wire version. The caller holds self.mu.
func (p *Peers) olderThan(id process.ID, wireVersion int) bool {
	if p.node == nil || wireVersion == 0 {
		return false
	}
	has := p.node.WireVersion(id)
	return has >= 0 && has < wireVersion
}

// A LogEnd is the durable end of a peer's log, as its process reported it. It exposes a peer that returns with an
// older copy of its data.
type LogEnd struct {
	Process uint64 `json:"process"`
	End     uint64 `json:"end"`
}

// SaveLogEndsEvery is the longest time that reported log ends should be only in memory.
const SaveLogEndsEvery = time.Minute

func (p *Peers) onLogEnd(id process.ID, data transport.DiskState) {
	e := &p.logEnds
	e.Lock()
	defer e.Unlock()
	if e.unsaved == nil {
		e.unsaved, e.since = make(map[process.ID]LogEnd), p.o.Clock.Now()
	}
	e.unsaved[id] = LogEnd{data.Process, data.End}
}

// SaveLogEnds saves the reported log ends if the oldest unsaved one has at least the given age.
func (p *Peers) SaveLogEnds(age time.Duration) error {
	return p.self.Update(func(id *Identity) bool {
		e := &p.logEnds
		e.Lock()
		defer e.Unlock()
		if e.unsaved == nil || p.o.Since(e.since) < age {
			return false
		}
		before := id.Logs
		id.Logs = make(map[process.ID]LogEnd)
		maps.Copy(id.Logs, before)
		maps.Copy(id.Logs, e.unsaved)
		e.unsaved = nil
		return !maps.Equal(id.Logs, before)
	})
}

// diskState returns what is known of a peer's data.
func (p *Peers) diskState(id process.ID) transport.DiskState {
	p.self.mu.Lock()
	defer p.self.mu.Unlock()
	p.logEnds.Lock()
	defer p.logEnds.Unlock()
	log, unsaved := p.logEnds.unsaved[id]
	if !unsaved {
		log = p.self.id.Logs[id]
	}
	return transport.DiskState{Incarnation: p.self.id.Incarnations[id], Process: log.Process, End: log.End}
}
