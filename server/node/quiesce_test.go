package node_test

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"althing/process"
	"althing/protocol/raft"
	"althing/server/node"
	"althing/sim/rng"
	"althing/sim/wholecluster/simnet"
)

const (
	idleGroup       = 2
	virtualBeat     = 100 * time.Millisecond
	virtualElection = 500 * time.Millisecond
)

// A virtualCluster is three members with one dynamic group, on a simulated network in virtual time.
type virtualCluster struct {
	t       *testing.T
	network *simnet.Network
	members [4]*virtualMember // by ID
	steps   atomic.Int64      // of all replicas of the dynamic group
	options func(*node.Options)
}

type virtualMember struct {
	*node.Node
	sockets *simnet.Process
	dirs    [2]string // of the node and of the dynamic group's machine
}

type countedRaft struct {
	*raft.Raft
	steps *atomic.Int64
}

func (r countedRaft) Step(in process.Input, out *process.Output) {
	r.steps.Add(1)
	r.Raft.Step(in, out)
}

func hostOf(id process.ID) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(id)}) }

// inVirtualCluster calls test after the dynamic group has committed a command and has been idle for a while.
func inVirtualCluster(t *testing.T, options func(*node.Options), test func(c *virtualCluster, leader process.ID)) {
	synctest.Test(t, func(t *testing.T) {
		c := &virtualCluster{t: t, network: simnet.New(rng.New(1, 0), time.Millisecond), options: options}
		for id := process.ID(1); id <= 3; id++ {
			c.members[id] = &virtualMember{dirs: [2]string{t.TempDir(), t.TempDir()}}
			c.open(id)
			defer func() { c.members[id].Close() }()
		}
		c.write(1)
		time.Sleep(3 * time.Second)
		test(c, c.status(1).Leader)
	})
}

func (c *virtualCluster) open(id process.ID) {
	m, founders := c.members[id], process.Group{Voters: []process.ID{1, 2, 3}}
	var apps [2]*appender
	var err error
	for i := range apps {
		if apps[i], err = openAppender(m.dirs[i], founders); err != nil {
			c.t.Fatal(err)
		}
	}
	counted := raft.Protocol
	counted.New = func(o process.Config) process.Process { return countedRaft{raft.New(o).(*raft.Raft), &c.steps} }
	m.sockets = c.network.Start(hostOf(id))
	o := node.Options{Self: id, Cluster: 77, Dir: m.dirs[0], Protocol: raft.Protocol, Dial: m.sockets.Dial,
		WireVersion: 8, Groups: map[uint32]process.Machine{1: apps[0]}, FirstDynamicGroup: idleGroup,
		Config: process.Config{Heartbeat: virtualBeat,
			Election: process.Span{Min: virtualElection, Max: 2 * virtualElection}}}
	o.SegmentBytes = 1 << 16
	dynamic, restart := node.DynamicGroup{Machine: apps[1], Protocol: counted}, m.Node != nil
	if restart {
		o.DynamicGroups = map[uint32]node.DynamicGroup{idleGroup: dynamic}
	}
	if c.options != nil {
		c.options(&o)
	}
	if o.Listener, err = m.sockets.Listen(1); err == nil {
		m.Node, err = node.Open(o)
	}
	if err == nil && !restart {
		err = m.Add(idleGroup, dynamic, func() error { return nil })
	}
	if err != nil {
		c.t.Fatal(err)
	}
	for _, peer := range founders.Voters {
		m.SetPeer(peer, hostOf(peer).String()+":1")
	}
}

func (c *virtualCluster) status(id process.ID) process.Status {
	s, _ := c.members[id].Group(idleGroup).Status()
	return s
}

func (c *virtualCluster) write(id process.ID) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 10*time.Second)
	defer cancel()
	if _, err := c.members[id].Group(idleGroup).Do(ctx, process.Command, []byte("a")); err != nil {
		c.t.Fatalf("write at %d: %v", id, err)
	}
}

// quiescent reports whether no replica is stepped for some time.
func (c *virtualCluster) quiescent() bool {
	time.Sleep(3 * time.Second)
	before := c.steps.Load()
	time.Sleep(3 * time.Second)
	return c.steps.Load() == before
}

// expectReplaced checks that after some time a follower no longer follows a leader.
func (c *virtualCluster) expectReplaced(leader process.ID, after time.Duration) {
	c.t.Helper()
	time.Sleep(after)
	if s := c.status(leader%3 + 1); s.Leader == leader {
		c.t.Errorf("after %v: %+v", after, s)
	}
}

func TestQuiescenceEndsWithARequest(t *testing.T) {
	inVirtualCluster(t, nil, func(c *virtualCluster, leader process.ID) {
		epoch := c.status(leader).Epoch
		for id := process.ID(1); id <= 3; id++ {
			if !c.quiescent() {
				c.t.Fatal("the group does not quiesce")
			}
			c.write(id)
			time.Sleep(2 * time.Second)
			if _, err := c.members[id].Group(idleGroup).Barrier(c.t.Context()); err != nil {
				c.t.Fatal(err)
			}
		}
		if s := c.status(leader); s.Epoch != epoch || s.Leader != leader {
			c.t.Errorf("the leader of epoch %d was deposed: %+v", epoch, s)
		}
	})
}

