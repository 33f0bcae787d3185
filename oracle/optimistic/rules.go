package optimistic

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"

	"althing/internal/wire"
)

// Limits keep a ledger small enough for memory, and for an image in one piece.
const (
	MaxTextBytes = 1024    // of a claim, and of a statement's subject and value
	MaxOpen      = 256     // assertions that are not settled
	MaxSettled   = 8192    // settled assertions that are remembered; the oldest is forgotten first
	MaxVoters    = 1024    // ensured by Rules.MinStake, so that nobody can occupy the places
	MaxAccounts  = 1 << 16 // Rules.AccountFee is the price of a place
)

// A Key is the Ed25519 public key of an account, in lower-case hexadecimal.
type Key string

// KeyOf returns the account of a private key.
func KeyOf(private ed25519.PrivateKey) Key {
	return Key(hex.EncodeToString(private.Public().(ed25519.PublicKey)))
}

// public returns nil unless k is a key in its one spelling.
func (k Key) public() ed25519.PublicKey {
	b, _ := hex.DecodeString(string(k))
	if len(b) != ed25519.PublicKeySize || hex.EncodeToString(b) != string(k) {
		return nil
	}
	return b
}

// Rules are fixed when a ledger is founded.
type Rules struct {
	Name        string         // tells ledgers apart whose other rules are equal
	Balances    map[Key]uint64 // all the money that there will ever be
	Timekeepers []Key

	Bond       uint64 // of each side; not the asserter's choice, which could be more than any disputer has
	MinStake   uint64 // of a voter
	AccountFee uint64 // burned when a transfer opens an account

	DisputeTicks uint32 // time to dispute an assertion
	PhaseTicks   uint32 // time to commit to a vote, and again to reveal it
	UnbondTicks  uint32 // time from Unstake to Withdraw, in which evidence can still arrive
	Rounds       uint32 // votes on one dispute, at most
}

// supply returns the sum of all money.
func (r *Rules) supply() (sum uint64, fits bool) {
	return total(slices.Collect(maps.Values(r.Balances)))
}

func total(amounts []uint64) (sum uint64, fits bool) {
	for _, a := range amounts {
		if sum += a; sum < a {
			return 0, false
		}
	}
	return sum, true
}

func (r *Rules) validate() error {
	keys := slices.AppendSeq(slices.Clone(r.Timekeepers), maps.Keys(r.Balances))
	keepers := slices.Compact(slices.Sorted(slices.Values(r.Timekeepers)))
	switch supply, fits := r.supply(); {
	case !fits:
		return errors.New("the sum of Balances does not fit 64 bits")
	case len(keys) > MaxAccounts:
		return fmt.Errorf("more than %d accounts", MaxAccounts)
	case slices.ContainsFunc(keys, func(k Key) bool { return k.public() == nil }):
		return errors.New("a key is not 64 hexadecimal digits in lower case")
	case len(keepers) == 0 || len(keepers) != len(r.Timekeepers):
		return errors.New("expected one timekeeper or more, each once")
	case r.Bond < 4:
		return errors.New("expected a Bond of at least 4, because it is paid out in quarters")
	case r.MinStake <= supply/(MaxVoters+1):
		return fmt.Errorf("expected a MinStake above %d, for at most %d voters", supply/(MaxVoters+1), MaxVoters)
	case min(r.DisputeTicks, r.PhaseTicks) < 2:
		return errors.New("expected DisputeTicks and PhaseTicks of at least 2: the first tick may come immediately")
	case uint64(r.UnbondTicks) <= 2*uint64(r.PhaseTicks):
		return errors.New("expected UnbondTicks above twice PhaseTicks, or a voter can leave before the count")
	case r.Rounds == 0:
		return errors.New("expected Rounds of at least 1")
	}
	return nil
}

// A Network is the hash of a ledger's rules. Each signature covers it, and so is void on other ledgers.
type Network [sha256.Size]byte

// Network returns the hash of the rules.
func (r *Rules) Network() Network {
	b := wire.AppendUints(wire.AppendString(nil, r.Name), r.Bond, r.MinStake, r.AccountFee, uint64(r.DisputeTicks),
		uint64(r.PhaseTicks), uint64(r.UnbondTicks), uint64(r.Rounds), uint64(len(r.Balances)))
	for _, k := range slices.Sorted(maps.Keys(r.Balances)) {
		b = wire.AppendUints(wire.AppendString(b, string(k)), r.Balances[k])
	}
	for _, k := range slices.Sorted(slices.Values(r.Timekeepers)) {
		b = wire.AppendString(b, string(k))
	}
	return sha256.Sum256(b)
}

// message returns the bytes that are signed or hashed for a purpose.
func (n Network) message(purpose string, body []byte) []byte {
	return slices.Concat(wire.AppendString(nil, "althing/optimistic/1/"+purpose), n[:], body)
}

func (n Network) verify(by Key, purpose string, body, signature []byte) bool {
	public := by.public()
	return public != nil && ed25519.Verify(public, n.message(purpose, body), signature)
}
