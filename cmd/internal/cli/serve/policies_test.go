package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/cmd/internal/instance"
	"althing/protocol/pnyx"
)

// TestSuspectPolicies: a new cluster refuses a pattern that matches no key, and one with data still starts.
func TestSuspectPolicies(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "policies.yaml")
	const text = "members: {a: 1}\npolicies:\n  - keys: asset/*\u00a0\n    endorse: a\n"
	noError(t, os.WriteFile(file, []byte(text), 0o600))
	s, p := Command{}, &instance.Config{Dir: dir}
	s.Policies, p.Member.Protocol = file, pnyx.Protocol
	if err := s.configurePolicies(p); err == nil || !strings.Contains(err.Error(), "no-break space") {
		t.Errorf("a new cluster: %v", err)
	}
	noError(t, os.WriteFile(filepath.Join(dir, "member.json"), nil, 0o600))
	if err := s.configurePolicies(p); err != nil || !strings.Contains(strings.Join(p.Warnings, ""), "no-break space") {
		t.Errorf("a cluster with data: %v, %q", err, p.Warnings)
	}
}
