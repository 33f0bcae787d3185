package kv

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"althing/process"
	"althing/server/kv/auth"
)

// Members returns the member records, by Replica.
func (s *Store) Members() []Member {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.SortedFunc(maps.Values(s.members), func(a, b Member) int {
		return cmp.Or(cmp.Compare(a.Replica, b.Replica), cmp.Compare(a.ID, b.ID))
	})
}

// LastReplica returns the highest ID that any replica of the group ever had: a
// new one must have a higher, for none is given twice.
func (s *Store) LastReplica() process.ID {
	if p := s.pub.Load(); p != nil {
		return process.ID(p.meta.lastReplica)
	}
	return 0
}

// Auth returns the users and roles of now. A closed store has a table that allows nothing.
func (s *Store) Auth() *auth.Table {
	if p := s.pub.Load(); p != nil {
		return p.meta.access
	}
	return &auth.Table{On: true}
}

// Alarms returns the alarms that are raised, by Member and Kind.
func (s *Store) Alarms() []Alarm {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.alarms)
}

// Lease returns a lease.
func (s *Store) Lease(id int64) (l Lease, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	l, ok = s.leases[id]
	return l, ok
}

// Leases returns all leases, by ID.
func (s *Store) Leases() []Lease {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.SortedFunc(maps.Values(s.leases), func(a, b Lease) int { return cmp.Compare(a.ID, b.ID) })
}

// LeaseKeys returns the keys attached to a lease, ascending.
func (s *Store) LeaseKeys(id int64) (keys [][]byte, err error) {
	if _, ok := s.Lease(id); !ok {
		return nil, ErrLeaseNotFound
	}
	err = s.view(func(v *view) error {
		keys, err = attached(v.r, id)
		return err
	})
	return keys, err
}

func attached(r pebble.Reader, lease int64) (keys [][]byte, err error) {
	lower := attachKey(lease, nil)
	// The largest number has no successor: then the table ends the range.
	upper := []byte{tableAttach + 1}
	if next := uint64(lease) + 1; next != 0 {
		upper = id64(tableAttach, next)
	}
	err = each(r, lower, upper, func(k, _ []byte) error {
		keys = append(keys, bytes.Clone(k[len(lower):]))
		return nil
	})
	return keys, err
}
