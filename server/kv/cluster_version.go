package kv

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"althing/internal/signing"
	"althing/process"
)

// ClusterVersion is the cluster version for which every member votes unasked. The cluster version selects the rules of
// Apply in a Byzantine fault-tolerant group; other groups stay at 0. It is part of the meta record, and so of the
// digest and of snapshots. It never decreases.
//
//	0  the rules of release 0.2, with their faults, so that its logs replay to the same state
//	1  a refused signer leaves no trace in memory; each member has a bounded share of the signers and the
//	   attestations; votes of removed members do not count; no single member can change users and roles
//	2  members can have labels; see LabelsVersion
//
// The version rises at the entry with which the last member votes for it. A Byzantine member therefore cannot raise it
// while an honest member runs an earlier release. It can withhold its vote, as a dead member does, until the operator
// removes it.
const ClusterVersion = 1

// ClusterVersion returns the cluster version in effect.
func (s *Store) ClusterVersion() uint64 {
	if p := s.pub.Load(); p != nil {
		return p.meta.version
	}
	return 0
}

// Pin makes earlier releases refuse the directory. A member must call it before it votes for ClusterVersion: the vote
// may take effect at any later time, and an earlier release would not notice that.
func (s *Store) Pin() error {
	if s.pinned.Load() {
		return nil
	}
	if err := s.dir.SetVersion(pinnedVersion); err != nil {
		return fmt.Errorf("mark the store as needing cluster version %d: %w", ClusterVersion, err)
	}
	s.pinned.Store(true)
	return nil
}

// VersionVotes returns what a member has to submit, in order, for the cluster to reach ClusterVersion. It returns
// nothing while only the votes of others are missing.
func (s *Store) VersionVotes(self process.ID) (cs []Command) {
	p := s.pub.Load()
	if p == nil || !s.opts.Byzantine || p.meta.version >= ClusterVersion || !p.meta.state.Group.Has(self) {
		return nil
	}
	s.clients.RLock()
	defer s.clients.RUnlock()
	ballot := s.attestations[versionBallot]
	// After the removal of the last member without a vote, any vote completes the ballot.
	if ballot.voteOf(self) >= ClusterVersion && ballot.supported(&p.meta.state.Group) < ClusterVersion {
		return nil
	}
	if ballot == nil && len(s.attestations) >= s.limits.attestations {
		// Version 0 evicts a new client at once if all others are proven. So all members withdraw from the same one.
		first := slices.MinFunc(slices.Collect(maps.Keys(s.attestations)), func(a, b signing.Public) int {
			return bytes.Compare(a[:], b[:])
		})
		cs = append(cs, &AuthAttestation{Client: first})
	}
	return append(cs, vote(versionBallot, ClusterVersion))
}

// MissingVotes returns the members that keep a Byzantine fault-tolerant cluster below ClusterVersion.
func (s *Store) MissingVotes() []Member {
	if !s.opts.Byzantine || s.ClusterVersion() >= ClusterVersion {
		return nil
	}
	members := s.Members()
	s.clients.RLock()
	defer s.clients.RUnlock()
	return slices.DeleteFunc(members, func(m Member) bool {
		return s.attestations[versionBallot].voteOf(process.ID(m.Replica)) >= ClusterVersion
	})
}

// supported returns the highest version for which all members of a group have voted.
func (v *attestations) supported(g *process.Group) uint64 {
	votes := v.tally(g.Members())
	if len(votes) == 0 {
		return 0
	}
	return votes[len(votes)-1]
}

// voteCounts reports whether what a member has said is one of the f+1 votes that a decision needs. A removed member and
// a current one may both be Byzantine.
func (m *meta) voteCounts(member process.ID) bool {
	return m.version == 0 || m.state.Group.Votes(member)
}

// raiseVersion moves to the version that all members support.
func (w *applyBatch) raiseVersion() {
	m := &w.s.meta
	next := w.s.attestations[versionBallot].supported(&m.state.Group)
	if !w.s.opts.Byzantine || next <= m.version {
		return
	}
	if next > LabelsVersion {
		panic(fmt.Errorf("the log moves to cluster version %d: %w", next, ErrNewer))
	}
	if must(w.s.Pin()); next >= LabelsVersion {
		must(w.s.PinLabels())
	}
	m.version = next
	for k, v := range w.s.attestations {
		if isBallot(k) {
			w.setAttestations(k, nil)
		} else if slices.ContainsFunc(v.byMember, w.oversized) {
			w.setAttestations(k, v.without(w.oversized))
		}
	}
	// Version 0 keeps refused signers in memory only, so they differ between replicas.
	maps.DeleteFunc(w.s.signers, func(k signing.Public, n *usedNumbers) bool { return n.used == 0 && k != floorKey })
	w.s.countShares()
}
