package bftproxy

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/server/etcd"
	"althing/server/kv"
)

// A session is what a signer knows of its user. Each member that verifies the proof of the password attests to the
// others that the signer's key is the user's: see kv.AuthAttestation. So all members authorize the user's commands
// alike.
type session struct {
	user   string
	token  string                   // issued by the proxy to the user's clients
	tokens atomic.Pointer[[]string] // issued by each member to the proxy, for unsigned calls
	used   atomic.Int64             // time of the last use, in Unix nanoseconds
}

// sessions has the sessions of all users who have signed in.
type sessions struct {
	mu      sync.Mutex
	byUser  map[string]*signer
	byToken map[string]*signer
}

const (
	// maxSessions bounds the users, because each has its own streams to the members.
	maxSessions = 256
	// idleTime is how long an unused token stays valid, which is twice as long as in etcd.
	idleTime = 10 * time.Minute
)

// as returns the signer for the client of a call.
func (p *Proxy) as(ctx context.Context) (*signer, error) {
	tokens := metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameGRPC)
	if len(tokens) == 0 {
		tokens = metadata.ValueFromIncomingContext(ctx, rpctypes.TokenFieldNameSwagger)
	}
	if len(tokens) == 0 {
		return p.anonymous, nil
	}
	now := time.Now().UnixNano()
	p.sessions.mu.Lock()
	defer p.sessions.mu.Unlock()
	s := p.sessions.byToken[strings.TrimPrefix(tokens[0], "Bearer ")]
	if s == nil || now-s.used.Load() > int64(idleTime) {
		return nil, rpctypes.ErrGRPCInvalidAuthToken
	}
	s.used.Store(now)
	return s, nil
}

// outgoing returns the context of a call to a member, with the user's token. Without any token, the member would take
// the common name of the proxy's certificate for the user.
func (s *signer) outgoing(ctx context.Context, member int) context.Context {
	if t := s.tokens.Load(); t != nil && (*t)[member] != "" {
		return metadata.NewOutgoingContext(ctx, metadata.Pairs(rpctypes.TokenFieldNameGRPC, (*t)[member]))
	}
	if s.secure {
		return metadata.NewOutgoingContext(ctx, metadata.Pairs(rpctypes.TokenFieldNameGRPC, etcd.AnonymousToken))
	}
	return ctx
}

// open registers a signer for its user.
func (x *sessions) open(s *signer) {
	x.mu.Lock()
	defer x.mu.Unlock()
	s.used.Store(time.Now().UnixNano())
	if x.byUser[s.user] == s {
		return
	}
	if x.byUser == nil {
		x.byUser, x.byToken = make(map[string]*signer), make(map[string]*signer)
	}
	x.close(x.byUser[s.user]) // Another client may have signed in concurrently.
	if len(x.byUser) >= maxSessions {
		oldest := s
		for _, o := range x.byUser {
			if o.used.Load() < oldest.used.Load() {
				oldest = o
			}
		}
		x.close(oldest)
	}
	s.token = rand.Text()
	x.byUser[s.user], x.byToken[s.token] = s, s
	s.start()
}

// close ends a session; nil is none. x.mu is held.
func (x *sessions) close(s *signer) {
	if s != nil && x.byUser[s.user] == s {
		delete(x.byUser, s.user)
		delete(x.byToken, s.token)
		s.end()
	}
}

type authService struct {
	pb.UnimplementedAuthServer
	*Proxy
}

