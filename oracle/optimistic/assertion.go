package optimistic

import (
	"bytes"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"unicode/utf8"
)

// A Status says how far an assertion has come.
type Status string

// An assertion is open in the first three, and settled for good in the others. Act only on True and False.
const (
	Asserted   Status = "asserted"
	Committing Status = "committing"
	Revealing  Status = "revealing"
	True       Status = "true"
	False      Status = "false"
	Undecided  Status = "undecided"
)

// Open reports whether the assertion can still change.
func (s Status) Open() bool { return s == Asserted || s == Committing || s == Revealing }

// An Assertion is a claim, with its dispute if it has one.
type Assertion struct {
	ID                 ID
	Claim              string
	Asserter, Disputer Key
	Status             Status
	Deadline           uint64         // tick at which Status ends, or at which it was settled
	Round              uint64         // of the vote, from 1
	Ballots            map[Key]Ballot // of all voters, while a vote runs
}

// A Ballot is one voter's part in a vote.
type Ballot struct {
	Weight     uint64
	Commitment []byte // nil before Commit
	Side       Status // empty before Reveal
}

func (a Assertion) clone() Assertion {
	a.Ballots = maps.Clone(a.Ballots)
	for k, b := range a.Ballots {
		b.Commitment = bytes.Clone(b.Commitment)
		a.Ballots[k] = b
	}
	return a
}

// Assertion returns an assertion that is open, or among the last MaxSettled that were settled.
func (l *Ledger) Assertion(id ID) (Assertion, bool) {
	for _, list := range [][]Assertion{l.books.Open, l.books.Settled} {
		if i := index(list, id); i >= 0 {
			return list[i].clone(), true
		}
	}
	return Assertion{}, false
}

// Open returns the open assertions, the oldest first: what disputers and voters have to watch.
func (l *Ledger) Open() (open []Assertion) {
	for _, a := range l.books.Open {
		open = append(open, a.clone())
	}
	return open
}

func index(list []Assertion, id ID) int {
	return slices.IndexFunc(list, func(a Assertion) bool { return a.ID == id })
}

// find returns an open assertion if it has the status that a command needs.
func (l *Ledger) find(id ID, status Status) (*Assertion, error) {
	i := index(l.books.Open, id)
	if i < 0 || l.books.Open[i].Status != status {
		return nil, fmt.Errorf("%w: no assertion %.64q has the status %s", ErrTime, id, status)
	}
	return &l.books.Open[i], nil
}

func (c Assert) apply(l *Ledger, by Key) error {
	if c.Claim == "" || len(c.Claim) > MaxTextBytes || !utf8.ValidString(c.Claim) {
		return fmt.Errorf("%w: a claim is 1 to %d bytes of UTF-8", ErrDenied, MaxTextBytes)
	}
	if len(l.books.Open) >= MaxOpen {
		return fmt.Errorf("%w: wait until one of %d open assertions is settled", ErrFull, MaxOpen)
	}
	account := l.books.Accounts[by]
	if err := account.pay(l.rules.Bond); err != nil {
		return err
	}
	l.books.Open = append(l.books.Open, Assertion{ID: l.network.ID(by, account.Nonce, c.Claim), Claim: c.Claim,
		Asserter: by, Status: Asserted, Deadline: l.books.Now + uint64(l.rules.DisputeTicks)})
	return nil
}

func (c Dispute) apply(l *Ledger, by Key) error {
	a, err := l.find(c.ID, Asserted)
	if err != nil {
		return err
	}
	if err := l.books.Accounts[by].pay(l.rules.Bond); err != nil {
		return err
	}
	a.Disputer = by
	l.beginVote(a)
	return nil
}

// beginVote fixes the voters and their weights, so that nobody can buy weight after seeing votes.
func (l *Ledger) beginVote(a *Assertion) {
	a.Status, a.Deadline, a.Round = Committing, l.books.Now+uint64(l.rules.PhaseTicks), a.Round+1
	a.Ballots = map[Key]Ballot{}
	for k, account := range l.books.Accounts {
		if account.Stake >= l.rules.MinStake && account.UnbondTick == 0 {
			a.Ballots[k] = Ballot{Weight: account.Stake}
		}
	}
}

