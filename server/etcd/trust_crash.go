package etcd

import (
	"context"
	"errors"
	"io"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/server/capability"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// crashTrust is the Trust of a cluster whose members fail only by crashing. The leader alone keeps the deadlines of
// leases and plans membership changes, and the others forward such requests to it.
type crashTrust struct {
	*replica
	propose   proposeFunc
	leases    *leaseManager
	forwarder *forwarder
}

func newCrashTrust(r *replica, propose proposeFunc) *crashTrust {
	return &crashTrust{
		replica: r, propose: propose, leases: &leaseManager{replica: r, propose: propose},
		forwarder: &forwarder{replica: r},
	}
}

func (t *crashTrust) Admit(any) (release func(), ok bool) { return func() {}, true }
func (t *crashTrust) LimitsWrites() bool                  { return false }

func (t *crashTrust) SigningClient(context.Context) (none signing.Public, err error) {
	return none, errNotByzantine
}

func (t *crashTrust) ProposeSigned(context.Context, []byte) (*kv.Result, error) {
	return nil, errNotByzantine
}

func (t *crashTrust) AtLeader(ctx context.Context, here localCall, there remoteCall) error {
	return t.forwarder.atLeader(ctx, here, there)
}

func (t *crashTrust) ConfirmEpoch(ctx context.Context, epoch uint64) error {
	return t.confirmLeadership(ctx, epoch)
}

func (t *crashTrust) ServePeer(
	ctx context.Context, method string, request []byte, serve peerHandler,
) (proto.Message, error) {
	return serve(ctx, method, request)
}

func (t *crashTrust) RenewLease(ctx context.Context, id int64) (ttl int64, err error) {
	return atLeader(ctx, t,
		func(ctx context.Context, epoch uint64) (int64, error) { return t.leases.renew(ctx, epoch, id) },
		func(ctx context.Context, leader grpc.ClientConnInterface) (int64, error) {
			ttl, err := t.renewUntilLeaderChanges(ctx, leader, id)
			if err == nil && ttl > 0 || err != nil && !errors.Is(err, rpctypes.ErrGRPCLeaseNotFound) {
				return ttl, err
			}
			if late := t.barrier(ctx); late != nil { // The lease has ended: wait until its keys are gone here too.
				return 0, late
			}
			return 0, err
		})
}

// renewUntilLeaderChanges abandons a renewal at a deposed leader. One with a hung disk keeps its connections and may
// never answer, so the lease could expire at its successor meanwhile.
func (t *crashTrust) renewUntilLeaderChanges(ctx context.Context, c grpc.ClientConnInterface, id int64) (int64, error) {
	_, changed := t.Group.Status()
	attempt, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-changed:
			cancel()
		case <-attempt.Done():
		}
	}()
	ttl, err := renewRemotely(attempt, c, id)
	if err != nil && attempt.Err() != nil && ctx.Err() == nil {
		return 0, rpctypes.ErrGRPCLeaderChanged
	}
	return ttl, err
}

func renewRemotely(ctx context.Context, c grpc.ClientConnInterface, id int64) (ttl int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	if l, ok := c.(*peerConn); ok {
		r := new(pb.LeaseKeepAliveResponse)
		err := l.Invoke(ctx, pb.Lease_LeaseKeepAlive_FullMethodName, &pb.LeaseKeepAliveRequest{ID: id}, r)
		return r.GetTTL(), asRetryable(err)
	}
	call, err := pb.NewLeaseClient(c).LeaseKeepAlive(ctx)
	if err != nil {
		return 0, asRetryable(err)
	}
	if err := call.Send(&pb.LeaseKeepAliveRequest{ID: id}); err != nil && !errors.Is(err, io.EOF) {
		return 0, asRetryable(err)
	}
	r, err := call.Recv() // If Send found the stream closed, this returns the reason.
	return r.GetTTL(), asRetryable(err)
}

func (t *crashTrust) CheckpointLeases(ctx context.Context) { t.leases.checkpointAll(ctx) }

func (t *crashTrust) ChangeMembers(
	_ context.Context, p capability.Procedure, byLeader memberChange,
) ([]*pb.Member, error) {
	var here capability.Target
	if len(t.ClientURLs) > 0 {
		here.Endpoint = t.ClientURLs[0]
	}
	if err := t.checkCapability(p, here); err != nil {
		return nil, err
	}
	return byLeader()
}

func (t *crashTrust) MayLeave() bool                            { return true }
func (t *crashTrust) AwaitClusterVersion(context.Context) error { return nil }
func (t *crashTrust) Run()                                      { t.leases.run() }
func (t *crashTrust) Close() error                              { return t.forwarder.close() }

func (t *crashTrust) ChangeAccess(ctx context.Context, c auth.Change, _ proto.Message) (*kv.Result, error) {
	return t.propose(ctx, &kv.ChangeAuth{Change: c})
}

// No member forges tokens, so a token is proof enough and carries no password.

func (t *crashTrust) VerifyRoot(context.Context) error                         { return nil }
func (t *crashTrust) PasswordSalt(context.Context, *auth.User) (string, error) { return "", nil }
func (t *crashTrust) TokenPassword(context.Context, *auth.User, []byte, string) (string, error) {
	return "", nil
}
