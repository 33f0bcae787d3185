package etcd

import (
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
)

// versionPromotion is the first wire version whose leader promotes an added voter: see step. Under an earlier leader it
// would stay a learner of the protocol.
const versionPromotion = 1

// versionAuth is the first wire version that has users and roles.
const versionAuth = 2

// versionBatches is the first wire version that has kv.Batch.
const versionBatches = 4

// VersionLabels is the first wire version that has kv.LabelMember.
const VersionLabels = 9

// requireVersion returns an error for clients that names a member whose wire version is too low for a feature. A member
// that is down has no known version and does not count, because it may be about to be replaced.
func (r *replica) requireVersion(level int, feature, instead string) error {
	if r.WireVersions == nil {
		return nil
	}
	levels := r.WireVersions()
	for _, m := range r.Store.Members() {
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

// requireVersionsKnown returns an error for clients that names a member whose wire version is unknown. A new kind of
// log command needs this check before requireVersion: a member of an earlier release that is down now would stop at the
// entry.
func (r *replica) requireVersionsKnown() error {
	if r.WireVersions == nil {
		return nil
	}
	levels := r.WireVersions()
	for _, m := range r.Store.Members() {
		if has, ok := levels[process.ID(m.Replica)]; m.ID != r.Member && (!ok || has < 0) {
			return status.Errorf(codes.FailedPrecondition, "etcdserver: member %x has not been reached yet, so its "+
				"release is unknown: start it, or remove it", m.ID)
		}
	}
	return nil
}
