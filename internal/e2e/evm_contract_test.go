package e2e

import (
	"fmt"
	"math/big"
	"slices"
	"testing"
	"time"

	"althing/oracle"
	"althing/oracle/evm"
	"althing/server/ethrpc"
)

// A signerSet is the operators of an epoch, ascending by address.
type signerSet []evm.Key

func newSignerSet(t *testing.T, first, n int) (s signerSet) {
	for i := range n {
		key, err := evm.ParseKey(fmt.Sprintf("%064x", first+i))
		if err != nil {
			t.Fatal(err)
		}
		s = append(s, key)
	}
	slices.SortFunc(s, func(a, b evm.Key) int { return a.Address().Compare(b.Address()) })
	return s
}

func (s signerSet) addresses() (all []evm.Address) {
	for _, key := range s {
		all = append(all, key.Address())
	}
	return all
}

func (s signerSet) sign(digest evm.Hash) (all []evm.Signature) {
	for _, key := range s {
		all = append(all, key.Sign(digest))
	}
	return all
}

// A testContract is an AlthingOracle of four operators whose keys the test holds.
type testContract struct {
	*devChain
	target    evm.Target
	operators signerSet
	epoch     uint64
	signers   signerSet
	feeds     int // in each report
}

func newTestContract(t *testing.T) *testContract {
	c := &testContract{devChain: newDevChain(t), operators: newSignerSet(t, 1, 4), epoch: 1, feeds: 2}
	c.signers = c.operators[:3]
	receipt := c.transact(nil, evm.Deployment(1, c.operators.addresses(), time.Hour))
	c.target = evm.Target{ChainID: c.id, Address: evm.Address(receipt.ContractAddress)}
	return c
}

// update returns a signed value of ETH/USD, from an offset to the present.
func (c testContract) update(units int64, offset time.Duration) *evm.Update {
	entries := []oracle.Entry{{Feed: "ETH/USD", Value: oracle.Value{Units: units, Decimals: 8}.String()}}
	for i := 1; i < c.feeds; i++ {
		entries = append(entries, oracle.Entry{Feed: fmt.Sprintf("other%04d", i), Value: "1"})
	}
	tree := evm.NewTree(entries)
	u, err := tree.Update("ETH/USD")
	c.check(err)
	u.Epoch, u.Round = c.epoch, uint64(time.Now().Add(offset).UnixMilli())
	u.Signatures = c.signers.sign(c.target.ReportDigest(u.Epoch, u.Round, tree.Root()))
	return u
}

func (c *testContract) submit(u *evm.Update) uint64 {
	return uint64(c.transact(&c.target.Address, u.Submit()).GasUsed)
}

func (c *testContract) reverts(what string, call []byte, want string) {
	c.t.Helper()
	_, err := c.Call(c.t.Context(), c.target.Address, call, ethrpc.Latest)
	if got := evm.ErrorName(ethrpc.Revert(err)); got != want {
		c.t.Errorf("%s: got %q (%v), want %s", what, got, err, want)
	}
}

// highS returns the other signature that recovers to the same signer.
func highS(s evm.Signature) evm.Signature {
	order, _ := new(big.Int).SetString("fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141", 16)
	order.Sub(order, new(big.Int).SetBytes(s[32:64])).FillBytes(s[32:64])
	s[64] = 27 + 28 - s[64]
	return s
}

