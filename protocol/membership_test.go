package protocol_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
	"althing/protocol/internal/signed/reconfig"
	"althing/protocol/pbft"
)

// linkSignedBy returns a link with votes that no host has verified.
func linkSignedBy(era uint64, voters signed.Group, by ...process.ID) *reconfig.Link {
	l := &reconfig.Link{Era: era, Index: 100 * era, Content: []byte("state"), Voters: voters, Last: slices.Max(voters)}
	for _, id := range by {
		l.Votes = append(l.Votes, signed.Voter{By: id})
	}
	return l
}

// A joiner loads a state only on the word of more replicas than the group that it joins may have Byzantine ones.
func TestJoinerNeedsOneHonestSignature(t *testing.T) {
	const self = 20
	for _, c := range []struct {
		name  string
		known []process.ID
		needs int
	}{
		{"1 to 2", []process.ID{1, self}, 1},
		{"2 to 3", []process.ID{1, 2, self}, 1},
		{"3 to 4, or a replacement in 4", []process.ID{1, 2, 3, self}, 2},
		{"the same, named without the joiner", []process.ID{1, 2, 3}, 2},
		{"a replacement in 4, named with the removed member", []process.ID{1, 2, 3, 4}, 2},
		{"5 to 6", []process.ID{1, 2, 3, 4, 5, self}, 2},
		{"6 to 7, or a replacement in 7", []process.ID{1, 2, 3, 4, 5, 6, self}, 3},
		{"the same, named without the joiner", []process.ID{1, 2, 3, 4, 5, 6}, 3},
		{"9 to 10", []process.ID{1, 2, 3, 4, 5, 6, 7, 8, 9, self}, 4},
	} {
		for _, votes := range []int{c.needs - 1, c.needs} {
			t.Run(fmt.Sprint(c.name, "/", votes), func(t *testing.T) {
				var out process.Output
				r := pbft.Protocol.New(process.Config{Self: self, Known: &process.Group{Voters: c.known}})
				r.Step(process.Input{Kind: process.Start, State: &process.State{}}, &out)
				from := process.ID(min(votes, 1))
				l := linkSignedBy(9, signed.Group{1, self}, c.known[:votes]...)
				m := &reconfig.News{By: from, Links: []*reconfig.Link{l}}
				vouched := r.(*reconfig.Replica).Vouched(m, l.Index)
				r.Step(process.Input{Kind: process.Receive, From: from, Msg: m,
					State: &process.State{Index: l.Index, Digest: l.Content}}, &out)
				loads := slices.ContainsFunc(out.Effects, func(e process.Effect) bool {
					return e.Kind == process.LoadState
				})
				if want := votes == c.needs; vouched != want || loads != want {
					t.Errorf("vouched is %t and loaded is %t, want %t", vouched, loads, want)
				}
			})
		}
	}
}

// reconfigure has replica 1 propose another group.
func (c *testCluster) reconfigure(voters ...process.ID) process.Group {
	next := process.Group{Voters: voters}
	c.submit(1, process.Request{Kind: process.Members, Cmd: process.AppendGroup(nil, next)})
	c.run(time.Second)
	return next
}

// withView changes the view of a Succeed vote, which its signature covers.
func withView(m process.Msg) process.Msg {
	if v, ok := m.(*signed.Vote); ok && v.Phase == signed.Succeed {
		odd := *v
		odd.View = 1
		return &odd
	}
	return m
}

// A link that contained a vote with a view would not verify, and the joiner would never learn of its era.
func TestSucceedVoteWithViewIsNotCounted(t *testing.T) {
	for _, p := range bftLogs {
		t.Run(p.Name, func(t *testing.T) {
			c := newCluster(t, p, 4, process.Config{})
			c.byzantine, c.tamper = 2, func(_ process.ID, m process.Msg) process.Msg { return withView(m) }
			c.drop = func(p *packet) bool { return p.from == 2 && p.msg.Kind() == "Link" }
			c.mustCommit(1, 1)
			next := c.reconfigure(1, 2, 3, 4, 5)
			c.replicas[2].down = true
			c.join(5, next)
			c.mustCommit(1, 1)
			if len(c.unverifiable) > 0 {
				t.Error(c)
			}
		})
	}
}

