package althing_test

import (
	"crypto/ed25519"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"althing"
	"althing/server/member/core"
)

// Every founder leaves, under load.
func TestMembersChangeUnderLoad(t *testing.T) {
	eachProtocol(t, allProtocols, func(t *testing.T, p althing.Protocol) {
		c := start(t, p, 0, nil)
		c.fill("a", "x", 10)
		added := c.Add()
		var l ledger
		stop := l.write(t, c.Replica(added), 2)
		removed := c.Replica("a")
		c.Remove("a")
		for _, name := range c.Names()[:2] {
			l.advance(t, 10)
			c.Replace(name)
		}
		l.advance(t, 10)
		stop()
		c.Stop(c.Names()...)
		c.Start(c.Names()...)
		for _, name := range c.Names() {
			l.check(t, c.lines(name))
			members := c.Replica(name).Status().Members
			if len(members) != len(c.Names()) || slices.ContainsFunc(members, func(m althing.MemberStatus) bool {
				return !m.Voter || m.Name == "a"
			}) {
				t.Errorf("%s has the members %+v", name, members)
			}
		}
		if c.do("b", "x0") != "1" || removed.Err() == nil {
			t.Error("a key was lost, or the removed member runs")
		}
	})
}

func TestRemovedMemberStops(t *testing.T) {
	eachProtocol(t, []althing.Protocol{althing.Raft, althing.VR, althing.PBFT}, func(t *testing.T, p althing.Protocol) {
		public, operator, _ := ed25519.GenerateKey(nil)
		c := start(t, p, 6, func(c *althing.Config) { c.Keys.Operators = append(c.Keys.Operators, public) })
		remove := func(at, name string) {
			eventually(t, "the removal is accepted", func() bool {
				err := c.Replica(at).RemoveMember(t.Context(), name, althing.SignedBy(operator))
				if err != nil && !errors.Is(err, althing.ErrQuorumUnreachable) {
					t.Fatal(err)
				}
				return err == nil
			})
		}
		leader := c.Leader()
		absent := c.other(leader)
		c.Stop(absent)
		remove(leader, absent)
		c.Start(absent)
		remove(leader, leader)
		for _, name := range []string{leader, absent} {
			r := c.Replica(name)
			eventually(t, name+" has stopped", func() bool { return r.Err() != nil })
			if _, err := r.Do(t.Context(), nil); !errors.Is(err, althing.ErrRemoved) {
				t.Errorf("at %s: %v", name, err)
			}
		}
		c.do(c.other(leader, absent), "afterwards")
	})
}

// A member that was down needs the key of a new member to verify the state that has it.
func TestByzantineMemberMissesChange(t *testing.T) {
	t.Parallel()
	c := start(t, althing.PBFT, 5, nil)
	c.do("a", "first")
	c.lines("e")
	c.Stop("e")
	c.Add()
	c.fill("a", "x", 80)
	c.Start("e")
	c.Stop("b")
	c.do("e", "last")
	c.Start("b")
	c.requireLines(82)
}

func TestByzantineMemberCannotRedirectOthers(t *testing.T) {
	t.Parallel()
	c := start(t, althing.PBFT, 0, nil)
	c.do("d", "x")
	c.Stop("d")
	dir := core.Dir{FS: core.OS{}, Path: c.configs["d"].Dir}
	id, err := core.LoadIdentity(dir)
	must(t, err)
	id.PeersAt, id.Peers[1], id.Peers[2] = math.MaxUint64, "nowhere:1", "nowhere:2"
	must(t, id.Save(dir))
	c.Start("d")
	eventually(t, "c hears from d", func() bool { return c.Replica("d").Status().Members[2].Reachable })
	eventually(t, "d reaches c", func() bool { return c.Replica("c").Status().Members[3].Reachable })
	c.Stop(c.Names()...)
	c.Start("a", "b", "c")
	c.do("c", "y")
}

