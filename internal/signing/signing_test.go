package signing

import (
	"crypto/ed25519"
	"crypto/sha256"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"althing/process"
)

func TestKeyFiles(t *testing.T) {
	name := filepath.Join(t.TempDir(), "signing.key")
	if _, err := Load(name); !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	p, err := Create(name)
	if err != nil {
		t.Fatal(err)
	}
	k, err := Load(name)
	if err != nil || Of(k) != p {
		t.Fatalf("%v, want %v: %v", Of(k), p, err)
	}
	if _, err := Create(name); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a key was replaced: %v", err)
	}
	var q Public
	if err := q.UnmarshalText([]byte(p.String())); err != nil || q != p {
		t.Errorf("%v, want %v: %v", q, p, err)
	}
	for _, bad := range []string{"", "x", p.String()[1:], p.String() + "=", strings.Repeat("!", 43)} {
		if q.UnmarshalText([]byte(bad)) == nil {
			t.Errorf("%q is a key", bad)
		}
	}
	if err := os.Chmod(name, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(name); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("a key that others can read: %v", err)
	}
}

func TestRing(t *testing.T) {
	dir := t.TempDir()
	public := map[process.ID]Public{}
	private := map[process.ID]string{1: filepath.Join(dir, "1"), 2: filepath.Join(dir, "2")}
	for id, name := range private {
		p, err := Create(name)
		if err != nil {
			t.Fatal(err)
		}
		public[id] = p
	}
	ring := func(id process.ID, cluster uint64, protocol string, group uint32) *Keyring {
		k, err := Load(private[id])
		if err != nil {
			t.Fatal(err)
		}
		r, err := NewKeyring(k, public, cluster, protocol, group)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	one, two := ring(1, 7, "pbft", 1), ring(2, 7, "pbft", 1)
	digest, other := sha256.Sum256([]byte("a")), sha256.Sum256([]byte("b"))
	sig := one.Sign(digest[:])
	if !one.Verify(1, digest[:], sig) || one.Verify(1, other[:], sig) || one.Verify(2, digest[:], sig) {
		t.Error("a member knows its own signature badly")
	}
	for range 2 { // the second answer comes from memory
		if !two.Verify(1, digest[:], sig) {
			t.Error("a real signature does not hold")
		}
		if two.Verify(2, digest[:], sig) || two.Verify(3, digest[:], sig) || two.Verify(1, other[:], sig) ||
			two.Verify(1, digest[:], sig[1:]) {
			t.Error("a signature holds for something else")
		}
	}
	for name, r := range map[string]*Keyring{"cluster": ring(2, 8, "pbft", 1), "protocol": ring(2, 7, "hotstuff", 1),
		"group": ring(2, 7, "pbft", 2)} {
		if r.Verify(1, digest[:], sig) {
			t.Errorf("a signature holds in another %s", name)
		}
	}
}

// One signature is for all messages that leave together, and for no others.
func TestTogether(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	digest := func(i int) []byte { d := sha256.Sum256([]byte{byte(i), byte(i >> 8)}); return d[:] }
	for _, n := range []int{1, 2, 3, 4, 5, 8, MaxTogether - 1, MaxTogether, MaxTogether + 2} {
		ring := func() *Keyring {
			r, err := NewKeyring(k, map[process.ID]Public{1: Of(k)}, 7, "pbft", 1)
			if err != nil {
				t.Fatal(err)
			}
			return r
		}
		signatures := make([][]byte, n)
		s, done := ring().Together(n)
		for i := range signatures {
			signatures[i] = s.Sign(digest(i))
		}
		done()
		r := ring() // it has seen nothing yet
		for i, one := range signatures {
			longer, moved := append(slices.Clone(one), make([]byte, sha256.Size)...), slices.Clone(one)
			if len(one) > ed25519.SignatureSize {
				moved[ed25519.SignatureSize] ^= 1
			} else {
				moved = append(moved, 0)
			}
			if !r.Verify(1, digest(i), one) {
				t.Fatalf("message %d of %d: its signature does not hold", i, n)
			}
			for name, holds := range map[string]bool{
				"for another message": r.Verify(1, digest(n), one),
				"of another message":  n > 1 && r.Verify(1, digest(i), signatures[(i+1)%n]),
				"that is longer":      r.Verify(1, digest(i), longer),
				"from another place":  r.Verify(1, digest(i), moved),
				"that is cut":         r.Verify(1, digest(i), one[:len(one)-1]),
			} {
				if holds {
					t.Fatalf("message %d of %d: a signature %s holds", i, n, name)
				}
			}
		}
		if most := 1 + max(0, n-MaxTogether); len(r.recent[0]) > most {
			t.Errorf("%d messages needed %d verifications, want at most %d", n, len(r.recent[0]), most)
		}
	}
}

// One signature is for many commands, and for no others.
func TestSignCommands(t *testing.T) {
	_, k, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	holds := func(number uint64, cmd, signature []byte) bool {
		root, of, ok := Root(number, cmd, signature)
		return ok && VerifyRoot(Of(k), 7, root, of)
	}
	for n := 1; n <= MaxTogether; n++ {
		cmds := make([][]byte, n)
		for i := range cmds {
			cmds[i] = []byte{byte(i)}
		}
		signatures := SignCommands(k, 7, 100, cmds)
		for i := range cmds {
			number := 100 + uint64(i)
			if !holds(number, cmds[i], signatures[i]) {
				t.Fatalf("command %d of %d: its signature does not hold", i, n)
			}
			other := signatures[(i+1)%n]
			if holds(number+1, cmds[i], signatures[i]) || holds(number, []byte("other"), signatures[i]) ||
				n > 1 && holds(number, cmds[i], other) || holds(number, cmds[i], signatures[i][:64]) {
				t.Fatalf("command %d of %d: a signature holds for something else", i, n)
			}
		}
	}
}
