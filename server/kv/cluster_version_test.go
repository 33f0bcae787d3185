package kv

import (
	"bytes"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/oasisprotocol/curve25519-voi/curve"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv/auth"
	"althing/server/kv/engine"
)

const (
	bftCluster = 5
	byzantine  = process.ID(4)
)

// A bftRig is the store of a member of a Byzantine fault-tolerant cluster of four.
type bftRig struct {
	*rig
	o Options
}

// newBFT returns a store at a cluster version, whose tables of clients have a small limit.
func newBFT(t testing.TB, version uint64, limit int) *bftRig {
	o := Options{FS: vfs.NewMem(), Cluster: bftCluster, Byzantine: true, Digest: true, Negotiate: version == 0,
		Operators: []signing.Public{signing.Of(clientKey(0))}}
	for id := uint16(1); id <= 4; id++ {
		o.Group.Voters = append(o.Group.Voters, process.ID(id))
		o.Members = append(o.Members, Member{Replica: id, ID: uint64(id)})
	}
	s := &bftRig{openWith(t, o), o}
	s.limits = clientLimits{limit, limit}
	t.Cleanup(func() { s.check(s.Close()) })
	return s
}

func clientKey(i int) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(binary.BigEndian.AppendUint64(make([]byte, 24), uint64(i)))
}

func (s *bftRig) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *bftRig) want(err, want error) {
	s.t.Helper()
	if !errors.Is(err, want) {
		s.t.Fatalf("got the error %v, want %v", err, want)
	}
}

// by applies commands that a member has submitted, and returns the error of the last.
func (s *bftRig) by(member process.ID, cs ...Command) (err error) {
	es := s.entries(cs...)
	for i := range es {
		es[i].By = member
	}
	for _, r := range s.feed(es) {
		err = r.Err
	}
	return err
}

// sign applies an empty batch of a client.
func (s *bftRig) sign(member process.ID, client int, number uint64) error {
	return s.by(member, signedBy(clientKey(client), bftCluster, number, &Batch{}))
}

// regroup applies a change of the members.
func (s *bftRig) regroup(voters ...process.ID) {
	cmd := EncodeMembers(process.Group{Voters: voters}, MemberChange{})
	s.check(s.feed([]process.Entry{{Index: s.State().Index + 1, Epoch: 1,
		Req: process.Request{Kind: process.Members, Cmd: cmd}}})[0].Err)
}

// upgrade has members cast the votes for the cluster version that are due.
func (s *bftRig) upgrade(members ...process.ID) {
	for _, id := range members {
		s.check(s.by(id, s.VersionVotes(id)...))
	}
}

func (s *bftRig) wantVersion(want uint64) {
	s.t.Helper()
	if got := s.ClusterVersion(); got != want {
		s.t.Fatalf("the cluster version is %d, want %d", got, want)
	}
}

func (s *bftRig) reopen() {
	_, err := s.Sync()
	s.check(errors.Join(err, s.Close()))
	limits := s.limits
	s.rig = openWith(s.t, s.o)
	s.limits = limits
}

// loadFrom replaces the state by a snapshot of another store.
func (s *bftRig) loadFrom(other *bftRig) {
	i, err := other.Image()
	s.check(err)
	var b bytes.Buffer
	_, err = i.WriteTo(&b)
	s.check(errors.Join(err, i.Close()))
	_, err = s.Stage(&b)
	s.check(err)
	s.check(s.Load())
}

func (s *bftRig) stateDigest() []byte {
	i, err := s.Image()
	s.check(err)
	d, err := i.(process.Digested).Digest()
	s.check(errors.Join(err, i.Close()))
	return d
}

// opensInRelease02 reports whether release 0.2 would accept the directory.
func (s *bftRig) opensInRelease02() bool {
	p, err := engine.OpenDataDir(s.o.FS, "store", formatVersion, digestVersion, shardedVersion)
	if errors.Is(err, ErrFormat) {
		return false
	}
	s.check(err)
	s.check(p.Close())
	return true
}

