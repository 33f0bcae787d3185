// Package beacon makes and verifies the rounds of a threshold random beacon, in the formats of drand.
//
// The members of a Group have shares of one BLS key. Any threshold of them can sign the number of a round,
// and all such sets make the same signature, whose hash is the randomness. So fewer members can neither
// predict a round nor change it by staying silent.
//
// A Chain verifies rounds, and Read takes both from the JSON of drand's HTTP API. The package opens no
// connection.
package beacon

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// ErrInvalid is wrapped by the error for a round or a partial signature that is not genuine.
var ErrInvalid = errors.New("beacon: not valid")

// A Round is one output of a beacon.
type Round struct {
	Number     uint64 `json:"round"`
	Randomness Hex    `json:"randomness,omitempty"` // as claimed; use what Verify returns
	Signature  Hex    `json:"signature"`
	// Previous is the signature of the round before, or the chain's seed. Only Chained uses it.
	Previous Hex `json:"previous_signature,omitempty"`
}

// A Chain describes a beacon. Its JSON is the chain information of drand's API, version 2.
type Chain struct {
	Scheme        Scheme `json:"scheme"`
	PublicKey     Hex    `json:"public_key"`
	PeriodSeconds uint32 `json:"period"`
	GenesisTime   int64  `json:"genesis_time"` // of round 1, in seconds since 1970
	Seed          Hex    `json:"genesis_seed"`
	ID            string `json:"beacon_id"`
}

// lastSecond is the end of the year 9999, the last time that RFC 3339 can write.
const lastSecond = 253402300799

// Validate returns an error if a field is missing or impossible.
func (c *Chain) Validate() error {
	switch {
	case c.PeriodSeconds == 0 || c.GenesisTime <= 0 || c.GenesisTime > lastSecond:
		return errors.New("beacon: the chain needs a period and a genesis_time, both in seconds")
	case len(c.Seed) != sha256.Size:
		return errors.New("beacon: the chain needs a genesis_seed or groupHash of 32 bytes")
	}
	_, _, err := c.key()
	return err
}

func (c *Chain) key() (s suite, key point, err error) {
	if s, err = c.Scheme.suite(); err != nil {
		return s, nil, err
	}
	if key, err = s.keys.decode(c.PublicKey); err != nil {
		return s, nil, fmt.Errorf("beacon: the public key for %s %w", c.Scheme, err)
	}
	return s, key, nil
}

// Hash returns the name by which drand knows the chain. It covers all fields but the scheme.
func (c *Chain) Hash() Hex {
	b := binary.BigEndian.AppendUint32(nil, c.PeriodSeconds)
	b = binary.BigEndian.AppendUint64(b, uint64(c.GenesisTime))
	b = append(append(b, c.PublicKey...), c.Seed...)
	if c.ID != "default" {
		b = append(b, c.ID...)
	}
	sum := sha256.Sum256(b)
	return sum[:]
}

// Time returns when a round of a valid chain is due; the zero time for round 0, and after the year 9999.
func (c *Chain) Time(round uint64) time.Time {
	period := int64(c.PeriodSeconds)
	if round == 0 || round-1 > uint64((lastSecond-c.GenesisTime)/period) {
		return time.Time{}
	}
	return time.Unix(c.GenesisTime+int64(round-1)*period, 0).UTC()
}

// RoundAt returns the latest round of a valid chain that is due at a time, or 0 before the first.
func (c *Chain) RoundAt(t time.Time) uint64 {
	if t.Unix() < c.GenesisTime {
		return 0
	}
	return uint64(t.Unix()-c.GenesisTime)/uint64(c.PeriodSeconds) + 1
}

// Verify returns the randomness of a genuine round. It uses only the scheme and the key of the chain. An
// error that does not wrap ErrInvalid means that the round could not be judged.
//
// Old rounds stay valid: the caller must check that r.Number is the round that was agreed beforehand.
func (c *Chain) Verify(r Round) (randomness [32]byte, err error) {
	s, key, err := c.key()
	if err != nil {
		return randomness, err
	}
	message, err := s.message(r.Number, r.Previous)
	if err != nil {
		return randomness, err
	}
	if _, err := s.verify(key, message, r.Signature); err != nil {
		return randomness, err
	}
	sum := sha256.Sum256(r.Signature)
	if len(r.Randomness) > 0 && !bytes.Equal(r.Randomness, sum[:]) {
		return randomness, fmt.Errorf("%w: the randomness is not the SHA-256 of the signature", ErrInvalid)
	}
	return sum, nil
}

// Mainnet returns the chains "default" and "quicknet" of the League of Entropy, which runs drand.
func Mainnet() []Chain {
	return []Chain{{
		ID: "default", Scheme: Chained, PeriodSeconds: 30, GenesisTime: 1595431050,
		Seed: constant("176f93498eac9ca337150b46d21dd58673ea4e3581185f869672e59fa4cb390a"),
		PublicKey: constant("868f005eb8e6e4ca0a47c8a77ceaa5309a47978a7c71bc5cce96366b5d7a5699" +
			"37c529eeda66c7293784a9402801af31"),
	}, {
		ID: "quicknet", Scheme: UnchainedG1, PeriodSeconds: 3, GenesisTime: 1692803367,
		Seed: constant("f477d5c89f21a17c863a7f937c6a6d15859414d2be09cd448d4279af331c5d3e"),
		PublicKey: constant("83cf0f2896adee7eb8b5f01fcad3912212c437e0073e911fb90022d3e760183c" +
			"8c4b450b6a0a6c3ac6a5776a2d1064510d1fec758c921cc22b0e17e63aaf4bcb" +
			"5ed66304de9cf809bd274ca73bab4af5a6e9c76a4bc09e76eae8991ef5ece45a"),
	}}
}

func constant(digits string) (h Hex) {
	if err := h.UnmarshalText([]byte(digits)); err != nil {
		panic(err)
	}
	return h
}
