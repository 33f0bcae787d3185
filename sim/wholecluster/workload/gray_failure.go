package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/process"
	"althing/server/mode/sharded/admin"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

const (
	// graySlowdown multiplies the latency of a slow disk, and grayLatency is the least result. Members ignore a disk
	// that is faster than 20 ms, and a simulated sync takes between half of its latency and all of it.
	graySlowdown = 100
	grayLatency  = 50 * time.Millisecond
	// grayTimeouts is the duration of the fault in election timeouts. It is longer than a verdict of package stall.
	grayTimeouts = 16
	// resumeTimeouts is how many election timeouts a write may take at most.
	resumeTimeouts = 3
	// evictionTimeouts replaces it in protocols that must time the member out, as if it had crashed. A Byzantine
	// protocol has no bound here.
	evictionTimeouts = 8
)

// A grayFault is a hung or slow disk of the leader, of a follower, or of all members.
type grayFault struct {
	name              string
	hung, leader, all bool
}

var grayFaults = []grayFault{
	{name: "hung leader", hung: true, leader: true},
	{name: "slow leader", leader: true},
	{name: "hung follower", hung: true},
	{name: "slow follower"},
	{name: "all slow", all: true},
}

// GrayFailure returns a setup step that injects one disk fault into an otherwise healthy cluster. Nothing else happens
// meanwhile, so the bounds on time are exact.
func GrayFailure(c *rig.Cluster) func(context.Context) error {
	return func(ctx context.Context) error {
		r := c.Random("gray failure")
		g := &grayRun{Cluster: c, grayFault: rng.Pick(r, grayFaults), target: c.Leader()}
		if c.Tolerates(c.Size) == 0 || g.target == nil || c.Protocol.Facts.Seals {
			return nil
		}
		if !g.leader {
			g.target = rng.Pick(r, g.others())
		}
		g.via = rng.Pick(r, g.others())
		c.Logf("gray failure: %s, at %s, with clients at %s", g.name, g.target, g.via)
		if err := g.run(ctx); err != nil {
			return fmt.Errorf("gray failure, %s: %w", g.name, err)
		}
		c.Reach("gray failure: " + g.name)
		return nil
	}
}

type grayRun struct {
	*rig.Cluster
	grayFault
	target, via *rig.Machine
	client      *clientv3.Client
	lease       clientv3.LeaseID
}

func (g *grayRun) others() []*rig.Machine {
	return slices.DeleteFunc(g.Machines(), func(m *rig.Machine) bool { return m == g.target })
}

func (g *grayRun) run(ctx context.Context) (err error) {
	if g.client, err = g.Etcd(g.via); err != nil {
		return err
	}
	// A client renews after a third of the TTL, so the rest must cover the pause that is allowed.
	granted, err := g.client.Grant(ctx, int64((g.resumeBound()*3/2+time.Second-1)/time.Second))
	if err != nil {
		return err
	}
	g.lease = granted.ID
	renewing, stop := context.WithCancel(ctx)
	defer stop()
	if _, err := g.client.KeepAlive(renewing, g.lease); err != nil {
		return err
	}
	usual, err := g.write(ctx, 2*g.Election)
	if err != nil {
		return err
	}
	end := g.inject()
	err = g.observe(ctx, usual)
	if end(); err != nil {
		return err
	}
	for _, m := range g.Machines() {
		if err := g.AwaitReady(ctx, m); err != nil {
			return err
		}
	}
	_, err = g.client.Revoke(ctx, g.lease) // It fails if the lease has expired.
	return err
}

func (g *grayRun) inject() (end func()) {
	if g.hung {
		return g.target.Disk.Hang()
	}
	slow := []*rig.Machine{g.target}
	if g.all {
		slow = g.Machines()
	}
	set := func(factor int) {
		for _, m := range slow {
			m.Disk.SetSlowdown(factor)
		}
	}
	factor := max(graySlowdown, int(grayLatency/g.DiskLatency)+1)
	if g.all { // Slower disks would cause ordinary election timeouts.
		factor = min(factor, int(g.Election/4/g.DiskLatency))
	}
	set(factor)
	return func() { set(1) }
}

