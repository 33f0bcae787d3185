package sim

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/internal/terminal"
	"althing/process"
	"althing/protocol/primarybackup"
	"althing/protocol/raft"
	"althing/script"
	"althing/trace"
)

// A counterexample ends with 1, is listed, and is written in two forms that can
// be read.
func TestExploreBroken(t *testing.T) {
	p := raft.Protocol
	p.Monitor = nil // it looks into processes of its own
	p.New = func(c process.Config) process.Process {
		if c.Self == 2 {
			return &liar{raft.Protocol.New(c)}
		}
		return raft.Protocol.New(c)
	}
	dir := t.TempDir()
	e := exploreCommand{Replicas: 2, Elections: 1, Requests: 1, Search: "breadth", Memory: 100,
		Trace: filepath.Join(dir, "trace"), Script: filepath.Join(dir, "script")}
	var out, ignored bytes.Buffer
	if err := e.explore(p, &terminal.Output{Out: &out, Err: &ignored}); !errors.Is(err, errViolation) {
		t.Fatalf("%v\n%s", err, &out)
	}
	for _, want := range []string{"BROKEN: Validity", "The fewest steps that lead to it", "   1. ", "Replayed",
		"The events are in", "A script that replays it is in"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	text, err := os.ReadFile(e.Script)
	if err != nil {
		t.Fatal(err)
	}
	if played, err := script.Run(p, text); err != nil || !bytes.Contains(played, []byte("violation: Validity")) {
		t.Errorf("%v\n%s", err, played)
	}
	f, err := os.Open(e.Trace)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r, err := trace.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	events := 0
	for ; err == nil; events++ {
		_, err = r.Next()
	}
	if events < 10 || r.Header().Protocol != "raft" {
		t.Errorf("%d events of %q: %v", events, r.Header().Protocol, err)
	}
}

// The summary must not claim a check that the search left out.
func TestExploreNamesWhatItDidNotCheck(t *testing.T) {
	e := exploreCommand{Replicas: 2, Requests: 1, Search: "breadth", Memory: 100}
	var out bytes.Buffer
	err := e.explore(primarybackup.Async, &terminal.Output{Out: &out, Err: &out})
	if err != nil || strings.Count(out.String(), "Linearizability") != 1 ||
		!strings.Contains(out.String(), "not checked    Linearizability") {
		t.Errorf("%v\n%s", err, &out)
	}
}
