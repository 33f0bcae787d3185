package kv

import (
	"sync"

	"althing/server/kv/auth"
)

// maxJournalEntries bounds a journal that nobody takes from. Beyond it, the reader gets the whole state instead.
const maxJournalEntries = 1 << 16

// MetadataChanges are the changes of leases, users and roles. Unlike those of keys, they create no revision, and the
// event log does not have them.
type MetadataChanges struct {
	// Reset says that earlier changes are missing. Leases then has all leases, and Access the current table.
	Reset bool
	// Leases were granted, or have ended if their TTL is 0. Only ID and TTL are set.
	Leases []Lease
	Access []AccessChange
}

// An AccessChange has the users and roles after a change, and the revision that the store had then.
type AccessChange struct {
	Revision int64
	Table    *auth.Table
}

// A metadataJournal collects MetadataChanges while it has a reader.
type metadataJournal struct {
	mu      sync.Mutex
	active  bool
	changes MetadataChanges
}

func (j *metadataJournal) lease(id, ttl int64) {
	j.record(func(c *MetadataChanges) { c.Leases = append(c.Leases, Lease{ID: id, TTL: ttl}) })
}

func (j *metadataJournal) access(revision int64, t *auth.Table) {
	j.record(func(c *MetadataChanges) { c.Access = append(c.Access, AccessChange{revision, t}) })
}

func (j *metadataJournal) record(add func(*MetadataChanges)) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.changes.Leases)+len(j.changes.Access) >= maxJournalEntries {
		j.active, j.changes = false, MetadataChanges{}
	}
	if j.active {
		add(&j.changes)
	}
}

// stop discards the changes, and collects no more until the next call of TakeMetadata.
func (j *metadataJournal) stop() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.active, j.changes = false, MetadataChanges{}
}

// TakeMetadata returns the changes since its previous call. The first call returns the whole state, and so does the
// first after StopMetadata or a snapshot. There must be only one reader.
func (s *Store) TakeMetadata() MetadataChanges {
	j := &s.journal
	j.mu.Lock()
	changes, active := j.changes, j.active
	j.active, j.changes = true, MetadataChanges{}
	j.mu.Unlock()
	if active {
		return changes
	}
	// A change from now on may be both in this state and in the next result, which does no harm.
	revision, _ := s.Revisions()
	s.mu.RLock()
	defer s.mu.RUnlock()
	changes = MetadataChanges{Reset: true, Access: []AccessChange{{revision, s.access}}}
	for id, l := range s.leases {
		changes.Leases = append(changes.Leases, Lease{ID: id, TTL: l.TTL})
	}
	return changes
}

// StopMetadata ends the collection that TakeMetadata has started.
func (s *Store) StopMetadata() { s.journal.stop() }

// setAccess replaces the users and roles.
func (w *applyBatch) setAccess(t *auth.Table) {
	s := w.s
	s.mu.Lock()
	s.meta.access, s.access = t, t
	s.mu.Unlock()
	s.journal.access(s.meta.rev, t)
}