// observe checks the cluster while the fault lasts. usual is the longest write before it.
func (g *grayRun) observe(ctx context.Context, usual time.Duration) error {
	before, _ := g.via.Member().Status()
	first, err := g.write(ctx, grayTimeouts/2*g.Election)
	if err != nil {
		return err
	}
	later, err := g.write(ctx, grayTimeouts/2*g.Election)
	if err != nil {
		return err
	}
	g.Logf("gray failure: the longest write took %v before, %v at first and %v later", usual, first, later)
	crash := g.Protocol.Facts.Faults == process.Crash
	after, _ := g.via.Member().Status()
	switch {
	case crash && !g.leader && after.Leader != before.Leader:
		return fmt.Errorf("the leadership has moved from replica %d to %d", before.Leader, after.Leader)
	case g.all:
		return g.checkReported(ctx)
	case !crash: // A view change has its own timeout, and replaces only a leader that exceeds it.
	case first > usual+g.resumeBound():
		return fmt.Errorf("a write took %v, with an election timeout of %v", first, g.Election)
	case later > 2*usual:
		return fmt.Errorf("writes still take up to %v, instead of %v", later, usual)
	case g.Leader() == g.target:
		return errors.New("the member still leads")
	}
	return errors.Join(g.checkRanges(ctx), g.checkReported(ctx))
}

func (g *grayRun) resumeBound() time.Duration {
	p := g.Protocol
	if p.Facts.WaitsForAll || p.Facts.Faults == process.Byzantine || strings.HasPrefix(p.Name, "primarybackup") {
		return evictionTimeouts * g.Election
	}
	return resumeTimeouts * g.Election
}

// write puts keys all over the key space for some time, and returns how long the slowest put took, with its retries.
func (g *grayRun) write(ctx context.Context, d time.Duration) (longest time.Duration, err error) {
	for i, start := 0, time.Now(); time.Since(start) < d && rig.Sleep(ctx, g.Heartbeat/4); i++ {
		began := time.Now()
		err := g.Retry(ctx, func(ctx context.Context) error {
			_, err := g.client.Put(ctx, fmt.Sprintf("%c/gray", 'a'+7*i%26), "", clientv3.WithLease(g.lease))
			return err
		})
		if err != nil {
			return 0, fmt.Errorf("put a key of the renewed lease: %w", err)
		}
		longest = max(longest, time.Since(began))
	}
	return longest, ctx.Err()
}

// checkRanges returns an error if the faulty member leads a range.
func (g *grayRun) checkRanges(ctx context.Context) error {
	listing, err := admin.Ask(ctx, g.client.ActiveConnection(), &admin.Request{Verb: admin.List})
	if err != nil { // The cluster is not sharded.
		return ctx.Err()
	}
	for _, r := range listing.Ranges {
		if r.Leader == g.target.Name {
			return fmt.Errorf("the member still leads a range: %s", DescribeRanges(listing))
		}
	}
	return nil
}

// checkReported checks that exactly the faulty member reports its disk.
func (g *grayRun) checkReported(ctx context.Context) error {
	for _, m := range g.Machines() {
		metrics, err := g.Get(ctx, m.MetricsURL()+"/metrics")
		if err != nil {
			return err
		}
		faulty := m == g.target && !g.all
		if degraded := strings.Contains(string(metrics), "\nalthing_disk_degraded 1"); degraded != faulty {
			return fmt.Errorf("%s reports a degraded disk: %t", m, degraded)
		}
		if !faulty || !g.hung {
			continue
		}
		for _, path := range []string{"/health", "/readyz"} {
			_, err := g.Get(ctx, m.MetricsURL()+path)
			if err == nil || !strings.Contains(err.Error(), "the disk is stalled") {
				return errors.Join(fmt.Errorf("%s of %s does not report the hung disk", path, m), err)
			}
		}
	}
	return nil
}
