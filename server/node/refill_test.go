package node

import (
	"slices"
	"testing"

	"althing/process"
)

// Replica 5 has been added. While the log is in the first era, it must not be a witness beside a faulty founder.
func TestEraVoters(t *testing.T) {
	known := []process.ID{1, 2, 3, 4, 5}
	second := process.Era{Number: 2, Voters: []process.ID{1, 2, 3, 5}}
	for name, c := range map[string]struct {
		era         process.Era
		lastFounder process.ID
		want        []process.ID
	}{
		"first era":             {process.Era{Number: 1}, 4, known[:4]},
		"founders not recorded": {process.Era{Number: 1}, 0, known},
		"second era":            {second, 4, second.Voters},
	} {
		o := Options{LastFounder: c.lastFounder}
		o.Config.Known = &process.Group{Voters: known}
		if got := eraVoters(c.era, &o); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
