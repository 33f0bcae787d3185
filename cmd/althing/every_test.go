package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/cli/serve"
	"althing/internal/freeport"
	"althing/protocol"
)

// TestEveryProtocolServes: a protocol that can carry a store is served, bears the
// death of a process, and has everything back when all have stopped, if it keeps it.
// Any other is refused before anything is started or written.
func TestEveryProtocolServes(t *testing.T) {
	for _, p := range protocol.All {
		if _, err := serve.FindProtocol(p.Name); err != nil {
			refusedToServe(t, p.Name)
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "data")
			client := fmt.Sprintf("--client=127.0.0.1:%d", freeport.Block(t, 50))
			args := []string{"up", "--processes", "--data", dir, "--protocol", p.Name, client}
			if p.Facts.Seals {
				// A busy processor without SHA instructions reaches this rate.
				args = append(args, "--block-time=1s", "--confirmations=3", "--initial-hash-rate=300000")
			}
			up := launch(t, args...)
			up.await(t, `Ready after`, 1)
			at := endpoints(t, dir)
			put(t, dial(t, at...), "one", "1")
			if p.Facts.Loses { // an answer is no promise that others have the write
				for _, e := range at {
					holds(t, dial(t, e), "one", "1", clientv3.WithSerializable())
				}
			}
			pid, _ := strconv.Atoi(up.await(t, `process (\d+)`, len(at))[0][1])
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				t.Fatal(err)
			}
			put(t, dial(t, at...), "two", "2")
			up.await(t, `process (\d+)`, len(at)+1)
			for _, e := range at {
				holds(t, dial(t, e), "two", "2")
			}
			if code := up.stop(t, syscall.SIGTERM); code != exitOK {
				t.Errorf("stopped with %d", code)
			}
			if p.Facts.Volatile {
				return // it says of itself that it does not survive this
			}
			again := launch(t, "up", "--data", dir)
			again.await(t, `Ready after`, 1)
			holds(t, dial(t, at...), "one", "1")
			if code := again.stop(t, syscall.SIGTERM); code != exitOK {
				t.Errorf("stopped with %d", code)
			}
		})
	}
	for name, why := range map[string]string{"causal": "total order", "paxos": "total order", "total": "loss of one"} {
		if _, err := serve.FindProtocol(name); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// refusedToServe requires that up and serve refuse a protocol, and leave no trace.
func refusedToServe(t *testing.T, name string) {
	t.Helper()
	for _, args := range [][]string{{"up", "--data"}, {"serve", "--data-dir"}} {
		dir := filepath.Join(t.TempDir(), "data")
		code, _, err := command(append(args, dir, "--protocol="+name)...)
		if _, left := os.Stat(dir); code != exitUsage || !strings.Contains(err, name) || left == nil {
			t.Errorf("%s --protocol=%s: exit %d, %s", args[0], name, code, err)
		}
	}
}
