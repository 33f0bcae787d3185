package evm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"althing/oracle"
)

// A Target is one deployed contract.
type Target struct {
	Name    string // for people; it is not signed
	ChainID uint64
	Address Address
}

// digest returns the EIP-712 digest of a message whose fields are words.
func (t Target) digest(signature string, fields ...Hash) Hash {
	domain := hashWords(hashText("EIP712Domain(string name,string version,uint256 chainId,address verifyingContract)"),
		hashText("Althing oracle"), hashText("1"), uintWord(t.ChainID), addressWord(t.Address))
	message := hashWords(slices.Insert(fields, 0, hashText(signature))...)
	return Keccak([]byte{0x19, 0x01}, domain[:], message[:])
}

// ReportDigest returns what the operators of an epoch sign for the report of a round.
func (t Target) ReportDigest(epoch, round uint64, root Hash) Hash {
	return t.digest("Report(uint64 epoch,uint64 round,bytes32 root)", uintWord(epoch), uintWord(round), root)
}

// RotationDigest returns what the operators of the previous epoch sign to hand over to these, in any order.
func (t Target) RotationDigest(epoch uint64, operators []Address) Hash {
	return t.digest("Rotation(uint64 epoch,address[] operators)", uintWord(epoch), hashWords(sortedWords(operators)...))
}

func sortedWords(addresses []Address) (words []Hash) {
	for _, a := range slices.SortedFunc(slices.Values(addresses), Address.Compare) {
		words = append(words, addressWord(a))
	}
	return words
}

// A Tree is the Merkle tree of the numbers in a report.
type Tree struct {
	feeds  []string
	values []oracle.Value
	levels [][]Hash // from the leaves to the root
}

// NewTree returns the tree of a report's entries, which ascend by feed. Strings that are no numbers are left
// out.
func NewTree(entries []oracle.Entry) *Tree {
	t := new(Tree)
	var level []Hash
	for _, e := range entries {
		if v, ok := oracle.Number(e.Value); ok {
			t.feeds, t.values = append(t.feeds, e.Feed), append(t.values, v)
			level = append(level, hashWords(hashText(e.Feed), intWord(v.Units), uintWord(uint64(v.Decimals))))
		}
	}
	for t.levels = [][]Hash{level}; len(level) > 1; t.levels = append(t.levels, level) {
		var above []Hash
		for pair := range slices.Chunk(level, 2) {
			above = append(above, parent(pair))
		}
		level = above
	}
	return t
}

// parent returns the node above one or two.
func parent(nodes []Hash) Hash {
	switch {
	case len(nodes) == 1:
		return nodes[0]
	case bytes.Compare(nodes[0][:], nodes[1][:]) < 0:
		return hashWords(nodes[0], nodes[1])
	}
	return hashWords(nodes[1], nodes[0])
}

// Root returns the root, which is zero if the report has no number.
func (t *Tree) Root() Hash {
	if top := t.levels[len(t.levels)-1]; len(top) > 0 {
		return top[0]
	}
	return Hash{}
}

// An Update is one value of a report with its proof, as the contract takes it.
type Update struct {
	Feed         string
	Value        int64 // in units of 10^-Decimals
	Decimals     uint8
	Epoch, Round uint64
	Proof        []Hash
	Signatures   []Signature // ascending by the address of the signer
}

// Update returns the value of a feed with its proof. The caller fills in the epoch, the round and the signatures.
func (t *Tree) Update(feed string) (*Update, error) {
	i, ok := slices.BinarySearch(t.feeds, feed)
	if !ok {
		return nil, fmt.Errorf("the report has no number for %s: contracts cannot read strings", feed)
	}
	u := &Update{Feed: feed, Value: t.values[i].Units, Decimals: t.values[i].Decimals}
	for _, level := range t.levels {
		if i^1 < len(level) {
			u.Proof = append(u.Proof, level[i^1])
		}
		i /= 2
	}
	return u, nil
}

// Quorum returns count of the signatures of a digest, by different operators and in the order that the contract needs.
// It ignores all others. ok is false if there are too few.
func Quorum(digest Hash, signatures []Signature, operators []Address, count int) (quorum []Signature, ok bool) {
	valid := map[Address]Signature{}
	for _, s := range signatures {
		if signer, ok := s.Signer(digest); ok && slices.Contains(operators, signer) {
			valid[signer] = s
		}
	}
	for _, signer := range slices.SortedFunc(maps.Keys(valid), Address.Compare) {
		quorum = append(quorum, valid[signer])
	}
	return quorum[:min(count, len(quorum))], len(quorum) >= count
}
