package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"althing/cmd/internal/cli/cluster"
	"althing/internal/freeport"
)

// TestReplaceAndForce goes the way of an operator: a member loses its disk and is
// replaced with one command, then a majority is lost for good, and the last
// member goes on.
func TestReplaceAndForce(t *testing.T) {
	t.Parallel()
	dir, first := t.TempDir(), freeport.Block(t, 9)
	names, initial := []string{"a", "b", "c"}, make([]string, 3)
	client := func(i int) string { return fmt.Sprintf("http://127.0.0.1:%d", first+3*i+1) }
	for i, n := range names {
		initial[i] = fmt.Sprintf("%s=http://127.0.0.1:%d", n, first+3*i)
	}
	serve := func(i int, more ...string) *program {
		return launch(t, append([]string{"serve", "--name=" + names[i], "--data-dir=" + filepath.Join(dir, names[i]),
			fmt.Sprintf("--listen-peer-urls=http://127.0.0.1:%d", first+3*i), "--listen-client-urls=" + client(i),
			fmt.Sprintf("--listen-metrics-urls=http://127.0.0.1:%d", first+3*i+2),
			"--initial-cluster=" + strings.Join(initial, ",")}, more...)...)
	}
	members := []*program{serve(0), serve(1), serve(2)}
	put(t, dial(t, client(0)), "one", "1")
	replace := func(args ...string) (int, string, string) {
		return command(append([]string{"member", "replace", "--endpoints=" + client(0) + "," + client(1)}, args...)...)
	}
	eventually(t, "c to be known and seen running", func() bool {
		code, _, err := replace("nobody")
		return code == exitBad && strings.Contains(err, "there is no member nobody") && strings.Contains(err, " c (")
	})
	if code, _, err := replace("c"); code != exitBad || !strings.Contains(err, "stop it first") {
		t.Fatalf("a member that runs: exit %d, %s", code, err)
	}
	members[2].stop(t, syscall.SIGKILL)
	code, out, err := replace("c", "--output=json")
	var done cluster.Replacement
	if code != exitOK || json.Unmarshal([]byte(out), &done) != nil || len(done.Start) < 2 {
		t.Fatalf("exit %d: %s%s", code, out, err)
	}
	args := append(strings.Fields(done.Start[0])[1:], done.Start[1:]...)
	members[2] = launch(t, append(args, "--data-dir="+filepath.Join(dir, "new"),
		fmt.Sprintf("--listen-metrics-urls=http://127.0.0.1:%d", first+8))...)
	holds(t, dial(t, client(2)), "one", "1")
	put(t, dial(t, client(2)), "two", "2")

	holds(t, dial(t, client(0)), "two", "2") // so the one that will be left has it
	put(t, dial(t, client(0)), "after", "it")
	for _, m := range members {
		m.stop(t, syscall.SIGKILL)
	}
	alone := serve(0)
	alone.await(t, "serving clients", 1)
	if code, _, err := replace("b", "--timeout=1s"); code != exitBad || !strings.Contains(err, "althing doctor") {
		t.Errorf("without a majority: exit %d, %s", code, err)
	}
	alone.stop(t, syscall.SIGKILL)
	serve(0, "--force-new-cluster")
	holds(t, dial(t, client(0)), "two", "2")
	put(t, dial(t, client(0)), "three", "3")
	back := serve(1)
	if <-back.ended; !strings.Contains(back.text(), "--force-new-cluster") {
		t.Errorf("one that was left behind said\n%s", back.text())
	}
	if code, _, err := command("serve", "--force-new-cluster", "--protocol=vr"); code != exitUsage {
		t.Errorf("a protocol that cannot: exit %d, %s", code, err)
	}
}
