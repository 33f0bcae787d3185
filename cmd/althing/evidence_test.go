package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"althing/cmd/internal/cli/bft"
	"althing/cmd/internal/localcluster"
	"althing/internal/freeport"
	"althing/process"
	"althing/protocol"
	"althing/protocol/pbft"
	"althing/server/evidence"
	"althing/server/member"
)

// A member that gets two contradicting votes keeps them, and says so. Whoever has the keys can check them, and
// nobody can make them up.
func TestProofOfLie(t *testing.T) {
	t.Setenv(liarName, "n2")
	dir := filepath.Join(t.TempDir(), "data")
	up := launch(t, "up", "--processes", "--data", dir, "--protocol=pbft",
		fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 50)))
	up.await(t, `Ready after`, 1)
	up.await(t, `n4 .*n2 signed two different \w+s for slot \d+ in view \d+, which no honest member does`, 1)
	var c localcluster.Layout
	b, err := os.ReadFile(filepath.Join(dir, localcluster.LayoutFile))
	if err == nil {
		err = json.Unmarshal(b, &c)
	}
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the metric counts the liar", func() bool {
		_, all := get(t, http.DefaultClient, http.MethodGet, "http://"+c.Members[3].Metrics+"/metrics", "")
		return strings.Contains(all, "\nalthing_proven_liars 1\n")
	})
	up.stop(t, syscall.SIGTERM)

	own, known := filepath.Join(dir, "n4"), "--member-keys="+strings.Join(c.Keys, ",")
	file := filepath.Join(own, evidence.Name(2))
	for _, path := range []string{dir, own, filepath.Join(own, evidence.Dir), file} {
		code, out, said := command("evidence", path, known)
		if code != exitOK || !strings.Contains(out, file+": the proof holds\n  n2 signed two different ") {
			t.Errorf("althing evidence %s: exit %d: %s%s", path, code, out, said)
		}
	}
	var all []bft.Verdict
	code, out, _ := command("evidence", own, "--output=json")
	if err := json.Unmarshal([]byte(out), &all); err != nil || code != exitOK || len(all) != 1 || !all[0].Holds ||
		all[0].Liar != "n2" || "n2="+all[0].Key.String() != c.Keys[1] || all[0].FoundBy != "n4" {
		t.Errorf("exit %d, %v: %s", code, err, out)
	}
	if code, out, _ := command("evidence", filepath.Join(dir, "n2")); code != exitOK ||
		!strings.Contains(out, "no equivocation evidence") {
		t.Errorf("of the liar: exit %d: %s", code, out)
	}

	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	f, err := evidence.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	key := func(i int) string { return strings.SplitN(c.Keys[i], "=", 2)[1] }
	for _, bad := range []struct {
		name, was, is string
		code          int
		says          string
	}{
		{"another key", key(1), key(2), exitBad, "n2 did not sign"},
		{"another cluster", f.Cluster, "1", exitBad, "n2 did not sign"},
		{"another protocol", `"pbft"`, `"tendermint"`, exitBad, "n2 did not sign"},
		{"no such protocol", `"pbft"`, `"pbtf"`, exitUsage, `no protocol "pbtf"`},
		{"a later format", `"format": 1`, `"format": 2`, exitUsage, "reads only format 1"},
		{"a damaged proof", `"proof": "`, `"proof": "AAAA`, exitUsage, "damaged"},
		{"half a file", string(text[len(text)/2:]), "", exitUsage, "damaged"},
		{"an empty file", string(text), "", exitUsage, "empty"},
		{"a foreign file", string(text), string(b), exitUsage, "no evidence"},
	} {
		changed := strings.ReplaceAll(string(text), bad.was, bad.is)
		code, out, _ := command("evidence", write(t, changed))
		if changed == string(text) || code != bad.code || !strings.Contains(out, bad.says) {
			t.Errorf("%s: exit %d, want %d and %q: %s", bad.name, code, bad.code, bad.says, out)
		}
	}
	if code, out, _ := command("evidence", file, "--member-keys=n2="+key(2)); code != exitBad ||
		!strings.Contains(out, "is not that of n2") {
		t.Errorf("with another key than the user knows: exit %d: %s", code, out)
	}
	for _, path := range []string{t.TempDir(), filepath.Join(own, "nothing")} {
		if code, _, said := command("evidence", path); code != exitUsage || !strings.Contains(said, path) {
			t.Errorf("althing evidence %s: exit %d: %s", path, code, said)
		}
	}
}

