package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/freeport"
	"althing/process"
	"althing/protocol/multipaxos"
	"althing/protocol/raft"
	"althing/protocol/vr"
	"althing/server/kv"
	"althing/server/telemetry"
)

// lines is a log that a test can wait for.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) await(t *testing.T, want string) {
	t.Helper()
	eventually(t, "a line with "+want, func(context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !strings.Contains(l.text.String(), want) {
			return fmt.Errorf("there is only:\n%s", l.text.String())
		}
		return nil
	})
}

func puts(t *testing.T, c *clientv3.Client, what string) {
	t.Helper()
	eventually(t, "put "+what, func(ctx context.Context) error { _, err := c.Put(ctx, "k", what); return err })
}

// voters waits until m knows a group with so many voters.
func voters(t *testing.T, m *Member, n int) {
	t.Helper()
	eventually(t, fmt.Sprint(n, " voters"), func(context.Context) error {
		if g := m.current().host.Store.State().Group; len(g.Voters) != n || len(g.Learners) != 0 {
			return fmt.Errorf("the group is %v", g)
		}
		return nil
	})
}

// TestGrowByVoters grows a cluster from one to three with voters, as most
// people do: each may be started before it is added or after it, and none takes
// the quorum away meanwhile. Then all restart, and find one another.
func TestGrowByVoters(t *testing.T) {
	for _, p := range []process.Protocol{raft.Protocol, multipaxos.Protocol, vr.Protocol} {
		for _, startFirst := range []bool{false, true} {
			t.Run(fmt.Sprint(p.Name, ", start first: ", startFirst), func(t *testing.T) {
				t.Parallel()
				growByVoters(t, p, startFirst)
			})
		}
	}
}

