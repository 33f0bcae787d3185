package wholecluster

import (
	"crypto/ed25519"
	"crypto/sha256"
	"strings"

	"althing/internal/signing"
	"althing/server/member"
	"althing/server/mode"
	"althing/server/mode/bft"
	"althing/sim/wholecluster/rig"
)

// keyOf derives a signing key from a name, so that a member keeps its key when it moves or is restored.
func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

// operatorKey returns the key that signs membership changes.
func operatorKey() ed25519.PrivateKey { return keyOf("the operator") }

// addSigning gives each member its key, and the public keys of the operator and of the other members: a founder gets
// those of the founders, and a joiner those of the current members.
func addSigning(s *rig.Scenario) { addSigningWith(s, keyOf) }

// addSigningWith is addSigning for members whose keys may change.
func addSigningWith(s *rig.Scenario, keyOf func(name string) ed25519.PrivateKey) {
	s.Configure = append(s.Configure, func(m *rig.Machine, _ *member.Config, settings *mode.Settings) {
		members := make(map[string]signing.Public)
		if len(m.Founders) == 0 {
			for _, other := range s.Machines() {
				members[other.Name] = signing.Of(keyOf(other.Name))
			}
		} else {
			for name := range m.Founders {
				members[name] = signing.Of(keyOf(name))
			}
		}
		settings.Signing = bft.Signing{Key: keyOf(m.Name), Members: members,
			Operators: []signing.Public{signing.Of(operatorKey())}}
	})
	s.ListedURL = func(m *rig.Machine) string {
		return strings.Replace(m.PeerURL(), "://", "://"+signing.Of(keyOf(m.Name)).String()+"@", 1)
	}
}
