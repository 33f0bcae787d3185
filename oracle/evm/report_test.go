package evm

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/decred/dcrd/dcrec/secp256k1/v4"

	"althing/oracle"
)

func testKey(t *testing.T, n int) Key {
	k, err := ParseKey(fmt.Sprintf("%064x", n))
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestAddresses(t *testing.T) {
	const generator = "0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf" // the well-known address of the private key 1
	if got := testKey(t, 1).Address().String(); got != generator {
		t.Errorf("got %s", got)
	}
	for text, ok := range map[string]bool{generator: true, strings.ToLower(generator): true, generator[2:]: false,
		strings.Replace(generator, "E", "e", 1): false, generator[:41]: false, generator[:41] + "g": false} {
		if err := new(Address).UnmarshalText([]byte(text)); (err == nil) != ok {
			t.Errorf("%s: %v", text, err)
		}
	}
	for _, text := range []string{"", strings.Repeat("0", 64), strings.Repeat("f", 64), "0x12"} {
		if _, err := ParseKey(text); err == nil {
			t.Errorf("%q is a key", text)
		}
	}
}

func TestProofsLeadToTheRoot(t *testing.T) {
	entries := []oracle.Entry{{Feed: "a", Value: "text"}}
	if _, err := NewTree(entries).Update("a"); err == nil || NewTree(entries).Root() != (Hash{}) {
		t.Error("a string is in the tree")
	}
	for n := range 9 {
		entries = append(entries, oracle.Entry{Feed: fmt.Sprint("f", n), Value: fmt.Sprintf("-%d.50", n)})
		tree := NewTree(entries)
		for i, e := range entries[1:] {
			u, err := tree.Update(e.Feed)
			if err != nil || u.Value != int64(-100*i-50) || u.Decimals != 2 {
				t.Fatalf("%v: %+v, %v", e, u, err)
			}
			node := hashWords(hashText(u.Feed), intWord(u.Value), uintWord(2))
			for _, other := range u.Proof {
				node = parent([]Hash{node, other})
			}
			if node != tree.Root() {
				t.Errorf("the proof of %s among %d", e.Feed, n+1)
			}
		}
	}
}

// The client must drop each signature for which the contract would revert, or one operator could spoil every update.
func TestQuorum(t *testing.T) {
	digest := Target{ChainID: 1}.ReportDigest(1, 2, Hash{3})
	var operators []Address
	var good []Signature
	for n := 1; n <= 4; n++ {
		operators, good = append(operators, testKey(t, n).Address()), append(good, testKey(t, n).Sign(digest))
	}
	high, compressed := good[2], good[2]
	new(big.Int).Sub(secp256k1.Params().N, new(big.Int).SetBytes(high[32:64])).FillBytes(high[32:64])
	high[64] ^= 27 ^ 28
	compressed[64] += 4
	bad := []Signature{good[0], good[1], good[0], high, compressed, {}, testKey(t, 5).Sign(digest),
		testKey(t, 4).Sign(Target{ChainID: 2}.ReportDigest(1, 2, Hash{3}))}
	if quorum, ok := Quorum(digest, bad, operators, 3); ok || len(quorum) != 2 {
		t.Errorf("%d signatures count", len(quorum))
	}
	quorum, ok := Quorum(digest, append(bad, good...), operators, 3)
	if !ok || len(quorum) != 3 || !slices.IsSortedFunc(quorum, func(a, b Signature) int {
		x, _ := a.Signer(digest)
		y, _ := b.Signer(digest)
		return x.Compare(y)
	}) {
		t.Errorf("the quorum is %x", quorum)
	}
}

func TestResultsOutOfRange(t *testing.T) {
	if r, err := DecodeLatest(appendWords(nil, intWord(-5), uintWord(7), uintWord(9))); err != nil || r.Value != -5 ||
		r.UpdatedAt.Unix() != 7 || r.Round != 9 {
		t.Errorf("%+v, %v", r, err)
	}
	for _, b := range [][]byte{nil, appendWords(nil, intWord(1)), appendWords(nil, uintWord(1<<63), Hash{}, Hash{})} {
		if r, err := DecodeLatest(b); err == nil {
			t.Errorf("%x is read as %+v", b, r)
		}
	}
}
