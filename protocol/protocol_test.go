package protocol_test

import (
	"testing"

	"althing/internal/testsuite"
	"althing/process/processtest"
	"althing/protocol"
)

// TestRules runs the conformance suite for the whole catalog, so that no protocol needs a
// test of its own for it.
func TestRules(t *testing.T) {
	for _, p := range protocol.All {
		t.Run(p.Name, func(t *testing.T) {
			if err := processtest.CheckRuns(p, testsuite.Size(15, 150)); err != nil {
				t.Fatal(err)
			}
		})
	}
}
