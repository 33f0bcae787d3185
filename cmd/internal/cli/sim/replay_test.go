package sim

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"althing/explore/group"
	"althing/internal/terminal"
	"althing/process"
	"althing/protocol/raft"
)

// An early voter lets its votes overtake the disk.
type early struct{ process.Process }

func (e early) Clone() process.Process { return early{e.Process.Clone()} }

func (e early) Step(in process.Input, out *process.Output) {
	before := len(out.Effects)
	e.Process.Step(in, out)
	for i := range out.Effects[before:] {
		if x := &out.Effects[before+i]; x.Kind == process.Send && x.Msg.Kind() == "Vote" {
			x.Kind = process.SendNow
		}
	}
}

// seen shows a Monitor the Raft in the early voter.
type seen struct{ group.Historian }

func (s seen) Clone() process.Monitor { return seen{s.Historian.Clone().(group.Historian)} }

func (s seen) Stepped(id process.ID, p process.Process, in *process.Input, es []process.Effect) error {
	return s.Historian.Stepped(id, p.(early).Process, in, es)
}

// A counterexample becomes a list of what it takes, a trace that is played again, and
// a test of Go: which passes on Raft, and fails when the mistake is in it.
func TestCounterexampleBecomesATest(t *testing.T) {
	p := raft.Protocol
	p.New = func(c process.Config) process.Process { return early{raft.New(c)} }
	p.Monitor = func() process.Monitor { return seen{raft.Protocol.Monitor().(group.Historian)} }
	dir := t.TempDir()
	e := exploreCommand{Replicas: 3, Elections: 2, Crashes: 1, Search: "breadth", Memory: 1000,
		Trace: filepath.Join(dir, "trace"), Short: filepath.Join(dir, "short")}
	var out, errs bytes.Buffer
	to := &terminal.Output{Out: &out, Err: &errs}
	if err := e.explore(p, to); !errors.Is(err, errViolation) {
		t.Fatalf("%v\n%s", err, &out)
	}
	for _, want := range []string{"Events that cause it: ", "without it: no promise is " +
		"broken", "follower@0", "is not possible",
		"Written to "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
	for _, file := range []string{e.Trace, e.Short} {
		all, _, err := loadTrace(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := replayTrace(all, p, file, to); !errors.Is(err, errViolation) {
			t.Errorf("%s: %v\n%s", file, err, &out)
		}
		code, said, _ := command(t, "sim", "--replay="+file)
		if code != terminal.ExitBad || !strings.Contains(said, ": the replay of ") {
			t.Errorf("%s with Raft as it is: exit %d: %s", file, code, said)
		}
	}
	const election = "protocol/raft/election.go"
	text, err := os.ReadFile(filepath.Join("../../../..", election))
	if err != nil {
		t.Fatal(err)
	}
	mistake := map[string]string{election: strings.NewReplacer("out.Send(from, &Vote{", "out.SendNow(from, &Vote{",
		"out.Send(to, &Vote{", "out.SendNow(to, &Vote{").Replace(string(text))}
	for expect, passes := range map[string][2]bool{"kept": {true, false}, "violated": {false, true}} {
		code, text, errText := command(t, "trace", "go", e.Short, "--name=Early", "--expect="+expect)
		if code != terminal.ExitOK || !strings.HasPrefix(text, "package raft_test\n") {
			t.Fatalf("trace go: exit %d: %s%s", code, text, errText)
		}
		for i, overlay := range []map[string]string{{}, mistake} {
			said, err := emitted(t, text, overlay)
			if (err == nil) != passes[i] || !strings.Contains(said, "TestEarly") {
				t.Errorf("%s, with the mistake %v: %v\n%s", expect, i == 1, err, said)
			}
		}
	}
}

// emitted runs a test in the folder of Raft, with some files there replaced.
func emitted(t *testing.T, test string, replaced map[string]string) (string, error) {
	t.Helper()
	top, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	dir, files := t.TempDir(), map[string]string{}
	put := func(path, text string) {
		files[filepath.Join(top, path)] = filepath.Join(dir, filepath.Base(path))
		if err := os.WriteFile(files[filepath.Join(top, path)], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	put("protocol/raft/zz_emitted_test.go", test)
	for path, text := range replaced {
		put(path, text)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": files})
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(dir, "overlay.json")
	if err := os.WriteFile(name, overlay, 0o600); err != nil {
		t.Fatal(err)
	}
	run := exec.Command("go", "test", "-overlay", name, "-run", "^TestEarly$", "-v", "./protocol/raft")
	run.Dir = top
	out, err := run.CombinedOutput()
	return string(out), err
}

// command runs a command line of sim or trace.
func command(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var commands struct {
		Sim   Command       `cmd:""`
		Trace TraceCommands `cmd:""`
	}
	parser, err := kong.New(&commands)
	if err != nil {
		t.Fatal(err)
	}
	context, err := parser.Parse(args)
	if err != nil {
		t.Fatal(err)
	}
	var out, errs bytes.Buffer
	to := &terminal.Output{Out: &out, Err: &errs}
	code = to.Fail(context.Run(to))
	return code, out.String(), errs.String()
}
