package explore

import (
	"slices"
	"strings"
	"testing"
)

// A property without a finding counts as satisfied, so a search must name those that it did not decide.
func TestUndecided(t *testing.T) {
	stuck := &drawing{start: 1, edges: []edge{{0, 1, 0}}, goal: 1 << 2}
	unreachable := [2]byte{9, 9}
	for name, c := range map[string]struct {
		model   Model
		options Options
		want    []string
	}{
		"complete":         {stuck, Options{}, nil},
		"walks":            {stuck, Options{Search: Walk, Walks: 3}, []string{"promise"}},
		"bounded":          {&grid{max: 5, goal: unreachable}, Options{MaxDepth: 2}, []string{"goal"}},
		"bounded, but met": {&grid{max: 5}, Options{MaxDepth: 2}, nil},
		"after a violation": {&grid{max: 5, bad: [2]byte{1, 1}, goal: unreachable}, Options{KeepOn: true},
			[]string{"goal"}},
	} {
		r := run(t, c.model, c.options)
		if !slices.Equal(r.Undecided, c.want) || strings.Contains(r.String(), "undecided") != (c.want != nil) {
			t.Errorf("%s: %v, %q; want %q undecided", name, &r, r.Undecided, c.want)
		}
	}
}
