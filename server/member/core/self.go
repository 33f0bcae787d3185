package core

import (
	"maps"
	"sync"

	"althing/process"
)

// Self guards the identity of a running member, and keeps its file up to date.
type Self struct {
	dir Dir
	mu  sync.Mutex // guards id and orders the writes of its file; Peers shares it
	id  *Identity
}

// NewSelf takes ownership of the identity of a directory.
func NewSelf(dir Dir, id *Identity) *Self { return &Self{dir: dir, id: id} }

// Cluster returns the cluster ID. It does not change once the node is open.
func (s *Self) Cluster() uint64 { return s.id.Cluster }

// Member returns the ID that clients know the member by.
func (s *Self) Member() uint64 { return s.id.Member }

// Replica returns the member's replica ID.
func (s *Self) Replica() process.ID { return s.id.Replica }

// InOpenNetwork is Identity.InOpenNetwork, which never changes.
func (s *Self) InOpenNetwork() bool { return s.id.InOpenNetwork() }

// Unregistered is Identity.Unregistered, which never changes.
func (s *Self) Unregistered() bool { return s.id.Unregistered() }

// Identity returns a snapshot of the identity. Its maps are read-only.
func (s *Self) Identity() *Identity {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := *s.id
	id.Logs = maps.Clone(id.Logs) // Only this map is changed in place.
	return &id
}

// Update calls change with the identity, and saves it if change returns true. Snapshots share its maps, so change must
// replace a map instead of modifying it.
func (s *Self) Update(change func(*Identity) bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !change(s.id) {
		return nil
	}
	return s.id.Save(s.dir)
}

// MarkStarted records that the log and the store exist.
func (s *Self) MarkStarted() error {
	return s.Update(func(id *Identity) bool {
		changed := !id.Started || id.Alone
		id.Started, id.Alone = true, false
		return changed
	})
}
