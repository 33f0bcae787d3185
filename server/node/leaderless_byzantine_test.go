package node

import (
	"crypto/ed25519"
	"net"
	"testing"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/ocr"
)

// TestLeaderlessRefusesByzantineForwards: a request that another member passes on would count as this member's own
// word. For an oracle operator, that is its observation.
func TestLeaderlessRefusesByzantineForwards(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	ring, err := signing.NewKeyring(key, map[process.ID]signing.Public{1: signing.Of(key)}, 1, ocr.Name, 1)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n, err := Open(Options{Self: 1, Cluster: 1, Dir: t.TempDir(), Listener: l, Keys: func(uint32) Keys { return ring },
		Leaderless: map[uint32]LeaderlessOptions{1: {Protocol: ocr.Manual,
			Group: process.Group{Voters: []process.ID{1, 2, 3, 4}}}}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	s, cmd := n.Leaderless(1), []byte("put x 900")
	observed := func() (yes bool) {
		s.Inspect(func(p process.Process) { yes = p.Status().Epoch > 0 })
		return yes
	}
	if s.answer(t.Context(), 2, append([]byte{byte(process.Command)}, cmd...)); observed() {
		t.Error("the process took the request of another member")
	}
	if _, err := s.Do(t.Context(), process.Command, cmd); err != nil || !observed() {
		t.Errorf("the process did not take its own request: %v", err)
	}
}
