package token

import (
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"fmt"
	"math/big"
	"slices"

	"github.com/golang-jwt/jwt/v5"
)

// keyBytes is the size of an X25519 key, and of one that Wrap returns.
const keyBytes = 32

// openNetwork is what an issuer knows of a cluster whose data anybody can read, so that it can keep no secret.
type openNetwork struct {
	id      string
	own     ed25519.PrivateKey
	readers []ed25519.PublicKey // the founders, and then this node if it is none
}

// InOpenNetwork returns an issuer that needs no secret of the cluster, and whose tokens have the network as their
// audience. Simple tokens are signed with the node's own key, and are accepted from that and from the founders.
func (i *Issuer) InOpenNetwork(id string, own ed25519.PrivateKey, founders []ed25519.PublicKey) *Issuer {
	o := i.WithClock(i.now)
	o.open = &openNetwork{id: id, own: own, readers: slices.Clone(founders)}
	if o.open.place() < 0 {
		o.open.readers = append(o.open.readers, own.Public().(ed25519.PublicKey))
	}
	if i.verify == nil {
		var all jwt.VerificationKeySet
		for _, k := range o.open.readers {
			all.Keys = append(all.Keys, k)
		}
		o.method, o.sign, o.verify = jwt.SigningMethodEdDSA, own, all
	}
	return o
}

// IsOpen reports whether the issuer comes from InOpenNetwork.
func (i *Issuer) IsOpen() bool { return i.open != nil }

// place returns the index of this node in readers.
func (n *openNetwork) place() int {
	return slices.IndexFunc(n.readers, func(k ed25519.PublicKey) bool { return k.Equal(n.own.Public()) })
}

// Wrap returns the key that encrypts a claim, and an envelope from which Unwrap gets it. In a closed cluster, the key
// is the cluster's secret. In an open network it is random, and only this node and the founders can open the envelope:
// each of them must, because clients spread their calls over all endpoints.
//
// The envelope has an ephemeral X25519 key, and then the key masked for each.
func (i *Issuer) Wrap(secret []byte) (key, envelope []byte, err error) {
	if i.open == nil {
		return secret, nil, nil
	}
	ephemeral, err := ecdh.X25519().GenerateKey(rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	key = make([]byte, keyBytes)
	_, _ = rand.Read(key) // It never fails.
	public := ephemeral.PublicKey().Bytes()
	envelope = slices.Clone(public)
	for _, reader := range i.open.readers {
		masked, err := mask(key, ephemeral, montgomery(reader), public, reader)
		if err != nil {
			return nil, nil, fmt.Errorf("encrypt a claim for the key %x: %w", reader, err)
		}
		envelope = append(envelope, masked...)
	}
	return key, envelope, nil
}

// Unwrap returns the key in an envelope. For one that is not meant for this node, it returns an error or a wrong key.
func (i *Issuer) Unwrap(secret, envelope []byte) (key []byte, err error) {
	if i.open == nil {
		return secret, nil
	}
	place := i.open.place()
	at := keyBytes * (1 + place)
	if len(envelope) < at+keyBytes {
		return nil, ErrInvalid
	}
	scalar := sha512.Sum512(i.open.own.Seed()) // as in Ed25519
	own, err := ecdh.X25519().NewPrivateKey(scalar[:keyBytes])
	if err != nil {
		return nil, err
	}
	return mask(envelope[at:at+keyBytes], own, envelope[:keyBytes], envelope[:keyBytes], i.open.readers[place])
}

// mask returns a key XORed with a hash of the secret that two X25519 keys share, and of both parties.
func mask(key []byte, own *ecdh.PrivateKey, other, ephemeral []byte, reader ed25519.PublicKey) ([]byte, error) {
	public, err := ecdh.X25519().NewPublicKey(other)
	if err != nil {
		return nil, err
	}
	shared, err := own.ECDH(public)
	if err != nil {
		return nil, err
	}
	pad := sha256.Sum256(slices.Concat([]byte("althing token envelope\x00"), shared, ephemeral, reader))
	subtle.XORBytes(pad[:], pad[:], key)
	return pad[:], nil
}

// montgomery returns the X25519 form of a public key: u = (1+y)/(1-y), by RFC 7748, section 4.1.
func montgomery(k ed25519.PublicKey) []byte {
	b := slices.Clone(k)
	slices.Reverse(b)
	b[0] &= 0x7f // the sign of x
	one, y := big.NewInt(1), new(big.Int).SetBytes(b)
	p := new(big.Int).Sub(new(big.Int).Lsh(one, 255), big.NewInt(19))
	u := new(big.Int).Sub(one, y)
	u.Exp(u.Mod(u, p), new(big.Int).Sub(p, big.NewInt(2)), p) // the inverse, or 0, which ECDH refuses
	u.Mod(u.Mul(u, y.Add(y, one)), p).FillBytes(b)
	slices.Reverse(b)
	return b
}
