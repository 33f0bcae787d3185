package kv

import (
	"cmp"
	"slices"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv/auth"
)

// A ballot holds the latest vote of each member on one question. It is stored as the attestations of a reserved client
// key, and a vote is an AuthAttestation for that key. Release 0.2 stores such an entry as this release does and takes
// no action on it, so members can vote while some of them run 0.2.
//
// The reserved keys are not points of the curve. No client can prove that it has one, and so no client can make a
// member of any release vote.
var (
	versionBallot = signing.Public{2} // the highest cluster version that the member supports
	clockBallot   = signing.Public{7} // the time by its clock: see advanceClock
	changeBallot  = signing.Public{8} // the change of users and roles that it asks for: see confirm

	ballots = []signing.Public{versionBallot, clockBallot, changeBallot}
)

// maxVoteBytes bounds the text of a vote: a SHA-256 digest.
const maxVoteBytes = 32

func isBallot(k signing.Public) bool { return slices.Contains(ballots, k) }

// vote returns the command that casts a number in a ballot. The user name makes a ballot with f+1 votes one of the last
// clients that cluster version 0 evicts.
func vote(ballot signing.Public, number uint64) *AuthAttestation {
	return &AuthAttestation{Client: ballot, Who: auth.Identity{User: "vote", Revision: number}}
}

// voteOf returns the number that a member has cast, or 0.
func (v *attestations) voteOf(member process.ID) uint64 {
	if v != nil {
		for _, w := range v.byMember {
			if w.by == member {
				return w.who.Revision
			}
		}
	}
	return 0
}

// tally returns the votes of some members, the highest first. A member that has not voted counts as 0.
func (v *attestations) tally(members []process.ID) []uint64 {
	votes := make([]uint64, len(members))
	for i, id := range members {
		votes[i] = v.voteOf(id)
	}
	slices.SortFunc(votes, func(a, b uint64) int { return cmp.Compare(b, a) })
	return votes
}

// onVote records a vote, and acts on the ballot.
func (w *applyBatch) onVote(c *AuthAttestation) error {
	if len(c.Who.User) > maxVoteBytes {
		return ErrCommand
	}
	switch {
	case c.Client == clockBallot:
		w.addAttestation(c)
		w.advanceClock()
	case c.Client == versionBallot && c.Who.Revision > w.s.meta.version:
		w.addAttestation(c)
		w.raiseVersion()
	}
	return nil
}
