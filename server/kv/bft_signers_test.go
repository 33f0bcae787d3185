package kv

import (
	"math"
	"strings"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv/auth"
)

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

func numberAt(after time.Duration) uint64 { return uint64(noon.Add(after).UnixNano()) }

// tick has the honest members cast the votes on the time that are due.
func (s *bftRig) tick(after time.Duration) {
	for id := range byzantine - 1 {
		if c := s.ClockVote(id+1, noon.Add(after)); c != nil {
			s.check(s.by(id+1, c))
		}
	}
}

func TestByzantineMemberCannotRaiseTheFloor(t *testing.T) {
	s := newBFT(t, ClusterVersion, 8)
	s.check(s.sign(1, 1, numberAt(0)))
	for i := range 20 {
		_ = s.sign(byzantine, 100+i, math.MaxUint64) // Its share takes the first ones.
		s.check(s.by(byzantine, vote(clockBallot, math.MaxUint64)))
		s.tick(time.Duration(i) * time.Minute)
	}
	s.want(s.sign(byzantine, 200, math.MaxUint64), ErrTooManySigners)
	s.check(s.sign(1, 1, numberAt(0)+1))
	s.check(s.sign(1, 2, numberAt(time.Hour)))
	// It cannot fill the share of an honest member with signers that are never forgotten.
	s.want(s.sign(byzantine, 2, math.MaxUint64), ErrTooManySigners)
	s.want(s.MaySubmit(1, signedBy(clientKey(2), bftCluster, numberAt(MaxClockAhead+1), &Batch{}), noon), ErrClockAhead)
	if len(s.signers) != 10 {
		t.Errorf("%d signers, want a full share and two more", len(s.signers))
	}
}

func TestFullShareDrainsWithoutReplays(t *testing.T) {
	s := newBFT(t, ClusterVersion, 8)
	for i := range 8 {
		s.check(s.sign(1, i, numberAt(0)))
	}
	s.tick(time.Second)
	s.want(s.sign(1, 8, numberAt(time.Second)), ErrTooManySigners)
	s.check(s.sign(2, 8, numberAt(time.Second))) // The refusal has not used the number.
	s.tick(2 * time.Minute)
	s.check(s.by(byzantine, vote(clockBallot, 1)))
	s.reopen()
	s.check(s.sign(1, 9, numberAt(2*time.Minute)))
	for i := range 8 {
		s.want(s.sign(byzantine, i, numberAt(0)), ErrDuplicate)
	}
	if s.signers[signing.Of(clientKey(0))] != nil || s.ClockVote(1, noon.Add(time.Hour)) != nil {
		t.Error("the oldest signer is still there, or members go on voting")
	}
}

func TestPoisonedFloorRecovers(t *testing.T) {
	s := newBFT(t, 0, 4)
	s.check(s.sign(1, 1, numberAt(0)))
	for i := range 6 {
		_ = s.sign(byzantine, 100+i, math.MaxUint64) // The last ones are below the floor themselves.
	}
	s.want(s.sign(1, 2, numberAt(time.Second)), ErrDuplicate)
	s.upgrade(1, 2, 3, 4)
	s.check(s.by(byzantine, vote(clockBallot, 1)))
	s.tick(time.Second)
	s.check(s.sign(1, 2, numberAt(2*time.Second)))
	s.want(s.sign(byzantine, 1, numberAt(0)), ErrDuplicate)
}

func TestNobodySignsAsTheFloor(t *testing.T) {
	s := newBFT(t, ClusterVersion, 4)
	s.want(s.by(byzantine, &Signed{Number: 9, Command: Encode(&Batch{})}), ErrCommand)
}

func (s *bftRig) vouch(client int, user string, members ...process.ID) {
	for _, id := range members {
		s.check(s.by(id, &AuthAttestation{Client: signing.Of(clientKey(client)),
			Who: auth.Identity{User: user, Revision: s.Auth().Revision}}))
	}
}

func (s *bftRig) userOf(client int) string {
	return s.attestations[signing.Of(clientKey(client))].identity(&s.meta).User
}

func TestAttestationsHaveShares(t *testing.T) {
	s := newBFT(t, ClusterVersion, 4)
	for i := range 10 { // Sign-ins go on when the table is full, whatever a Byzantine member adds in between.
		s.vouch(i, "ann", 1)
		for j := range 5 {
			s.vouch(100+5*i+j, "eve", byzantine)
		}
		if s.vouch(i, "ann", 2); s.userOf(i) != "ann" {
			t.Fatalf("sign-in %d was evicted", i)
		}
	}
	if len(s.attestations) != 4 {
		t.Errorf("%d standings, want a full table", len(s.attestations))
	}
	long := auth.Identity{User: strings.Repeat("x", maxUnknownName+1)}
	s.want(s.by(byzantine, &AuthAttestation{Who: long}), auth.ErrUserNotFound)
	s.want(s.by(byzantine, &AuthAttestation{Client: clockBallot, Who: long}), ErrCommand)
	s.want(s.by(byzantine, &UpdateMember{ID: 4, Name: strings.Repeat("x", maxListingBytes)}), ErrCommand)
}

// The Byzantine member of today must not complete what a removed one has begun.
func TestRemovedMemberHasNoVote(t *testing.T) {
	s := newBFT(t, ClusterVersion, 4)
	s.check(s.by(1, &LeaseGrant{ID: 7, TTL: 60}))
	expire := &LeaseExpire{Leases: []Expiry{{ID: 7, Granted: s.State().Index}}}
	for _, id := range []process.ID{byzantine, 3} {
		s.vouch(1, "root", id)
		s.check(s.by(id, expire, &SetAlarm{Alarm: Alarm{Member: uint64(id), Kind: Corrupt}, Raise: true}))
		s.regroup(1, 2, 3, 5)
	}
	s.check(s.by(1, put("k", "v")))
	if _, lives := s.Lease(7); !lives || s.userOf(1) != "" {
		t.Errorf("the lease exists: %v; the client is %q", lives, s.userOf(1))
	}
}