func TestProgramOracleContractRefusals(t *testing.T) {
	t.Parallel()
	c := newTestContract(t)
	altered := func(change func(*evm.Update)) *evm.Update { u := c.update(1, 0); change(u); return u }
	signedBy := func(change func(*testContract)) *evm.Update { d := *c; change(&d); return d.update(1, 0) }
	for _, r := range []struct {
		what   string
		update *evm.Update
		want   string
	}{
		{"stale", c.update(1, -2*time.Hour), "StaleReport"},
		{"future", c.update(1, time.Hour), "FutureReport"},
		{"under-signed", altered(func(u *evm.Update) { u.Signatures = u.Signatures[:2] }), "TooFewSignatures"},
		{"high s", altered(func(u *evm.Update) { u.Signatures[1] = highS(u.Signatures[1]) }), "MalformedSignature"},
		{"repeated signer", altered(func(u *evm.Update) { u.Signatures[2] = u.Signatures[1] }), "RepeatedSigner"},
		{"wrong proof", altered(func(u *evm.Update) { u.Proof[0][0]++ }), "UnknownSigner"},
		{"wrong value", altered(func(u *evm.Update) { u.Value++ }), "UnknownSigner"},
		{"wrong decimals", altered(func(u *evm.Update) { u.Decimals++ }), "UnknownSigner"},
		{"another chain", signedBy(func(d *testContract) { d.target.ChainID++ }), "UnknownSigner"},
		{"another contract", signedBy(func(d *testContract) { d.target.Address[0]++ }), "UnknownSigner"},
		{"another epoch", signedBy(func(d *testContract) { d.epoch++ }), "WrongEpoch"},
		{"strangers", signedBy(func(d *testContract) { d.signers = newSignerSet(t, 9, 3) }), "UnknownSigner"},
	} {
		c.reverts("push, "+r.what, r.update.Submit(), r.want)
		c.reverts("pull, "+r.what, r.update.Read(), r.want)
	}
	u := c.update(1, 0)
	c.submit(u)
	c.reverts("replayed", u.Submit(), "ReplayedReport")
	c.reverts("older than the stored one", c.update(1, -10*time.Minute).Submit(), "StaleReport")
}

func TestProgramOracleContractRotation(t *testing.T) {
	t.Parallel()
	c := newTestContract(t)
	next := newSignerSet(t, 5, 4)
	rotation := func(epoch uint64, to, by signerSet) []byte {
		return evm.Rotate(epoch, to.addresses(), by.sign(c.target.RotationDigest(epoch, to.addresses())))
	}
	c.reverts("under-signed", rotation(2, next, c.operators[:2]), "TooFewSignatures")
	c.reverts("signed by the new set", rotation(2, next, next), "UnknownSigner")
	first := rotation(2, next, c.operators[:3])
	c.transact(&c.target.Address, first)
	c.reverts("replayed", first, "WrongEpoch")
	c.reverts("report of the old epoch", c.update(1, 0).Submit(), "WrongEpoch")
	c.epoch = 2
	c.reverts("report by the old set", c.update(1, 0).Submit(), "UnknownSigner")
	c.signers = next[1:]
	c.submit(c.update(1, 0))
	c.transact(&c.target.Address, rotation(3, c.operators, next[:3]))
	c.reverts("replayed after its signers have returned", first, "WrongEpoch")
}

func TestProgramOracleContractPushAndPull(t *testing.T) {
	t.Parallel()
	c := newTestContract(t)
	pulls := func(u *evm.Update, want int64) {
		t.Helper()
		if got := viewOf(c.devChain, c.target.Address, u.Read(), evm.DecodeRead).Value; got != want {
			t.Errorf("pulled %d, want %d", got, want)
		}
	}
	older, stored, newer := c.update(-1, -30*time.Minute), c.update(2, -20*time.Minute), c.update(3, -10*time.Minute)
	pulls(older, -1)
	c.submit(stored)
	pulls(older, 2)
	pulls(newer, 3)
	c.feeds = 1000
	c.submit(c.update(2500e8, 0))
	feed := viewOf(c.devChain, c.target.Address, evm.Aggregator("ETH/USD", 8), evm.DecodeAddress)
	price := c.aave(feed)
	c.do("evm_increaseTime", 86400)
	c.do("evm_mine")
	c.reverts("pull of an old stored value", (&evm.Update{Feed: "ETH/USD", Decimals: 8}).Read(), "StaleReport")
	if got := price(); got != 2500e8 {
		t.Errorf("a day later Aave's price is %d, but the docs say that it ignores age", got)
	}
}
