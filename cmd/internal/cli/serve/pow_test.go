package serve

import (
	"strings"
	"testing"

	"althing/cmd/internal/instance"
	"althing/protocol"
)

// The variant and the effort identify a chain, so their defaults must stay those of 0.2.
func TestInitialHashRate(t *testing.T) {
	for _, c := range []struct {
		flags, variant string // The variant is empty if the flags are refused.
		effort         uint64
	}{
		{"--protocol=nakamoto", "--block-time=2s", 2 << 20},
		{"--protocol=nakamoto --initial-hash-rate=1048576", "--block-time=2s", 2 << 20},
		{"--protocol=nakamoto --initial-hash-rate=500", "--block-time=2s --initial-hash-rate=500", 1000},
		{"--protocol=nakamoto --initial-hash-rate=0", "", 0},
		{"--protocol=raft --initial-hash-rate=500", "", 0},
	} {
		s, err := newParser(t, false)(strings.Fields(c.flags)...)
		if err != nil {
			t.Fatal(err)
		}
		var cfg instance.Config
		cfg.Member.Protocol, _ = protocol.Find(s.Protocol)
		switch err := s.configureMining(&cfg); {
		case c.variant == "":
			if err == nil || !strings.Contains(err.Error(), "initial-hash-rate") {
				t.Errorf("%s: %v", c.flags, err)
			}
		case err != nil:
			t.Errorf("%s: %v", c.flags, err)
		case cfg.Member.Protocol.Variant != c.variant || cfg.Mode.Sealing.Effort != c.effort:
			t.Errorf("%s: variant %q, effort %d", c.flags, cfg.Member.Protocol.Variant, cfg.Mode.Sealing.Effort)
		}
	}
}
