package member

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// Discovery may spell a member's peer URL differently from its flags, and certificates may name only that spelling.
func TestReportsTheDiscoveredPeerURL(t *testing.T) {
	s := newSeat(t, "a")
	discovered := []string{strings.Replace(s.peerURLs()[0], "127.0.0.1", "localhost", 1)}
	if slices.Equal(discovered, s.peerURLs()) {
		t.Fatalf("%s has no other spelling", discovered)
	}
	_, err := s.start(t, func(c *Config) {
		c.Discover = func(_ context.Context, c *Config) error {
			c.PeerURLs, c.Founders = discovered, map[string][]string{"a": discovered}
			return nil
		}
	})
	must(t, err)
	w, err := AskWhy(t.Context(), http.DefaultClient, "http://"+s.metric)
	must(t, err)
	if !slices.Equal(w.PeerURLs, discovered) {
		t.Errorf("the member reports %s, want %s", w.PeerURLs, discovered)
	}
}
