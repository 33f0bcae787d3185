package etcd

import (
	"context"
	"io"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"althing/server/etcd/concurrency/queuepb"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// An authorizer authenticates the caller of a request, and checks the caller's permissions.
type authorizer struct {
	*replica
	keys Keyspace
}

// identityKey is the context key of the caller's auth.Identity.
type identityKey struct{}

// identityOf returns the caller's identity. There is none while authentication is off.
func identityOf(ctx context.Context) (who auth.Identity, named bool) {
	who, named = ctx.Value(identityKey{}).(auth.Identity)
	return who, named
}

// AnonymousToken says that a call has no user, whatever the certificate of its connection says. A proxy sends it for
// clients that have not signed in. Release 0.2 refuses it as an invalid token.
const AnonymousToken = "anonymous"

// tokenOf returns the token of a call.
func tokenOf(ctx context.Context) (text string, given bool) {
	tokens := metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameGRPC)
	if len(tokens) == 0 {
		tokens = metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameSwagger)
	}
	if len(tokens) == 0 {
		return "", false
	}
	return strings.TrimPrefix(tokens[0], "Bearer "), true
}

// identify authenticates the caller by its token, or else by the certificate of its connection. It refuses a
// read-only token if the request r needs more.
func (a *authorizer) identify(ctx context.Context, t *auth.Table, r any) (auth.Identity, error) {
	if text, given := tokenOf(ctx); text == AnonymousToken {
		return auth.Identity{}, auth.ErrNoName
	} else if given {
		c, err := a.Tokens.Read(t.Secret, text)
		who := auth.Identity{User: c.User, Revision: c.Revision}
		if err == nil {
			_, err = t.Authenticate(who)
		}
		if err != nil { // The client must sign in again.
			return auth.Identity{}, rpctypes.ErrGRPCInvalidAuthToken
		}
		if c.ReadOnly && changesOnToken(ctx, r) {
			return auth.Identity{}, rpctypes.ErrGRPCPermissionDenied
		}
		return who, nil
	}
	if a.NamedByCertificate {
		if p, ok := peer.FromContext(ctx); ok {
			if info, ok := p.AuthInfo.(credentials.TLSInfo); ok && len(info.State.VerifiedChains) > 0 {
				name := info.State.VerifiedChains[0][0].Subject.CommonName
				return auth.Identity{User: name, Revision: t.Revision}, nil
			}
		}
	}
	return auth.Identity{}, auth.ErrNoName
}

// authorize returns ctx with the caller's identity, or an error if the caller may not make the request. Commands in the
// log are authorized when they are applied: see kv.As.
func (a *authorizer) authorize(ctx context.Context, t *auth.Table, r any) (context.Context, error) {
	if !t.On || isPublic(r) {
		return ctx, nil
	}
	who, err := a.identify(ctx, t, r)
	if err != nil {
		return ctx, err
	}
	return context.WithValue(ctx, identityKey{}, who), a.permit(t, who, r)
}

// changesOnToken reports whether a request may change something on the authority of its token. A signed command has
// that of its signature.
func changesOnToken(ctx context.Context, r any) bool {
	switch r := r.(type) {
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.TxnRequest, *pb.CompactionRequest, *pb.LeaseGrantRequest,
		*pb.LeaseRevokeRequest:
		return !signed(ctx) && !isRead(r)
	case *pb.AlarmRequest:
		return r.GetAction() != pb.AlarmRequest_GET
	case *pb.StatusRequest, *pb.WatchRequest:
		return false
	}
	return !isRead(r)
}

// isPublic reports whether a request needs no identity.
func isPublic(r any) bool {
	switch r.(type) {
	case *pb.AuthenticateRequest, *pb.AuthStatusRequest, *grpc_health_v1.HealthCheckRequest,
		*grpc_health_v1.HealthListRequest, *pb.WatchRequest, // Watches are authorized one by one.
		*wrapperspb.BytesValue: // A proxy's signed commands are authorized when they are applied.
		return true
	}
	return false
}

// permit returns an error unless a user may make a request. A request that it does not know requires the role root.
func (a *authorizer) permit(t *auth.Table, who auth.Identity, r any) error {
	switch r := r.(type) {
	case *pb.RangeRequest:
		return t.Permit(who, auth.Read, r.GetKey(), r.GetRangeEnd())
	case *pb.TxnRequest:
		if op, err := txnOf(r, 0); err == nil && op.ReadOnly() {
			return kv.PermitOp(t, who, op)
		}
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.LeaseGrantRequest, *pb.LeaseRevokeRequest, // See kv.As.
		*pb.LeaseTimeToLiveRequest, *pb.LeaseLeasesRequest: // The handler checks the keys in the response.
	case *queuepb.LockRequest, *queuepb.UnlockRequest, *queuepb.CampaignRequest, *queuepb.ProclaimRequest,
		*queuepb.LeaderRequest, *queuepb.ResignRequest: // See authorizedKV.
	case *pb.LeaseKeepAliveRequest:
		return a.permitLease(a.life, who, auth.Write, r.GetID())
	case *pb.AlarmRequest:
		if r.GetAction() != pb.AlarmRequest_GET {
			return t.CheckRoot(who)
		}
	case *pb.MemberListRequest, *pb.StatusRequest:
	case *pb.AuthUserGetRequest:
		if r.GetName() != who.User {
			return t.CheckRoot(who)
		}
	case *pb.AuthRoleGetRequest:
		if u := t.User(who.User); u == nil || !u.Has(r.GetRole()) {
			return t.CheckRoot(who)
		}
	default:
		return t.CheckRoot(who)
	}
	_, err := t.Authenticate(who)
	return err
}

