package althing

import (
	"fmt"
	"log/slog"
	"sync"

	"althing/process"
	"althing/quorum"
	"althing/server/member/core"
	"althing/server/rsm"
)

// group is the number of the only consensus group.
const group = 1

// A host is what the parts of a replica share.
type host struct {
	config    Config
	protocol  process.Protocol
	byzantine bool
	dir       core.Dir
	log       *slog.Logger
	life      *core.Lifecycle
	// changed fires when the protocol's status, the membership or the leadership term has changed.
	changed signal

	// These fields are set by Open, in this order.
	self   *core.Self
	peers  *core.Peers
	stalls *core.StallMonitor
	store  *rsm.Store
	core.Replica
}

// voters returns the voters, or all known members while this one has no state.
func (h *host) voters() (ids []process.ID) {
	if s := h.store.Summary(); s.Index > 0 {
		return s.Group.Voters
	}
	for id := range h.self.Identity().Peers {
		ids = append(ids, id)
	}
	return ids
}

// reachable reports whether a member is this one, or is connected and has been heard from recently.
func (h *host) reachable(id process.ID) bool {
	return id == h.ID || h.Node.Connected(id) && h.stalls.Heard(id)
}

// isQuorum reports whether the voters that count are a quorum.
func (h *host) isQuorum(voters []process.ID, counts func(process.ID) bool) bool {
	needed := quorum.Majority(len(voters))
	if h.byzantine {
		needed = len(voters) - quorum.MostFaults(len(voters), quorum.Byzantine)
	}
	for _, id := range voters {
		if counts(id) {
			needed--
		}
	}
	return needed <= 0
}

// nameOf returns the name of a member for messages.
func (h *host) nameOf(id process.ID) string {
	if s := h.store.Summary(); s.Numbered(id).Name != "" {
		return s.Numbered(id).Name
	}
	return fmt.Sprint("replica ", id)
}

// A signal wakes all who wait for the next change of something.
type signal struct {
	mu sync.Mutex
	c  chan struct{}
}

// next returns a channel that the next fire closes.
func (s *signal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c != nil {
		close(s.c)
		s.c = nil
	}
}

// storedMembers is the core.Membership of a replica's store.
type storedMembers struct{ *host }

func (m storedMembers) Members() (all []core.Record) {
	for _, r := range m.store.Summary().Members {
		all = append(all, core.Record{Replica: r.Replica, ID: uint64(r.Replica), Name: r.Name,
			PeerURLs: peerURLs(r.Address)})
	}
	return all
}

func (m storedMembers) LastReplica() process.ID                     { return m.store.Summary().Last }
func (storedMembers) ClusterVersion() (version, minWireVersion int) { return 0, 0 }
