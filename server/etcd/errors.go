package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/etcd/token"
	"althing/server/kv"
	"althing/server/kv/auth"
	"althing/server/node"
)

// These errors are not in rpctypes, so no client acts on them.
var (
	errInvalidCompare = status.Error(codes.InvalidArgument, "etcdserver: invalid compare")
	errOvertaken      = status.Error(codes.Aborted, "etcdserver: another member change came first: try again")
	errInvalidRequest = status.Error(codes.InvalidArgument, "etcdserver: invalid request")
	errTooMany        = status.Error(codes.ResourceExhausted, "etcdserver: too many users or roles")
	errLongPassword   = status.Error(codes.InvalidArgument, "etcdserver: the password is longer than 72 bytes")
	errVerifyOnly     = status.Error(codes.FailedPrecondition,
		"etcdserver: this member has only the public key of --auth-token: ask another for a token")
	errSharded = status.Error(codes.Unavailable, "etcdserver: the cluster was just sharded into ranges: try again")
	errNoHash  = status.Error(codes.Unimplemented,
		"etcdserver: the members of a cluster with ranges hold different keys, so there is no hash to compare")
	errUnsupported = status.Error(codes.Unimplemented,
		"etcdserver: the protocol of this cluster cannot do this")
)

// translations maps internal errors to those that clients know. Clients compare the text, so they must get the values
// of rpctypes.
var translations = []struct{ ours, theirs error }{
	{kv.ErrCompacted, rpctypes.ErrGRPCCompacted},
	{kv.ErrDamaged, errDamaged},
	{kv.ErrFutureRev, rpctypes.ErrGRPCFutureRev},
	{kv.ErrEmptyKey, rpctypes.ErrGRPCEmptyKey},
	{kv.ErrKeyNotFound, rpctypes.ErrGRPCKeyNotFound},
	{kv.ErrValueProvided, rpctypes.ErrGRPCValueProvided},
	{kv.ErrLeaseProvided, rpctypes.ErrGRPCLeaseProvided},
	{kv.ErrDuplicateKey, rpctypes.ErrGRPCDuplicateKey},
	{kv.ErrTooManyOps, rpctypes.ErrGRPCTooManyOps},
	{kv.ErrInvalidSort, rpctypes.ErrGRPCInvalidSortOption},
	{kv.ErrInvalidCompare, errInvalidCompare},
	{kv.ErrLeaseNotFound, rpctypes.ErrGRPCLeaseNotFound},
	{kv.ErrLeaseExists, rpctypes.ErrGRPCLeaseExist},
	{kv.ErrLeaseTTL, rpctypes.ErrGRPCLeaseTTLTooLarge},
	{kv.ErrMemberNotFound, rpctypes.ErrGRPCMemberNotFound},
	{kv.ErrNoSpace, rpctypes.ErrGRPCNoSpace},
	{kv.ErrCorrupt, rpctypes.ErrGRPCCorrupt},
	{kv.ErrReplyTooLarge, status.Error(codes.ResourceExhausted, "etcdserver: "+kv.ErrReplyTooLarge.Error())},
	{kv.ErrReplyDropped, status.Error(codes.ResourceExhausted, "etcdserver: "+kv.ErrReplyDropped.Error())},
	{kv.ErrTooManySigners, status.Error(codes.Unavailable, "etcdserver: "+kv.ErrTooManySigners.Error())},
	{kv.ErrClockAhead, status.Error(codes.FailedPrecondition, "etcdserver: "+kv.ErrClockAhead.Error())},
	{kv.ErrUnconfirmed, status.Error(codes.FailedPrecondition, "etcdserver: "+kv.ErrUnconfirmed.Error())},
	{auth.ErrNoRoot, rpctypes.ErrGRPCRootUserNotExist},
	{auth.ErrRootWithout, rpctypes.ErrGRPCRootRoleNotExist},
	{auth.ErrNoName, rpctypes.ErrGRPCUserEmpty},
	{auth.ErrUserExists, rpctypes.ErrGRPCUserAlreadyExist},
	{auth.ErrUserNotFound, rpctypes.ErrGRPCUserNotFound},
	{auth.ErrNoRoleName, rpctypes.ErrGRPCRoleEmpty},
	{auth.ErrRoleExists, rpctypes.ErrGRPCRoleAlreadyExist},
	{auth.ErrRoleNotFound, rpctypes.ErrGRPCRoleNotFound},
	{auth.ErrNotGranted, rpctypes.ErrGRPCRoleNotGranted},
	{auth.ErrNoGrant, rpctypes.ErrGRPCPermissionNotGranted},
	{auth.ErrManagement, rpctypes.ErrGRPCInvalidAuthMgmt},
	{auth.ErrDenied, rpctypes.ErrGRPCPermissionDenied},
	{auth.ErrOld, rpctypes.ErrGRPCAuthOldRevision},
	{auth.ErrTooMany, errTooMany},
	{token.ErrInvalid, rpctypes.ErrGRPCInvalidAuthToken},
	{token.ErrVerifyOnly, errVerifyOnly},
	{kv.ErrCommand, errInvalidRequest},
	{kv.ErrStale, rpctypes.ErrGRPCLeaderChanged},
	{kv.ErrNotLessor, rpctypes.ErrGRPCLeaderChanged},
	{kv.ErrSharded, errSharded},
	{kv.ErrClosed, rpctypes.ErrGRPCStopped},
	// The request was or may have been executed, but its result is lost. To a client, that is a timeout.
	{kv.ErrDuplicate, rpctypes.ErrGRPCTimeout},
	{kv.ErrExpired, rpctypes.ErrGRPCTimeout},
	{node.ErrClosed, rpctypes.ErrGRPCStopped},
	{node.ErrBusy, rpctypes.ErrGRPCRequestTooManyRequests},
	{node.ErrNoLeader, rpctypes.ErrGRPCNoLeader},
}

var refusals = [...]error{
	process.NotLeader:   rpctypes.ErrGRPCLeaderChanged,
	process.Busy:        rpctypes.ErrGRPCRequestTooManyRequests,
	process.Changing:    rpctypes.ErrGRPCUnhealthy,
	process.Behind:      rpctypes.ErrGRPCLearnerNotReady,
	process.Invalid:     errInvalidRequest,
	process.Unsupported: errUnsupported,
}

// clientError translates err for a client. Ctx is the context of its request, without the server's own timeout.
func clientError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	for i := range translations {
		if errors.Is(err, translations[i].ours) {
			return translations[i].theirs
		}
	}
	var refused *node.RefusedError
	if errors.As(err, &refused) && int(refused.Why) < len(refusals) && refused.Why != 0 {
		return refusals[refused.Why]
	}
	late := errors.Is(err, node.ErrLost) || errors.Is(err, context.DeadlineExceeded) ||
		errors.Is(err, context.Canceled)
	switch {
	case late && errors.Is(ctx.Err(), context.Canceled):
		return rpctypes.ErrGRPCCanceled
	case late && ctx.Err() != nil:
		return rpctypes.ErrGRPCDeadlineExceeded
	case late:
		return rpctypes.ErrGRPCTimeout
	}
	if _, ok := status.FromError(err); ok {
		return err
	}
	return status.Error(codes.Internal, "etcdserver: "+err.Error())
}
