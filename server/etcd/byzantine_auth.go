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
	"strings"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// byzantineCredentials is the credentialPolicy of a Byzantine fault-tolerant cluster. Every member can forge tokens, so
// a token alone authorizes no administration. The token of a user with the role root therefore carries the password,
// encrypted for the members. The member that gets a change of users and roles signs it with the password key,
// which all members verify.
type byzantineCredentials struct {
	*replica
	propose proposeFunc
	number  atomic.Uint64 // of the last command that was signed with a password key
}

func (p *byzantineCredentials) ChangeAccess(
	ctx context.Context, c auth.Change, request proto.Message,
) (*kv.Result, error) {
	if err := AddPasswordKey(&c, request); err != nil {
		return nil, err
	}
	return p.changeAccess(ctx, &kv.ChangeAuth{Change: c})
}

func (p *byzantineCredentials) VerifyRoot(ctx context.Context) error {
	_, err := p.rootLogin(ctx)
	return err
}

func (p *byzantineCredentials) PasswordSalt(ctx context.Context, u *auth.User) (string, error) {
	if headerOf(ctx, HeaderSalt) == "" {
		return "", nil
	}
	if u == nil || u.PasswordKey() == nil || p.Store.ClusterVersion() == 0 { // Then not all members accept proofs.
		return "", rpctypes.ErrGRPCAuthFailed
	}
	return string(u.Hash[:saltBytes]), nil
}

func (p *byzantineCredentials) TokenPassword(
	ctx context.Context, u *auth.User, secret []byte, password string,
) (string, error) {
	if !u.Has(auth.Root) || signed(ctx) {
		return "", nil
	}
	key, envelope, err := p.Tokens.Wrap(secret)
	if err != nil || envelope == nil {
		return sealPassword(key, password), err
	}
	return sealPassword(key, password) + "." + base64.RawURLEncoding.EncodeToString(envelope), nil
}

// attestMethod asks another member to check a password, and to attest its key.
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

// openPassword reverses TokenPassword.
func (p *byzantineCredentials) openPassword(secret []byte, claim string) ([]byte, error) {
	first, second, _ := strings.Cut(claim, ".")
	sealed, badText := base64.RawURLEncoding.DecodeString(first)
	envelope, badEnvelope := base64.RawURLEncoding.DecodeString(second)
	key, err := p.Tokens.Unwrap(secret, envelope)
	if err = errors.Join(badText, badEnvelope, err); err != nil {
		return nil, err
	}
	return passwordCipher(key).Open(nil, nil, sealed, nil)
}

// rootLogin returns the name and password of the administrator who makes a call. It returns nil if this member's word
// for the user is enough, or rests on something that no member can forge: a certificate, or a token issued elsewhere.
func (p *byzantineCredentials) rootLogin(ctx context.Context) (*pb.AuthenticateRequest, error) {
	if signed(ctx) {
		return nil, nil
	}
	if err := p.barrier(ctx); err != nil { // A member that lags would follow the rules of cluster version 0.
		return nil, err
	}
	t := p.Store.Auth()
	text, given := tokenOf(ctx)
	if !t.On || p.Store.ClusterVersion() == 0 || !given {
		return nil, nil
	}
	c, err := p.Tokens.Read(t.Secret, text)
	if err == nil && c.Password == "" && p.Tokens.VerifiesOnly() {
		return nil, nil
	}
	password, badSeal := p.openPassword(t.Secret, c.Password)
	if errors.Join(err, badSeal) != nil || !hasPassword(t.User(c.User), string(password)) {
		return nil, rpctypes.ErrGRPCInvalidAuthToken // Clients then sign in again.
	}
	if err := t.CheckRoot(auth.Identity{User: c.User, Revision: c.Revision}); err != nil {
		return nil, clientError(ctx, err)
	}
	return &pb.AuthenticateRequest{Name: c.User, Password: string(password)}, nil
}

// changeAccess commits a change of users and roles. It starts again if the cluster version changes the rules meanwhile.
func (p *byzantineCredentials) changeAccess(ctx context.Context, c *kv.ChangeAuth) (*kv.Result, error) {
	for {
		version := p.Store.ClusterVersion()
		login, err := p.rootLogin(ctx)
		if err != nil {
			return nil, err
		}
		if login != nil {
			return p.changeAccessAs(ctx, login, c)
		}
		r, err := p.propose(ctx, c)
		if r == nil || !errors.Is(r.Err, kv.ErrUnconfirmed) || p.Store.ClusterVersion() == version {
			return r, err
		}
	}
}

