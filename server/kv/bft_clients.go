package kv

import (
	"sync"

	"althing/internal/signing"
	"althing/process"
)

// clientTables are what a store knows of the clients that sign their commands.
type clientTables struct {
	clients      sync.RWMutex                     // of the tables; the goroutine that applies reads without
	signers      map[signing.Public]*usedNumbers  // the numbers that clients have used
	attestations map[signing.Public]*attestations // which users they are
	limits       clientLimits

	// The number of signers and attestations that count towards each member. They are derived from the tables, and
	// exact from cluster version 1 on.
	signerShares, attestationShares map[process.ID]int
}

// clientLimits are maxSigners and maxAttestedClients. Tests lower them.
type clientLimits struct{ signers, attestations int }

func (t *clientTables) installClients(in *loadedState) {
	t.clients.Lock()
	defer t.clients.Unlock()
	t.signers, t.attestations = in.signers, in.attestations
	t.countShares()
}

func (t *clientTables) countShares() {
	t.signerShares, t.attestationShares = make(map[process.ID]int), make(map[process.ID]int)
	for k := range t.signers {
		t.countSigner(k, 1)
	}
	for k := range t.attestations {
		t.countAttestations(k, 1)
	}
}

// countSigner adds a signer to its share, or with -1 takes it out.
func (t *clientTables) countSigner(k signing.Public, sign int) {
	if n := t.signers[k]; n != nil && k != floorKey {
		t.signerShares[n.by] += sign
	}
}

// countAttestations is countSigner for the attestations of a client.
func (t *clientTables) countAttestations(k signing.Public, sign int) {
	if v := t.attestations[k]; v != nil && !isBallot(k) {
		for _, w := range v.byMember {
			t.attestationShares[w.by] += sign
		}
	}
}

// attestedClients returns the number of clients with attestations, not counting ballots.
func (t *clientTables) attestedClients() int {
	n := len(t.attestations)
	for _, k := range ballots {
		if t.attestations[k] != nil {
			n--
		}
	}
	return n
}
