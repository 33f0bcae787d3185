package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"althing/internal/testsuite"
)

func rewrite(t *testing.T, file, was, is string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil || !bytes.Contains(text, []byte(was)) {
		t.Fatalf("%s: no %q: %v", file, was, err)
	}
	changed := file + ".changed"
	if err := os.WriteFile(changed, bytes.Replace(text, []byte(was), []byte(is), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	return changed
}

func TestReplay(t *testing.T) {
	file := filepath.Join(t.TempDir(), "trace")
	if code, out, err := command("sim", "raft", "--seed=3", "--duration=2s", "--trace="+file); code != exitOK {
		t.Fatalf("exit %d: %s%s", code, out, err)
	}
	code, out, err := command("sim", "--replay="+file)
	if code != exitOK || !strings.Contains(out, "all identical") ||
		!strings.Contains(out, "Simulated again from seed 3: the same trace") {
		t.Errorf("exit %d: %s%s", code, out, err)
	}
	for _, c := range []struct {
		was, is, want string
		code          int
	}{
		{"heartbeat=", "heartbeat=1", "Simulated again: this version draws other random choices", exitBad},
		{`"options":"seed=3`, `"options":"seed=4`, "Simulated again: ", exitBad},
		{`"seed":3`, `"seed":4`, "the run differs: line 1\n", exitBad},
		{`"kind":"timeout"`, `"kind":"crash"`, "differs\nwas  {", exitBad},
		{`"msg":"PreVote"`, `"msg":"PreVotes"`, "differs\nwas  {", exitBad},
		{`"world":`, `"words":`, "", exitUsage},
		{`"replicas=`, `"replicas=x`, "", exitUsage},
		{`"world":"`, `"options":"`, "", exitUsage},
		{`"protocol":"raft"`, `"protocol":"rafts"`, "", exitUsage},
	} {
		code, out, err := command("sim", "--replay="+rewrite(t, file, c.was, c.is))
		if code != c.code || !strings.Contains(out, c.want) {
			t.Errorf("%s for %s: exit %d: %s%s", c.is, c.was, code, out, err)
		}
	}
	if code, _, _ := command("sim", "--replay="+file+".none"); code != exitUsage {
		t.Errorf("no such file: exit %d", code)
	}
	code, out, _ = command("trace", "itf", file)
	if code != exitOK || !json.Valid([]byte(out)) || !strings.Contains(out, `"format":"ITF"`) {
		t.Errorf("itf: exit %d", code)
	}
	for _, args := range []string{"--expect=violated", "--expect=x"} {
		if code, _, _ := command("trace", "go", file, args); code != exitUsage {
			t.Errorf("trace go %s: exit %d", args, code)
		}
	}
}

func compressed(t *testing.T, text []byte) int {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write(text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Len()
}

// A trace takes no more than 60 bytes an event, compressed.
func TestTracesAreSmall(t *testing.T) {
	testsuite.Long(t)
	dir := t.TempDir()
	for _, p := range protocols() {
		file := filepath.Join(dir, p)
		if code, out, err := command("sim", p, "--seed=1", "--trace="+file); code != exitOK {
			t.Fatalf("%s: exit %d: %s%s", p, code, out, err)
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		events := bytes.Count(text, []byte("\n")) - 1
		if size := compressed(t, text); size > 60*events {
			t.Errorf("%s: %d bytes, compressed, of %d events: %d each", p, size, events, size/events)
		} else {
			t.Logf("%s: %d events, %d bytes each, %d compressed", p, events, len(text)/events, size/events)
		}
	}
}
