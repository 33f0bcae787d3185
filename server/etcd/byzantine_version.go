package etcd

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/kv"
)

// LevelClusterVersion is the first level of members that support cluster version 1: see kv.ClusterVersion.
const LevelClusterVersion = 6

var errVersionPending = status.Error(codes.FailedPrecondition, "etcdserver: this needs cluster version 1, for which "+
	"not all members have voted: upgrade and start all members, or remove those that stay down")

// keepVoting casts the votes of this member in a Byzantine fault-tolerant cluster.
func (s *Server) keepVoting() {
	for was := s.Store.ClusterVersion(); s.Byzantine && pause(s.life, upkeepInterval); {
		s.voteForVersion()
		if vote := s.Store.ClockVote(s.Self, time.Now()); vote != nil {
			s.cast(vote)
		}
		if now := s.Store.ClusterVersion(); now != was {
			s.Log.Info("the cluster version has changed: earlier releases can no longer be members", "version", now)
			was = now
		}
	}
}

// voteForVersion votes for this release's cluster version. A vote rules out a downgrade of this member, so it waits
// until all members appear to be upgraded. Safety does not rest on their levels, which are not signed.
func (s *Server) voteForVersion() {
	votes := s.Store.VersionVotes(s.Self)
	if len(votes) == 0 || s.requireVersionsKnown() != nil || s.requireVersion(LevelClusterVersion, "cluster versions", "") != nil {
		return
	}
	if err := s.Store.Pin(); err != nil {
		s.Log.Error("could not vote for the cluster version: trying again", "error", err)
		return
	}
	for _, c := range votes {
		s.cast(c)
	}
}

// cast submits a vote. One that is lost is still due in the next round.
func (s *Server) cast(vote kv.Command) {
	if _, err := s.do(s.life, process.Command, kv.Encode(vote)); err != nil {
		s.Log.Debug("could not submit a vote", "error", err)
	}
}

// awaitClusterVersion waits until a Byzantine fault-tolerant cluster has left version 0. A new one needs a moment.
func (s *Server) awaitClusterVersion(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*s.Election)
	defer cancel()
	for s.Byzantine && s.Store.ClusterVersion() == 0 {
		if !pause(ctx, listingPoll) {
			return errVersionPending
		}
	}
	return nil
}
