package ranges

import (
	"strings"
	"testing"

	"althing/server/mode/sharded/admin"
	"althing/server/ranges"
)

func TestShortfallsAreShown(t *testing.T) {
	for _, c := range []struct {
		ranges        int
		members       string
		placed        bool
		copies, count bool // whether a lack of these is shown
	}{
		{ranges: 1, members: "a b c"},
		{ranges: 1, members: "a b", copies: true},
		{ranges: 1, members: "a b", placed: true},
		{ranges: 8, members: "a b c", count: true},
	} {
		l := &admin.Listing{Settings: ranges.DefaultSettings(c.ranges), Settled: true, Ranges: []admin.Range{
			{Range: 2, Sequencer: true, Members: []string{"a", "b", "c"}},
			{Range: 3, Members: strings.Fields(c.members), Placed: c.placed},
		}}
		var b strings.Builder
		if err := show(&b, l); err != nil || strings.Contains(b.String(), "range 3 has only 2") != c.copies ||
			strings.Contains(b.String(), "ranges exist") != c.count {
			t.Errorf("%+v: %v\n%s", c, err, &b)
		}
	}
}
