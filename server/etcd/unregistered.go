package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
)

// The store ignores what an unregistered miner may not do; see Options.Unregistered. These checks tell the client why
// at once, and not after the confirmations.
var (
	errNotRegistered = status.Error(codes.FailedPrecondition, "etcdserver: this miner is not a registered member of "+
		"its open network, so it cannot change users, roles, alarms or members: send the request to a founder, "+
		"which `etcdctl member list` shows")
	errAnonymousWrite = status.Error(codes.FailedPrecondition, "etcdserver: authentication is enabled, and this "+
		"miner is not a registered member of its open network, so it cannot vouch for a user: send writes to a "+
		"founder, which `etcdctl member list` shows, or to a proxy in front of the founders")
)

// checkRegistered returns an error if a request is administration, and this member is unregistered.
func (r *replica) checkRegistered(request any) error {
	if !r.Unregistered {
		return nil
	}
	switch q := request.(type) {
	case *pb.AlarmRequest:
		if q.GetAction() != pb.AlarmRequest_GET {
			return errNotRegistered
		}
	case *pb.AuthEnableRequest, *pb.AuthDisableRequest, *pb.AuthUserAddRequest, *pb.AuthUserDeleteRequest,
		*pb.AuthUserChangePasswordRequest, *pb.AuthUserGrantRoleRequest, *pb.AuthUserRevokeRoleRequest,
		*pb.AuthRoleAddRequest, *pb.AuthRoleDeleteRequest, *pb.AuthRoleGrantPermissionRequest,
		*pb.AuthRoleRevokePermissionRequest, *pb.MemberPromoteRequest, *pb.MoveLeaderRequest:
		return errNotRegistered
	}
	return nil
}

// checkAnonymous returns an error if a command of this call would be ignored because nobody vouches for its user.
func (r *replica) checkAnonymous(ctx context.Context) error {
	if r.Unregistered && r.Store.Auth().On && !signed(ctx) {
		return errAnonymousWrite
	}
	return nil
}

// proposer returns what the store sees as the proposer of this member's entries.
func (r *replica) proposer() process.ID {
	if r.Unregistered {
		return process.Anonymous
	}
	return r.Self
}

// trackLeases keeps the deadlines of leases, for clients that ask for them, without voting on their expiry.
func (t *byzantineTrust) trackLeases() {
	lessor := t.Store.Lessor()
	defer lessor.Demote()
	for ok := true; ok; ok = pause(t.life, upkeepInterval) {
		if !lessor.IsPrimary() {
			lessor.PromoteByzantine()
		}
	}
}
