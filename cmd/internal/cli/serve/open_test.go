package serve

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"althing/cmd/internal/instance"
	"althing/internal/signing"
	"althing/server/member/core"
	"althing/server/mode/pow"
)

// TestOpenNetworkFlags takes each kind of data directory as far as the start of its member.
func TestOpenNetworkFlags(t *testing.T) {
	key := signing.Of(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	network, err := pow.NewNetwork("token", map[string][]string{"a": {"http://127.0.0.1:1"}},
		map[string]signing.Public{"a": key}, 3*time.Second, 1000)
	if err != nil {
		t.Fatal(err)
	}
	description, _ := json.Marshal(network)
	dirs := map[string]func(*core.Identity){
		"closed":   func(id *core.Identity) { id.Started = true },
		"restored": func(id *core.Identity) { id.Restored = true },
		"miner":    func(id *core.Identity) { id.Started, id.Network, id.Founders = true, description, 1 },
	}
	for _, c := range []struct{ dir, flags, want string }{
		{"", "--open --member-keys=default=" + key.String(), "--open --network-id="},
		{"", "--open", "add --member-keys"},
		{"", "--open --protocol=pbft", "only nakamoto"},
		{"", "--open --discovery-srv=example.test", "no discovery"},
		{"", "--network-id=" + network.String(), "add --join"},
		{"", "--join=http://127.0.0.1:1 --network-id=12", "16 hexadecimal digits"},
		{"", "--join=http://127.0.0.1:1 --signing-key=key", "signs nothing"},
		{"closed", "--open", "cannot be opened"},
		{"restored", "--open", "could not verify"},
		{"miner", "--listen-peer-urls=http://0.0.0.0:1 --listen-client-urls=http://0.0.0.0:2",
			network.Variant() + " 18s"},
		{"miner", "--block-time=2s", "the network has 3s"},
		{"miner", "--initial-hash-rate=5", "the network has 1000"},
		{"miner", "--network-id=0123456789abcdef", "those of network " + network.String()},
	} {
		dir := core.Dir{FS: core.OS{}, Path: t.TempDir()}
		if _, err := signing.Create(filepath.Join(dir.Path, instance.SigningKeyFile)); err != nil {
			t.Fatal(err)
		}
		if change := dirs[c.dir]; change != nil {
			id := core.NewIdentity("default", 1)
			id.Member, id.Replica = 2, 2
			if change(id); id.Save(dir) != nil {
				t.Fatal("the identity was not saved")
			}
		}
		s, err := newParser(t, false)(strings.Fields("--protocol=nakamoto --data-dir=" + dir.Path + " " + c.flags)...)
		if err != nil {
			t.Fatal(err)
		}
		if got := prepared(t, s); !strings.Contains(got, c.want) {
			t.Errorf("%s in a directory of kind %q: %s, want %q", c.flags, c.dir, got, c.want)
		}
	}
}

// prepared returns the variant and the election timeout with which a member would start, or why it would not.
func prepared(t *testing.T, s *Command) string {
	cfg, err := s.Config()
	if err == nil {
		cfg.Member.Dir = cfg.Dir
		err = cfg.Prepare(t.Context(), &cfg.Member, &cfg.Mode, slog.New(slog.DiscardHandler))
	}
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(cfg.Member.Protocol.Variant, " ", cfg.Member.Election)
}
