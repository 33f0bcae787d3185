package maelstrom

import (
	"testing"

	"althing/process"
)

// TestMaelstromProtocols: each workload runs what it promises with.
func TestMaelstromProtocols(t *testing.T) {
	for workload, want := range map[string]string{"lin-kv": "raft", "kafka": "raft",
		"txn-list-append": "raft", "broadcast": "causal", "g-set": ""} {
		o, err := (&Command{Workload: workload, ElectionTimeout: 1e9}).Options()
		if err != nil || o.Protocol.Name != want || o.Config.Election != (process.Span{Min: 1e9, Max: 2e9}) {
			t.Errorf("%s runs %q with %v, %v", workload, o.Protocol.Name, o.Config, err)
		}
	}
}