// Each protocol that survives liars finds one that leads, and its proofs can be checked.
func TestLiarsAreFound(t *testing.T) {
	t.Setenv(liarName, "n2")
	for _, p := range protocol.All {
		if _, ok := p.New(process.Config{Self: 1}).(process.Accuser); !ok || p.Name == pbft.Protocol.Name {
			continue // for which see TestProofOfLie
		}
		if p.Facts.Faults != process.Byzantine {
			continue
		}
		dir := filepath.Join(t.TempDir(), "data")
		up := launch(t, "up", "--processes", "--data", dir, "--protocol="+p.Name,
			fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 50)))
		up.await(t, `Ready after`, 1)
		at := endpoints(t, dir)
		c := dial(t, at[0], at[2], at[3])
		if p.Facts.Stores { // the liar lies about transactions
			eventually(t, p.Name+" finds the liar", func() bool {
				command("tx", "submit", "--url="+at[0], "--timeout=1m", "add n 1")
				return strings.Contains(up.text(), "n2 signed two different ")
			})
		}
		eventually(t, p.Name+" finds the liar", func() bool {
			put(t, c, "k", "v")
			return strings.Contains(up.text(), "n2 signed two different ")
		})
		up.stop(t, syscall.SIGTERM)
		if code, out, said := command("evidence", dir); code != exitOK || !strings.Contains(out, "the proof holds") {
			t.Errorf("%s: exit %d: %s%s", p.Name, code, out, said)
		}
	}
}

// While too few members run, the others name those that are missing, and so does a client that asks.
func TestWhy(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	up := launch(t, "up", "--processes", "--data", dir, "--protocol=pbft",
		fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 50)))
	up.await(t, `Ready after`, 1)
	at := endpoints(t, dir)
	put(t, dial(t, at...), "one", "1")
	eventually(t, "nothing waits", func() bool {
		code, out, _ := command("why", "--cluster", at[1])
		return code == exitOK && strings.Count(out, ": nothing waits; n") == 4 && strings.HasPrefix(out, "n1: ")
	})

	for _, m := range up.await(t, `(n\d)\| process (\d+)`, 4) {
		if pid, _ := strconv.Atoi(m[2]); m[1] > "n2" {
			if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
			defer syscall.Kill(pid, syscall.SIGCONT)
		}
	}
	client := dial(t, at[0])
	go client.Put(t.Context(), "two", "2") // in vain, while two of four are stopped
	eventually(t, "the members that run name those that do not", func() bool {
		code, out, _ := command("why", "--timeout=300ms", strings.Join(at, ","))
		lines := strings.Split(out, "\n")
		return code == exitBad && len(lines) == 5 && strings.HasPrefix(lines[0], "n1: ") &&
			strings.Contains(lines[0], "; nothing heard of n3 for ") &&
			strings.Contains(lines[0], "; nothing heard of n4 for ") &&
			strings.HasPrefix(lines[2], "http://"+at[2]+": no answer: ")
	})
	eventually(t, "the same as JSON", func() bool {
		var all []struct {
			URL, Error string
			member.Waiting
		}
		_, out, _ := command("why", "--timeout=300ms", "--output=json", at[0], at[3])
		if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 2 {
			t.Fatalf("%v: %s", err, out)
		}
		return all[0].Waits && all[0].Member == "n1" && all[1].Error != ""
	})
}
