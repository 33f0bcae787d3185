package etcd

import (
	"context"
	"errors"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/health/grpc_health_v1"

	"althing/server/kv"
)

// The gate decides whether a request may proceed: the member's role, authorization, request size, disk space, quota and
// alarms. Handlers and the fast path share its checks. Those whose names start with "allows" never block, and return
// false whenever the handler has to decide.
//
// Permissions and alarms for a command in the log are checked by the store when it applies the command, so that all
// members agree on the outcome: see kv.As.
type gate struct {
	*replica
	authz *authorizer
	quota *quota
}

// checkMember returns an error if this member is in no state to serve a call.
func (g *gate) checkMember(learnerMayServe, needsLeader bool) error {
	switch {
	case !learnerMayServe && g.isLearner():
		return rpctypes.ErrGRPCNotSupportedForLearner
	case needsLeader && !g.hasLeader():
		return rpctypes.ErrGRPCNoLeader
	}
	return nil
}

// checkSize returns an error if an encoded command is too large for the log.
func (g *gate) checkSize(bytes int) error {
	if bytes > g.RequestBytes {
		return rpctypes.ErrGRPCRequestTooLarge
	}
	return nil
}

// checkDisks returns an error if too few members have disk space for more data.
func (g *gate) checkDisks() error {
	if g.space().Refuses {
		return rpctypes.ErrGRPCNoSpace
	}
	return nil
}

// errNearQuota says that only quota.enforce can decide, because a compaction may be about to free space.
var errNearQuota = errors.New("the quota may be exceeded")

// checkLimits is the part of checkProposal that does not block.
func (g *gate) checkLimits(c kv.Command, bytes int) error {
	if err := g.checkSize(bytes); err != nil || !needsSpace(c) {
		return err
	}
	if err := g.checkDisks(); err != nil {
		return err
	}
	if !g.quota.fits(int64(bytes)) {
		return errNearQuota
	}
	return nil
}

// checkProposal returns an error if a command, encoded in so many bytes, exceeds a limit.
func (g *gate) checkProposal(ctx context.Context, c kv.Command, bytes int) error {
	err := g.checkLimits(c, bytes)
	if err == errNearQuota {
		return g.quota.enforce(ctx, int64(bytes))
	}
	return err
}

// checkAlarms returns the error with which the store would reject an operation because of an alarm.
func (g *gate) checkAlarms(op kv.Op) error {
	for _, a := range g.Store.Alarms() {
		if a.Kind == kv.Corrupt {
			return rpctypes.ErrGRPCCorrupt
		}
		if needsSpace(op) {
			return rpctypes.ErrGRPCNoSpace
		}
	}
	return nil
}

// checkRangeWrite makes the store's checks for a command that goes to the ranges instead.
func (g *gate) checkRangeWrite(ctx context.Context, c kv.Command) error {
	if err := g.authz.permitCommand(ctx, c); err != nil {
		return err
	}
	if op, ok := c.(kv.Op); ok {
		return g.checkAlarms(op)
	}
	return nil
}

// allowsAnonymous reports whether a call needs no authorization.
func (g *gate) allowsAnonymous() bool { return !g.Store.Auth().On }

// allowsCall reports whether the fast path may serve a call.
func (g *gate) allowsCall(needsLeader bool) bool {
	return g.allowsAnonymous() && g.isVoter() && g.checkMember(false, needsLeader) == nil && !g.rebuilding()
}

// allowsPut is checkProposal for the fast path.
func (g *gate) allowsPut(p *kv.Put, bytes int) bool { return g.checkLimits(p, bytes) == nil }

// allowsRangePut is checkRangeWrite for the fast path.
func (g *gate) allowsRangePut(p *kv.Put) bool { return g.allowsAnonymous() && g.checkAlarms(p) == nil }

// needsSpace reports whether a command may make the store grow.
func needsSpace(c kv.Command) bool {
	switch c := c.(type) {
	case *kv.Put, *kv.LeaseGrant:
		return true
	case *kv.Txn:
		return c.Puts()
	}
	return false
}

// allowedOnLearner reports whether a learner may serve a request.
func allowedOnLearner(r any) bool {
	switch r := r.(type) {
	case *pb.StatusRequest, *grpc_health_v1.HealthCheckRequest:
		return true
	case *pb.RangeRequest:
		return r.GetSerializable()
	}
	return false
}