func TestClusterVersionNeedsEveryMember(t *testing.T) {
	s := newBFT(t, 0, 8)
	s.upgrade(1, 2)
	for range 4 {
		s.check(s.by(byzantine, vote(versionBallot, ClusterVersion), vote(versionBallot, 99)))
	}
	s.check(s.by(9, vote(versionBallot, ClusterVersion))) // not a member
	s.wantVersion(0)
	if votes := s.VersionVotes(1); len(votes) > 0 || !s.opensInRelease02() {
		t.Fatalf("while a vote is missing, member 1 submits %v, or a downgrade is refused", votes)
	}
	s.upgrade(3)
	s.wantVersion(ClusterVersion)
	s.check(s.by(byzantine, vote(versionBallot, 0), vote(versionBallot, 99)))
	s.reopen()
	s.wantVersion(ClusterVersion)
	joiner := newBFT(t, 0, 8)
	joiner.loadFrom(s)
	joiner.wantVersion(ClusterVersion)
	if s.opensInRelease02() || joiner.opensInRelease02() || !bytes.Equal(s.stateDigest(), joiner.stateDigest()) {
		t.Error("release 0.2 accepts a store with a cluster version, or a snapshot changes its digest")
	}
}

func TestClusterVersionAfterRemovalOfSilentMember(t *testing.T) {
	s := newBFT(t, 0, 8)
	s.upgrade(1, 2, 3)
	s.regroup(1, 2, 3, 5)
	s.upgrade(1, 2, 3)
	s.wantVersion(0) // The replacement may run 0.2.
	s.regroup(1, 2, 3)
	s.wantVersion(0) // The removed member still has to certify this state.
	s.upgrade(1)
	s.wantVersion(ClusterVersion)
}

func TestClusterVersionWithFullAttestations(t *testing.T) {
	s := newBFT(t, 0, 4)
	for i := range 4 {
		for _, id := range s.o.Group.Voters {
			s.check(s.by(id, &AuthAttestation{Client: signing.Of(clientKey(i)), Who: auth.Identity{User: "ann"}}))
		}
	}
	s.upgrade(1, 2, 3, 4, 1, 2, 3, 4)
	s.wantVersion(ClusterVersion)
}

// A member that may still run beside 0.2 accepts only what 0.2 accepts.
func TestPin(t *testing.T) {
	s := newBFT(t, 0, 8)
	raise := []process.Request{{Cmd: Encode(&Raise{Revision: 9})}}
	if s.Sensible(raise) {
		t.Error("a Raise is accepted before the member has voted")
	}
	s.check(s.Pin())
	s.reopen()
	if !s.Sensible(raise) || s.opensInRelease02() {
		t.Error("after Pin, a Raise is refused, or release 0.2 accepts the directory")
	}
}

func TestNoClientHasTheKeyOfABallot(t *testing.T) {
	for i := range 256 {
		k := signing.Public{byte(i)}
		if (isBallot(k) || k == labelsKey) && new(curve.EdwardsPoint).UnmarshalBinary(k[:]) == nil {
			t.Errorf("%v is a valid public key", k)
		}
	}
}

// Release 0.2 keeps a refused signer in memory, which its logs depend on. A restart must not matter after that.
func TestRefusedSignerLeavesNoTrace(t *testing.T) {
	s := newBFT(t, 0, 8)
	s.want(s.sign(1, 1, 0), ErrDuplicate)
	if len(s.signers) != 1 {
		t.Fatal("cluster version 0 differs from release 0.2")
	}
	s.upgrade(1, 2, 3, 4)
	s.want(s.sign(1, 2, 0), ErrDuplicate)
	if len(s.signers) != 0 {
		t.Errorf("%d signers are in memory, and none on disk", len(s.signers))
	}
}