// The leader's answer is lost, because it dials the new address. Unless the member has heard of the commit by then, it
// cannot know the outcome.
func TestMemberMovesItself(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, func(c *althing.Config) { c.ElectionTimeout = time.Second })
	name := c.other(c.Leader())
	c.lines(name)
	r := c.Replica(name)
	var err error
	eventually(t, "the move is accepted", func() bool {
		err = r.MoveMember(t.Context(), name, "elsewhere:1")
		return err == nil || errors.Is(err, althing.ErrUnknownOutcome)
	})
	moved := func(m althing.MemberStatus) bool { return m.Address == "elsewhere:1" }
	if err != nil && slices.ContainsFunc(r.Status().Members, moved) {
		t.Errorf("the member knows of its move, but reports %v", err)
	}
}

func TestRefusedChanges(t *testing.T) {
	t.Parallel()
	c := start(t, althing.Raft, 0, nil)
	leader := c.Leader()
	r, ctx := c.Replica(c.other(leader)), t.Context()
	for want, err := range map[string]error{
		"no member has the name": r.RemoveMember(ctx, "nobody"),
		"member a exists":        r.AddMember(ctx, althing.Member{Name: "a", Address: "new:1"}),
		"member b has the addr":  r.AddMember(ctx, althing.Member{Name: "d", Address: "b:7000"}),
		"expected host:port":     r.MoveMember(ctx, "a", "http://a:1"),
		"must have 1 to":         r.AddMember(ctx, althing.Member{Address: "new:1"}),
		"no voter has the name":  r.TransferLeadership(ctx, "nobody"),
	} {
		if !errors.Is(err, althing.ErrPermanentFailure) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	must(t, r.AddMember(ctx, althing.Member{Name: "a", Address: "a:7000"}))
	c.Stop("c")
	r = c.Replica(c.Leader())
	eventually(t, "c is unreachable", func() bool { return !r.Status().Members[2].Reachable })
	if err := r.RemoveMember(ctx, "b"); !errors.Is(err, althing.ErrQuorumUnreachable) {
		t.Errorf("removing the second of three members: %v", err)
	}
	if err := r.MoveMember(ctx, "b", "typo:1"); !errors.Is(err, althing.ErrQuorumUnreachable) {
		t.Errorf("moving the second of three members: %v", err)
	}
	if members := r.Status().Members; len(members) != 3 {
		t.Errorf("the members are %v", members)
	}
}

func TestByzantineChangeNeedsOperator(t *testing.T) {
	t.Parallel()
	stranger, key, _ := ed25519.GenerateKey(nil)
	c := start(t, althing.PBFT, 0, func(c *althing.Config) {
		if c.Name == "b" { // Only b takes the stranger for an operator.
			c.Keys.Operators = append(c.Keys.Operators, stranger)
		}
	})
	c.lines("b")
	for _, options := range [][]althing.ChangeOption{nil, {althing.SignedBy(key)}} {
		if err := c.Replica("a").RemoveMember(t.Context(), "d", options...); !errors.Is(err,
			althing.ErrPermanentFailure) {
			t.Errorf("without an operator: %v", err)
		}
	}
	if err := c.Replica("b").RemoveMember(briefly(t), "d", althing.SignedBy(key)); err == nil {
		t.Error("one member has removed another")
	}
	if c.do("a", "x"); len(c.Replica("a").Status().Members) != 4 {
		t.Error("the members have changed")
	}
}

func TestTransferLeadership(t *testing.T) {
	eachProtocol(t, allProtocols[:3], func(t *testing.T, p althing.Protocol) {
		c := start(t, p, 0, func(c *althing.Config) { c.ElectionTimeout = time.Second })
		leader := c.Leader()
		successor := c.other(leader)
		must(t, c.Replica(c.other(leader, successor)).TransferLeadership(t.Context(), successor))
		if now := c.Leader(); now != successor {
			t.Errorf("%s leads, and not %s", now, successor)
		}
	})
}
