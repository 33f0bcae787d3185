package kv

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"althing/internal/signing"
	"althing/process"
)

// A change of the group is taken as its operator signed it, and of no one else.
func TestOrdered(t *testing.T) {
	_, operator, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	_, stranger, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	s := &Store{opts: Options{Cluster: 7, Operators: []signing.Public{signing.Of(operator)}}}
	g := process.Group{Voters: []process.ID{1, 2, 3}, Outgoing: []process.ID{1, 2, 3, 4}}
	c := MemberChange{Remove: 4}
	signed := SignMembers(operator, 7, g, c)
	other := append([]byte(nil), signed...)
	other[1]-- // one voter
	claimed := MemberChange{Remove: 4, Operator: signing.Of(operator), Signature: []byte("x")}
	for _, x := range []struct {
		name string
		cmd  []byte
		want error
	}{
		{"signed", signed, nil},
		{"by a stranger", SignMembers(stranger, 7, g, c), ErrNoOperator},
		{"for another cluster", SignMembers(operator, 8, g, c), ErrNoOperator},
		{"not signed", EncodeMembers(g, c), ErrNoOperator},
		{"with another signature", EncodeMembers(g, claimed), ErrNoOperator},
		{"for any group", SignMembers(operator, 7, process.Group{Voters: g.Voters}, c), ErrCommand},
	} {
		if err := s.CheckOperatorSignature(x.cmd); !errors.Is(err, x.want) {
			t.Errorf("%s: %v, want %v", x.name, err, x.want)
		}
		sensible := s.Sensible([]process.Request{{Kind: process.Members, Cmd: x.cmd}})
		if sensible != (x.want == nil) {
			t.Errorf("%s: members vote for it: %v", x.name, sensible)
		}
	}
	for i := range signed {
		changed := append([]byte(nil), signed...)
		if changed[i] ^= 1; s.CheckOperatorSignature(changed) == nil {
			t.Errorf("byte %d can be changed", i)
		}
	}
	// It is applied as the group has it in the log, without the former members.
	if got, _, err := DecodeMembers(signed); err != nil || !got.Equal(&g) {
		t.Errorf("%v, %v", got, err)
	}
}