// Authenticate implements pb.AuthServer. So many members must accept the password that enough of them are honest and
// have attested the key.
func (a *authService) Authenticate(ctx context.Context, r *pb.AuthenticateRequest) (*pb.AuthenticateResponse, error) {
	a.sessions.mu.Lock()
	s := a.sessions.byUser[r.GetName()]
	a.sessions.mu.Unlock()
	if s == nil {
		var err error
		if s, err = a.newSigner(); err != nil {
			return nil, err
		}
		s.user = r.GetName()
	}
	r, credentials, err := a.credentials(ctx, s, r)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	tokens := make([]string, len(a.members))
	response, err := askAs(ctx, a.anonymous, quorumCall[*pb.AuthenticateResponse]{
		method: pb.Auth_Authenticate_FullMethodName, request: r, need: len(a.members) - a.faults,
		new: newMessage[pb.AuthenticateResponse],
		answered: func(i int, r *pb.AuthenticateResponse) {
			mu.Lock()
			defer mu.Unlock()
			tokens[i] = r.GetToken()
		},
		same: func(r *pb.AuthenticateResponse) {
			sameHeader(r)
			at(r, 0)
			r.Token = ""
		},
		header: func(int) metadata.MD { return credentials }})
	if err != nil {
		return nil, err
	}
	mu.Lock()
	now := append([]string(nil), tokens...)
	mu.Unlock()
	s.tokens.Store(&now)
	a.sessions.open(s)
	response.Token = s.token
	return response, nil
}

// credentials returns the request and the headers with which a signer signs in. The request has the password only if
// f+1 members say that the user has no password key: a Byzantine member then learns it. In an open network it never
// has, since the endpoints may all be strangers.
func (a *authService) credentials(
	ctx context.Context, s *signer, r *pb.AuthenticateRequest,
) (*pb.AuthenticateRequest, metadata.MD, error) {
	md := metadata.Pairs(signing.HeaderClient, s.client,
		signing.HeaderSignature, string(signing.Prove(s.key, a.cluster)))
	blank := &pb.AuthenticateRequest{Name: r.GetName(), Password: rand.Text()} // Release 0.2 finds it wrong.
	salt, err := askAs(ctx, a.anonymous, quorumCall[*pb.AuthenticateResponse]{
		method: pb.Auth_Authenticate_FullMethodName, request: blank, new: newMessage[pb.AuthenticateResponse],
		same: func(r *pb.AuthenticateResponse) {
			sameHeader(r)
			at(r, 0)
		},
		header: func(int) metadata.MD { return metadata.Pairs(etcd.HeaderSalt, "1") }})
	if errors.Is(err, rpctypes.ErrGRPCAuthFailed) {
		if a.open {
			a.log.Warn("a user is unknown, or has no password key: set the password with etcdctl user passwd at a "+
				"founder", "user", r.GetName())
			return nil, nil, err
		}
		return r, md, nil
	}
	if err != nil {
		return nil, nil, err
	}
	key, err := etcd.PasswordKey(r.GetPassword(), []byte(salt.GetToken()))
	if err != nil {
		return nil, nil, err
	}
	md.Set(etcd.HeaderProof, string(ed25519.Sign(key, etcd.SignInText(a.cluster, signing.Of(s.key)))))
	return blank, md, nil
}

// errNotListening is returned while members of an earlier release are in the cluster, or too few are up.
var errNotListening = status.Error(codes.Unavailable, "too few members take signed changes of users and roles: "+
	"upgrade them first, or try again later")

// change commits a change of users and roles. The proxy hashes passwords, so no member sees one.
func change[R hasHeader](ctx context.Context, a *authService, r proto.Message, response func() R) (none R, err error) {
	s, err := a.as(ctx)
	if err != nil {
		return none, err
	}
	c, err := etcd.ChangeOf(r, a.hashCost)
	if err == nil {
		err = etcd.AddPasswordKey(&c, r)
	}
	if err != nil {
		return none, err
	}
	if !s.await(ctx) {
		return none, errNotListening
	}
	return sign(ctx, s, &kv.ChangeAuth{Change: c}, proto.Size(r), response)
}

const (
	// openTime is how long the streams to the members may take to open.
	openTime = 5 * time.Second
	openLook = 10 * time.Millisecond
)

// await waits until enough members listen.
func (s *signer) await(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, openTime)
	defer cancel()
	look := time.NewTicker(openLook)
	defer look.Stop()
	for !s.quorumReady() {
		select {
		case <-look.C:
		case <-ctx.Done():
			return false
		}
	}
	return true
}
