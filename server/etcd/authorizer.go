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

// identityKey is that of the auth.Identity in the context of a call.
type identityKey struct{}

// identityOf returns whose call it is. While nobody is asked, it is nobody's.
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

// identify finds out whose call it is: by its token, or by the certificate of its connection.
func (s *Server) identify(ctx context.Context, t *auth.Table) (auth.Identity, error) {
	if text, given := tokenOf(ctx); text == AnonymousToken {
		return auth.Identity{}, auth.ErrNoName
	} else if given {
		c, err := s.Tokens.Read(t.Secret, text)
		who := auth.Identity{User: c.User, Revision: c.Revision}
		if err == nil {
			_, err = t.Know(who)
		}
		if err != nil { // its client has to show the password again
			return auth.Identity{}, rpctypes.ErrGRPCInvalidAuthToken
		}
		return who, nil
	}
	if s.NamedByCertificate {
		if p, ok := peer.FromContext(ctx); ok {
			if info, ok := p.AuthInfo.(credentials.TLSInfo); ok && len(info.State.VerifiedChains) > 0 {
				name := info.State.VerifiedChains[0][0].Subject.CommonName
				return auth.Identity{User: name, Revision: t.Revision}, nil
			}
		}
	}
	return auth.Identity{}, auth.ErrNoName
}

// authorize returns the context of a request with whose it is, or why the request may not be done. What goes
// through the log is decided there: see kv.As.
func (s *Server) authorize(ctx context.Context, t *auth.Table, r any) (context.Context, error) {
	if !t.On || isPublic(r) {
		return ctx, nil
	}
	who, err := s.identify(ctx, t)
	if err != nil {
		return ctx, err
	}
	return context.WithValue(ctx, identityKey{}, who), s.permit(t, who, r)
}

// isPublic reports whether a request may be anybody's.
func isPublic(r any) bool {
	switch r.(type) {
	case *pb.AuthenticateRequest, *pb.AuthStatusRequest, *grpc_health_v1.HealthCheckRequest,
		*grpc_health_v1.HealthListRequest, *pb.WatchRequest, // watches are told by their own responses
		*wrapperspb.BytesValue: // what a proxy signs is looked at when it is applied
		return true
	}
	return false
}

// permit returns an error unless a user may make a request. One that it does not know takes root.
func (s *Server) permit(t *auth.Table, who auth.Identity, r any) error {
	switch r := r.(type) {
	case *pb.RangeRequest:
		return t.Permit(who, auth.Read, r.GetKey(), r.GetRangeEnd())
	case *pb.TxnRequest:
		if op, err := txnOf(r, 0); err == nil && op.ReadOnly() {
			return kv.PermitOp(t, who, op)
		}
	case *pb.PutRequest, *pb.DeleteRangeRequest, *pb.LeaseGrantRequest, *pb.LeaseRevokeRequest, // see kv.As
		*pb.LeaseTimeToLiveRequest, *pb.LeaseLeasesRequest: // the response is looked at
	case *queuepb.LockRequest, *queuepb.UnlockRequest, *queuepb.CampaignRequest, *queuepb.ProclaimRequest,
		*queuepb.LeaderRequest, *queuepb.ResignRequest: // see guardedKeys
	case *pb.LeaseKeepAliveRequest:
		return s.permitLease(s.life, who, auth.Write, r.GetID())
	case *pb.AlarmRequest:
		if r.GetAction() != pb.AlarmRequest_GET {
			return t.Rules(who)
		}
	case *pb.MemberListRequest, *pb.StatusRequest:
	case *pb.AuthUserGetRequest:
		if r.GetName() != who.User {
			return t.Rules(who)
		}
	case *pb.AuthRoleGetRequest:
		if u := t.User(who.User); u == nil || !u.Has(r.GetRole()) {
			return t.Rules(who)
		}
	default:
		return t.Rules(who)
	}
	_, err := t.Know(who)
	return err
}

// runAuthorized does a request if it may be done. The answer to a reader is made again if users or roles changed
// meanwhile: it may hold what was written after a permission was taken away.
func (s *Server) runAuthorized(ctx context.Context, r any, do grpc.UnaryHandler) (any, error) {
	refused := false
	for {
		t := s.Store.Access()
		named, err := s.authorize(ctx, t, r)
		if err != nil {
			// This member may be the last to hear that the request is allowed.
			if refused || s.barrier(ctx) != nil || s.Store.Access() == t {
				return nil, clientError(ctx, err)
			}
			refused = true
			continue
		}
		response, err := do(named, r)
		if s.Store.Access() == t || !isRead(r) || ctx.Err() != nil {
			return response, err
		}
		if c, ok := response.(io.Closer); ok {
			_ = c.Close() // it holds nothing that could be lost
		}
	}
}

// isRead reports whether a request shows its client something, and does nothing else.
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

// authorizedKV are for services of this member that ask for keys as their clients.
type authorizedKV struct{ *kvService }

func (g *authorizedKV) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	return callAuthorized(ctx, g.Server, r, g.kvService.Range)
}

func (g *authorizedKV) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	return callAuthorized(ctx, g.Server, r, g.kvService.Txn)
}

func callAuthorized[Q, A any](
	ctx context.Context, s *Server, r Q, do func(context.Context, Q) (A, error),
) (a A, err error) {
	_, err = s.runAuthorized(ctx, r, func(ctx context.Context, _ any) (any, error) {
		var err error
		a, err = do(ctx, r)
		return nil, err
	})
	return a, err
}

// A authorizedStream checks each request of a stream.
type authorizedStream struct {
	grpc.ServerStream
	s *Server
}

func (g *authorizedStream) RecvMsg(m any) error {
	if err := g.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	_, err := g.s.authorize(g.Context(), g.s.Store.Access(), m)
	return clientError(g.Context(), err)
}

// recheckRead returns an error unless the client of a stream may read keys now.
func (s *Server) recheckRead(ctx context.Context, r *pb.RangeRequest) error {
	_, err := s.authorize(ctx, s.Store.Access(), r)
	return clientError(ctx, err)
}

// permitKeys returns an error unless the client of a call may read all of some keys.
func (s *Server) permitKeys(ctx context.Context, keys [][]byte) error {
	who, named := identityOf(ctx)
	if !named {
		return nil // a member asks for its client, or nobody is asked who he is
	}
	t := s.Store.Access()
	for _, k := range keys {
		if err := t.Permit(who, auth.Read, k, nil); err != nil {
			return clientError(ctx, err)
		}
	}
	return nil
}
