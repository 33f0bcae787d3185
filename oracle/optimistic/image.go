package optimistic

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"maps"
	"slices"

	"althing/internal/wire"
	"althing/process"
)

// maxImageBytes is above the 46 MiB that a ledger has at all its limits.
const maxImageBytes = 64 << 20

var errDamaged = errors.New("the image is damaged")

// A replica is a ledger with its position in the log.
type replica struct {
	state  process.State
	ledger *Ledger
}

// An image is a replica as bytes: the format, the network, the position, the books, and the SHA-256 of
// these. Equal replicas have equal bytes.
type image struct {
	state process.State
	data  []byte
}

func (im image) State() process.State               { return im.state }
func (im image) WriteTo(w io.Writer) (int64, error) { return bytes.NewReader(im.data).WriteTo(w) }
func (im image) Digest() ([]byte, error)            { return bytes.Clone(im.data[len(im.data)-sha256.Size:]), nil }
func (image) Close() error                          { return nil }

func (r replica) image() image {
	books := &r.ledger.books
	b := r.ledger.network.message("image", process.AppendGroup(nil, r.state.Group))
	b = wire.AppendUints(b, r.state.Index, r.state.Epoch, books.Now, books.Burned, uint64(len(books.Accounts)))
	for _, k := range slices.Sorted(maps.Keys(books.Accounts)) {
		a := books.Accounts[k]
		b = wire.AppendUints(wire.AppendString(b, string(k)), a.Nonce, a.Balance, a.Stake, a.UnbondTick, a.LastTick)
		b = append(b, wire.Flag(a.Convicted, 1))
	}
	for _, list := range [][]Assertion{books.Open, books.Settled} {
		b = wire.AppendUints(b, uint64(len(list)))
		for _, a := range list {
			b = appendAssertion(b, a)
		}
	}
	sum := sha256.Sum256(b)
	return image{r.state, append(b, sum[:]...)}
}

func appendAssertion(b []byte, a Assertion) []byte {
	for _, text := range []string{string(a.ID), a.Claim, string(a.Asserter), string(a.Disputer), string(a.Status)} {
		b = wire.AppendString(b, text)
	}
	b = wire.AppendUints(b, a.Deadline, a.Round, uint64(len(a.Ballots)))
	for _, k := range slices.Sorted(maps.Keys(a.Ballots)) {
		ballot := a.Ballots[k]
		b = wire.AppendUints(wire.AppendString(b, string(k)), ballot.Weight)
		b = wire.AppendString(wire.AppendBytes(b, ballot.Commitment), string(ballot.Side))
	}
	return b
}

// readImage accepts only an image on which all commands can run, and whose money adds up. Whether it is
// the group's true state shows only in its digest.
func readImage(from io.Reader, rules Rules) (r replica, err error) {
	data, err := io.ReadAll(io.LimitReader(from, maxImageBytes))
	if err != nil {
		return r, err
	}
	r.ledger = &Ledger{rules: rules, network: rules.Network()}
	rest, ok := bytes.CutPrefix(data, r.ledger.network.message("image", nil))
	if !ok {
		return r, errors.New("it is not the image of a ledger with these rules")
	}
	if r.state.Group, rest, err = process.CutGroup(rest); err != nil {
		return r, errDamaged
	}
	d := &wire.Decoder{B: rest}
	r.state.Index, r.state.Epoch = d.Uint(), d.Uint()
	r.ledger.books = decodeBooks(d)
	for _, k := range rules.Timekeepers {
		d.Require(r.ledger.books.Accounts[k] != nil)
	}
	// To encode it again checks the order, the length and the hash.
	if d.Bad || !bytes.Equal(r.image().data, data) {
		return r, errDamaged
	}
	return r, r.ledger.Audit()
}

// length reads the number of items in a list.
func length(d *wire.Decoder, limit int) int {
	n := d.Count(1)
	d.Require(n <= limit)
	return min(n, limit)
}

func decodeBooks(d *wire.Decoder) books {
	b := books{Now: d.Uint(), Burned: d.Uint(), Accounts: map[Key]*Account{}}
	for range length(d, MaxAccounts) {
		k := Key(d.Bytes())
		b.Accounts[k] = &Account{d.Uint(), d.Uint(), d.Uint(), d.Uint(), d.Uint(), d.Flags(1) != 0}
	}
	for range length(d, MaxOpen) {
		b.Open = append(b.Open, decodeAssertion(d, b.Accounts, true))
	}
	for range length(d, MaxSettled) {
		b.Settled = append(b.Settled, decodeAssertion(d, b.Accounts, false))
	}
	return b
}

func decodeAssertion(d *wire.Decoder, accounts map[Key]*Account, open bool) Assertion {
	a := Assertion{ID: ID(d.Bytes()), Claim: string(d.Bytes()), Asserter: Key(d.Bytes()), Disputer: Key(d.Bytes()),
		Status: Status(d.Bytes()), Deadline: d.Uint(), Round: d.Uint()}
	d.Require(a.Status.Open() == open && accounts[a.Asserter] != nil)
	if a.Status != Committing && a.Status != Revealing {
		length(d, 0)
		return a
	}
	a.Ballots = map[Key]Ballot{}
	var weights []uint64
	for range length(d, MaxVoters) {
		k, b := Key(d.Bytes()), Ballot{d.Uint(), bytes.Clone(d.Bytes()), Status(d.Bytes())}
		d.Require(accounts[k] != nil)
		a.Ballots[k], weights = b, append(weights, b.Weight)
	}
	_, fits := total(weights)
	d.Require(fits && accounts[a.Disputer] != nil)
	return a
}
