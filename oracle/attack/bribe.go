package attack

import (
	"errors"
	"fmt"
)

// A Vote pays equal voters for agreeing with the final result. Voters care only for these payments, and
// none expects its own vote to decide.
type Vote struct {
	Voters  int
	Reward  float64 // for each voter that agrees with the final result
	Penalty float64 // for each that does not
	Appeal  float64 // chance that a false result is overturned by judges that were not bribed
}

// A Bribe is the P+ε attack (Buterin, "The P + epsilon Attack", 2015): the attacker promises a payment to
// those that vote for the lie, but only if the lie loses. If the promise is large enough, to lie is better
// whatever the others do. Then the lie wins, and the attacker pays nothing.
type Bribe struct {
	Majority int     // voters that the lie needs
	Dominant float64 // above this promise to each, to lie is always better
	Escrow   float64 // what the attacker must own to promise that to a majority
	Expected float64 // what it then pays on average: the escrow, if an appeal succeeds
}

// Bribe returns the attack on the vote.
func (v Vote) Bribe() (Bribe, error) {
	switch {
	case v.Voters < 1:
		return Bribe{}, errors.New("attack: a vote needs a voter")
	case !isAmount(v.Reward) || !isAmount(v.Penalty):
		return Bribe{}, fmt.Errorf("attack: reward and penalty must be from 0 to %g", MaxAmount)
	case !(v.Appeal >= 0 && v.Appeal <= 1):
		return Bribe{}, errors.New("attack: the chance of an appeal must be from 0 to 1")
	}
	b := Bribe{Majority: v.Voters/2 + 1, Dominant: v.Reward + v.Penalty}
	b.Escrow = float64(b.Majority) * b.Dominant
	b.Expected = v.Appeal * b.Escrow
	return b, nil
}

// Tipping returns where the vote tips under a promise of at least 0: a voter lies if it believes that the
// lie becomes the final result with more than this chance. It is 1/2 without a bribe.
func (b Bribe) Tipping(promise float64) float64 {
	if promise >= b.Dominant {
		return 0
	}
	// To lie gains Dominant if the lie wins, and loses Dominant − promise if it does not.
	return (b.Dominant - promise) / (2*b.Dominant - promise)
}
