package signing

import (
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	fast "github.com/oasisprotocol/curve25519-voi/primitives/ed25519"

	"althing/internal/wire"
	"althing/process"
)

// A Keyring signs and verifies for one member of one group. Any goroutine may use it.
type Keyring struct {
	context []byte // what each signed message begins with
	private fast.PrivateKey
	public  atomic.Pointer[map[process.ID]*memberKey]
	self    atomic.Uint32 // who has the public part of private; 0: nobody yet
	failed  atomic.Uint64 // calls of Verify

	mu     sync.Mutex
	recent [2]map[verified]struct{} // signatures that were verified: the newer, and the older
}

// verified is the cache key of a valid signature. The same signature recurs: in the request, in
// the proposal, and in what proves the proposal.
type verified struct {
	by        process.ID
	digest    [32]byte
	signature [ed25519.SignatureSize]byte
}

// maxChecked bounds each half of Keyring.recent: a few seconds of full load, in 2 MB.
const maxChecked = 1 << 14

// NewKeyring returns the keyring of the member that has the private key. Signatures made for another cluster,
// protocol or group do not verify.
func NewKeyring(
	k ed25519.PrivateKey, public map[process.ID]Public, cluster uint64, protocol string, group uint32,
) (*Keyring, error) {
	r := &Keyring{private: fast.PrivateKey(k)}
	r.public.Store(new(map[process.ID]*memberKey))
	for id, p := range public {
		if err := r.Learn(id, p); err != nil {
			return nil, err
		}
	}
	r.context = binary.BigEndian.AppendUint64([]byte("althing member\x00"), cluster)
	r.context = wire.AppendString(binary.BigEndian.AppendUint32(r.context, group), protocol)
	r.recent[0] = make(map[verified]struct{})
	return r, nil
}

// Learn adds the public key of a new member. Calls must not be concurrent.
func (r *Keyring) Learn(id process.ID, p Public) error {
	x, err := newMemberKey(p)
	if err != nil {
		return fmt.Errorf("the public key %s of member %d is none: %w", p, id, err)
	}
	public := maps.Clone(*r.public.Load())
	if public == nil {
		public = make(map[process.ID]*memberKey)
	}
	public[id] = x
	r.public.Store(&public)
	if r.private != nil && p == Of(ed25519.PrivateKey(r.private)) {
		r.self.Store(uint32(id))
	}
	return nil
}

// Valid reports whether a keyring would accept a public key.
func Valid(k ed25519.PublicKey) bool {
	if len(k) != ed25519.PublicKeySize {
		return false
	}
	_, err := newMemberKey(Public(k))
	return err == nil
}

// rules are those of ZIP 215: batch and single verification agree on every signature. Under the standard library's
// rules, a signer can craft one on which they differ.
var rules = &fast.Options{Verify: fast.VerifyOptionsZIP_215}

func (r *Keyring) message(digest []byte) []byte {
	return append(r.context[:len(r.context):len(r.context)], digest...)
}

// Sign implements process.Signer. It remembers the signature, which others will quote.
func (r *Keyring) Sign(digest []byte) []byte {
	s := fast.Sign(r.private, r.message(digest))
	r.remember(&verified{process.ID(r.self.Load()), hash(digest), [ed25519.SignatureSize]byte(s)})
	return s
}

// Has reports whether the keyring has the key of a member.
func (r *Keyring) Has(id process.ID) bool { return (*r.public.Load())[id] != nil }

// Failures returns how many signatures did not verify. The cause may be a missing key.
func (r *Keyring) Failures() uint64 { return r.failed.Load() }

// Verify implements process.Verifier.
func (r *Keyring) Verify(by process.ID, digest, signature []byte) bool {
	ok := r.verify(by, digest, signature)
	if !ok {
		r.failed.Add(1)
	}
	return ok
}

func (r *Keyring) verify(by process.ID, digest, signature []byte) bool {
	c := verified{by: by}
	k := (*r.public.Load())[by]
	if k == nil || len(digest) != len(c.digest) || len(signature) < len(c.signature) {
		return false
	}
	var ok bool
	if c.digest, ok = climb(hash(digest), signature[len(c.signature):]); !ok {
		return false
	}
	copy(c.signature[:], signature)
	if r.knows(&c) {
		return true
	}
	if !k.verify(r.message(c.digest[:]), &c.signature) {
		return false
	}
	r.remember(&c)
	return true
}

func (r *Keyring) remember(c *verified) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.recent[0]) >= maxChecked {
		r.recent[0], r.recent[1] = make(map[verified]struct{}), r.recent[0]
	}
	r.recent[0][*c] = struct{}{}
}

func (r *Keyring) knows(c *verified) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.recent {
		if _, ok := m[*c]; ok {
			return true
		}
	}
	return false
}
