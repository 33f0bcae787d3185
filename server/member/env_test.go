package member

import (
	"context"
	"errors"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"althing/internal/signing"
	"althing/process"
	"althing/protocol/nakamoto"
	"althing/server/member/core"
	"althing/server/mode"
	"althing/server/mode/bft"
	"althing/server/mode/pow"
)

// A spyEnv records how a member uses its surroundings. It refuses all connections, and finds no proof of work.
type spyEnv struct {
	core.Clock
	core.OS
	seen sync.Map
}

func (s *spyEnv) Tick(d time.Duration) (<-chan time.Time, func()) {
	s.seen.Store("tick "+d.String(), true)
	return s.Clock.Tick(d)
}

func (s *spyEnv) WriteFile(name string, data []byte) error {
	s.seen.Store("write "+filepath.Base(name), true)
	return s.OS.WriteFile(name, data)
}

func (s *spyEnv) dial(_ context.Context, _, address string) (net.Conn, error) {
	s.seen.Store("dial "+address, true)
	return nil, errors.New("there is no network")
}

func (s *spyEnv) seal(process.Sealed, func(process.Msg)) { s.seen.Store("seal", true) }

func TestMemberUsesItsEnv(t *testing.T) {
	t.Parallel()
	a, b := newSeat(t, "n1"), newSeat(t, "n2")
	spy := &spyEnv{Clock: core.Env{}.WithDefaults().Clock}
	start := func(s *seat, key int, founders map[string][]string) {
		keys := bft.Signing{Key: testKey(key), Members: map[string]signing.Public{
			"n1": signing.Of(testKey(1)), "n2": signing.Of(testKey(2))}}
		_, err := s.start(t, func(c *Config) {
			c.Env = core.Env{Clock: spy, FS: spy, Dial: spy.dial, Sealer: spy.seal}
			c.Protocol, c.Founders = nakamoto.Protocol, founders
			c.Mode = mode.Settings{Signing: keys, Sealing: pow.Settings{Interval: time.Second, Effort: 1, Depth: 1}}.New
		})
		must(t, err)
	}
	absent := newSeat(t, "n1")
	start(a, 1, map[string][]string{"n1": a.peerURLs()})                          // It mines alone.
	start(b, 2, map[string][]string{"n1": absent.peerURLs(), "n2": b.peerURLs()}) // It has a peer to dial.
	for _, use := range []string{"tick " + spaceInterval.String(), "write member.json", "dial " + absent.peer, "seal"} {
		eventually(t, use, func(context.Context) error {
			if _, ok := spy.seen.Load(use); !ok {
				return errors.New("the member has not used its Env for this")
			}
			return nil
		})
	}
}
