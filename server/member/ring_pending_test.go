package member

import (
	"strings"
	"testing"

	"althing/process"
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
		{node(objects.Holding{}), three, nil, ""}, // of release 0.2
		{node(objects.Holding{Version: 3}), []process.ID{1, 2, 3, 4}, nil, "still in the ring"},
		{RingMember{Reached: true, leaving: true}, three, nil, "has not reached all"},
		{RingMember{Reached: true, leaving: true}, two, nil, ""},
	} {
		members := []RingMember{node(objects.Holding{Version: 3}), node(objects.Holding{Version: 3}), x.third}
		for i := range members {
			members[i].replica = process.ID(i + 1)
		}
		if got := pending(members, x.holders, x.down); !strings.Contains(got, x.want) || x.want == "" && got != "" {
			t.Errorf("%+v in %v: %q, want %q", x.third, x.holders, got, x.want)
		}
	}
}
