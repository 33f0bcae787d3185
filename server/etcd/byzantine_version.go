package etcd

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/kv"
)

// LevelClusterVersion is the first wire version that supports cluster version 1: see kv.ClusterVersion.
const LevelClusterVersion = 6

var errVersionPending = status.Error(codes.FailedPrecondition, "etcdserver: this needs cluster version 1, for which "+
	"not all members have voted: upgrade and start all members, or remove those that stay down")

// voteOnVersionAndClock casts this member's votes on the cluster version and on the time, until the server closes.
func (t *byzantineTrust) voteOnVersionAndClock() {
	for was := t.Store.ClusterVersion(); pause(t.life, upkeepInterval); {
		t.voteForVersion()
		t.voteForLabels()
		if vote := t.Store.ClockVote(t.Self, t.Date()); vote != nil {
			t.cast(vote)
		}
		if now := t.Store.ClusterVersion(); now != was {
			t.Log.Info("the cluster version has changed: earlier releases can no longer be members", "version", now)
			was = now
		}
	}
}

// voteForVersion votes for this release's cluster version. A vote rules out a downgrade of this member, so it waits
// until all members appear to be upgraded. Safety does not rest on their wire versions, which are not signed.
func (t *byzantineTrust) voteForVersion() {
	votes := t.Store.VersionVotes(t.Self)
	if len(votes) == 0 || t.requireVersionsKnown() != nil ||
		t.requireVersion(LevelClusterVersion, "cluster versions", "") != nil {
		return
	}
	if err := t.Store.Pin(); err != nil {
		t.Log.Error("could not vote for the cluster version: trying again", "error", err)
		return
	}
	for _, c := range votes {
		t.cast(c)
	}
}

// cast submits a vote. One that is lost is still due in the next round.
func (t *byzantineTrust) cast(vote kv.Command) {
	if _, err := t.commit(t.life, kv.Encode(vote)); err != nil {
		t.Log.Debug("could not submit a vote", "error", err)
	}
}

// AwaitClusterVersion waits until a Byzantine fault-tolerant cluster has left version 0. A new one needs a moment.
func (t *byzantineTrust) AwaitClusterVersion(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*t.Election)
	defer cancel()
	for t.Store.ClusterVersion() == 0 {
		if !pause(ctx, listingPoll) {
			return errVersionPending
		}
	}
	return nil
}
