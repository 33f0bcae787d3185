package kv

import (
	"sync"

	"althing/internal/signing"
	"althing/process"
)

// clientTables are what a store knows of the clients that sign their commands.
type clientTables struct {
	clients   sync.RWMutex                 // of the tables; the goroutine that applies reads without
	signers   map[signing.Public]*numbers  // the numbers that clients have used
	standings map[signing.Public]*standing // which users they are
	limits    clientLimits

	// How many signers, and how many words in standings, count towards each member. They are derived from the tables,
	// and exact from cluster version 1 on.
	signerShares, vouchShares map[process.ID]int
}

// clientLimits are maxSigners and maxStandings. Tests lower them.
type clientLimits struct{ signers, standings int }

func (t *clientTables) installClients(in *inventory) {
	t.clients.Lock()
	defer t.clients.Unlock()
	t.signers, t.standings = in.signers, in.standings
	t.countShares()
}

func (t *clientTables) countShares() {
	t.signerShares, t.vouchShares = make(map[process.ID]int), make(map[process.ID]int)
	for k := range t.signers {
		t.countSigner(k, 1)
	}
	for k := range t.standings {
		t.countStanding(k, 1)
	}
}

// countSigner adds a signer to its share, or with -1 takes it out.
func (t *clientTables) countSigner(k signing.Public, sign int) {
	if n := t.signers[k]; n != nil && k != floorKey {
		t.signerShares[n.by] += sign
	}
}

// countStanding is countSigner for the words of a standing.
func (t *clientTables) countStanding(k signing.Public, sign int) {
	if v := t.standings[k]; v != nil && !isBallot(k) {
		for _, w := range v.says {
			t.vouchShares[w.by] += sign
		}
	}
}

// vouchedClients returns how many standings are not ballots.
func (t *clientTables) vouchedClients() int {
	n := len(t.standings)
	for _, k := range ballots {
		if t.standings[k] != nil {
			n--
		}
	}
	return n
}
