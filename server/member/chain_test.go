package member

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/protocol/nakamoto"
	"althing/server/mode"
	"althing/server/mode/bft"
	"althing/server/mode/pow"
)

// Two pairs of miners confirm a write each while they are apart. When they meet, one pair goes back to an earlier
// state, and all have the same value.
func TestChainsThatWereApart(t *testing.T) {
	var seats []*seat
	var private []ed25519.PrivateKey
	founders, public := map[string][]string{}, map[string]signing.Public{}
	for _, name := range []string{"a", "b", "c", "d"} {
		s := newSeat(t, name)
		_, k, err := ed25519.GenerateKey(nil)
		must(t, err)
		seats, private = append(seats, s), append(private, k)
		founders[name], public[name] = s.peerURLs(), signing.Of(k)
	}
	var met atomic.Bool
	for i, s := range seats {
		_, err := s.start(t, func(c *Config) {
			c.Protocol, c.Founders = nakamoto.Protocol, founders
			c.Mode = mode.Settings{Signing: bft.Signing{Key: private[i], Members: public},
				Sealing: pow.Settings{Interval: 300 * time.Millisecond, Effort: 1 << 15, Depth: 3, Share: 0.05}}.New
			c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
				if !met.Load() && address != seats[i^1].peer {
					return nil, errors.New("the network is divided")
				}
				return new(net.Dialer).DialContext(ctx, network, address)
			}
		})
		must(t, err)
	}
	for _, s := range seats[1:3] {
		c := s.dial(t, nil)
		eventually(t, "a pair writes", func(ctx context.Context) error {
			_, err := c.Put(ctx, "k", s.name)
			return err
		})
	}
	met.Store(true)
	eventually(t, "all have one value", func(ctx context.Context) error {
		var values []string
		for _, s := range seats {
			got, err := s.dial(t, nil).Get(ctx, "k")
			if err != nil || len(got.Kvs) != 1 {
				return fmt.Errorf("%s: %v, %w", s.name, got, err)
			}
			values = append(values, string(got.Kvs[0].Value))
		}
		if slices.Min(values) != slices.Max(values) {
			return fmt.Errorf("they have %q", values)
		}
		return nil
	})
}
