package optimistic

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Errors of commands that change nothing.
var (
	ErrMalformed = errors.New("optimistic: the bytes are not a command")
	ErrSignature = errors.New("optimistic: the signature is wrong, or for a ledger with other rules")
	ErrNoAccount = errors.New("optimistic: the sender has no account; a transfer opens one")
	ErrNonce     = errors.New("optimistic: the nonce is not the account's next")
)

// Errors of commands that only use up their nonce.
var (
	ErrFunds    = errors.New("optimistic: the balance is too low")
	ErrTime     = errors.New("optimistic: too early or too late")
	ErrDenied   = errors.New("optimistic: not allowed")
	ErrEvidence = errors.New("optimistic: the statements prove no contradiction")
	ErrFull     = errors.New("optimistic: the ledger is full")
)

// An Account holds the money of one key.
type Account struct {
	Nonce      uint64 // of its last command
	Balance    uint64
	Stake      uint64
	UnbondTick uint64 // from which Withdraw is allowed; 0 before Unstake
	LastTick   uint64 // that it voted for, as a timekeeper
	Convicted  bool   // it can never stake again, so one piece of evidence is used once
}

// A Ledger applies signed commands. The same commands in the same order give the same state. It is not
// safe for concurrent use.
type Ledger struct {
	rules   Rules
	network Network
	books   books
}

// books are all that commands change. No sum of their amounts overflows, because the supply does not.
type books struct {
	Now      uint64
	Burned   uint64
	Accounts map[Key]*Account
	Open     []Assertion // the oldest first
	Settled  []Assertion // in the order of settlement
}

// NewLedger returns a ledger at tick 0.
func NewLedger(r Rules) (*Ledger, error) {
	if err := r.validate(); err != nil {
		return nil, fmt.Errorf("optimistic: rules: %w", err)
	}
	r.Balances, r.Timekeepers = maps.Clone(r.Balances), slices.Clone(r.Timekeepers)
	accounts := map[Key]*Account{}
	for _, k := range r.Timekeepers {
		accounts[k] = &Account{}
	}
	for k, balance := range r.Balances {
		accounts[k] = &Account{Balance: balance}
	}
	return &Ledger{r, r.Network(), books{Accounts: accounts}}, nil
}

// Apply executes a command that Network.Sign made.
func (l *Ledger) Apply(signed []byte) error {
	by, nonce, c, err := l.network.open(signed)
	if err != nil {
		return err
	}
	a := l.books.Accounts[by]
	if a == nil {
		return ErrNoAccount
	}
	if nonce != a.Nonce+1 {
		return fmt.Errorf("%w: it is %d, expected %d", ErrNonce, nonce, a.Nonce+1)
	}
	// A refused command uses its nonce too, or anybody could submit it again when it would succeed.
	a.Nonce++
	return c.apply(l, by)
}

// Now returns the present tick.
func (l *Ledger) Now() uint64 { return l.books.Now }

// Burned returns the money that has been destroyed.
func (l *Ledger) Burned() uint64 { return l.books.Burned }

// Account returns an account, or the zero Account for an unknown key.
func (l *Ledger) Account(k Key) Account {
	if a := l.books.Accounts[k]; a != nil {
		return *a
	}
	return Account{}
}

// Audit returns an error unless balances, stakes, bonds and burned money add up to the first balances.
func (l *Ledger) Audit() error {
	amounts := []uint64{l.books.Burned}
	for _, a := range l.books.Accounts {
		amounts = append(amounts, a.Balance, a.Stake)
	}
	for _, a := range l.books.Open {
		if amounts = append(amounts, l.rules.Bond); a.Status != Asserted {
			amounts = append(amounts, l.rules.Bond)
		}
	}
	supply, _ := l.rules.supply()
	if sum, fits := total(amounts); !fits || sum != supply {
		return fmt.Errorf("optimistic: the money does not add up to the supply of %d", supply)
	}
	return nil
}

func (a *Account) pay(amounts ...uint64) error {
	sum, fits := total(amounts)
	if !fits || sum > a.Balance {
		return ErrFunds
	}
	a.Balance -= sum
	return nil
}

func (c Transfer) apply(l *Ledger, by Key) error {
	to, fee := l.books.Accounts[c.To], uint64(0)
	switch {
	case c.To.public() == nil:
		return fmt.Errorf("%w: the receiver is not 64 hexadecimal digits in lower case", ErrDenied)
	case to == nil && len(l.books.Accounts) >= MaxAccounts:
		return fmt.Errorf("%w: it has %d accounts", ErrFull, MaxAccounts)
	case to == nil:
		to, fee = &Account{}, l.rules.AccountFee
	}
	if err := l.books.Accounts[by].pay(c.Amount, fee); err != nil {
		return err
	}
	to.Balance += c.Amount
	l.books.Accounts[c.To] = to
	l.books.Burned += fee
	return nil
}

func (c Stake) apply(l *Ledger, by Key) error {
	a := l.books.Accounts[by]
	switch {
	case a.Convicted:
		return fmt.Errorf("%w: the account was convicted", ErrDenied)
	case a.UnbondTick != 0:
		return fmt.Errorf("%w: withdraw the old stake first", ErrTime)
	case a.Stake < l.rules.MinStake && c.Amount < l.rules.MinStake-a.Stake:
		return fmt.Errorf("%w: a stake is at least %d", ErrDenied, l.rules.MinStake)
	}
	if err := a.pay(c.Amount); err != nil {
		return err
	}
	a.Stake += c.Amount
	return nil
}

func (Unstake) apply(l *Ledger, by Key) error {
	a := l.books.Accounts[by]
	if a.Stake == 0 || a.UnbondTick != 0 {
		return fmt.Errorf("%w: the account has no active stake", ErrDenied)
	}
	a.UnbondTick = l.books.Now + uint64(l.rules.UnbondTicks)
	return nil
}

func (Withdraw) apply(l *Ledger, by Key) error {
	a := l.books.Accounts[by]
	if a.UnbondTick == 0 || l.books.Now < a.UnbondTick {
		return fmt.Errorf("%w: a stake is free %d ticks after Unstake", ErrTime, l.rules.UnbondTicks)
	}
	a.Balance, a.Stake, a.UnbondTick = a.Balance+a.Stake, 0, 0
	return nil
}

func (c Convict) apply(l *Ledger, by Key) error {
	if !l.network.Proves(c) {
		return ErrEvidence
	}
	a := l.books.Accounts[c.Accused]
	if a == nil || a.Convicted {
		return fmt.Errorf("%w: the accused has no account, or is convicted already", ErrDenied)
	}
	reward := a.Stake / 10
	l.books.Accounts[by].Balance += reward
	l.books.Burned += a.Stake - reward
	a.Stake, a.Convicted = 0, true
	for _, open := range l.books.Open {
		delete(open.Ballots, c.Accused)
	}
	return nil
}

func (c Tick) apply(l *Ledger, by Key) error {
	if !slices.Contains(l.rules.Timekeepers, by) {
		return fmt.Errorf("%w: the account is no timekeeper", ErrDenied)
	}
	if c.Next != l.books.Now+1 {
		return fmt.Errorf("%w: the next tick is %d", ErrTime, l.books.Now+1)
	}
	l.books.Accounts[by].LastTick = c.Next
	votes := 0
	for _, k := range l.rules.Timekeepers {
		if l.books.Accounts[k].LastTick == c.Next {
			votes++
		}
	}
	if votes > len(l.rules.Timekeepers)/2 {
		l.books.Now = c.Next
		l.passDeadlines()
	}
	return nil
}