// corruptLinks makes the vote of replica 2 invalid in all links on a disk, as release 0.2 could store them.
func corruptLinks(r *testReplica) (n int) {
	corrupt := func(l *reconfig.Link) *reconfig.Link {
		bad := *l
		bad.Votes = slices.Clone(l.Votes)
		for i := range bad.Votes {
			if bad.Votes[i].By == 2 {
				bad.Votes[i].Sig, n = signed.Signature("bad view"), n+1
			}
		}
		return &bad
	}
	for i, record := range r.records {
		switch m := record.(type) {
		case *reconfig.Link:
			r.records[i] = corrupt(m)
		case *reconfig.Snapshot:
			r.records[i] = &reconfig.Snapshot{Links: []*reconfig.Link{corrupt(m.Links[0])}, Msg: m.Msg}
		}
	}
	return n
}

// Replicas that have an unverifiable link on their disks bring a joiner, and a replica that missed the change, into the
// era. They send nothing that their peers would take for a forgery.
func TestUnverifiableLinkOnDisk(t *testing.T) {
	for _, p := range bftLogs {
		t.Run(p.Name, func(t *testing.T) {
			c := newCluster(t, p, 4, process.Config{})
			c.replicas[4].down = true
			c.mustCommit(1, 1)
			next := c.reconfigure(1, 2, 3, 4, 5)
			c.run(10 * time.Second)
			c.compact()
			c.replicas[2].down = true
			for _, id := range []process.ID{1, 3} {
				if corruptLinks(c.replicas[id]) == 0 {
					t.Fatalf("replica %d has no link: %v", id, c)
				}
				c.restart(id)
			}
			c.restart(4)
			c.join(5, next)
			c.mustCommit(5, 1)

			next = c.reconfigure(1, 3, 4, 5, 6)
			c.join(6, next)
			c.replicas[4].down = true
			c.mustCommit(6, 1)
			if len(c.unverifiable) > 0 {
				t.Error(c)
			}
		})
	}
}

// A replica that too few others can vouch to gets the votes from their disks in the end.
func TestRestartedReplicaQuotesVotesOnRepeatedRequest(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	next := c.reconfigure(1, 2, 3, 4, 5)
	c.restart(1)
	c.drop = func(p *packet) bool { return p.to == 5 && p.from != 1 }
	c.join(5, next)
	if c.run(10 * time.Second); c.replicas[5].state.Index == 0 {
		t.Error(c)
	}
}

// A replica stores, and so relays, only what an honest replica has vouched for.
func TestOnlyBelievedLinksAreStored(t *testing.T) {
	four := signed.Group{1, 2, 3, 4}
	forged, genuine := linkSignedBy(2, signed.Group{2}, 2), linkSignedBy(3, four, 2, 3, 2, 2, 9, 3)
	genuine.Former = four
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.step(1, process.Input{Kind: process.Receive, From: 2,
		Msg: &reconfig.News{By: 2, Links: []*reconfig.Link{forged, genuine}}})
	var stored []string
	for _, record := range c.replicas[1].records {
		if l, ok := record.(*reconfig.Link); ok {
			stored = append(stored, fmt.Sprintf("era %d with %d votes", l.Era, len(l.Votes)))
		}
	}
	if want := []string{"era 3 with 2 votes"}; !slices.Equal(stored, want) {
		t.Errorf("stored %q, want %q", stored, want)
	}
}

