package protocol_test

import (
	"testing"

	"althing/process"
	"althing/process/processtest"
	"althing/process/simsig"
	"althing/protocol/internal/signed"
	"althing/protocol/internal/signed/reconfig"
	"althing/protocol/pbft"
)

func FuzzEras(f *testing.F) {
	link := &reconfig.Link{Era: 2, Epoch: 3, Index: 4, Content: []byte("c"), Former: signed.Group{1, 2},
		Voters: signed.Group{2, 3}, Last: 3, Votes: []signed.Voter{{By: 1, Sig: signed.Signature("s")}}}
	vote := &signed.Vote{Phase: signed.Stable, By: 2, N: 16, Sig: signed.Signature("s")}
	processtest.Fuzz(f, pbft.Protocol, link, &reconfig.In{Era: 2, Msg: vote},
		&reconfig.Accusation{In: reconfig.In{Era: 2, Msg: &signed.Contradiction{One: vote, Other: vote}}},
		&reconfig.News{By: 1, Links: []*reconfig.Link{link}},
		&reconfig.Lacks{By: 1, Era: 2, Index: 3, Knows: signed.Group{1}},
		&reconfig.Ending{Voters: signed.Group{1}}, &reconfig.Ended{Era: 1},
		&reconfig.Snapshot{Links: []*reconfig.Link{link}, Msg: &pbft.Position{Life: 1, View: 2}})
}

// A signature of one era is worth nothing in another, nor without one.
func TestASignatureCountsInItsEra(t *testing.T) {
	vote := &signed.Vote{Phase: signed.Prepare, By: 2, View: 1, N: 1}
	two := simsig.Sign(&reconfig.In{Era: 2, Msg: vote}, 2).(*reconfig.In)
	for _, c := range []struct {
		name string
		m    process.Msg
		real bool
	}{
		{"its own era", two, true},
		{"another era", &reconfig.In{Era: 3, Msg: two.Msg}, false},
		{"the first era", two.Msg, false},
		{"a later era than the first", &reconfig.In{Era: 2, Msg: simsig.Sign(vote, 2)}, false},
	} {
		if got := simsig.Holds(c.m, 2); got != c.real {
			t.Errorf("%s: authentic is %v", c.name, got)
		}
	}
}

// joins starts a replica that knows four others by name, and gives it news of a link with these votes. It returns
// whether the replica then asks for the state as one that knows the era.
func joins(t *testing.T, votes ...process.ID) bool {
	t.Helper()
	var out process.Output
	known := &process.Group{Voters: []process.ID{1, 2, 3, 4, 5}}
	r := pbft.Protocol.New(process.Config{Self: 5, Known: known})
	r.Step(process.Input{Kind: process.Start, State: &process.State{}}, &out)
	link := &reconfig.Link{Era: 9, Index: 100, Former: signed.Group{1, 2, 3, 4}, Voters: known.Voters, Last: 5}
	for _, id := range votes {
		link.Votes = append(link.Votes, signed.Voter{By: id})
	}
	out.Reset()
	r.Step(process.Input{Kind: process.Receive, From: 1,
		Msg: &reconfig.News{By: 1, Links: []*reconfig.Link{link}}}, &out)
	for i := range out.Effects {
		if l, ok := out.Effects[i].Msg.(*reconfig.Link); ok && out.Effects[i].Kind == process.Save && l.Era == 9 {
			return true
		}
	}
	return false
}

// One replica that lies cannot draw a new one into a group of its own.
func TestWhoJoinsBelievesSeveral(t *testing.T) {
	for _, c := range []struct {
		votes []process.ID
		want  bool
	}{{nil, false}, {[]process.ID{1}, false}, {[]process.ID{1, 1, 1}, false}, {[]process.ID{1, 6, 7}, false},
		{[]process.ID{1, 3}, true}, {[]process.ID{1, 2, 3}, true}} {
		if got := joins(t, c.votes...); got != c.want {
			t.Errorf("signed by %v: believed is %v", c.votes, got)
		}
	}
}

// A host reads a state only if a quorum has signed it: else one replica that lies could have all others read for ever.
func TestStatesNeedVouchers(t *testing.T) {
	r := pbft.Protocol.New(process.Config{Self: 1}).(*reconfig.Replica)
	group := process.Group{Voters: []process.ID{1, 2, 3, 4}}
	r.Step(process.Input{Kind: process.Start, State: &process.State{Group: group}}, new(process.Output))
	votes := []signed.Voter{{By: 2}, {By: 3}, {By: 4}}
	state := func(signedAt, claimed uint64, voters int) process.Msg {
		m := &signed.State{By: 2}
		m.Summary.Index = signedAt
		m.Proof = &signed.Certificate{Phase: signed.Stable, Digest: m.Checkpoint.Digest(), Votes: votes[:voters]}
		m.Summary.Index = claimed
		return m
	}
	news := func(index uint64, voters int) process.Msg {
		return &reconfig.News{Links: []*reconfig.Link{{Era: 2, Index: index, Votes: votes[:voters]}}}
	}
	for name, c := range map[string]struct {
		m    process.Msg
		want bool
	}{
		"a quorum":                 {state(9, 9, 3), true},
		"one replica":              {state(9, 9, 1), false},
		"an old checkpoint":        {state(5, 5, 3), false},
		"the proof of an old one":  {state(5, 9, 3), false},
		"another era":              {&reconfig.In{Era: 2, Msg: state(9, 9, 3)}, false},
		"a link":                   {news(9, 2), true},
		"a link of one replica":    {news(9, 1), false},
		"a link to another state":  {news(5, 3), false},
		"a message with no proofs": {&signed.Vote{}, false},
	} {
		if got := r.Vouched(c.m, 9); got != c.want {
			t.Errorf("%s: vouched is %v", name, got)
		}
	}
}

// Those who may lie cannot make a replica of their own group believe in another era: they would choose its group and
// its state.
func TestLiarsFoundNoEra(t *testing.T) {
	const forged, real = 666, 7 // indexes
	link := func(index uint64, votes ...process.ID) *reconfig.Link {
		l := &reconfig.Link{Era: 2, Index: index, Voters: signed.Group{1, 2, 3, 4}}
		for _, id := range votes {
			l.Votes = append(l.Votes, signed.Voter{By: id})
		}
		return l
	}
	for name, c := range map[string]struct {
		members int
		links   []*reconfig.Link
		want    uint64 // index of the link that is saved
	}{
		"two of four":          {4, []*reconfig.Link{link(real, 2, 3)}, real},
		"one of four":          {4, []*reconfig.Link{link(forged, 2)}, 0},
		"two of seven":         {7, []*reconfig.Link{link(forged, 2, 3)}, 0},
		"two of seven, twice":  {7, []*reconfig.Link{link(forged, 2, 3, 2, 3)}, 0},
		"before the real link": {4, []*reconfig.Link{link(forged, 2), link(real, 2, 3, 4)}, 0},
	} {
		var out process.Output
		r := pbft.Protocol.New(process.Config{Self: 1})
		group := process.Group{Voters: []process.ID{1, 2, 3, 4, 5, 6, 7}[:c.members]}
		r.Step(process.Input{Kind: process.Start, State: &process.State{Group: group}}, &out)
		r.Step(process.Input{Kind: process.Receive, From: 2, Msg: &reconfig.News{By: 2, Links: c.links}}, &out)
		var got uint64
		for _, e := range out.Effects {
			if l, ok := e.Msg.(*reconfig.Link); ok {
				got = l.Index
			}
		}
		if got != c.want {
			t.Errorf("%s: the replica believes the link at %d, want %d", name, got, c.want)
		}
	}
}
