package dynamo

import (
	"strings"
	"testing"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/node/transport"
	"althing/server/objects"
)

// TestPending has the states that a ring of members 1 and 2 passes through while member 3 is added or removed.
func TestPending(t *testing.T) {
	two, three := []process.ID{1, 2}, []process.ID{1, 2, 3}
	node := func(h objects.Holding) RingMember { return RingMember{Reached: true, Holding: h} }
	for _, x := range []struct {
		third         RingMember
		holders, down []process.ID
		want          string
	}{
		{RingMember{}, two, nil, "has not joined"},
		{node(objects.Holding{Role: "blank"}), three, nil, "has not joined"},
		{RingMember{}, three, nil, "has not answered"},
		{RingMember{}, three, []process.ID{3}, ""},
		{node(objects.Holding{Version: 2}), three, nil, "has not reached all"},
		{node(objects.Holding{Version: 3, Sending: 2, Leaving: 1}), three, nil, "3 parts"},
		{node(objects.Holding{Version: 3, Hints: 9}), three, nil, ""},
		{node(objects.Holding{Version: 3, Awaited: 1}), three, nil, "still receiving"},
		{node(objects.Holding{}), three, nil, ""}, // of release 0.2
		{node(objects.Holding{Version: 3}), []process.ID{1, 2, 3, 4}, nil, "still in the ring"},
		{RingMember{Reached: true, Draining: true}, three, nil, "has not reached all"},
		{RingMember{Reached: true, Draining: true}, two, nil, ""},
	} {
		members := []RingMember{node(objects.Holding{Version: 3}), node(objects.Holding{Version: 3}), x.third}
		for i := range members {
			members[i].replica, members[i].Name = process.ID(i+1), "m"
		}
		if got := pending(members, x.holders, x.down); !strings.Contains(got, x.want) || x.want == "" && got != "" {
			t.Errorf("%+v in %v: %q, want %q", x.third, x.holders, got, x.want)
		}
	}
}

func TestRingChangeNeedsUpgradedMembers(t *testing.T) {
	members := []kv.Member{{Replica: 1, Name: "a"}, {Replica: 2, Name: "b"}}
	for name, x := range map[string]struct {
		peer    transport.Peer
		refused bool
	}{
		"release 0.2":   {transport.Peer{ID: 2, Connected: true, WireVersion: 5}, true},
		"upgraded":      {transport.Peer{ID: 2, Connected: true, WireVersion: core.WireVersion}, false},
		"lost with 0.2": {transport.Peer{ID: 2, WireVersion: 5}, false},
		"never seen":    {transport.Peer{ID: 2, WireVersion: -1}, false},
		"removed":       {transport.Peer{ID: 3, Connected: true, WireVersion: 5}, false},
	} {
		err := refuseRingChange(members, []transport.Peer{x.peer})
		if (err != nil) != x.refused || err != nil && !strings.Contains(err.Error(), "member b") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
