package bft

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/internal/signing"
	"althing/process"
	"althing/server/member/core"
)

// Witnesses returns f+1.
func (m *Mode) Witnesses() int {
	t, _ := m.knownMembers()
	return t.need
}

// ConfirmRemoval reports whether f+1 of the members that this one knows have signed a roster that shows its removal.
func (m *Mode) ConfirmRemoval(ctx context.Context) bool {
	t, addresses := m.knownMembers()
	return m.poll(ctx, addresses, t.removal(m.Host.Self.Cluster(), m.Host.Self.Replica())) != nil
}

// removal returns a function that counts signed rosters, and reports whether enough of them show that a replica was
// removed. They need not be equal, and may be replayed: replica IDs are never reused, so a removal is final.
func (t *tally) removal(cluster uint64, id process.ID) func(*roster, signing.Public) bool {
	return func(r *roster, signer signing.Public) bool {
		listed := slices.ContainsFunc(r.Members, func(m *pb.Member) bool { return core.ReplicaOf(m.ID) == id })
		return r.Cluster == cluster && id <= r.LastReplica && !listed && t.Count("removed", signer) >= t.need
	}
}
