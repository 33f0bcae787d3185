package althingtest

import (
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"althing"
)

// ClusterConfig describes a [Cluster]. It needs New or Open.
type ClusterConfig[M althing.StateMachine] struct {
	// New returns an empty machine. It is called at every start of a member.
	New func() M
	// Open replaces New for a machine with files. A member always gets the same existing directory. If the machine is
	// an io.Closer, it is closed when its member stops.
	Open func(dir string) (M, error)

	Protocol althing.Protocol // raft by default; the keys of a Byzantine fault-tolerant one are generated
	Members  int              // 3 by default, or 4 with a Byzantine fault-tolerant protocol
	// Configure may change the settings of a member before each start.
	Configure func(*althing.Config)
}

// A Cluster is a cluster of real replicas in the test's process, with temporary directories and loopback connections.
// Its members are named "a", "b", and so on. Its methods fail the test on an error, and so belong to the test's
// goroutine. The replicas may be used from any.
type Cluster[M althing.StateMachine] struct {
	t        testing.TB
	config   ClusterConfig[M]
	network  loopback
	operator ed25519.PrivateKey
	members  map[string]*member[M]
	added    int
}

type member[M any] struct {
	dir     string
	key     ed25519.PrivateKey
	joins   bool
	replica *althing.Replica // nil while it is stopped
	machine M
}

const (
	// testElectionTimeout is short, so that tests of failovers are quick.
	testElectionTimeout = 250 * time.Millisecond
	// patience bounds the wait for a cluster, on a machine that may be very busy.
	patience = time.Minute
)

// StartCluster starts a cluster, which stops at the end of the test.
func StartCluster[M althing.StateMachine](t testing.TB, config ClusterConfig[M]) *Cluster[M] {
	t.Helper()
	if config.New == nil && config.Open == nil {
		t.Fatal("althingtest: ClusterConfig needs New or Open")
	}
	if config.Members <= 0 {
		if config.Members = 3; config.Protocol.Byzantine() {
			config.Members = 4
		}
	}
	c := &Cluster[M]{t: t, config: config, members: make(map[string]*member[M])}
	c.operator = c.newKey()
	for range config.Members {
		c.members[c.nextName()] = c.newMember(false)
	}
	t.Cleanup(func() { c.Stop(c.Names()...) })
	c.Start(c.Names()...)
	return c
}

func (c *Cluster[M]) must(err error) {
	if c.t.Helper(); err != nil {
		c.t.Fatalf("althingtest: %v", err)
	}
}

func (c *Cluster[M]) newKey() ed25519.PrivateKey {
	_, key, err := ed25519.GenerateKey(nil)
	c.must(err)
	return key
}

func (c *Cluster[M]) newMember(joins bool) *member[M] {
	return &member[M]{dir: c.t.TempDir(), key: c.newKey(), joins: joins}
}

func (c *Cluster[M]) nextName() string {
	const letters = 26
	if c.added++; c.added > letters {
		return fmt.Sprint("z", c.added)
	}
	return string(rune('a' + c.added - 1))
}

func (c *Cluster[M]) member(name string) *member[M] {
	if c.t.Helper(); c.members[name] == nil {
		c.t.Fatalf("althingtest: the cluster has no member %q", name)
	}
	return c.members[name]
}

// Names returns the names of all members, in order.
func (c *Cluster[M]) Names() []string { return slices.Sorted(maps.Keys(c.members)) }

// Replica returns the replica of a running member.
func (c *Cluster[M]) Replica(name string) *althing.Replica {
	if c.t.Helper(); c.member(name).replica == nil {
		c.t.Fatalf("althingtest: member %s is stopped", name)
	}
	return c.members[name].replica
}

// Machine returns the machine of a member's latest start. While the member runs, use it only within a Read.
func (c *Cluster[M]) Machine(name string) M {
	c.t.Helper()
	return c.member(name).machine
}

// Start starts those of the members that are stopped.
func (c *Cluster[M]) Start(names ...string) {
	c.t.Helper()
	for _, name := range names {
		m := c.member(name)
		if m.replica != nil {
			continue
		}
		var err error
		m.machine, err = openMachine(c.config.New, c.config.Open, filepath.Join(m.dir, "machine"))
		c.must(err)
		if m.replica, err = althing.Open(c.configOf(name), m.machine); err != nil {
			c.must(fmt.Errorf("%w (closing the machine: %v)", err, closeMachine(m.machine)))
		}
	}
}

func (c *Cluster[M]) configOf(name string) althing.Config {
	m := c.members[name]
	listener, err := c.network.listen(name)
	c.must(err)
	config := althing.Config{Name: name, Dir: filepath.Join(m.dir, "replica"), Peers: make(map[string]string),
		Join: m.joins, Protocol: c.config.Protocol, Listener: listener, Dial: c.network.dialer(name),
		ElectionTimeout: testElectionTimeout, Timeout: patience,
		Logger: slog.New(slog.NewTextHandler(c.t.Output(), &slog.HandlerOptions{Level: slog.LevelError})),
		Keys: althing.Keys{Private: m.key, Members: make(map[string]ed25519.PublicKey),
			Operators: []ed25519.PublicKey{publicOf(c.operator)}}}
	for peer, other := range c.members {
		config.Peers[peer], config.Keys.Members[peer] = addressOf(peer), publicOf(other.key)
	}
	if c.config.Configure != nil {
		c.config.Configure(&config)
	}
	return config
}

func publicOf(k ed25519.PrivateKey) ed25519.PublicKey { return k.Public().(ed25519.PublicKey) }

// Stop stops those of the members that run. It disconnects each one first, so that the others see a crash.
func (c *Cluster[M]) Stop(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.network.disconnect(name)
	}
	for _, name := range names {
		if m := c.member(name); m.replica != nil {
			for _, err := range []error{m.replica.Close(), closeMachine(m.machine)} {
				if err != nil {
					c.t.Errorf("althingtest: stop member %s: %v", name, err)
				}
			}
			m.replica = nil
		}
	}
}

// Partition separates the named members from all others, in place of any earlier partition.
func (c *Cluster[M]) Partition(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.member(name)
	}
	c.network.partition(names)
}

// Heal ends the partition.
func (c *Cluster[M]) Heal() { c.network.partition(nil) }

// Leader waits for a leader that a quorum confirms, and returns its name. HotStuff and Tendermint never have one.
func (c *Cluster[M]) Leader() string {
	c.t.Helper()
	return c.awaitServing("no leader", func(s althing.Status) bool { return s.Self })
}

// Add adds and starts a member, waits until it has caught up and votes, and returns its name.
func (c *Cluster[M]) Add() string {
	c.t.Helper()
	name := c.nextName()
	c.admit(name, (*althing.Replica).AddMember)
	return name
}

// Replace stops a member, and starts one with the same name and no data in its place, like Add.
func (c *Cluster[M]) Replace(name string) {
	c.t.Helper()
	c.Stop(name)
	c.admit(name, (*althing.Replica).ReplaceMember)
}

// Remove removes a member from the cluster, and stops it.
func (c *Cluster[M]) Remove(name string) {
	c.t.Helper()
	c.member(name)
	c.change(name, func(r *althing.Replica) error {
		return r.RemoveMember(c.t.Context(), name, althing.SignedBy(c.operator))
	})
	c.Stop(name)
	delete(c.members, name)
}