func (c Commit) apply(l *Ledger, by Key) error {
	a, err := l.find(c.ID, Committing)
	if err != nil {
		return err
	}
	b, isVoter := a.Ballots[by]
	switch {
	case c.Round != a.Round:
		// The voter could not open a commitment that was delayed, and would be slashed.
		return fmt.Errorf("%w: the vote is in round %d", ErrTime, a.Round)
	case !isVoter:
		return fmt.Errorf("%w: the account is no voter of this round", ErrDenied)
	case b.Commitment != nil:
		return fmt.Errorf("%w: the account has committed already", ErrDenied)
	}
	b.Commitment = c.Commitment[:]
	a.Ballots[by] = b
	return nil
}

func (c Reveal) apply(l *Ledger, by Key) error {
	a, err := l.find(c.ID, Revealing)
	if err != nil {
		return err
	}
	b := a.Ballots[by]
	switch commit, _ := l.network.Vote(by, a.ID, a.Round, c.Side, c.Salt); {
	case c.Side != True && c.Side != False:
		return fmt.Errorf("%w: a vote is for true or false", ErrDenied)
	case !bytes.Equal(b.Commitment, commit.Commitment[:]):
		return fmt.Errorf("%w: the account did not commit to this side and salt", ErrDenied)
	}
	b.Side = c.Side
	a.Ballots[by] = b
	return nil
}

// passDeadlines advances each assertion whose deadline has come. No command is needed for that, so nobody
// can delay a count until a stake is withdrawn.
func (l *Ledger) passDeadlines() {
	var open []Assertion
	for _, a := range l.books.Open {
		switch {
		case l.books.Now < a.Deadline:
		case a.Status == Asserted:
			a.Status = True
			l.books.Accounts[a.Asserter].Balance += l.rules.Bond
		case a.Status == Committing:
			a.Status, a.Deadline = Revealing, l.books.Now+uint64(l.rules.PhaseTicks)
		default:
			l.count(&a)
		}
		if a.Status.Open() {
			open = append(open, a)
		} else {
			a.Ballots = nil
			l.books.Settled = append(l.books.Settled, a)
		}
	}
	l.books.Open, l.books.Settled = open, l.books.Settled[max(0, len(l.books.Settled)-MaxSettled):]
}

// count ends a vote. Each ballot changes only its own account and sums, so their order has no effect.
func (l *Ledger) count(a *Assertion) {
	var all uint64
	weight := map[Status]uint64{}
	for k, b := range a.Ballots {
		all += b.Weight
		weight[b.Side] += b.Weight
		if b.Commitment != nil && b.Side == "" {
			voter := l.books.Accounts[k]
			fine := min(voter.Stake, max(1, b.Weight/10))
			voter.Stake -= fine
			l.books.Burned += fine
		}
	}
	switch half := all / 2; {
	case weight[True] > half:
		l.award(a, True, a.Asserter, weight[True])
	case weight[False] > half:
		l.award(a, False, a.Disputer, weight[False])
	case a.Round < uint64(l.rules.Rounds):
		l.beginVote(a)
	default:
		a.Status = Undecided
		l.books.Accounts[a.Asserter].Balance += l.rules.Bond
		l.books.Accounts[a.Disputer].Balance += l.rules.Bond
	}
}

// award pays out both bonds, after a side has won with so much weight. What rounding leaves is burned.
func (l *Ledger) award(a *Assertion, side Status, winner Key, weight uint64) {
	a.Status = side
	bond := l.rules.Bond
	l.books.Accounts[winner].Balance += bond + bond/2
	rest := bond - bond/2
	for k, b := range a.Ballots {
		if b.Side == side {
			high, low := bits.Mul64(bond/4, b.Weight)
			reward, _ := bits.Div64(high, low, weight)
			l.books.Accounts[k].Balance += reward
			rest -= reward
		}
	}
	l.books.Burned += rest
}
