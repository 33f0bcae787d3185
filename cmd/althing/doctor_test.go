package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"althing/cmd/internal/cli/cluster"
	"althing/internal/freeport"
)

// TestDoctor: a healthy cluster has nothing but advice, and one with a member that hangs is told that it has none to
// spare. Whoever reaches nobody gets no verdict.
func TestDoctor(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	up := launch(t, "up", "--processes", "--data", dir, fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 50)))
	up.await(t, `Ready after`, 1)
	at := endpoints(t, dir)
	eventually(t, "a cluster that is well", func() bool {
		code, out, _ := command("doctor", "--endpoints="+at[1])
		return code == exitOK && strings.HasPrefix(out, "3 of 3 members answer.\n") && !strings.Contains(out, "WARNING")
	})
	for _, m := range up.await(t, `(n\d)\| process (\d+)`, 3) {
		if pid, _ := strconv.Atoi(m[2]); m[1] == "n3" {
			if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
			defer syscall.Kill(pid, syscall.SIGCONT)
		}
	}
	code, out, _ := command("doctor", "--endpoints="+strings.Join(at, ","), "--timeout=5s", "-o", "json")
	var d cluster.Diagnosis
	if err := json.Unmarshal([]byte(out), &d); err != nil || code != exitBad || len(d.Members) != 3 {
		t.Fatalf("exit %d, %v: %s", code, err, out)
	}
	found := make(map[string]string)
	for _, f := range d.Findings {
		found[f.Check] = f.Member
	}
	if found["member-down"] != "n3" {
		t.Errorf("the doctor does not name n3: %s", out)
	}
	if _, ok := found["no-spare-member"]; !ok {
		t.Errorf("the doctor does not say that no member is to spare: %s", out)
	}
	if code, out, _ := command("doctor", "--timeout=1ns", "--endpoints="+at[0]); code != exitUnknown ||
		!strings.Contains(out, "0 of 1 members answer") {
		t.Errorf("nobody answers: exit %d, %s", code, out)
	}
}