// runAuthorized runs a handler if the request is authorized. A read is repeated if users or roles have changed
// meanwhile, because it may have seen what was written after a permission was revoked.
func (a *authorizer) runAuthorized(ctx context.Context, r any, do grpc.UnaryHandler) (any, error) {
	refused := false
	for {
		t := a.Store.Auth()
		named, err := a.authorize(ctx, t, r)
		if err != nil {
			// This member may be the last to learn of a permission, so it catches up once before it refuses.
			if refused || a.barrier(ctx) != nil || a.Store.Auth() == t {
				return nil, clientError(ctx, err)
			}
			refused = true
			continue
		}
		response, err := do(named, r)
		if a.Store.Auth() == t || !isRead(r) || ctx.Err() != nil {
			return response, err
		}
		if c, ok := response.(io.Closer); ok {
			_ = c.Close() // The response is only discarded.
		}
	}
}

// isRead reports whether a request only reads, so that it may be repeated.
func isRead(r any) bool {
	switch r := r.(type) {
	case *pb.RangeRequest, *pb.LeaseTimeToLiveRequest, *pb.LeaseLeasesRequest, *pb.AuthUserGetRequest,
		*pb.AuthRoleGetRequest, *pb.AuthUserListRequest, *pb.AuthRoleListRequest, *pb.MemberListRequest:
		return true
	case *pb.TxnRequest:
		op, err := txnOf(r, 0)
		return err == nil && op.ReadOnly()
	}
	return false
}

// authorizedKV is the KV service for other services of this member, which use it on behalf of their clients.
type authorizedKV struct{ *kvService }

func (g *authorizedKV) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	return callAuthorized(ctx, g.authz, r, g.kvService.Range)
}

func (g *authorizedKV) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	return callAuthorized(ctx, g.authz, r, g.kvService.Txn)
}

func callAuthorized[Q, A any](
	ctx context.Context, authz *authorizer, r Q, do func(context.Context, Q) (A, error),
) (a A, err error) {
	_, err = authz.runAuthorized(ctx, r, func(ctx context.Context, _ any) (any, error) {
		var err error
		a, err = do(ctx, r)
		return nil, err
	})
	return a, err
}

// An authorizedStream authorizes each request of a stream.
type authorizedStream struct {
	grpc.ServerStream
	authz *authorizer
}

func (g *authorizedStream) RecvMsg(m any) error {
	if err := g.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	_, err := g.authz.authorize(g.Context(), g.authz.Store.Auth(), m)
	return clientError(g.Context(), err)
}

// recheckRead returns an error unless the client of a stream may still read a range.
func (a *authorizer) recheckRead(ctx context.Context, r *pb.RangeRequest) error {
	_, err := a.authorize(ctx, a.Store.Auth(), r)
	return clientError(ctx, err)
}

// permitKeys returns an error unless the caller may read all of the given keys.
func (a *authorizer) permitKeys(ctx context.Context, keys [][]byte) error {
	who, named := identityOf(ctx)
	if !named {
		return nil // Authentication is off, or the member that forwarded the call checks the keys.
	}
	t := a.Store.Auth()
	for _, k := range keys {
		if err := t.Permit(who, auth.Read, k, nil); err != nil {
			return clientError(ctx, err)
		}
	}
	return nil
}

// permitCommand returns an error unless the caller may execute a command now.
func (a *authorizer) permitCommand(ctx context.Context, c kv.Command) error {
	if err := a.keys.WaitMetadata(ctx); err != nil {
		return err
	}
	t := a.Store.Auth()
	if !t.On {
		return nil
	}
	who, named := identityOf(ctx)
	if !named {
		return clientError(ctx, auth.ErrNoName)
	}
	return clientError(ctx, kv.PermitCommand(t, who, c, func(who auth.Identity, lease int64) error {
		return a.permitLease(ctx, who, auth.Write, lease)
	}))
}

// permitLease returns an error unless a user has a right to all keys of a lease.
func (a *authorizer) permitLease(ctx context.Context, who auth.Identity, right auth.Right, lease int64) error {
	return kv.PermitLease(a.Store.Auth(), who, right, func() ([][]byte, error) {
		return a.keys.LeaseKeys(ctx, lease)
	})
}

// authorizeWatch returns the caller's identity, or an error unless the caller may read a range of keys.
func (a *authorizer) authorizeWatch(ctx context.Context, key, end []byte) (who auth.Identity, err error) {
	for retried := false; ; retried = true {
		t := a.Store.Auth()
		if !t.On {
			return who, nil
		}
		if who, err = a.identify(ctx, t, (*pb.WatchRequest)(nil)); err == nil {
			err = t.Permit(who, auth.Read, key, end)
		}
		// This member may be the last to learn of a permission, so it catches up once before it refuses.
		if err == nil || retried || a.barrier(ctx) != nil || a.Store.Auth() == t {
			return who, clientError(ctx, err)
		}
	}
}