// A link without votes needs the same claim from f+1 members.
func TestClaimsProveLink(t *testing.T) {
	type news struct {
		from process.ID
		era  uint64
	}
	for name, tc := range map[string]struct {
		sent []news
		want bool
	}{
		"two members":       {[]news{{2, 2}, {3, 2}}, true},
		"one member, twice": {[]news{{2, 2}, {2, 2}}, false},
		"different links":   {[]news{{2, 2}, {3, 3}}, false},
		"an outsider":       {[]news{{2, 2}, {9, 2}}, false},
	} {
		c := newCluster(t, pbft.Protocol, 4, process.Config{})
		for _, n := range tc.sent {
			l := linkSignedBy(2, signed.Group{1, 2, 3, 9})
			l.Era = n.era
			c.send(n.from, 1, &reconfig.News{By: n.from, Links: []*reconfig.Link{l}})
		}
		c.settle()
		isLink := func(m process.Msg) bool { return m.Kind() == "Link" }
		if got := slices.ContainsFunc(c.replicas[1].records, isLink); got != tc.want {
			t.Errorf("%s: believed is %t", name, got)
		}
	}
}

// An old link that a Byzantine replica replays must not make a joiner wait for a group that has left.
func TestJoinerOutlivesReplayedLink(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	c.join(5, c.reconfigure(1, 2, 3, 4, 5))
	c.mustCommit(5, 1)
	c.join(6, c.reconfigure(1, 2, 3, 5, 6))
	c.mustCommit(6, 1)
	next := c.reconfigure(1, 2, 5, 6, 7)
	c.drop = func(p *packet) bool { return p.to == 7 && p.from < 5 }
	c.replicas[3].down, c.replicas[4].down = true, true
	c.join(7, next)
	c.queue = nil
	old := linkSignedBy(2, signed.Group{1, 2, 3, 4}, 1, 2)
	c.step(7, process.Input{Kind: process.Receive, From: 2, Msg: &reconfig.News{By: 2, Links: []*reconfig.Link{old}}})
	if c.run(10 * time.Second); c.replicas[7].state.Index == 0 {
		t.Error(c)
	}
}

// A group of five with one crash has no quorum for a checkpoint until the joiner takes part, so the joiner's state must
// not depend on one. After a restart, the others do not have the state at the link either.
func TestJoinerCompletesQuorum(t *testing.T) {
	for _, p := range bftLogs {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprint(p.Name, "/restart=", restart), func(t *testing.T) {
				c := newCluster(t, p, 4, process.Config{})
				next := c.reconfigure(1, 2, 3, 4, 5)
				c.mustCommit(1, 2)
				c.run(time.Second)
				c.replicas[2].down = true
				for _, id := range []process.ID{1, 3, 4} {
					if restart {
						c.restart(id)
					}
				}
				c.join(5, next)
				c.mustCommit(1, 2)
				c.run(5 * time.Second)
				if got, want := c.replicas[5].state, c.replicas[1].state; !slices.Equal(got.Digest, want.Digest) {
					t.Errorf("the joiner has the state %+v, want %+v", got, want)
				}
			})
		}
	}
}

// One replica's offer of a state, however often it is repeated, is neither read nor loaded.
func TestOfferNeedsSeveralSenders(t *testing.T) {
	c := newCluster(t, pbft.Protocol, 4, process.Config{})
	next := c.reconfigure(1, 2, 3, 4, 5)
	c.drop = func(p *packet) bool { return p.state != nil }
	c.join(5, next)
	c.run(time.Second)
	forged := &process.State{Index: 9, Digest: []byte("forged")}
	for i, from := range []process.ID{2, 2, 8, 3} {
		m := &signed.State{By: from, Proof: &signed.Certificate{}}
		m.Summary.Index, m.Content = forged.Index, forged.Digest
		offer := &reconfig.In{Era: 2, Msg: m}
		vouched := c.replicas[5].Process.(*reconfig.Replica).Vouched(offer, forged.Index)
		c.step(5, process.Input{Kind: process.Receive, From: from, Msg: offer, State: forged})
		if loaded, want := c.replicas[5].state.Index > 0, from == 3; vouched != want || loaded != want {
			t.Errorf("offer %d: vouched is %t and loaded is %t, want %t", i+1, vouched, loaded, want)
		}
	}
}
