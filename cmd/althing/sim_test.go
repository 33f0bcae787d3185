package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/internal/terminal"
	"althing/trace"
)

func TestSim(t *testing.T) {
	code, out, err := command("sim", "raft", "--seeds=4", "--duration=2s", "--faults=net,crash")
	if code != exitOK {
		t.Fatalf("exit %d: %s%s", code, out, err)
	}
	for _, want := range []string{"raft: 4 seeds", "events", "elections", "operations", "faults"} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

// One seed is one run: its trace is the same each time, and can be read.
func TestSimTrace(t *testing.T) {
	var traces [2][]byte
	for i := range traces {
		file := filepath.Join(t.TempDir(), "run.jsonl")
		if code, out, err := command("sim", "--seed=7", "--duration=1s", "--trace", file); code != exitOK {
			t.Fatalf("exit %d: %s%s", code, out, err)
		}
		var err error
		if traces[i], err = os.ReadFile(file); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(traces[0], traces[1]) {
		t.Error("two runs of one seed are not the same")
	}
	r, err := trace.NewReader(bytes.NewReader(traces[0]))
	if err != nil {
		t.Fatal(err)
	}
	events := 0
	for ; err == nil; events++ {
		_, err = r.Next()
	}
	if !errors.Is(err, io.EOF) || r.Header().Seed != 7 || events < 100 {
		t.Errorf("%d events of seed %d: %v", events, r.Header().Seed, err)
	}
}

func TestBar(t *testing.T) {
	if terminal.Bar(0, 3) != "["+strings.Repeat(".", 30)+"]" || terminal.Bar(3, 3) != "["+strings.Repeat("#", 30)+"]" {
		t.Error(terminal.Bar(0, 3), terminal.Bar(3, 3))
	}
}
