package etcd

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"golang.org/x/crypto/bcrypt"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// In a Byzantine fault-tolerant cluster, every member can forge tokens, so a token alone authorizes no administration.
// The token of a user with the role root therefore carries the password, encrypted with the cluster's secret. The
// member that gets a change of users and roles signs it with the password key, which all members verify.

// attestMethod asks another member to check a password, and to vouch for its key.
const attestMethod = "/althing.Members/Vouch"

var errNotAttested = status.Error(codes.Unavailable, "etcdserver: too few members have confirmed the password: "+
	"try again when more of them are up")

func passwordCipher(secret []byte) cipher.AEAD {
	key := sha256.Sum256(append([]byte("althing token password\x00"), secret...))
	block, _ := aes.NewCipher(key[:])              // The size of the key is right.
	aead, _ := cipher.NewGCMWithRandomNonce(block) // The block is of AES.
	return aead
}

func sealPassword(secret []byte, password string) string {
	plain := []byte(password[:min(len(password), passwordBytes)])
	return base64.RawURLEncoding.EncodeToString(passwordCipher(secret).Seal(nil, nil, plain, nil))
}

func hasPassword(u *auth.User, password string) bool {
	return u != nil && !u.NoPassword && bcrypt.CompareHashAndPassword(u.Hash, []byte(password)) == nil
}

// rootLogin returns the name and password of the administrator who makes a call. It returns nil if this member's word
// for the user is enough, or rests on something that no member can forge: a certificate, or a token issued elsewhere.
func (s *Server) rootLogin(ctx context.Context) (*pb.AuthenticateRequest, error) {
	if !s.Byzantine || signed(ctx) {
		return nil, nil
	}
	if err := s.barrier(ctx); err != nil { // A member that lags would follow the rules of cluster version 0.
		return nil, err
	}
	t := s.Store.Access()
	text, given := tokenOf(ctx)
	if !t.On || s.Store.ClusterVersion() == 0 || !given {
		return nil, nil
	}
	c, err := s.Tokens.Read(t.Secret, text)
	if err == nil && c.Password == "" && s.Tokens.VerifiesOnly() {
		return nil, nil
	}
	sealed, badText := base64.RawURLEncoding.DecodeString(c.Password)
	password, badSeal := passwordCipher(t.Secret).Open(nil, nil, sealed, nil)
	if errors.Join(err, badText, badSeal) != nil || !hasPassword(t.User(c.User), string(password)) {
		return nil, rpctypes.ErrGRPCInvalidAuthToken // Clients then sign in again.
	}
	if err := t.Rules(auth.Identity{User: c.User, Revision: c.Revision}); err != nil {
		return nil, clientError(ctx, err)
	}
	return &pb.AuthenticateRequest{Name: c.User, Password: string(password)}, nil
}

// changeAccess has a change of users and roles decided.
func (s *Server) changeAccess(ctx context.Context, c *kv.ChangeAccess) (*kv.Result, error) {
	for {
		version := s.Store.ClusterVersion()
		login, err := s.rootLogin(ctx)
		if err != nil {
			return nil, err
		}
		if login != nil {
			return s.changeAccessAs(ctx, login, c)
		}
		r, err := s.propose(ctx, c)
		if r == nil || !errors.Is(r.Err, kv.ErrUnconfirmed) || s.Store.ClusterVersion() == version {
			return r, err
		}
	}
}

// changeAccessAs signs a change with the key of a password that is right.
func (s *Server) changeAccessAs(
	ctx context.Context, login *pb.AuthenticateRequest, c *kv.ChangeAccess,
) (*kv.Result, error) {
	cmd := kv.Encode(c)
	if len(cmd) > s.RequestBytes {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	key, err := keyOfLogin(s.Store.Access(), login)
	if err != nil {
		return nil, err
	}
	if err := s.gatherAttestations(ctx, login, signing.Of(key)); err != nil {
		return nil, err
	}
	number := s.nextNumber()
	return s.do(ctx, process.Command, kv.Encode(&kv.Signed{Client: signing.Of(key), Number: number, Command: cmd,
		Signature: signing.SignCommands(key, s.Cluster, number, [][]byte{cmd})[0]}))
}

func keyOfLogin(t *auth.Table, login *pb.AuthenticateRequest) (ed25519.PrivateKey, error) {
	u := t.User(login.GetName())
	if u == nil {
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	return PasswordKey(login.GetPassword(), u.Hash)
}

// nextNumber returns a number for a signed command: the time, and none twice.
func (s *Server) nextNumber() uint64 {
	for {
		last := s.number.Load()
		if next := max(last+1, uint64(time.Now().UnixNano())); s.number.CompareAndSwap(last, next) {
			return next
		}
	}
}

// gatherAttestations makes a key known as a user's, if the user's record lacks it: the password was set by an earlier
// release or by etcd, or as a hash. That shows the password to other members, so it asks as few as possible.
//
// A round through the log can take seconds. The first two vouches therefore share one, and they still take effect if
// the client gives up, so that its next attempt succeeds.
func (s *Server) gatherAttestations(ctx context.Context, login *pb.AuthenticateRequest, key signing.Public) error {
	if s.Store.MayAdminister(key) {
		return nil
	}
	own := make(chan error, 1)
	go func() { own <- s.attestPassword(ctx, login) }()
	awaitOwn := sync.OnceValue(func() error { return <-own })
	voters := s.Store.State().Group.Voters
	for _, i := range rand.Perm(len(voters)) {
		if voters[i] == s.Self || s.Store.MayAdminister(key) {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, forwardTimeout)
		_ = (&peerConn{s.Group, voters[i]}).Invoke(asking, attestMethod, login, new(pb.AuthenticateResponse))
		cancel()
		err := awaitOwn()
		if err == nil && !s.Store.MayAdminister(key) {
			err = s.barrier(ctx) // Only the log tells whether it has vouched.
		}
		if err != nil {
			return err
		}
	}
	if err := awaitOwn(); err != nil {
		return err
	}
	if !s.Store.MayAdminister(key) {
		return errNotAttested
	}
	s.Log.Warn("other members were shown a password that has no key yet: change it with etcdctl user passwd",
		"user", login.GetName())
	return nil
}

// attestPassword vouches for the key of a password, if that is right. It needs no barrier for that: a vouch names the
// revision at which the password was right, and counts for nothing if the user has changed since.
func (s *Server) attestPassword(ctx context.Context, login *pb.AuthenticateRequest) error {
	t := s.Store.Access()
	if !hasPassword(t.User(login.GetName()), login.GetPassword()) {
		if err := s.barrier(ctx); err != nil {
			return err
		}
		if t = s.Store.Access(); !hasPassword(t.User(login.GetName()), login.GetPassword()) {
			return rpctypes.ErrGRPCAuthFailed
		}
	}
	key, err := keyOfLogin(t, login)
	if err == nil {
		who := auth.Identity{User: login.GetName(), Revision: t.Revision}
		_, err = s.do(ctx, process.Command, kv.Encode(&kv.AuthAttestation{Client: signing.Of(key), Who: who}))
	}
	return err
}
