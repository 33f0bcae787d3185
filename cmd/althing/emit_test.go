package main

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"althing/cmd/internal/cli/serve"
	"althing/cmd/internal/instance"
	"althing/internal/freeport"
	"althing/protocol"
)

// emits returns the commands of "althing serve" that a plan is written as.
func emits(t *testing.T, args ...string) (commands [][]string) {
	t.Helper()
	code, out, err := command(append([]string{"plan", "--emit=serve"}, args...)...)
	if code != exitOK {
		t.Fatalf("%v: exit %d: %s", args, code, err)
	}
	for line := range strings.Lines(strings.ReplaceAll(out, "\\\n", " ")) {
		if rest, ok := strings.CutPrefix(line, "althing "); ok {
			commands = append(commands, strings.Fields(rest))
		}
	}
	return commands
}

// TestEmittedServes: what a plan is written as starts a cluster that keeps what it is
// told while as many members are gone as the plan says.
func TestEmittedServes(t *testing.T) {
	for _, wish := range []string{"--nodes=3 --consistency=linearizable", "--nodes=4 --byzantine"} {
		t.Run(wish, func(t *testing.T) { emittedServes(t, strings.Fields(wish)) })
	}
}

func emittedServes(t *testing.T, wish []string) {
	first := freeport.Block(t, 12)
	nodes, err := strconv.Atoi(strings.TrimPrefix(wish[0], "--nodes="))
	if err != nil {
		t.Fatal(err)
	}
	var clients []string
	for i := range nodes {
		clients = append(clients, fmt.Sprintf("127.0.0.1:%d", first+3*i))
	}
	dir := t.TempDir()
	var members []*program
	commands := emits(t, append(wish, "--problem=consensus", "--flush=20ms", "--hosts="+strings.Join(clients, ","))...)
	var keys []string
	for i := range commands {
		name := fmt.Sprint("n", i+1)
		code, key, err := command("keys", "new", filepath.Join(dir, name+".althing", instance.SigningKeyFile))
		if code != exitOK {
			t.Fatal(err)
		}
		keys = append(keys, name+"="+strings.TrimSpace(key))
	}
	for _, c := range commands {
		for i, arg := range c {
			if name, ok := strings.CutPrefix(arg, "--data-dir="); ok {
				c[i] = "--data-dir=" + filepath.Join(dir, name)
			}
			c[i] = strings.ReplaceAll(c[i], `"$KEYS"`, strings.Join(keys, ","))
		}
		members = append(members, launch(t, c...))
	}
	if len(members) != nodes {
		t.Fatalf("%d members", len(members))
	}
	put(t, dial(t, clients...), "one", "1")
	if code := members[0].stop(t, syscall.SIGTERM); code != exitOK {
		t.Errorf("stopped with %d", code)
	}
	put(t, dial(t, clients[1:]...), "two", "2")
	for _, c := range clients[1:] {
		holds(t, dial(t, c), "one", "1")
		holds(t, dial(t, c), "two", "2")
	}
}

// TestEmittedStore: the commands of a plan for the store start it, its properties of a bucket are accepted, and writes
// go on while as many members are gone as the plan says.
func TestEmittedStore(t *testing.T) {
	first := freeport.Block(t, 9)
	var hosts []string
	for i := range 3 {
		hosts = append(hosts, fmt.Sprintf("127.0.0.1:%d", first+3*i))
	}
	wish := []string{"plan", "--emit=serve", "--problem=conflict_resolution", "--nodes=3", "--data-type=counter",
		"--flush=20ms", "--hosts=" + strings.Join(hosts, ",")}
	_, script, _ := command(wish...)
	dir := t.TempDir()
	var members []*program
	for _, c := range emits(t, wish[2:]...) {
		for i, arg := range c {
			if name, ok := strings.CutPrefix(arg, "--data-dir="); ok {
				c[i] = "--data-dir=" + filepath.Join(dir, name)
			}
		}
		members = append(members, launch(t, c...))
	}
	send := func(method, path, body string) int {
		r, err := http.NewRequest(method, "http://"+hosts[1]+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			return 0
		}
		_ = a.Body.Close()
		return a.StatusCode
	}
	_, props, _ := strings.Cut(script, "-d '")
	props, _, _ = strings.Cut(props, "'")
	const bucket = "/types/counters/buckets/visits"
	if !strings.Contains(script, "/types/counters/buckets/BUCKET/props") {
		t.Fatal(script)
	}
	eventually(t, "the bucket has the properties of the plan", func() bool {
		return send("PUT", bucket+"/props", props) == http.StatusNoContent
	})
	if code := members[0].stop(t, syscall.SIGTERM); code != exitOK {
		t.Errorf("stopped with %d", code)
	}
	eventually(t, "a write without one member", func() bool {
		code := send("POST", bucket+"/datatypes/home", "1")
		return code == http.StatusNoContent || code == http.StatusOK
	})
}

// TestEmittedFlags: serve takes the flags of every plan that can be written, and what
// they say is a protocol that serves.
func TestEmittedFlags(t *testing.T) {
	rows := map[string]bool{}
	for _, args := range []string{
		"--problem=consensus --nodes=1", "--problem=consensus --nodes=5 --consistency=sequential --regions=VA,OR,IR",
		"--problem=consensus --nodes=10 --tolerate=2 --consistency=linearizable",
		"--problem=replication --nodes=3 --consistency=sequential",
		"--problem=replication --nodes=3 --loss",
		"--problem=replication --nodes=5",
		"--problem=replication --nodes=3 --consistency=causal",
		"--problem=replication --nodes=3 --consistency=linearizable --request-bytes=100000",
		"--problem=conflict_resolution --nodes=4 --consistency=linearizable --hosts=a,b,10.0.0.3,::1",
		"--problem=transaction --nodes=3 --consistency=linearizable",
		"--problem=partitioning --nodes=9 --tolerate=1 --consistency=linearizable",
	} {
		for _, c := range emits(t, strings.Fields(args)...) {
			s, err := serve.Parse(c[1:])
			if err != nil {
				t.Fatalf("%s: %v", args, err)
			}
			p, err := s.Config()
			if err != nil {
				t.Errorf("%s: %v", args, err)
				continue
			}
			row, ok := protocol.Find(s.Protocol)
			if !ok || !row.Facts.Serves() && !row.Facts.Stores || len(p.Member.Founders) < 1 {
				t.Errorf("%s: %s, %d founders", args, s.Protocol, len(p.Member.Founders))
			}
			rows[s.Protocol] = true
		}
	}
	if len(rows) != 5 {
		t.Errorf("only %v", rows)
	}
	for _, args := range []string{
		"--problem=partitioning --consistency=causal", "--problem=consensus --emit=helm",
		"--problem=consensus --hosts=a", "--problem=consensus --byzantine --nodes=4 --emit=kubernetes",
	} {
		code, out, err := command(append([]string{"plan", "--nodes=3", "--emit=serve"}, strings.Fields(args)...)...)
		if code != exitUsage || out != "" || err == "" {
			t.Errorf("%s: exit %d, %s%s", args, code, out, err)
		}
	}
}