func growByVoters(t *testing.T, p process.Protocol, startFirst bool) {
	seats := []*seat{newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")}
	a := seats[0]
	m, err := a.start(t, func(c *Config) {
		c.Protocol, c.Founders = p, map[string][]string{"a": a.peerURLs()}
	})
	must(t, err)
	client := a.dial(t, nil)
	members := []*Member{m}
	for _, s := range seats[1:] {
		var m *Member
		var err error
		var started sync.WaitGroup
		log := new(lines)
		start := func() {
			m, err = s.start(t, func(c *Config) {
				c.Protocol, c.Join = p, []string{"http://" + a.client}
				c.Journal = telemetry.NewJournal(s.name, telemetry.Outlet{To: log})
			})
		}
		if startFirst {
			started.Go(start)
			log.await(t, "etcdctl member add "+s.name+" --peer-urls="+s.peerURLs()[0])
		}
		eventually(t, "add "+s.name, func(ctx context.Context) error {
			_, err := client.MemberAdd(ctx, s.peerURLs())
			return err
		})
		puts(t, client, "while "+s.name+" is still to come")
		if !startFirst {
			start()
		}
		started.Wait()
		must(t, err)
		members = append(members, m)
		voters(t, members[0], len(members))
		puts(t, s.dial(t, nil), "through "+s.name)
	}
	for _, m := range members {
		must(t, m.Close())
	}
	for _, s := range seats {
		_, err := s.start(t, func(c *Config) { c.Protocol = p })
		must(t, err)
	}
	puts(t, client, "after a restart of all")
}

// TestRestartAfterPromotion: a founder whose log is ahead of its store knows
// where the members are that came later.
func TestRestartAfterPromotion(t *testing.T) {
	a, b := newSeat(t, "a"), newSeat(t, "b")
	ma, err := a.start(t, func(c *Config) { c.Founders = map[string][]string{"a": a.peerURLs()} })
	must(t, err)
	client := a.dial(t, nil)
	added, err := client.MemberAddAsLearner(t.Context(), b.peerURLs())
	must(t, err)
	_, err = b.start(t, func(c *Config) { c.Join = []string{"http://" + a.client} })
	must(t, err)
	eventually(t, "promote", func(ctx context.Context) error {
		_, err := client.MemberPromote(ctx, added.Member.ID)
		return err
	})
	must(t, ma.Close())
	_, err = a.start(t, nil)
	must(t, err)
	puts(t, client, "after a restart of the founder")
}

// TestMovedWhileAnotherWasDown: a member comes back and finds one that has moved
// meanwhile, though nobody else is there.
func TestMovedWhileAnotherWasDown(t *testing.T) {
	seats, founders := make(map[string]*seat), make(map[string][]string)
	for _, n := range []string{"a", "b", "c"} {
		seats[n] = newSeat(t, n)
		founders[n] = seats[n].peerURLs()
	}
	members := make(map[string]*Member)
	for n, s := range seats {
		m, err := s.start(t, func(c *Config) { c.Founders = founders })
		must(t, err)
		members[n] = m
	}
	a := seats["a"]
	client := a.dial(t, nil)
	puts(t, client, "with all")
	must(t, members["c"].Close())
	a.peer = freeport.Addr(t)
	eventually(t, "update", func(ctx context.Context) error {
		short, cancel := context.WithTimeout(ctx, patience/4)
		defer cancel()
		_, err := client.MemberUpdate(short, members["a"].ID(), a.peerURLs())
		if slices.ContainsFunc(members["a"].current().host.Store.Members(), func(m kv.Member) bool {
			return slices.Equal(m.PeerURLs, a.peerURLs())
		}) {
			return nil // it is done, and the answer may be lost: nobody is at the new address yet
		}
		return err
	})
	must(t, members["a"].Close())
	_, err := a.start(t, nil)
	must(t, err)
	puts(t, client, "with the one that has moved")
	must(t, members["b"].Close())
	_, err = seats["c"].start(t, nil)
	must(t, err)
	puts(t, client, "with the one that was down")
}

// TestAddressThatNobodyAnswersAt: members that never start take nothing away,
// and can be removed.
func TestAddressThatNobodyAnswersAt(t *testing.T) {
	a := newSeat(t, "a")
	_, err := a.start(t, func(c *Config) { c.Founders = map[string][]string{"a": a.peerURLs()} })
	must(t, err)
	client := a.dial(t, nil)
	var ids []uint64
	for {
		l, err := net.Listen("tcp", "127.0.0.1:0") // it says nothing
		must(t, err)
		t.Cleanup(func() { l.Close() })
		added, err := client.MemberAdd(t.Context(), []string{"http://" + l.Addr().String()})
		if err != nil {
			if len(ids) < 2 || !strings.Contains(err.Error(), "not enough started members") {
				t.Errorf("after %d: %v", len(ids), err)
			}
			break
		}
		if added.Member.IsLearner {
			t.Error("a voter is listed as a learner")
		}
		ids = append(ids, added.Member.ID)
		puts(t, client, "beside one that never starts")
	}
	for _, id := range ids {
		_, err := client.MemberRemove(t.Context(), id)
		must(t, err)
	}
	l, err := client.MemberList(t.Context())
	must(t, err)
	if len(l.Members) != 1 {
		t.Error(errors.New("left behind"), l.Members)
	}
}

// TestReplaceByPeerURLs: a member that lost its disk is removed and added again
// under its name and address. It finds out who it is by the peer URLs of the
// others, and the old one is told that it was removed.
func TestReplaceByPeerURLs(t *testing.T) {
	files, config := certificates(t)
	seats, founders := make(map[string]*seat), make(map[string][]string)
	for _, n := range []string{"a", "b", "c"} {
		s := newSeat(t, n)
		s.scheme, s.tls = "https", files
		seats[n], founders[n] = s, s.peerURLs()
	}
	members := make(map[string]*Member)
	for n, s := range seats {
		m, err := s.start(t, func(c *Config) { c.Founders = founders })
		must(t, err)
		members[n] = m
	}
	client, c := seats["a"].dial(t, config), seats["c"]
	puts(t, client, "with all")
	lost := members["c"].ID()
	must(t, members["c"].Close())
	c.dir = t.TempDir()
	eventually(t, "remove", func(ctx context.Context) error { _, err := client.MemberRemove(ctx, lost); return err })
	joining := func(o *Config) { o.Others = slices.Concat(seats["a"].peerURLs(), seats["b"].peerURLs()) }
	if _, err := c.start(t, func(o *Config) { joining(o); o.Protocol = vr.Protocol }); err == nil ||
		!strings.Contains(err.Error(), "--protocol=raft") {
		t.Errorf("with another protocol: %v", err)
	}
	eventually(t, "add", func(ctx context.Context) error { _, err := client.MemberAdd(ctx, c.peerURLs()); return err })
	must(t, members["b"].Close()) // one that does not answer is passed over
	members["b"], _ = seats["b"].start(t, nil)
	m, err := c.start(t, joining)
	must(t, err)
	if m.ID() == lost {
		t.Error("it has the number of the one that lost its data")
	}
	voters(t, members["a"], 3)
	puts(t, c.dial(t, config), "through the new one")
}

// TestMovedWithoutAWord: a member that was started elsewhere says which command
// tells the others, so do they, and the command helps.
func TestMovedWithoutAWord(t *testing.T) {
	a, b, c := newSeat(t, "a"), newSeat(t, "b"), newSeat(t, "c")
	founders := map[string][]string{"a": a.peerURLs(), "b": b.peerURLs(), "c": c.peerURLs()}
	founding := func(c *Config) { c.Founders = founders }
	log, others := new(lines), new(lines)
	for _, s := range []*seat{a, c} {
		_, err := s.start(t, func(c *Config) {
			founding(c)
			c.Journal = telemetry.NewJournal(s.name, telemetry.Outlet{To: others})
		})
		must(t, err)
	}
	mb, err := b.start(t, founding)
	must(t, err)
	client := a.dial(t, nil)
	puts(t, client, "with all")
	must(t, mb.Close())
	b.peer = freeport.Addr(t)
	mb, err = b.start(t, func(c *Config) { c.Journal = telemetry.NewJournal("b", telemetry.Outlet{To: log}) })
	must(t, err)
	command := fmt.Sprintf("etcdctl member update %x --peer-urls=%s", mb.ID(), b.peerURLs()[0])
	log.await(t, command)
	others.await(t, command)
	eventually(t, "update", func(ctx context.Context) error {
		_, err := client.MemberUpdate(ctx, mb.ID(), b.peerURLs())
		return err
	})
	puts(t, b.dial(t, nil), "through the one that has moved")
}
