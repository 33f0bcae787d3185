package etcd

import (
	"context"
	"errors"
	"slices"
	"time"

	"althing/server/kv"
)

// listingPoll is how often a starting member looks at its own record. Clients wait for the result.
const listingPoll = 10 * time.Millisecond

var errUnlisted = errors.New("the member list does not show this member as started yet")

// AwaitListed waits until this member has caught up and the member list has its name and client URLs. Tools find
// members by those, so a member must not report that it is ready before. It returns false if ctx ends or the server
// closes first.
func (s *Server) AwaitListed(ctx context.Context) bool {
	select {
	case <-s.CaughtUp(): // Until then, a later entry may replace the record.
		return s.AwaitRecord(ctx)
	case <-ctx.Done():
	case <-s.life.Done():
	}
	return false
}

// AwaitRecord waits until the local member list has this member's name and client URLs. Unlike AwaitListed, it needs
// no quorum after a restart.
func (s *Server) AwaitRecord(ctx context.Context) bool {
	for {
		if _, current := s.ownRecord(); current {
			return true
		}
		if s.life.Err() != nil || !pause(ctx, listingPoll) {
			return false
		}
	}
}

// ownRecord reports whether the store has a record of this member, and whether its name and client URLs are current.
func (s *Server) ownRecord() (exists, current bool) {
	for _, m := range s.Store.Members() {
		if m.ID == s.Member {
			return true, m.Name == s.Name && slices.Equal(m.ClientURLs, s.ClientURLs)
		}
	}
	return false, false
}

// publish brings the name and client URLs in this member's record up to date. It is called for as long as the member
// runs, because a membership change replaces records and may undo a concurrent update.
func (s *Server) publish() {
	if exists, current := s.ownRecord(); !exists || current {
		return
	}
	c := &kv.UpdateMember{ID: s.Member, Name: s.Name, ClientURLs: s.ClientURLs}
	if _, err := s.propose(s.life, c); err != nil && s.life.Err() == nil {
		s.Log.Warn("could not publish the name and client URLs of this member", "error", err)
	}
}
