// Package oracletest makes signed reports without running a network, for tests of programs that read them.
package oracletest

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"

	"althing/oracle"
)

// A Network has four operators whose private keys everybody knows.
type Network struct {
	*oracle.Network
	Keys []ed25519.PrivateKey // of operators 1 to 4, whose names are o1 to o4
}

// New returns the network of that name. It panics if the name is not valid.
func New(name string) Network {
	var keys []ed25519.PrivateKey
	for i := range byte(4) {
		keys = append(keys, ed25519.NewKeyFromSeed(bytes.Repeat([]byte{i}, ed25519.SeedSize)))
	}
	public := func(k ed25519.PrivateKey) ed25519.PublicKey { return k.Public().(ed25519.PublicKey) }
	slices.SortFunc(keys, func(a, b ed25519.PrivateKey) int { return bytes.Compare(public(a), public(b)) })
	var operators []oracle.Operator
	for i, k := range keys {
		operators = append(operators, oracle.Operator{Name: fmt.Sprintf("o%d", i+1), Key: public(k)})
	}
	n, err := oracle.NewNetwork(name, operators)
	if err != nil {
		panic(err)
	}
	return Network{n, keys}
}

// Report returns a report that operators 1 to 3 have signed. Each value is FEED=VALUE.
func (n Network) Report(round uint64, values ...string) *oracle.Report {
	r := &oracle.Report{Round: round}
	for _, v := range values {
		feed, value, _ := strings.Cut(v, "=")
		r.Entries = append(r.Entries, oracle.Entry{Feed: feed, Value: value})
	}
	slices.SortFunc(r.Entries, func(a, b oracle.Entry) int { return strings.Compare(a.Feed, b.Feed) })
	for i, k := range n.Keys[:n.Quorum()] {
		r.Signatures = append(r.Signatures, oracle.Signature{Operator: i + 1, Bytes: n.Sign(k, r.Head().Digest())})
	}
	return r
}
