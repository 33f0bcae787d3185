package protocol_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"althing/process"
	"althing/protocol/internal/signed"
	"althing/protocol/internal/signed/eras"
	"althing/protocol/pbft"
)

// linkSignedBy returns a link with votes that no host has verified.
func linkSignedBy(era uint64, voters signed.Group, by ...process.ID) *eras.Link {
	l := &eras.Link{Era: era, Index: 100 * era, Content: []byte("state"), Voters: voters, Last: slices.Max(voters)}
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
				m := &eras.News{By: from, Links: []*eras.Link{l}}
				vouched := r.(*eras.Replica).Vouched(m, l.Index)
				r.Step(process.Input{Kind: process.Receive, From: from, Msg: m,
					State: &process.State{Index: l.Index, Digest: l.Content}}, &out)
				loads := slices.ContainsFunc(out.Effects, func(e process.Effect) bool { return e.Kind == process.LoadState })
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
