package kv

import (
	"bytes"
	"fmt"
	"math"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv/auth"
)

func TestAnonymousEntryActsAsAClientOnly(t *testing.T) {
	s := newBFT(t, ClusterVersion, 8)
	s.check(s.by(process.Anonymous, &LeaseGrant{ID: 7, TTL: 60}, &Put{Key: []byte("k"), Lease: 7}, &LeaseRenew{ID: 7}))
	alarm := Alarm{Member: s.Members()[0].ID, Kind: NoSpace}
	s.check(s.by(1, &SetAlarm{Alarm: alarm, Raise: true}))
	expiry := &LeaseExpire{Leases: []Expiry{{ID: 7, Granted: s.leases[7].Granted}}}
	s.check(s.by(1, expiry))
	users := s.Auth()
	for _, c := range []Command{
		expiry, &SetAlarm{Alarm: alarm}, addUser("eve", 1), s.AsRoot(addUser("eve", 1)),
		signedBy(clientKey(1), bftCluster, 1, addUser("eve", 1)), vote(clockBallot, 1), vote(versionBallot, 2),
		&AuthAttestation{Client: signing.Of(clientKey(1)), Who: auth.Identity{User: "root"}},
		&UpdateMember{ID: alarm.Member, Name: "eve"}, &Raise{},
	} {
		s.want(s.by(process.Anonymous, c), auth.ErrDenied)
	}
	if _, alive := s.leases[7]; !alive || len(s.meta.alarms) != 1 || s.Auth() != users {
		t.Errorf("the lease is alive: %t; alarms: %v", alive, s.meta.alarms)
	}
}

func TestAnonymousEntryNeedsAUsersSignature(t *testing.T) {
	s := newBFT(t, ClusterVersion, 8)
	s.enableAuth()
	put := &Put{Key: []byte("k"), Value: []byte("v")}
	for _, c := range []Command{put, s.AsRoot(put), &Compact{Revision: 1}, &LeaseRenew{ID: 7}} {
		s.want(s.by(process.Anonymous, c), auth.ErrDenied)
	}
	s.want(s.by(process.Anonymous, signedBy(clientKey(1), bftCluster, 1, put)), auth.ErrNoName)
	if len(s.signers) > 0 {
		t.Error("a stranger's key is in the table of signers")
	}
	s.vouch(1, "root", 1, 2)
	s.check(s.by(process.Anonymous, signedBy(clientKey(1), bftCluster, 2, put)))

	// A miner that copies an administrator's command neither executes nor voids it.
	change, before := signedBy(clientKey(rootClient), bftCluster, 1, addRole("r")), s.Auth()
	if s.want(s.by(process.Anonymous, change), auth.ErrNoName); s.Auth() != before {
		t.Error("users or roles have changed")
	}
	s.check(s.by(1, change))
}

func TestAnonymousCommandCannotCostMuchMoreThanItsBytes(t *testing.T) {
	s := newBFT(t, ClusterVersion, 8)
	s.check(s.by(process.Anonymous, &Put{Key: []byte("k"), Value: []byte("large")}))
	copying, wide := &Put{Key: []byte("k"), IgnoreValue: true}, &Txn{}
	for i := range maxAnonymousOps/2 + 1 {
		wide.Then = append(wide.Then, &Txn{Then: []Op{&Put{Key: fmt.Append(nil, i)}}})
	}
	for i, c := range []Command{copying, &Txn{Else: []Op{copying}}, wide} {
		want := map[bool]error{true: ErrTooManyOps, false: auth.ErrDenied}[c == wide]
		s.want(s.by(process.Anonymous, c), want)
		batch := &Batch{Commands: []Command{c}}
		s.want(s.by(process.Anonymous, signedBy(clientKey(1), bftCluster, uint64(i+1), batch)), want)
		s.check(s.by(1, c))
	}
}

func TestStrangerCannotFillTheAnonymousShareForGood(t *testing.T) {
	for _, numbers := range [][]uint64{{math.MaxUint64}, {numberAt(0), math.MaxUint64}} {
		s := newBFT(t, ClusterVersion, 8)
		for i := range 20 {
			for _, number := range numbers {
				_ = s.sign(process.Anonymous, 100+i, number) // The first ones get in.
			}
			s.tick(0)
		}
		s.tick(2 * time.Minute)
		s.check(s.sign(process.Anonymous, 1, numberAt(2*time.Minute)))
	}
}

func TestAnonymousSignersAreBounded(t *testing.T) {
	s := newBFT(t, 0, 8)
	s.want(s.sign(process.Anonymous, 1, numberAt(0)), auth.ErrDenied)
	s.upgrade(1, 2, 3, 4)
	for i := range 8 {
		s.tick(0)
		s.check(s.sign(process.Anonymous, i, numberAt(0)))
	}
	s.want(s.sign(process.Anonymous, 8, numberAt(0)), ErrTooManySigners)
	s.check(s.sign(1, 8, numberAt(0)))
	s.tick(2 * time.Minute)
	s.check(s.sign(process.Anonymous, 9, numberAt(2*time.Minute)))
	before := s.stateDigest()
	if s.reopen(); !bytes.Equal(s.stateDigest(), before) {
		t.Error("a restart changes the state")
	}
}
