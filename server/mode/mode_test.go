package mode

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"althing/protocol"
	"althing/server/capability"
	"althing/server/member/deploy"
)

func TestEachServedProtocolHasItsMode(t *testing.T) {
	modes := map[string]string{
		"raft": "sharded", "pbft": "bft", "hotstuff": "bft", "tendermint": "bft", "nakamoto": "pow",
		"pnyx": "consortium", "dynamo": "dynamo", "multileader": "dynamo", "multileader-lww": "dynamo",
	}
	for _, p := range protocol.All {
		if !capability.Of(p.Name, false).Supports(capability.Backup) {
			continue // It has no row in the matrix, so it cannot be served.
		}
		got := fmt.Sprintf("%T", Settings{}.choose(&deploy.Host{Protocol: p}))
		if want := cmp.Or(modes[p.Name], "logonly") + ".Mode"; strings.TrimPrefix(got, "*") != want {
			t.Errorf("%s runs in %s, want %s", p.Name, got, want)
		}
		delete(modes, p.Name)
	}
	if len(modes) > 0 {
		t.Errorf("not tested: %v", modes)
	}
}
