package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/cmd/internal/cli/up"
	"althing/internal/freeport"
)

// TestUndoneKeysAreNamed: an asynchronous primary answers writes while its backups are
// dead, dies, and comes back to another primary: its log names the keys of exactly
// the writes that are gone, and its metrics count them.
func TestUndoneKeysAreNamed(t *testing.T) {
	dir := t.TempDir()
	u := &up.Command{Data: dir, Nodes: 3, Protocol: "primarybackup-async", LogLevel: "info",
		Client: fmt.Sprintf("127.0.0.1:%d", freeport.Block(t, 30))}
	c, err := u.Layout()
	if err != nil {
		t.Fatal(err)
	}
	members := make([]*program, 3)
	begin := func(i int) {
		args := append([]string{"serve", "--election-timeout=2000"}, u.ServeFlags(c, i)...)
		members[i] = launch(t, args...)
	}
	for i := range members {
		begin(i)
	}
	at := endpoints(t, dir)
	lost := lostWrites{asked: map[string]bool{}, answered: map[string]bool{}}
	old := -1
	// The primary writes alone only as long as its lease lasts. On a busy machine that
	// may be over before the first write: then its backups come back, and die again.
	for end := time.Now().Add(2 * time.Minute); ; {
		put(t, dial(t, at...), "kept", "1")
		for _, e := range at {
			holds(t, dial(t, e), "kept", "1")
		}
		eventually(t, "a primary", func() bool { old = leads(t, at); return old >= 0 })
		client := dial(t, at[old])
		holds(t, client, "kept", "1") // so that it is connected
		kill(t, members[(old+1)%3], members[(old+2)%3])
		if lost.write(t, client); len(lost.answered) > 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatal("no primary without backups has answered a write")
		}
		begin((old + 1) % 3)
		begin((old + 2) % 3)
	}
	kill(t, members[old])
	begin((old + 1) % 3)
	begin((old + 2) % 3)
	put(t, dial(t, at[(old+1)%3], at[(old+2)%3]), "later", "2")
	begin(old)
	holds(t, dial(t, at[old]), "later", "2")
	lost.named(t, members[old], at[old], c.Members[old].Metrics)
}

// kill kills all programs before it waits for the end of any.
func kill(t *testing.T, all ...*program) {
	t.Helper()
	for _, p := range all {
		if err := p.cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range all {
		<-p.ended
	}
}

// lostWrites are the keys that were written to a primary without backups.
type lostWrites struct{ asked, answered map[string]bool }

// write writes new keys until one is not answered.
func (l *lostWrites) write(t *testing.T, client *clientv3.Client) {
	for range 20 {
		key := fmt.Sprintf("gone%d", len(l.asked))
		l.asked[key] = true
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		_, err := client.Put(ctx, key, "x")
		cancel()
		if err != nil {
			return
		}
		l.answered[key] = true
	}
}

// named compares the log and the metrics of a member with what it had answered.
func (l *lostWrites) named(t *testing.T, m *program, client, address string) {
	t.Helper()
	named := map[string]bool{}
	eventually(t, fmt.Sprintf("%d keys are named", len(l.answered)), func() bool {
		for _, line := range regexp.MustCompile(`keys of the rolled back writes.*`).FindAllString(m.text(), -1) {
			for _, key := range regexp.MustCompile(`gone\d+|kept|later`).FindAllString(line, -1) {
				named[key] = true
			}
		}
		for key := range l.answered {
			if !named[key] {
				return false
			}
		}
		return true
	})
	for key := range l.answered {
		r, err := dial(t, client).Get(t.Context(), key)
		if err != nil || len(r.Kvs) > 0 {
			t.Errorf("%s should be gone: %v, %v", key, r, err)
		}
	}
	for key := range named {
		if !l.asked[key] {
			t.Errorf("%s is named, and was not written to a primary without backups", key)
		}
	}
	counted := 0
	for _, value := range metrics(t, address, "althing_entries_undone_total") {
		var n int
		if _, err := fmt.Sscan(value, &n); err != nil {
			t.Fatal(err)
		}
		counted += n
	}
	said := 0 // the store's own writes, too
	for _, match := range regexp.MustCompile(` count=(\d+)`).FindAllStringSubmatch(m.text(), -1) {
		n, _ := strconv.Atoi(match[1])
		said += n
	}
	if counted != said || counted < len(named) {
		t.Errorf("%d are counted, the log says %d, and names %d keys", counted, said, len(named))
	}
}

// metrics returns the values of a metric.
func metrics(t *testing.T, address, name string) (values []string) {
	t.Helper()
	r, err := http.Get("http://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		if labels, value, ok := strings.Cut(line, "} "); ok && strings.HasPrefix(labels, name+"{") {
			values = append(values, strings.TrimSpace(value))
		}
	}
	return values
}
