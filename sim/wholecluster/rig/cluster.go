// Package rig runs the members of a cluster on simulated machines, and gives faults, procedures and workloads their
// access to it.
package rig

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/capability"
	"althing/server/member"
	"althing/server/mode"
	"althing/sim/rng"
	"althing/sim/wholecluster/simnet"
)

// Settings describe a cluster. They are drawn from the seed, adjusted by the mode, and fixed once a member starts.
type Settings struct {
	Row      capability.Mode  // of the capability matrix
	Protocol process.Protocol `json:"-"`
	Size     int              // founding members
	MinSize  int              // no member is removed from a cluster of this size
	TLS      bool             // on all connections, with client certificates

	Heartbeat, Election time.Duration
	LeaseReads          bool
	CompactEvery        uint64
	NetLatency          time.Duration
	DiskLatency         time.Duration

	// MaxOffset and MaxDrift bound the errors of clocks, to what the mode claims to tolerate.
	MaxOffset time.Duration
	MaxDrift  float64
	// Patience is how long a healthy quorum may take to serve a request after a change.
	Patience time.Duration
	// Relays says that both ends of a cut link keep serving, through a common neighbor.
	Relays bool
	// NeedsLeader limits Relays: a member whose link to the Leader is cut may stop serving.
	NeedsLeader bool
	// Favored names the faults against which the mode has defenses of its own. A run ends with a siege by one of
	// them, which no procedure interrupts.
	Favored []string
	// Without names the faults that are outside the mode's fault model.
	Without []string
	// Tolerates returns how many of n members may be faulty while the others keep serving.
	Tolerates func(n int) int `json:"-"`
	// Configure completes the configuration of a member before each start.
	Configure []func(*Machine, *member.Config, *mode.Settings) `json:"-"`
	// Endpoint returns the URL at which etcd clients reach the cluster through a member. The default is its ClientURL.
	Endpoint func(*Machine) string `json:"-"`
}

// A Cluster is a set of machines on one network.
type Cluster struct {
	Settings
	*Recorder
	Net *simnet.Network
	// Outside is the host of clients and operators. No fault partitions it from the members.
	Outside *simnet.Process

	seed    uint64
	certs   member.TLS
	clients clientPool
	changes atomic.Int64 // see Health

	mu       sync.Mutex
	machines []*Machine // that are members, or about to be
	hosts    int
	cuts     [][2]*Machine // see LoseLink
}

// New returns a cluster without machines.
func New(seed uint64, s Settings, r *Recorder) *Cluster {
	c := &Cluster{Settings: s, Recorder: r, seed: seed}
	c.Net = simnet.New(*c.Random("network"), s.NetLatency)
	c.Outside = c.Net.Start(c.NewHost())
	c.ReachOnLog("snapshot transfer", "sent a snapshot")
	return c
}

// Random returns the stream of random numbers that has a name. It depends on nothing but the name and the seed.
func (c *Cluster) Random(name string) *rng.Source { return Random(c.seed, name) }

// Random returns a named stream of random numbers of a seed.
func Random(seed uint64, name string) *rng.Source {
	stream := uint64(0)
	for _, b := range []byte(name) {
		stream = (stream ^ uint64(b)) * 0x100000001b3 // FNV-1a
	}
	r := rng.New(seed, stream)
	return &r
}

// NewHost returns an unused address. It is a loopback address, so that code which bypasses the simulated network
// reaches no other machine.
func (c *Cluster) NewHost() netip.Addr {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hosts++
	return hostAddress(c.hosts)
}

func hostAddress(n int) netip.Addr { return netip.AddrFrom4([4]byte{127, 1, 0, byte(n)}) }

// Plan creates the machines of a new cluster, and makes them its members. They do not run yet.
func (c *Cluster) Plan(prefix string) []*Machine {
	founders := make(map[string][]string)
	var all []*Machine
	for i := range c.Size {
		m := c.NewMachine(fmt.Sprint(prefix, i+1))
		founders[m.Name], m.Founders = []string{m.PeerURL()}, founders
		all = append(all, m)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machines = slices.Clone(all)
	c.changes.Add(1)
	return all
}

// Machines returns the machines that belong to the cluster now.
func (c *Cluster) Machines() []*Machine {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.machines)
}

