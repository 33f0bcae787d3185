package rotation_test

import (
	"crypto/ed25519"
	"fmt"
	"testing"

	"althing/oracle/evm"
	"althing/oracle/oracletest"
	"althing/oracle/rotation"
)

var (
	keys   = oracletest.New("n").Keys
	target = evm.Target{ChainID: 1, Address: evm.Address{1}}
)

// set returns the first so many of the four operators.
func set(epoch uint64, size int) rotation.Set {
	s := rotation.Set{Epoch: epoch, Network: "n"}
	for i, k := range keys[:size] {
		s.Operators = append(s.Operators, rotation.Operator{Name: fmt.Sprint("o", i),
			Key: k.Public().(ed25519.PublicKey),
			EVM: evm.OperatorKey(k).Address(), API: "http://old.example"})
	}
	return s
}

func signed(t *testing.T, from, to rotation.Set, by ...int) *rotation.Rotation {
	r := &rotation.Rotation{Format: rotation.Format, From: from, To: to}
	for _, i := range by {
		if err := r.Sign(keys[i], []evm.Target{target}); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func TestFollow(t *testing.T) {
	first := set(1, 4)
	shrink, grow := signed(t, first, set(2, 1), 0, 1, 2), signed(t, set(2, 1), set(3, 4), 0)
	chain := rotation.Follow(&first, []*rotation.Rotation{grow, nil, shrink})
	if len(chain) != 2 || chain[0] != shrink || chain[1] != grow {
		t.Fatalf("the chain is %v", chain)
	}
	if again := rotation.Follow(&grow.To, chain); len(again) > 0 {
		t.Error("the same operators, two epochs later, follow an old rotation")
	}
	if _, ok := shrink.Call(target); !ok {
		t.Error("the contract cannot be rotated")
	}
	if _, ok := shrink.Call(evm.Target{ChainID: 2, Address: target.Address}); ok {
		t.Error("a contract on another chain can be rotated")
	}
}

func TestForgedRotations(t *testing.T) {
	first := set(1, 4)
	for name, forge := range map[string]func(r *rotation.Rotation){
		"too few":         func(r *rotation.Rotation) { r.Signatures = r.Signatures[:2] },
		"repeated signer": func(r *rotation.Rotation) { r.Signatures[2] = r.Signatures[0] },
		"other operators": func(r *rotation.Rotation) { r.To = set(2, 1) },
		"other API":       func(r *rotation.Rotation) { r.To.Operators[0].API = "http://other.example" },
		"other address":   func(r *rotation.Rotation) { r.To.Operators[0].EVM[0]++ },
		"skipped epoch":   func(r *rotation.Rotation) { r.To.Epoch++ },
		"later format":    func(r *rotation.Rotation) { r.Format++ },
		"short key":       func(r *rotation.Rotation) { r.To.Operators[0].Key = nil },
		"padded":          func(r *rotation.Rotation) { r.Contracts[0].Signatures = make([]evm.Signature, 5) },
		"own quorum":      func(r *rotation.Rotation) { *r = *signed(t, set(1, 1), set(2, 1), 0) },
	} {
		r := signed(t, set(1, 4), set(2, 3), 0, 1, 2)
		if forge(r); len(rotation.Follow(&first, []*rotation.Rotation{r})) > 0 {
			t.Errorf("%s: it is followed", name)
		}
	}
	if r := signed(t, first, set(2, 3), 0, 0, 1); r.Complete() {
		t.Error("signing twice counts twice")
	} else if _, ok := r.Call(target); ok {
		t.Error("signing twice counts twice for the contract")
	}
}

func TestUnusableSuccessorIsNotSigned(t *testing.T) {
	for name, spoil := range map[string]func(o *rotation.Operator){
		"no API":        func(o *rotation.Operator) { o.API = "" },
		"no address":    func(o *rotation.Operator) { o.EVM = evm.Address{} },
		"wrong address": func(o *rotation.Operator) { o.EVM[0]++ },
	} {
		r := signed(t, set(1, 4), set(2, 1))
		if spoil(&r.To.Operators[0]); r.Sign(keys[0], []evm.Target{target}) == nil {
			t.Errorf("%s: it is signed", name)
		}
	}
}

// Two signers could otherwise commit to a rotation that the other two refuse, and neither version would get a quorum.
func TestSwappedAddressesOfOthersAreNotSigned(t *testing.T) {
	r := signed(t, set(1, 4), set(2, 4))
	o := r.To.Operators
	if o[2].EVM, o[3].EVM = o[3].EVM, o[2].EVM; r.Sign(keys[0], nil) == nil {
		t.Error("it is signed")
	}
}