// changeAccessAs signs a change with the key of a verified password, and commits it.
func (p *byzantineCredentials) changeAccessAs(
	ctx context.Context, login *pb.AuthenticateRequest, c *kv.ChangeAuth,
) (*kv.Result, error) {
	cmd := kv.Encode(c)
	if len(cmd) > p.RequestBytes {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	key, err := keyOfLogin(p.Store.Auth(), login)
	if err != nil {
		return nil, err
	}
	if err := p.gatherAttestations(ctx, login, signing.Of(key)); err != nil {
		return nil, err
	}
	number := p.nextNumber()
	return p.commit(ctx, kv.Encode(&kv.Signed{Client: signing.Of(key), Number: number, Command: cmd,
		Signature: signing.SignCommands(key, p.Cluster, number, [][]byte{cmd})[0]}))
}

func keyOfLogin(t *auth.Table, login *pb.AuthenticateRequest) (ed25519.PrivateKey, error) {
	u := t.User(login.GetName())
	if u == nil {
		return nil, rpctypes.ErrGRPCAuthFailed
	}
	return PasswordKey(login.GetPassword(), u.Hash)
}

// nextNumber returns a unique number for a signed command, based on the time.
func (p *byzantineCredentials) nextNumber() uint64 {
	for {
		last := p.number.Load()
		if next := max(last+1, uint64(p.Date().UnixNano())); p.number.CompareAndSwap(last, next) {
			return next
		}
	}
}

// gatherAttestations makes a key known as a user's, if the user's record lacks it: the password was set by an earlier
// release or by etcd, or as a hash. That shows the password to other members, so it asks as few as possible.
//
// A round through the log can take seconds. The first two attestations therefore share one, and they still take effect
// if the client gives up, so that its next attempt succeeds.
func (p *byzantineCredentials) gatherAttestations(
	ctx context.Context, login *pb.AuthenticateRequest, key signing.Public,
) error {
	if p.Store.MayAdminister(key) {
		return nil
	}
	own := make(chan error, 1)
	go func() { own <- p.attestPassword(ctx, login) }()
	awaitOwn := sync.OnceValue(func() error { return <-own })
	voters := p.Store.State().Group.Voters
	for _, i := range rand.Perm(len(voters)) {
		if voters[i] == p.Self || p.Store.MayAdminister(key) {
			continue
		}
		asking, cancel := context.WithTimeout(ctx, forwardTimeout)
		_ = (&peerConn{p.Group, voters[i]}).Invoke(asking, attestMethod, login, new(pb.AuthenticateResponse))
		cancel()
		err := awaitOwn()
		if err == nil && !p.Store.MayAdminister(key) {
			err = p.barrier(ctx) // Only the log shows whether it has attested.
		}
		if err != nil {
			return err
		}
	}
	if err := awaitOwn(); err != nil {
		return err
	}
	if !p.Store.MayAdminister(key) {
		return errNotAttested
	}
	p.Log.Warn("other members were shown a password that has no key yet: change it with etcdctl user passwd",
		"user", login.GetName())
	return nil
}

// attestPassword attests the key of a password, if that is right. It needs no barrier for that: an attestation names
// the revision at which the password was right, and is void if the user has changed since.
func (p *byzantineCredentials) attestPassword(ctx context.Context, login *pb.AuthenticateRequest) error {
	t := p.Store.Auth()
	if !hasPassword(t.User(login.GetName()), login.GetPassword()) {
		if err := p.barrier(ctx); err != nil {
			return err
		}
		if t = p.Store.Auth(); !hasPassword(t.User(login.GetName()), login.GetPassword()) {
			return rpctypes.ErrGRPCAuthFailed
		}
	}
	key, err := keyOfLogin(t, login)
	if err == nil {
		who := auth.Identity{User: login.GetName(), Revision: t.Revision}
		_, err = p.commit(ctx, kv.Encode(&kv.AuthAttestation{Client: signing.Of(key), Who: who}))
	}
	return err
}
