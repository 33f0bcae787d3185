package optimistic

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"

	"althing/internal/wire"
	"althing/oracle/reveal"
)

// A Command is what an account asks of a ledger: one of the types below.
type Command interface {
	encode() []byte
	// apply changes nothing if it returns an error.
	apply(l *Ledger, by Key) error
}

type (
	// Transfer pays an amount to an account, and opens it if it is new.
	Transfer struct {
		To     Key
		Amount uint64
	}
	// Stake moves an amount from the balance to the stake.
	Stake struct{ Amount uint64 }
	// Unstake takes the stake out of later votes. It can be slashed until it is withdrawn.
	Unstake struct{}
	// Withdraw moves the stake to the balance, Rules.UnbondTicks after Unstake.
	Withdraw struct{}
	// Tick is a timekeeper's vote to advance the time to Next.
	Tick struct{ Next uint64 }
	// Assert opens an assertion; Network.ID names it. The claim is text in UTF-8.
	Assert struct{ Claim string }
	// Dispute says that an assertion is false.
	Dispute struct{ ID ID }
	// Commit is a hidden vote; see Network.Vote.
	Commit struct {
		ID         ID
		Round      uint64
		Commitment reveal.Commitment
	}
	// Reveal opens a Commit.
	Reveal struct {
		ID   ID
		Side Status // True or False
		Salt reveal.Salt
	}
	// Convict takes the stake of an account that signed two Statements that contradict each other. The
	// sender gets a tenth, so an account that convicts itself still loses the rest.
	Convict struct {
		Accused       Key
		First, Second Statement
	}
)

// The first byte of each command.
const (
	tagTransfer = iota + 1
	tagStake
	tagUnstake
	tagWithdraw
	tagTick
	tagAssert
	tagDispute
	tagCommit
	tagReveal
	tagConvict
)

func tagged[T ~string](tag byte, text T) []byte { return wire.AppendString([]byte{tag}, string(text)) }

func (c Transfer) encode() []byte { return wire.AppendUints(tagged(tagTransfer, c.To), c.Amount) }
func (c Stake) encode() []byte    { return wire.AppendUints([]byte{tagStake}, c.Amount) }
func (Unstake) encode() []byte    { return []byte{tagUnstake} }
func (Withdraw) encode() []byte   { return []byte{tagWithdraw} }
func (c Tick) encode() []byte     { return wire.AppendUints([]byte{tagTick}, c.Next) }
func (c Assert) encode() []byte   { return tagged(tagAssert, c.Claim) }
func (c Dispute) encode() []byte  { return tagged(tagDispute, c.ID) }

func (c Commit) encode() []byte {
	return wire.AppendBytes(wire.AppendUints(tagged(tagCommit, c.ID), c.Round), c.Commitment[:])
}

func (c Reveal) encode() []byte {
	return wire.AppendBytes(wire.AppendString(tagged(tagReveal, c.ID), string(c.Side)), c.Salt[:])
}

func (c Convict) encode() []byte {
	b := tagged(tagConvict, c.Accused)
	for _, s := range []Statement{c.First, c.Second} {
		b = wire.AppendBytes(append(b, s.body()...), s.Signature)
	}
	return b
}

func decode(d *wire.Decoder) Command {
	hash := func() (h [32]byte) {
		b := d.Bytes()
		d.Require(len(b) == len(h))
		copy(h[:], b)
		return h
	}
	statement := func() Statement { return Statement{string(d.Bytes()), d.Uint(), string(d.Bytes()), d.Bytes()} }
	switch d.Byte() {
	case tagTransfer:
		return Transfer{Key(d.Bytes()), d.Uint()}
	case tagStake:
		return Stake{d.Uint()}
	case tagUnstake:
		return Unstake{}
	case tagWithdraw:
		return Withdraw{}
	case tagTick:
		return Tick{d.Uint()}
	case tagAssert:
		return Assert{string(d.Bytes())}
	case tagDispute:
		return Dispute{ID(d.Bytes())}
	case tagCommit:
		return Commit{ID(d.Bytes()), d.Uint(), hash()}
	case tagReveal:
		return Reveal{ID(d.Bytes()), Status(d.Bytes()), hash()}
	case tagConvict:
		return Convict{Key(d.Bytes()), statement(), statement()}
	}
	d.Require(false)
	return nil
}

// Sign returns a command as it goes into the log. An account numbers its commands from 1 by the nonce.
func (n Network) Sign(private ed25519.PrivateKey, nonce uint64, c Command) []byte {
	body := append(header(KeyOf(private), nonce), c.encode()...)
	return append(body, ed25519.Sign(private, n.message("command", body))...)
}

func header(by Key, nonce uint64) []byte {
	return wire.AppendUints(wire.AppendString(nil, string(by)), nonce)
}

// open is the inverse of Sign.
func (n Network) open(signed []byte) (by Key, nonce uint64, c Command, err error) {
	end := max(0, len(signed)-ed25519.SignatureSize)
	d := wire.Decoder{B: signed[:end]}
	if by, nonce, c = Key(d.Bytes()), d.Uint(), decode(&d); !d.Done() {
		return "", 0, nil, ErrMalformed
	}
	if !n.verify(by, "command", signed[:end], signed[end:]) {
		return "", 0, nil, ErrSignature
	}
	return by, nonce, c, nil
}

// An ID names an assertion.
type ID string

// ID returns the name of the assertion that an account makes with a nonce. It covers the claim, so a
// dispute or a vote cannot be applied to another claim.
func (n Network) ID(asserter Key, nonce uint64, claim string) ID {
	sum := sha256.Sum256(n.message("assertion", append(header(asserter, nonce), claim...)))
	return ID(hex.EncodeToString(sum[:]))
}

// Vote returns the two commands of a vote for True or False. Make the second durable before the first
// leaves, and keep it secret until the assertion is Revealing.
func (n Network) Vote(voter Key, id ID, round uint64, side Status, salt reveal.Salt) (Commit, Reveal) {
	scope := reveal.Scope{Network: string(n[:]), Subject: string(id), Round: round}
	return Commit{id, round, scope.Commitment(string(voter), []byte(side), salt)}, Reveal{id, side, salt}
}

// A Statement is a value that an account tells others outside the ledger, backed by its stake.
type Statement struct {
	Subject   string
	Round     uint64
	Value     string
	Signature []byte
}

func (s Statement) body() []byte {
	return wire.AppendString(wire.AppendUints(wire.AppendString(nil, s.Subject), s.Round), s.Value)
}

// Statement returns a signed statement. Make it durable before it leaves: another value for the same
// subject and round costs the stake, also after a restart.
func (n Network) Statement(private ed25519.PrivateKey, subject string, round uint64, value string) Statement {
	s := Statement{Subject: subject, Round: round, Value: value}
	s.Signature = ed25519.Sign(private, n.message("statement", s.body()))
	return s
}

// Signed reports whether an account signed the statement, and it is small enough to serve as evidence.
func (n Network) Signed(by Key, s Statement) bool {
	return max(len(s.Subject), len(s.Value)) <= MaxTextBytes && n.verify(by, "statement", s.body(), s.Signature)
}

// Proves reports whether the evidence holds. It needs no ledger.
func (n Network) Proves(c Convict) bool {
	sameQuestion := c.First.Subject == c.Second.Subject && c.First.Round == c.Second.Round
	signed := n.Signed(c.Accused, c.First) && n.Signed(c.Accused, c.Second)
	return sameQuestion && signed && c.First.Value != c.Second.Value
}
