package evm

import (
	"bytes"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"
	"github.com/decred/dcrd/dcrec/secp256k1/v4/ecdsa"
	"golang.org/x/crypto/sha3"
)

// A Hash is a Keccak-256 digest, or any other word of the ABI.
type Hash [32]byte

// Keccak returns the hash of the concatenated parts.
func Keccak(parts ...[]byte) (h Hash) {
	state := sha3.NewLegacyKeccak256()
	for _, part := range parts {
		state.Write(part) // It never fails.
	}
	state.Sum(h[:0])
	return h
}

// An Address is that of an account or a contract.
type Address [20]byte

// String returns the address with the checksum of EIP-55.
func (a Address) String() string {
	text := []byte(hex.EncodeToString(a[:]))
	sum := Keccak(text)
	for i, c := range text {
		if c >= 'a' && sum[i/2]<<(4*(i%2)) >= 0x80 {
			text[i] -= 'a' - 'A'
		}
	}
	return "0x" + string(text)
}

// Compare orders addresses as the contract does.
func (a Address) Compare(b Address) int { return bytes.Compare(a[:], b[:]) }

// MarshalText implements encoding.TextMarshaler.
func (a Address) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText reads 0x and 40 hexadecimal digits. In mixed case, they must have the checksum of EIP-55.
func (a *Address) UnmarshalText(text []byte) error {
	var read Address
	if err := decodeHex(read[:], text); err != nil {
		return err
	}
	digits := string(text[2:])
	if digits != strings.ToLower(digits) && digits != strings.ToUpper(digits) && string(text) != read.String() {
		return errors.New("the checksum in its letter case is wrong, so it has a typo")
	}
	*a = read
	return nil
}

// decodeHex fills into from 0x and hexadecimal digits.
func decodeHex(into, text []byte) error {
	digits, ok := bytes.CutPrefix(text, []byte("0x"))
	if ok && len(digits) == 2*len(into) {
		if _, err := hex.Decode(into, digits); err == nil {
			return nil
		}
	}
	return fmt.Errorf("expected 0x and %d hexadecimal digits", 2*len(into))
}

// A Signature is r, s and v, which is 27 or 28.
type Signature [65]byte

// MarshalText implements encoding.TextMarshaler.
func (s Signature) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%#x", s[:]), nil }

// UnmarshalText reads what MarshalText wrote.
func (s *Signature) UnmarshalText(text []byte) error { return decodeHex(s[:], text) }

// Signer returns who has signed a digest. ok is false if the contract would call the signature malformed.
func (s Signature) Signer(digest Hash) (signer Address, ok bool) {
	var scalar secp256k1.ModNScalar
	if scalar.SetByteSlice(s[32:64]) || scalar.IsOverHalfOrder() || s[64] != 27 && s[64] != 28 {
		return signer, false
	}
	public, _, err := ecdsa.RecoverCompact(append([]byte{s[64]}, s[:64]...), digest[:])
	if err != nil {
		return signer, false
	}
	return addressOf(public), true
}

func addressOf(public *secp256k1.PublicKey) Address {
	sum := Keccak(public.SerializeUncompressed()[1:])
	return Address(sum[12:])
}

// A Key is a private key of secp256k1.
type Key struct{ private *secp256k1.PrivateKey }

// ParseKey reads 64 hexadecimal digits, with or without 0x. The error does not repeat them.
func ParseKey(text string) (Key, error) {
	var b [32]byte
	var scalar secp256k1.ModNScalar
	err := decodeHex(b[:], []byte("0x"+strings.TrimPrefix(strings.TrimSpace(text), "0x")))
	if err != nil || scalar.SetBytes(&b) != 0 || scalar.IsZero() {
		return Key{}, errors.New("expected a private key of secp256k1, as 64 hexadecimal digits")
	}
	return Key{secp256k1.NewPrivateKey(&scalar)}, nil
}

// OperatorKey derives the key with which an operator signs for contracts from its Ed25519 key, so that it has only one
// secret to keep. The derived key reveals nothing about the other.
func OperatorKey(key ed25519.PrivateKey) Key {
	sum := Keccak([]byte("althing oracle secp256k1 key\x00"), key.Seed())
	return Key{secp256k1.PrivKeyFromBytes(sum[:])}
}

// Address returns the address of the key's account.
func (k Key) Address() Address { return addressOf(k.private.PubKey()) }

// Sign signs a digest deterministically (RFC 6979), with a low s.
func (k Key) Sign(digest Hash) Signature {
	compact := ecdsa.SignCompact(k.private, digest[:], false) // v, r, s
	return Signature(append(compact[1:], compact[0]))
}
