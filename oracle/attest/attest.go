// Package attest gives more weight to an operator whose key is held by a known program on attested hardware.
//
//  1. The judge sends a fresh nonce. The program makes its key, and asks the processor for a quote over Bind.
//  2. A Verifier checks the vendor's signatures: packages sevsnp and tdx, or insecure for development.
//  3. Policy.Check compares the quote's Claims with the expected program, key and nonce.
//  4. Policy.Weight raises the operator's weight, for a weighted median.
//
// A quote says nothing about the program's sources, and keys have been extracted from such hardware. So a
// quote only multiplies a weight that was earned in another way, and by two at most. Liars with less than a
// third of the weight then stay below half, even if they forge quotes and no honest operator has one.
//
// Verifiers open no connection and read no clock: the caller passes the vendor's data and the time.
package attest

import (
	"bytes"
	"crypto/sha512"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"althing/internal/wire"
)

// MaxQuoteBytes is far above the size of a quote with its certificates, which is about 5 KiB.
const MaxQuoteBytes = 64 << 10

// A Platform is a kind of attester.
type Platform string

// The platforms.
const (
	SEVSNP           Platform = "amd-sev-snp"
	TDX              Platform = "intel-tdx"
	InsecureSoftware Platform = "insecure-software"
)

// Claims are what a genuine quote says.
type Claims struct {
	Platform    Platform
	Measurement []byte   // of the program that was started
	Data        [64]byte // chosen by that program
	Isolated    bool     // the host can neither debug the program nor migrate it
	Current     bool     // firmware and revocations were checked
}

// A Verifier checks that a quote is genuine at a time.
type Verifier interface {
	Verify(quote []byte, now time.Time) (Claims, error)
}

// Bind returns the data that a quote must have to vouch for a key in a network. The judge draws the nonce
// at random and accepts it once.
func Bind(network string, key []byte, nonce [32]byte) [64]byte {
	b := wire.AppendString(wire.AppendString(nil, "althing/attest/1"), network)
	return sha512.Sum512(append(wire.AppendBytes(b, key), nonce[:]...))
}

// Reasons for which a policy refuses a genuine quote.
var (
	ErrProgram  = errors.New("attest: the measurement is not in the policy")
	ErrBinding  = errors.New("attest: the quote is for another network, key or nonce")
	ErrSoftware = errors.New("attest: the quote is not from hardware")
	ErrExposed  = errors.New("attest: the host may debug or migrate the program")
	ErrOutdated = errors.New("attest: firmware and revocations were not checked; give the verifier the vendor's data")
)

// A Policy says which quotes count, and how much. The zero Policy accepts none.
type Policy struct {
	Measurements map[Platform][][]byte // of the accepted programs
	BonusPercent uint8                 // what an accepted quote adds to a weight, up to 100
	// InsecureDevelopment also accepts software quotes, programs that the host can read, and old firmware.
	InsecureDevelopment bool
}

// Check returns nil if the quote is genuine, is from an accepted program, and has the data from Bind.
func (p Policy) Check(v Verifier, quote []byte, data [64]byte, now time.Time) error {
	c, err := v.Verify(quote, now)
	switch {
	case err != nil:
		return err
	case !slices.ContainsFunc(p.Measurements[c.Platform], func(m []byte) bool { return bytes.Equal(m, c.Measurement) }):
		return fmt.Errorf("%w: %s %x", ErrProgram, c.Platform, c.Measurement)
	case c.Data != data:
		return ErrBinding
	case p.InsecureDevelopment:
		return nil
	case c.Platform != SEVSNP && c.Platform != TDX:
		return ErrSoftware
	case !c.Isolated:
		return ErrExposed
	case !c.Current:
		return ErrOutdated
	}
	return nil
}

// Weight returns the weight of an operator, given what it has earned by stake or reputation, and whether
// its quote passed Check. The bonus is rounded down.
func (p Policy) Weight(earned uint64, attested bool) (uint64, error) {
	switch bonus := uint64(p.BonusPercent); {
	case bonus > 100:
		return 0, fmt.Errorf("attest: with a bonus of %d%%, forged quotes could decide; the limit is 100%%", bonus)
	case earned > math.MaxUint64/2:
		return 0, errors.New("attest: a weight must be below 2^63")
	case attested:
		return earned + earned/100*bonus + earned%100*bonus/100, nil
	}
	return earned, nil
}
