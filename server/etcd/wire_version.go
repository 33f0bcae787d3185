package etcd

import (
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
)

// versionPromotion is the first level of a leader that gives an added voter its vote: see
// step. Under an earlier one it would stay a learner of the protocol.
const versionPromotion = 1

// versionAuth is the first level of members that know users and roles.
const versionAuth = 2

// versionBatches is the first level of members that know kv.Batch.
const versionBatches = 4

// requireVersion returns an error for clients that names a member of a level below the
// one that a feature needs. A member whose level is not known, for it is down,
// does not count: it may be the one that is about to be replaced.
func (s *Server) requireVersion(level int, feature, instead string) error {
	if s.WireVersions == nil {
		return nil
	}
	levels := s.WireVersions()
	for _, m := range s.Store.Members() {
		has, ok := levels[process.ID(m.Replica)]
		if !ok || has < 0 || has >= level {
			continue
		}
		return status.Error(codes.FailedPrecondition, fmt.Sprintf(
			"etcdserver: member %s (%x) runs an earlier release, which does not know %s: upgrade it first%s",
			m.Name, m.ID, feature, instead))
	}
	return nil
}

// requireVersionsKnown returns an error for clients that names a member whose level is not known. A new command in the log needs
// this check before knownByAll: a member of an earlier release that is down now would stop at the entry.
func (s *Server) requireVersionsKnown() error {
	if s.WireVersions == nil {
		return nil
	}
	levels := s.WireVersions()
	for _, m := range s.Store.Members() {
		if has, ok := levels[process.ID(m.Replica)]; m.ID != s.Member && (!ok || has < 0) {
			return status.Errorf(codes.FailedPrecondition, "etcdserver: member %x has not been reached yet, so its "+
				"release is unknown: start it, or remove it", m.ID)
		}
	}
	return nil
}
