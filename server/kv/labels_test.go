package kv

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"althing/process"
	"althing/server/kv/auth"
	"althing/server/kv/engine"
	"althing/server/zones"
)

// newCrashRig returns the store of a member of a crash fault-tolerant cluster of one.
func newCrashRig(t *testing.T) *bftRig {
	o := Options{FS: vfs.NewMem(), Group: process.Group{Voters: []process.ID{1}},
		Members: []Member{{Replica: 1, ID: 1}}}
	s := &bftRig{openWith(t, o), o}
	t.Cleanup(func() { s.check(s.Close()) })
	return s
}

func (s *bftRig) wantLabels(zone string, p zones.Priority) {
	s.t.Helper()
	if m := s.Members()[0]; m.Zone != zone || m.Priority != p {
		s.t.Fatalf("the labels are %q and %d, want %q and %d", m.Zone, m.Priority, zone, p)
	}
}

// opensWithoutLabels reports whether the last release without labels would accept the directory.
func (s *bftRig) opensWithoutLabels() bool {
	p, err := engine.OpenDataDir(s.o.FS, "store", formatVersion, digestVersion, shardedVersion, pinnedVersion)
	if errors.Is(err, ErrFormat) {
		return false
	}
	s.check(err)
	s.check(p.Close())
	return true
}

func TestLabelsSurviveChangesOfTheRecord(t *testing.T) {
	s := newCrashRig(t)
	m := s.Members()[0]
	if !s.opensWithoutLabels() || !bytes.Equal(appendStoredMember(nil, &m), AppendMember(nil, &m)) {
		t.Fatal("a store without labels has a new format")
	}
	s.check(s.by(0, &LabelMember{ID: 1, Zone: "east", Priority: zones.LastResort}, &UpdateMember{ID: 1, Name: "a"}))
	moved := EncodeMembers(s.State().Group, MemberChange{Upsert: &Member{Replica: 1, ID: 1, PeerURLs: []string{"u"}}})
	s.check(s.feed([]process.Entry{{Index: s.State().Index + 1, Epoch: 1,
		Req: process.Request{Kind: process.Members, Cmd: moved}}})[0].Err)
	s.reopen()
	s.wantLabels("east", zones.LastResort)

	other := newCrashRig(t)
	other.loadFrom(s)
	other.wantLabels("east", zones.LastResort)
	if s.opensWithoutLabels() || other.opensWithoutLabels() {
		t.Error("an earlier release would open a store with labels")
	}

	s.check(s.by(0, &LabelMember{ID: 1}))
	s.reopen()
	s.wantLabels("", 0)
	s.want(s.by(0, &LabelMember{ID: 2, Zone: "east"}), ErrMemberNotFound)
	s.want(s.by(0, &LabelMember{ID: 1, Zone: "<b>"}), ErrCommand)
	s.want(s.by(0, &LabelMember{ID: 1, Priority: zones.MaxPriority + 1}), ErrCommand)
}

// A Byzantine member can make some honest members vote for labels and others not, because wire versions are unsigned.
// They must still agree on which requests are valid, and so must a member that lags.
func TestValidityOfLabelsIsTheSameForAllMembers(t *testing.T) {
	lagging, pinned, ahead := newBFT(t, 1, 8), newBFT(t, 1, 8), newBFT(t, 1, 8)
	pinned.check(pinned.PinLabels())
	for id := process.ID(1); id <= 4; id++ {
		ahead.check(ahead.by(id, ahead.LabelsVote(id, true)))
	}
	label := &LabelMember{ID: 1, Zone: "east"}
	for i, s := range []*Store{lagging.Store, pinned.Store, ahead.Store} {
		sensible := func(c Command) bool { return s.Sensible([]process.Request{{Cmd: Encode(c)}}) }
		if sensible(label) || sensible(&As{Command: label}) || sensible(&Batch{Commands: []Command{label}}) {
			t.Errorf("member %d accepts a command that stops an earlier release", i)
		}
		if !sensible(label.Attestation()) {
			t.Errorf("member %d refuses labels that others accept", i)
		}
	}
}

func TestLabelsNeedEveryMembersVote(t *testing.T) {
	s := newBFT(t, 1, 8)
	label := &LabelMember{ID: 1, Zone: "east", Priority: zones.LastResort}
	if s.LabelsVote(2, false) != nil {
		t.Error("a member votes for labels that nobody wants")
	}
	s.check(s.by(1, s.LabelsVote(1, true)))
	for id := process.ID(2); id <= 4; id++ {
		s.check(s.by(1, label.Attestation()))
		s.wantLabels("", 0)
		if s.attestations[labelsKey] == nil {
			t.Error("the attestation is not stored, as it is by an earlier release")
		}
		s.check(s.by(id, s.LabelsVote(id, false)))
	}
	s.wantVersion(LabelsVersion)
	s.want(s.by(1, label), ErrCommand)
	s.want(s.by(9, label.Attestation()), ErrMemberNotFound)
	for _, bad := range []auth.Identity{{User: "<b>"}, {Revision: 101}, {Revision: 1 << 32}} {
		s.want(s.by(1, &AuthAttestation{Client: labelsKey, Who: bad}), ErrCommand)
	}
	s.check(s.by(1, label.Attestation()))
	s.reopen()
	s.wantLabels("east", zones.LastResort)

	other := newBFT(t, 1, 8)
	other.loadFrom(s)
	if other.opensWithoutLabels() || !bytes.Equal(s.stateDigest(), other.stateDigest()) {
		t.Error("the labels did not survive a restart or a snapshot")
	}
}
