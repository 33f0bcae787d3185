package member

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"althing/process"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
	"althing/server/node/transport"
)

// impersonate replaces a member by a peer that refuses every connection, and whose member list is empty. It returns the
// number of times that the list was requested.
func impersonate(t *testing.T, s *seat, m *Member, refusal error) *atomic.Int64 {
	var o node.Options
	must(t, m.current().peers.Configure(&o))
	must(t, m.Close())
	l, err := net.Listen("tcp", s.peer)
	must(t, err)
	asked := new(atomic.Int64)
	peer, err := transport.New(l, transport.Config{Self: o.Self, Cluster: o.Cluster,
		Handle:           func(process.ID, []transport.Frame) error { return nil },
		CheckIncarnation: func(process.ID, uint64) error { return refusal },
		Introduce: func(context.Context) ([]byte, error) {
			asked.Add(1)
			return json.Marshal(deploy.Introduction{Cluster: m.current().host.Self.Cluster()})
		}})
	must(t, err)
	t.Cleanup(func() { must(t, peer.Close()) })
	return asked
}

func staysUp(t *testing.T, m *Member) {
	t.Helper()
	select {
	case <-m.Failed():
		t.Fatalf("the member exits: %v", m.Err())
	case <-time.After(3 * core.PollInterval):
	}
}

func awaitExit(t *testing.T, m *Member, want error) {
	t.Helper()
	select {
	case <-m.Failed():
		if !errors.Is(m.Err(), want) {
			t.Errorf("the member exits with %q, want %q", m.Err(), want)
		}
	case <-time.After(patience):
		t.Errorf("the member does not exit with %q", want)
	}
}

// Refusals are not signed, so no number of them proves a removal.
func TestByzantinePeersCannotClaimARemoval(t *testing.T) {
	t.Parallel()
	seats, members := startBFT(t, func(int, *Config) {})
	impersonate(t, seats[2], members[2], transport.ErrRemoved)
	impersonate(t, seats[3], members[3], transport.ErrRemoved)
	staysUp(t, members[0])
}

func TestOneByzantinePeerCannotClaimDataLoss(t *testing.T) {
	t.Parallel()
	seats, members := startBFT(t, func(int, *Config) {})
	impersonate(t, seats[3], members[3], transport.ErrOlder)
	staysUp(t, members[0])
	impersonate(t, seats[2], members[2], transport.ErrOlder)
	awaitExit(t, members[0], transport.ErrOlder)
}

func TestLeaderlessMemberDistrustsOneMemberList(t *testing.T) {
	t.Parallel()
	seats, members := startBFT(t, func(_ int, c *Config) {
		c.Heartbeat, c.Election = 50*time.Millisecond, 250*time.Millisecond
	})
	must(t, members[2].Close())
	must(t, members[3].Close())
	asked := impersonate(t, seats[0], members[0], errors.New("not now"))
	client := seats[1].dial(t, nil)
	go client.Put(t.Context(), "k", "v") // A pending request makes the member suspect the primary.
	eventually(t, "a request for the member list", func(context.Context) error {
		if asked.Load() == 0 {
			return errors.New("there was none")
		}
		return nil
	})
	staysUp(t, members[1])
}

func TestByzantineMemberRemovedWhileDownExits(t *testing.T) {
	t.Parallel()
	var first Config
	seats, members := startBFT(t, func(i int, c *Config) {
		if i == 0 {
			first = *c
		}
	})
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{startProxy(t, seats, nil)}, Logger: zap.NewNop()})
	must(t, err)
	defer client.Close()
	must(t, members[0].Close())
	eventually(t, "remove", func(ctx context.Context) error {
		_, err := client.MemberRemove(ctx, members[0].ID())
		if err != nil && strings.Contains(err.Error(), "member not found") {
			return nil
		}
		return err
	})
	eventually(t, "the others disconnect", func(context.Context) error {
		for _, m := range members[1:] {
			for _, p := range m.current().host.Node.Peers() {
				if p.ID == 1 && p.Addr != "" {
					return errors.New("one could still send the removal")
				}
			}
		}
		return nil
	})
	m, err := seats[0].start(t, func(c *Config) { c.Protocol, c.Mode = first.Protocol, first.Mode })
	must(t, err)
	awaitExit(t, m, ErrRemoved)
}
