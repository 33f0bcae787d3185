// Package reputation scores operators by their answers, and assigns jobs with chances in proportion to
// the scores. All arithmetic is in integers, so replicas agree, and anybody can repeat an assignment.
//
// A Score begins at zero and never falls below it, so a new name gains nothing over a bad record. It
// never exceeds One, so early operators cannot collect all jobs. It decays, so old merit runs out.
//
// Reputation does not stop one party from using many names, each with the weight Rules.Floor: admit
// operators by a stake or a list. Nor does it stop an operator that is honest until one lie pays.
package reputation

import (
	"errors"
	"fmt"
)

// One is the whole in this package: scores and shares are millionths.
const One = 1_000_000

// An Outcome is what an operator did with one job.
type Outcome uint8

// The outcomes, from best to worst.
const (
	Right  Outcome = iota + 1 // in time, and within the tolerance of the agreed value
	Late                      // right, after the deadline
	Missed                    // no answer
	Wrong                     // beyond the tolerance
)

// Rules say how scores change. All fields are millionths.
type Rules struct {
	Gain       uint64 // share of the distance to One that a right answer adds
	LateLoss   uint64 // share of the score that a late answer costs
	MissedLoss uint64 // the same for no answer
	WrongLoss  uint64 // the same for a wrong answer
	Decay      uint64 // share of the score that each round costs
	Floor      uint64 // weight of the score zero; a newcomer needs jobs to earn a score
}

// DefaultRules returns rules under which 34 right answers earn about half of One, one wrong answer
// halves a score, and so do 693 idle rounds.
func DefaultRules() Rules {
	return Rules{Gain: 20_000, LateLoss: 20_000, MissedLoss: 100_000, WrongLoss: 500_000, Decay: 1000, Floor: 50_000}
}

// Validate returns an error for rules that the other methods must not be used with.
func (r Rules) Validate() error {
	switch {
	case max(r.Gain, r.WrongLoss, r.Decay, r.Floor) > One:
		return fmt.Errorf("reputation: a share is above %d millionths", One)
	case r.Gain == 0 || r.Floor == 0:
		return errors.New("reputation: Gain and Floor must be above 0, or a newcomer can never earn a score")
	case r.LateLoss > r.MissedLoss || r.MissedLoss > r.WrongLoss:
		return errors.New("reputation: LateLoss ≤ MissedLoss ≤ WrongLoss must hold, or the worse answer pays")
	}
	return nil
}

// A Score is the record of one operator: plain data, for the caller's state. A newcomer has the zero Score.
type Score struct {
	Points uint64 // from 0 to One
	Round  uint64 // up to which Points has decayed
}

// Record returns the score after an outcome in a round. A round before that of the score counts as that
// of the score. It panics at an unknown outcome.
func (r Rules) Record(s Score, round uint64, o Outcome) Score {
	points := r.decayed(s, round)
	switch o {
	case Right:
		points += (One - points) * r.Gain / One
	case Late:
		points = points * (One - r.LateLoss) / One
	case Missed:
		points = points * (One - r.MissedLoss) / One
	case Wrong:
		points = points * (One - r.WrongLoss) / One
	default:
		panic(fmt.Sprintf("reputation: unknown outcome %d", o))
	}
	return Score{points, max(round, s.Round)}
}

// Weight returns the weight of a score in a round, from Floor to One: for Assign, or a weighted median.
func (r Rules) Weight(s Score, round uint64) uint64 {
	return r.Floor + (One-r.Floor)*r.decayed(s, round)/One
}

// decayed returns Points·(1−Decay)^rounds, by repeated squaring.
func (r Rules) decayed(s Score, round uint64) uint64 {
	const fine = 4000 * One // more digits for the factors; its square still fits 64 bits
	factor, square := uint64(fine), (One-r.Decay)*(fine/One)
	for n := round - min(round, s.Round); n > 0; n >>= 1 {
		if n&1 == 1 {
			factor = factor * square / fine
		}
		square = square * square / fine
	}
	return min(s.Points, One) * factor / fine
}
