package etcd

import (
	"slices"

	"althing/process"
	"althing/server/kv"
)

// followMembers finds out when this member is removed.
func (s *Server) followMembers() {
	seen := false
	for {
		here := slices.ContainsFunc(s.Store.Members(), func(m kv.Member) bool { return m.ID == s.Member })
		if seen && !here && s.needless() {
			close(s.removed)
			return
		}
		seen = seen || here
		if !pause(s.life, upkeepInterval) {
			return
		}
	}
}

// needless reports whether the others can do without this member, once it is removed. Where members may lie, they
// need it until the group without it has begun.
func (s *Server) needless() bool {
	st, _ := s.Group.Status()
	return !s.Byzantine || st.Role == process.Removed
}

// upkeep publishes the name and client URLs of this member, and enforces the quota.
func (s *Server) upkeep() {
	for {
		s.publish()
		s.reconcile()
		if !pause(s.life, upkeepInterval) {
			return
		}
	}
}