func TestNoQuiescenceWithAnEarlierRelease(t *testing.T) {
	older := func(o *node.Options) { o.WireVersion -= uint8(o.Self / 3) }
	inVirtualCluster(t, older, func(c *virtualCluster, leader process.ID) {
		if c.quiescent() || c.status(3).Leader != leader {
			c.t.Errorf("the heartbeats have stopped: %+v", c.status(3))
		}
	})
}

func TestQuiescentLeaderIsKilled(t *testing.T) {
	inVirtualCluster(t, nil, func(c *virtualCluster, leader process.ID) {
		c.members[leader].sockets.Kill()
		time.Sleep(2 * virtualBeat)
		if s := c.status(leader%3 + 1); s.Leader == leader || s.Leader == 0 {
			c.t.Errorf("there is no new leader: %+v", s)
		}
	})
}

// A member without lease reads keeps its promise to a leader that has them.
func TestKilledLeaderMayUseLeases(t *testing.T) {
	leases := func(o *node.Options) { o.MayUseLeases = func(process.ID) bool { return true } }
	inVirtualCluster(t, leases, func(c *virtualCluster, _ process.ID) {
		was, _ := c.members[1].Group(1).Status()
		c.members[was.Leader].sockets.Kill()
		time.Sleep(virtualElection - virtualBeat*3/2)
		if is, _ := c.members[was.Leader%3+1].Group(1).Status(); is.Leader != was.Leader {
			c.t.Errorf("it has left its leader early: %+v", is)
		}
	})
}

func TestQuiescentLeaderIsPartitioned(t *testing.T) {
	for _, inbound := range []bool{false, true} {
		inVirtualCluster(t, nil, func(c *virtualCluster, leader process.ID) {
			for id := process.ID(1); id <= 3; id++ {
				if inbound {
					c.network.Cut(hostOf(id), hostOf(leader))
				} else {
					c.network.Cut(hostOf(leader), hostOf(id))
				}
			}
			if inbound { // The leader steps down at its second check.
				time.Sleep(4 * virtualElection)
			}
			c.expectReplaced(leader, 2*virtualElection+virtualBeat/2)
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
			defer cancel()
			if _, err := c.members[leader].Group(idleGroup).Barrier(ctx); err == nil {
				c.t.Error("the old leader serves a read")
			}
			c.write(leader%3 + 1)
		})
	}
}

func TestQuiescentLeaderSurvivesACutLink(t *testing.T) {
	inVirtualCluster(t, nil, func(c *virtualCluster, leader process.ID) {
		was, follower := c.status(leader), leader%3+1
		heal := c.network.Cut(hostOf(leader), hostOf(follower))
		time.Sleep(3 * time.Second)
		heal()
		for range 4 {
			c.network.Reset(hostOf(leader))
			time.Sleep(2 * time.Second)
		}
		if !c.quiescent() || c.status(follower).Epoch != was.Epoch || c.status(follower).Leader != leader {
			c.t.Errorf("was %+v, is %+v", was, c.status(follower))
		}
	})
}

func TestQuiescentReplicaRestartsOrLeaves(t *testing.T) {
	inVirtualCluster(t, nil, func(c *virtualCluster, leader process.ID) {
		follower := leader%3 + 1
		c.members[follower].Close()
		c.open(follower)
		if !c.quiescent() || c.status(follower).Commit != c.status(leader).Commit {
			c.t.Errorf("the leader has %+v, the follower %+v", c.status(leader), c.status(follower))
		}
		if err := c.members[leader].Remove(idleGroup); err != nil {
			c.t.Fatal(err)
		}
		c.expectReplaced(leader, 2*virtualElection+virtualBeat/2)
	})
}

// The placement of ranges reads the leader's Progress, which a quiescent group does not update.
func TestQuiescentLeaderReportsAFollowerThatCameBack(t *testing.T) {
	inVirtualCluster(t, nil, func(c *virtualCluster, leader process.ID) {
		follower := leader%3 + 1
		for _, down := range []time.Duration{2000, 2030, 2060, 2090} {
			heal := c.network.Cut(hostOf(follower), hostOf(leader))
			c.network.Reset(hostOf(follower))
			time.Sleep(down * time.Millisecond)
			heal()
			if !c.quiescent() {
				c.t.Fatal("the group does not quiesce")
			}
			p := c.members[leader].Group(idleGroup).Progress()
			if len(p) != 2 || (p[0].Heard-p[1].Heard).Abs() > virtualBeat {
				c.t.Errorf("after %d ms: %+v", down, p)
			}
		}
	})
}
