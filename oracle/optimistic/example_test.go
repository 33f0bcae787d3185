package optimistic_test

import (
	"crypto/ed25519"
	"fmt"

	"althing/oracle/optimistic"
	"althing/oracle/reveal"
)

// A false claim is disputed, and loses the vote.
func Example() {
	_, liar, _ := ed25519.GenerateKey(nil)
	_, watcher, _ := ed25519.GenerateKey(nil)
	_, voter, _ := ed25519.GenerateKey(nil)
	key := optimistic.KeyOf
	rules := optimistic.Rules{
		Balances:    map[optimistic.Key]uint64{key(liar): 100, key(watcher): 100, key(voter): 1000},
		Timekeepers: []optimistic.Key{key(voter)},
		Bond:        100, MinStake: 500, DisputeTicks: 2, PhaseTicks: 2, UnbondTicks: 10, Rounds: 3,
	}
	ledger, _ := optimistic.NewLedger(rules)
	network := rules.Network()
	do := func(by ed25519.PrivateKey, commands ...optimistic.Command) {
		for _, c := range commands {
			if err := ledger.Apply(network.Sign(by, ledger.Account(key(by)).Nonce+1, c)); err != nil {
				fmt.Println(err)
			}
		}
	}

	const claim = "Flight 714 was cancelled."
	id := network.ID(key(liar), 1, claim)
	do(voter, optimistic.Stake{Amount: 1000})
	do(liar, optimistic.Assert{Claim: claim})
	do(watcher, optimistic.Dispute{ID: id})
	commit, opening := network.Vote(key(voter), id, 1, optimistic.False, reveal.NewSalt())
	do(voter, commit, optimistic.Tick{Next: 1}, optimistic.Tick{Next: 2})
	do(voter, opening, optimistic.Tick{Next: 3}, optimistic.Tick{Next: 4})

	a, _ := ledger.Assertion(id)
	fmt.Printf("%s: the watcher has %d, the voter %d; %d are burned\n", a.Status,
		ledger.Account(key(watcher)).Balance, ledger.Account(key(voter)).Balance, ledger.Burned())
	// Output: false: the watcher has 150, the voter 25; 25 are burned
}
