package main

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestExplore(t *testing.T) {
	code, out, err := command("explore", "raft", "--replicas=2", "--elections=2", "--requests=1", "--crashes=1")
	if code != exitOK {
		t.Fatalf("exit %d: %s%s", code, out, err)
	}
	for _, want := range []string{
		"raft, 2 replicas, 2 election timeouts, 1 request, 1 crash, links in order, slow disks",
		": complete", "bytes per state", "nothing broken", "and the protocol's own"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
	code, out, _ = command("explore", "--search=walk", "--walks=20", "--crashes=2", "--unordered", "--quick-disks")
	if code != exitOK || !strings.Contains(out, "incomplete: stopped at the number of random runs") {
		t.Errorf("exit %d:\n%s", code, out)
	}
	code, out, _ = command("explore", "--max-states=100", "--search=depth")
	if code != exitOK || !strings.Contains(out, "incomplete: stopped at the limit on states") {
		t.Errorf("exit %d:\n%s", code, out)
	}
}

func TestExploreWrongly(t *testing.T) {
	for _, args := range []string{"--resume", "--search=walk --checkpoint=x", "paxoss", "--replicas=0",
		"--replicas=99", "--elections=-1", "--drops=1 --unordered", "--search=best"} {
		if code, _, err := command(append([]string{"explore"}, strings.Fields(args)...)...); code != exitUsage {
			t.Errorf("%s: exit %d: %s", args, code, err)
		}
	}
}

func TestExploreResume(t *testing.T) {
	file := filepath.Join(t.TempDir(), "checkpoint")
	args := []string{"explore", "--elections=1", "--requests=1", "--checkpoint=" + file, "--resume"}
	code, out, err := command(append(args, "--max-states=1000")...)
	if code != exitOK || !strings.Contains(out, "continue with --resume") {
		t.Fatalf("exit %d: %s%s", code, out, err)
	}
	code, out, err = command(args...)
	if code != exitOK || !strings.Contains(out, "4096 distinct, 10564 transitions, depth 29: complete") {
		t.Errorf("exit %d: %s%s", code, out, err)
	}
}
