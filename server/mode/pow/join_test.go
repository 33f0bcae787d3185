package pow

import (
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/mode/bft"
	"althing/server/overlay"
)

func testNetwork(t *testing.T, token string) *Network {
	key := signing.Of(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	n, err := NewNetwork(token, map[string][]string{"a": {"http://a.example:2380"}},
		map[string]signing.Public{"a": key}, time.Second, 1000)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestNetworkID: another ID would part the miners of two releases.
func TestNetworkID(t *testing.T) {
	n, err := parseNetwork(testNetwork(t, "token").encode())
	if err != nil || n.String() != "6e1e66c040a7019f" {
		t.Errorf("%v: %v", n, err)
	}
}

// A miner may be killed as soon as its identity is saved, and then restarted without --join.
func TestAddressesAreSavedBeforeTheIdentity(t *testing.T) {
	h := &deploy.Host{Env: core.Env{}.WithDefaults(), Dir: core.Dir{FS: core.OS{}, Path: t.TempDir()},
		Log: slog.New(slog.DiscardHandler)}
	open := &OpenSettings{Network: testNetwork(t, "token"), Seeds: []overlay.Seed{{Address: "127.0.0.1:7"}}}
	NewOpen(h, bft.Signing{}, Settings{Open: open}).Unregistered(nil)
	if n := overlay.New(overlay.Options{Env: h.Env, Dir: h.Dir, Log: h.Log}).Status().Addresses; n != 1 {
		t.Errorf("%d addresses are saved", n)
	}
}

func TestInvalidDescriptions(t *testing.T) {
	valid := string(testNetwork(t, "token").encode())
	founder := valid[strings.Index(valid, `{"name"`) : strings.Index(valid, "}]")+1]
	for _, c := range []struct{ old, new, want string }{
		{`"format":1`, `"format":2,"rule":1`, "upgrade"},
		{`"format":1`, `"format":1,"rule":1`, "unknown field"},
		{founder, "", "from 1 to 256 founders"},
		{founder, founder + "," + founder, "out of order"},
		{`"name":"a"`, `"name":"\u001b[2J"`, "not printable"},
		{"http://a.example:2380", "unix:///run/a", "cannot dial"},
		{`"blockTimeNanos":1000000000`, `"blockTimeNanos":0`, "block time"},
		{`"initialHashRate":1000`, `"initialHashRate":0`, "hash rate"},
	} {
		_, err := parseNetwork([]byte(strings.Replace(valid, c.old, c.new, 1)))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("with %s: %v, want %q", c.new, err, c.want)
		}
	}
}

func TestJoin(t *testing.T) {
	serve := func(h http.Handler) string {
		s := httptest.NewServer(h)
		t.Cleanup(s.Close)
		return s.URL
	}
	miner := func(n *Network) string {
		return serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(invitation{Network: n.encode(), Listen: "0.0.0.0:2380"})
		}))
	}
	one, other := testNetwork(t, "one"), testNetwork(t, "other")
	a, b, closed := miner(one), miner(other), serve(http.NotFoundHandler())
	for _, c := range []struct {
		urls   []string
		pinned uint64
		want   string
	}{
		{[]string{closed, a}, 0, "joined " + one.String()},
		{[]string{a, b}, other.ID(), "joined " + other.String()},
		{[]string{a, b}, 0, "choose one with --network-id"},
		{[]string{a}, other.ID(), "belongs to network " + one.String()},
		{[]string{closed}, 0, "founded with --open"},
	} {
		contact := &Contact{Env: core.Env{}.WithDefaults(), URLs: c.urls, Network: c.pinned}
		n, seeds, err := contact.Join(t.Context())
		got := fmt.Sprint(err)
		if err == nil && strings.Contains(fmt.Sprint(seeds), "127.0.0.1:2380") {
			got = "joined " + n.String()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%v: %s, want %q", c.urls, got, c.want)
		}
	}
}

func TestJoinByNameInAPrivateNetwork(t *testing.T) {
	b, _ := json.Marshal(invitation{Network: testNetwork(t, "one").encode(), Listen: "10.0.0.1:2380"})
	for remote, want := range map[string]bool{"10.0.0.1": true, "203.0.113.1": false} {
		seeds := new(Contact).accept(b, "a.example", remote).seeds
		if strings.Contains(fmt.Sprint(seeds), "10.0.0.1:2380") != want {
			t.Errorf("from %s: %v", remote, seeds)
		}
	}
}
