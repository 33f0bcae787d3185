package etcd

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/wire"
)

// TestNoCallsForLiars: a Byzantine member cannot have another one end or renew a lease in that one's name.
func TestNoCallsForLiars(t *testing.T) {
	r := newReplica(t.Context(), &Options{Byzantine: true})
	s := newPeerServer(&backend{replica: r, trust: newTrust(r, nil)}, nil, nil)
	for _, method := range []string{pb.Lease_LeaseRevoke_FullMethodName, pb.Lease_LeaseKeepAlive_FullMethodName,
		pb.Cluster_MemberUpdate_FullMethodName} {
		if _, err := s.call(t.Context(), wire.AppendString(nil, method)); status.Code(err) != codes.PermissionDenied {
			t.Errorf("%s: %v", method, err)
		}
	}
}
