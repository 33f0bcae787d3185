package kv

import (
	"sync"

	"althing/server/keys"
)

// clientTables are what a store knows of the clients that sign their commands.
type clientTables struct {
	clients   sync.RWMutex              // of the tables; the goroutine that applies reads without
	signers   map[keys.Public]*numbers  // the numbers that clients have used
	standings map[keys.Public]*standing // which users they are
	limits    clientLimits
}

// clientLimits are maxSigners and maxStandings. Tests lower them.
type clientLimits struct{ signers, standings int }

func (t *clientTables) installClients(in *inventory) {
	t.clients.Lock()
	defer t.clients.Unlock()
	t.signers, t.standings = in.signers, in.standings
}
