package signed

import (
	"slices"
	"testing"

	"althing/process"
)

func TestCollectComparesAllSignedFields(t *testing.T) {
	want := &Vote{Phase: Stable, N: 16, Digest: Digest{1}}
	c := want.Collect([]*Vote{
		{Phase: Stable, By: 7, N: 16, Digest: Digest{1}},
		{Phase: Decided, By: 2, N: 16, Digest: Digest{1}},
		{Phase: Stable, By: 3, View: 1, N: 16, Digest: Digest{1}},
		{Phase: Stable, By: 4, N: 17, Digest: Digest{1}},
		{Phase: Stable, By: 5, N: 16, Digest: Digest{2}},
		{Phase: Stable, By: 1, N: 16, Digest: Digest{1}},
		{Phase: Stable, By: 7, N: 16, Digest: Digest{1}},
	})
	var voters []process.ID
	for _, v := range c.Votes {
		voters = append(voters, v.By)
	}
	if !slices.Equal(voters, []process.ID{1, 7}) || c.Vote(1).Signed() != want.Signed() {
		t.Errorf("%+v, want the votes of 1 and 7 for %+v", c, want)
	}
}
