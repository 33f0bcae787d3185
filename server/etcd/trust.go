package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/server/capability"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// A Trust is the fault model of a cluster: members only crash, or some may be Byzantine. It has every decision that
// depends on whether one member's word is enough. Any goroutine may call its methods.
type Trust interface {
	credentialPolicy

	// Admit applies admission control. If a request is admitted, the caller must call release when it has ended.
	Admit(request any) (release func(), ok bool)
	// LimitsWrites reports whether Admit can reject a write. If so, writes must not take the fast path.
	LimitsWrites() bool

	// SigningClient returns the key of the client that signs a call, once the client has proved that it has the key.
	SigningClient(ctx context.Context) (signing.Public, error)
	// ProposeSigned commits an encoded command with the signature in the call's headers, and returns its result.
	ProposeSigned(ctx context.Context, cmd []byte) (*kv.Result, error)

	// AtLeader serves a request that needs the leader's state: it calls either here, or there with a connection to the
	// leader. They are retried if isRetryable says so of their error, and must then have had no effect.
	AtLeader(ctx context.Context, here localCall, there remoteCall) error
	// ConfirmEpoch returns an error unless this member's state was authoritative for an epoch of AtLeader at the time
	// of the call.
	ConfirmEpoch(ctx context.Context, epoch uint64) error
	// ServePeer answers a request from another member. It calls serve if that member may make the request.
	ServePeer(ctx context.Context, method string, request []byte, serve peerHandler) (proto.Message, error)

	// RenewLease gives a lease its full TTL again, and returns that in seconds.
	RenewLease(ctx context.Context, id int64) (ttl int64, err error)
	// CheckpointLeases records the remaining time of all leases, if the next leader would not know it otherwise.
	CheckpointLeases(ctx context.Context)

	// ChangeMembers changes the membership, and returns the new member list. It calls byLeader if the leader may plan
	// the change by itself.
	ChangeMembers(ctx context.Context, p capability.Procedure, byLeader memberChange) ([]*pb.Member, error)
	// MayLeave reports whether the others can do without this member, once it is removed from the member list.
	MayLeave() bool
	// AwaitClusterVersion waits until the members have agreed to use the commands of cluster version 1.
	AwaitClusterVersion(ctx context.Context) error

	// Run expires leases and does the other background work, until the server closes.
	Run()
	// Close releases the connections to other members.
	Close() error
}

// A credentialPolicy is the part of a Trust that decides what proves an administrator's identity.
type credentialPolicy interface {
	// ChangeAccess commits the change of users and roles that a request stands for.
	ChangeAccess(ctx context.Context, c auth.Change, request proto.Message) (*kv.Result, error)
	// VerifyRoot returns an error if the caller, who is authorized as root, may have a forged token.
	VerifyRoot(ctx context.Context) error
	// PasswordSalt returns the salt of a user's password key if the call asks for that instead of a token, or else "".
	PasswordSalt(ctx context.Context, u *auth.User) (string, error)
	// TokenPassword returns what a user's token must carry for VerifyRoot.
	TokenPassword(ctx context.Context, u *auth.User, secret []byte, password string) (string, error)
}

type (
	localCall    func(ctx context.Context, epoch uint64) error
	remoteCall   func(ctx context.Context, leader grpc.ClientConnInterface) error
	peerHandler  func(ctx context.Context, method string, request []byte) (proto.Message, error)
	memberChange func() ([]*pb.Member, error)
)

// newTrust chooses the fault model. Nothing else reads Options.Byzantine.
func newTrust(r *replica, propose proposeFunc) Trust {
	if r.Byzantine {
		return newByzantineTrust(r, propose)
	}
	return newCrashTrust(r, propose)
}

// atLeader is Trust.AtLeader for calls with a result.
func atLeader[T any](
	ctx context.Context, t Trust,
	here func(ctx context.Context, epoch uint64) (T, error),
	there func(ctx context.Context, leader grpc.ClientConnInterface) (T, error),
) (result T, err error) {
	err = t.AtLeader(ctx,
		func(ctx context.Context, epoch uint64) (err error) {
			result, err = here(ctx, epoch)
			return err
		},
		func(ctx context.Context, leader grpc.ClientConnInterface) (err error) {
			result, err = there(ctx, leader)
			return err
		})
	return result, err
}
