package kv

import (
	"fmt"
	"maps"
	"slices"

	"althing/internal/signing"
	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/auth"
	"althing/server/zones"
)

// LabelsVersion is the cluster version from which the members of a Byzantine fault-tolerant group can have labels. The
// members vote for it only once one of them has a label to publish, so that other clusters can still be downgraded.
const LabelsVersion = 2

// LabelMember sets the zone and the leader priority of a member. Nothing else changes them: the record in a
// MemberChange has no labels, and keeps those of the record that it replaces.
type LabelMember struct {
	ID       uint64
	Zone     string
	Priority zones.Priority
}

func (c *LabelMember) append(b []byte) []byte {
	return appendLabels(wire.AppendUints(append(b, tagLabelMember), c.ID), c.Zone, c.Priority)
}

func cutLabelMember(d *wire.Decoder) *LabelMember {
	c := &LabelMember{ID: d.Uint()}
	c.Zone, c.Priority = cutLabels(d)
	return c
}

func appendLabels(b []byte, zone string, p zones.Priority) []byte {
	return append(wire.AppendString(b, zone), byte(p.Level()))
}

func cutLabels(d *wire.Decoder) (string, zones.Priority) {
	zone := string(d.Bytes())
	p, err := zones.ParsePriority(int(d.Byte()))
	d.Require(err == nil && zones.CheckName(zone) == nil)
	return zone, p
}

// Labelled reports whether the member has a zone, or another leader priority than the default.
func (m Member) Labelled() bool { return m.Zone != "" || m.Priority != 0 }

// appendStoredMember appends the value of a member's record in the store. Without labels, earlier releases can read it.
func appendStoredMember(b []byte, m *Member) []byte {
	if b = AppendMember(b, m); m.Labelled() {
		b = appendLabels(b, m.Zone, m.Priority)
	}
	return b
}

// labelsKey is the reserved client key of LabelMember.Attestation. Like those of ballots, it is no point of the curve.
var labelsKey = signing.Public{11}

// Attestation returns the form of the command for a Byzantine fault-tolerant group. From LabelsVersion on, it labels
// the member that submits it. Before, it is an attestation of a client that cannot exist, as in earlier releases.
//
// Members of all releases therefore find it valid at all times. If validity depended on a member's own vote or on how
// far it has applied the log, a Byzantine member could commit an entry that some honest members drop.
func (c *LabelMember) Attestation() *AuthAttestation {
	return &AuthAttestation{Client: labelsKey, Who: auth.Identity{User: c.Zone, Revision: uint64(c.Priority.Level())}}
}

func (w *applyBatch) onLabelMember(c *LabelMember) error {
	if w.s.opts.Byzantine {
		return ErrCommand
	}
	return w.label(c)
}

func (w *applyBatch) onLabelAttestation(c *AuthAttestation) error {
	if c.Who.Revision > uint64(zones.MaxPriority.Level()) || zones.CheckName(c.Who.User) != nil {
		return ErrCommand
	}
	priority, _ := zones.ParsePriority(int(c.Who.Revision)) // It is in range.
	for _, id := range slices.Sorted(maps.Keys(w.s.members)) {
		if w.speaksFor(id) {
			return w.label(&LabelMember{ID: id, Zone: c.Who.User, Priority: priority})
		}
	}
	return ErrMemberNotFound
}

func (w *applyBatch) label(c *LabelMember) error {
	m, ok := w.s.members[c.ID]
	if !ok {
		return ErrMemberNotFound
	}
	must(w.s.PinLabels())
	m.Zone, m.Priority = c.Zone, c.Priority
	w.setMember(m)
	return nil
}

// PinLabels makes the releases without labels refuse the directory. It includes Pin. A member must call it before it
// votes for LabelsVersion.
func (s *Store) PinLabels() error {
	if s.labelled.Load() {
		return nil
	}
	if err := s.dir.SetVersion(labelledVersion); err != nil {
		return fmt.Errorf("mark the store as having member labels: %w", err)
	}
	s.pinned.Store(true)
	s.labelled.Store(true)
	return nil
}

// UsesLabels reports whether the cluster has labels now, or has agreed to allow them. All members then support them.
func (s *Store) UsesLabels() bool {
	return s.ClusterVersion() >= LabelsVersion || slices.ContainsFunc(s.Members(), Member.Labelled)
}

func (in *loadedState) usesLabels() bool {
	for _, m := range in.members {
		if m.Labelled() {
			return true
		}
	}
	return in.meta.version >= LabelsVersion
}

// LabelsVote returns the vote for LabelsVersion that a member has to submit, or nil. It is due if the member wants to
// publish labels, or if another member has voted.
func (s *Store) LabelsVote(self process.ID, wanted bool) Command {
	p := s.pub.Load()
	if p == nil || p.meta.version != LabelsVersion-1 || !p.meta.state.Group.Has(self) {
		return nil
	}
	s.clients.RLock()
	defer s.clients.RUnlock()
	ballot, group := s.attestations[versionBallot], &p.meta.state.Group
	// After the removal of the last member without a vote, any vote completes the ballot.
	if ballot.voteOf(self) >= LabelsVersion && ballot.supported(group) < LabelsVersion {
		return nil
	}
	if !wanted && ballot.tally(group.Members())[0] < LabelsVersion {
		return nil
	}
	return vote(versionBallot, LabelsVersion)
}

// Labels returns the zones and the leader priorities of the members. A map is nil if no member has such a label.
func (s *Store) Labels() (z zones.Map, p zones.Priorities) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, m := range s.members {
		if m.Zone != "" {
			if z == nil {
				z = make(zones.Map)
			}
			z[process.ID(m.Replica)] = m.Zone
		}
		if m.Priority != 0 {
			if p == nil {
				p = make(zones.Priorities)
			}
			p[process.ID(m.Replica)] = m.Priority
		}
	}
	return z, p
}