// Pick returns a random machine.
func (c *Cluster) Pick(r *rng.Source) *Machine { return rng.Pick(r, c.Machines()) }

// Swap takes a machine out of the cluster and puts one in. Either may be nil.
func (c *Cluster) Swap(out, in *Machine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.machines = slices.DeleteFunc(c.machines, func(m *Machine) bool { return m == out }); in != nil {
		c.machines = append(c.machines, in)
	}
	c.changes.Add(1)
}

// Leader returns the running machine that leads in the highest epoch, or nil.
func (c *Cluster) Leader() (leader *Machine) {
	var epoch uint64
	for _, m := range c.Machines() {
		if s, leads := m.status(); leads && s.Epoch >= epoch {
			leader, epoch = m, s.Epoch
		}
	}
	return leader
}

// Dump writes the status of every member to the timeline, and all goroutines to a file.
func (c *Cluster) Dump() {
	for _, m := range c.Machines() {
		s, _ := m.status()
		c.Logf("status of %s: %+v", m, s)
	}
	c.dumpGoroutines()
}

// LoseLink tells Health of a cut link whose ends keep serving, until the result is called. It counts as one faulty
// member, because the two ends cannot form a quorum with each other.
func (c *Cluster) LoseLink(a, b *Machine) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cuts = append(c.cuts, [2]*Machine{a, b})
	c.changes.Add(1)
	return sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		i := slices.Index(c.cuts, [2]*Machine{a, b})
		c.cuts = slices.Delete(c.cuts, i, i+1)
		c.changes.Add(1)
	})
}

// Health returns the machines through which requests must succeed, which are none unless a quorum is healthy. The
// version changes whenever a fault begins or ends, or a member starts or stops.
func (c *Cluster) Health() (serving []*Machine, version int64) {
	version = c.changes.Load()
	c.mu.Lock()
	cuts := slices.Clone(c.cuts)
	c.mu.Unlock()
	all, leader, faulty := c.Machines(), c.Leader(), len(cuts)
	voters := len(all)
	for _, m := range all {
		s, _ := m.status()
		// A replica without a disk has failed until it has recovered its state, which takes a quorum of the others.
		if m.Member() == nil || m.impaired.Load() > 0 || c.Protocol.Facts.Volatile && s.Role == "recovering" {
			faulty++
			continue
		}
		// With dynamic voting, a quorum is a majority of the current view, which may lack a healthy member.
		if c.Protocol.Facts.Shrinks && s.Role == "outside" {
			voters--
		}
		cut := slices.Contains(cuts, [2]*Machine{m, leader}) || slices.Contains(cuts, [2]*Machine{leader, m})
		if m.exempt.Load() == 0 && !(cut && c.NeedsLeader) {
			serving = append(serving, m)
		}
	}
	if faulty > c.Tolerates(voters) {
		return nil, version
	}
	return serving, version
}

// Sleep waits for d, and reports whether ctx is still live.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// retryPause is the pause between two attempts of Retry.
const retryPause = 250 * time.Millisecond

// RequestTimeout is how long a client waits for one request.
func (c *Cluster) RequestTimeout() time.Duration {
	if c.Protocol.Facts.Seals {
		return 3*time.Second + 8*c.Election // Some steps send several requests, and each takes about one Election.
	}
	return 3*time.Second + 4*c.Election
}

// Retry calls f, with RequestTimeout, until it succeeds. If ctx ends first, it returns f's last complete error.
func (c *Cluster) Retry(ctx context.Context, f func(context.Context) error) (last error) {
	for {
		attempt, cancel := context.WithTimeout(ctx, c.RequestTimeout())
		err := f(attempt)
		if cancel(); err == nil || last == nil || ctx.Err() == nil {
			last = err
		}
		if err == nil || !Sleep(ctx, retryPause) {
			return last
		}
	}
}
