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

// A registrar keeps this member's record in the member list up to date, and notices when it is removed.
type registrar struct {
	*replica
	trust   Trust
	propose proposeFunc
	removed chan struct{} // see Server.Removed

	labelsBlocked time.Time // since when the labels wait for other members; zero: they do not
	labelsWarned  bool
}

func newRegistrar(r *replica, trust Trust, propose proposeFunc) *registrar {
	return &registrar{replica: r, trust: trust, propose: propose, removed: make(chan struct{})}
}

func (r *registrar) run() {
	// The labels go first, so that replicas are rarely placed on a member whose zone is not known yet.
	for ok := true; ok; ok = pause(r.life, upkeepInterval) {
		r.publishLabels()
		r.publish()
	}
}

// awaitListed implements Server.AwaitListed.
func (r *registrar) awaitListed(ctx context.Context) bool {
	select {
	case <-r.caughtUp: // Until then, a later entry may replace the record.
		return r.awaitRecord(ctx)
	case <-ctx.Done():
	case <-r.life.Done():
	}
	return false
}

// awaitRecord implements Server.AwaitRecord.
func (r *registrar) awaitRecord(ctx context.Context) bool {
	for {
		// Labels that wait for other members do not keep this one from being ready.
		if _, current := r.ownRecord(); current && (!r.labelsStale() || r.labelsObstacle() != nil) {
			return true
		}
		if r.life.Err() != nil || !pause(ctx, listingPoll) {
			return false
		}
	}
}

// ownRecord reports whether the store has a record of this member, and whether its name and client URLs are current.
func (r *registrar) ownRecord() (exists, current bool) {
	for _, m := range r.Store.Members() {
		if m.ID == r.Member {
			return true, m.Name == r.Name && slices.Equal(m.ClientURLs, r.ClientURLs)
		}
	}
	return false, r.Unregistered
}

// publish brings the name and client URLs in this member's record up to date. It is called for as long as the member
// runs, because a membership change replaces records and may undo a concurrent update.
func (r *registrar) publish() {
	if exists, current := r.ownRecord(); !exists || current {
		return
	}
	c := &kv.UpdateMember{ID: r.Member, Name: r.Name, ClientURLs: r.ClientURLs}
	if _, err := r.propose(r.life, c); err != nil && r.life.Err() == nil {
		r.Log.Warn("could not publish the name and client URLs of this member", "error", err)
	}
}

// watchRemoval closes removed once this member has left the member list and is no longer needed.
func (r *registrar) watchRemoval() {
	seen := false
	for {
		here := slices.ContainsFunc(r.Store.Members(), func(m kv.Member) bool { return m.ID == r.Member })
		if seen && !here && r.trust.MayLeave() {
			close(r.removed)
			return
		}
		seen = seen || here
		if !pause(r.life, upkeepInterval) {
			return
		}
	}
}
