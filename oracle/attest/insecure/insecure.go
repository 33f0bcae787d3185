// Package insecure is an attester in software, for development on machines without attested hardware.
// Anybody can make any of its quotes, so they have no signature that could suggest otherwise. Only a
// policy with InsecureDevelopment accepts them.
package insecure

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"althing/oracle/attest"
)

const prefix = "INSECURE SOFTWARE QUOTE\n"

// Quote returns a quote that claims a measurement and data.
func Quote(measurement []byte, data [64]byte) []byte {
	return slices.Concat([]byte(prefix), data[:], measurement)
}

// A Verifier believes each quote that Quote made.
type Verifier struct{}

// Verify returns the claims of the quote, with the platform attest.InsecureSoftware.
func (Verifier) Verify(quote []byte, _ time.Time) (attest.Claims, error) {
	rest, ok := bytes.CutPrefix(quote, []byte(prefix))
	if !ok || len(rest) < 64 || len(quote) > attest.MaxQuoteBytes {
		return attest.Claims{}, errors.New("insecure: not a software quote")
	}
	data, measurement := [64]byte(rest), bytes.Clone(rest[64:])
	return attest.Claims{Platform: attest.InsecureSoftware, Data: data, Measurement: measurement}, nil
}
