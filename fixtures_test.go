package althing_test

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"althing"
	"althing/althingtest"
)

// The tests mostly wait for elections, so more of them run at once than there are CPUs.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	m.Run()
}

// A journal records its commands, and returns the position of each.
type journal struct {
	Lines []string
	salt  string // makes the digest differ
}

func (j *journal) Apply(cmd []byte) []byte {
	if string(cmd) == "panic" {
		panic("a bug in Apply")
	}
	j.Lines = append(j.Lines, string(cmd))
	return strconv.AppendInt(nil, int64(len(j.Lines)), 10)
}

func (j *journal) Snapshot(w io.Writer) error { return json.NewEncoder(w).Encode(j.Lines) }
func (j *journal) Restore(r io.Reader) error {
	j.Lines = nil
	return json.NewDecoder(r).Decode(&j.Lines)
}

func (j *journal) Digest() []byte {
	sum := sha256.Sum256(fmt.Appendf([]byte(j.salt), "%q", j.Lines))
	return sum[:]
}

var allProtocols = []althing.Protocol{althing.Raft, althing.MultiPaxos, althing.VR, althing.PBFT, althing.HotStuff,
	althing.Tendermint}

// A cluster remembers the latest settings of its members, so that a test can open their directories itself.
type cluster struct {
	*althingtest.Cluster[*journal]
	t       *testing.T
	configs map[string]althing.Config
	tweak   func(*althing.Config)
}

func start(t *testing.T, p althing.Protocol, members int, tweak func(*althing.Config)) *cluster {
	c := &cluster{t: t, configs: make(map[string]althing.Config), tweak: tweak}
	c.Cluster = althingtest.StartCluster(t, althingtest.ClusterConfig[*journal]{
		New: func() *journal { return new(journal) }, Protocol: p, Members: members,
		Configure: func(config *althing.Config) {
			if config.SnapshotEvery = 50; c.tweak != nil {
				c.tweak(config)
			}
			c.configs[config.Name] = *config
		}})
	return c
}

func eachProtocol(t *testing.T, protocols []althing.Protocol, test func(*testing.T, althing.Protocol)) {
	t.Parallel()
	for _, p := range protocols {
		skippable := len(protocols) == len(allProtocols) && (p == althing.MultiPaxos || p == althing.HotStuff)
		if skippable && testing.Short() { // Shorter tests also run these two.
			continue
		}
		t.Run(string(p), func(t *testing.T) {
			t.Parallel()
			test(t, p)
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("still not so: %s", what)
		}
	}
}

// do applies a command with itself as the key, which makes a lost result harmless.
func (c *cluster) do(at, cmd string) string {
	c.t.Helper()
	result, err := c.Replica(at).Do(c.t.Context(), []byte(cmd), althing.WithKey(cmd))
	for errors.Is(err, althing.ErrPartitionHealing) && !errors.Is(err, context.DeadlineExceeded) {
		result, err = c.Replica(at).Do(c.t.Context(), []byte(cmd), althing.WithKey(cmd))
	}
	must(c.t, err)
	return string(result)
}

func (c *cluster) fill(at, prefix string, n int) {
	c.t.Helper()
	for i := range n {
		c.do(at, fmt.Sprint(prefix, i))
	}
}

func (c *cluster) lines(at string) (lines []string) {
	c.t.Helper()
	must(c.t, c.Replica(at).Read(c.t.Context(), func() { lines = slices.Clone(c.Machine(at).Lines) }))
	return lines
}

func (c *cluster) requireLines(n int) {
	c.t.Helper()
	want := c.lines(c.Names()[0])
	for _, name := range c.Names() {
		if got := c.lines(name); len(got) != n || !slices.Equal(got, want) {
			c.t.Fatalf("member %s has %d lines, want the same %d everywhere", name, len(got), n)
		}
	}
}

func (c *cluster) other(than ...string) string {
	names := c.Names()
	return names[slices.IndexFunc(names, func(n string) bool { return !slices.Contains(than, n) })]
}

// open opens the directory of a stopped member outside the cluster's network.
func (c *cluster) open(name string, tweak func(*althing.Config)) (*althing.Replica, *journal, error) {
	config := c.configs[name]
	config.Listener, config.Listen = nil, "127.0.0.1:0"
	if tweak != nil {
		tweak(&config)
	}
	j := new(journal)
	r, err := althing.Open(config, j)
	if err == nil {
		c.t.Cleanup(func() { must(c.t, r.Close()) })
	}
	return r, j, err
}

// flip flips a bit in the middle of a member's file.
func (c *cluster) flip(name, file string) {
	c.t.Helper()
	path := filepath.Join(c.configs[name].Dir, file)
	b, err := os.ReadFile(path)
	must(c.t, err)
	b[len(b)/2] ^= 1
	must(c.t, os.WriteFile(path, b, 0o600))
}

func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// A ledger records what writers were told.
type ledger struct {
	mu       sync.Mutex
	acked    map[string]int // positions
	refused  []string
	attempts int
}

// write runs writers without keys at a replica, until the returned function is called.
func (l *ledger) write(t *testing.T, r *althing.Replica, writers int) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for range writers {
		running.Go(func() {
			for ctx.Err() == nil && r.Err() == nil {
				l.mu.Lock()
				l.attempts++
				cmd := fmt.Sprint("w", l.attempts)
				l.mu.Unlock()
				result, err := r.Do(ctx, []byte(cmd))
				l.record(cmd, result, err)
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

func (l *ledger) record(cmd string, result []byte, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acked == nil {
		l.acked = make(map[string]int)
	}
	if err == nil {
		l.acked[cmd], _ = strconv.Atoi(string(result))
	} else if !errors.Is(err, althing.ErrUnknownOutcome) {
		l.refused = append(l.refused, cmd)
	}
}

// advance waits for further acknowledgments.
func (l *ledger) advance(t *testing.T, n int) {
	t.Helper()
	count := func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.acked)
	}
	goal := count() + n
	eventually(t, "writes are acknowledged", func() bool { return count() >= goal })
}

func (l *ledger) check(t *testing.T, lines []string) {
	t.Helper()
	positions := make(map[string]int)
	for i, line := range lines {
		if positions[line] != 0 {
			t.Fatalf("%s was applied twice", line)
		}
		positions[line] = i + 1
	}
	for cmd, position := range l.acked {
		if positions[cmd] != position {
			t.Fatalf("%s was acknowledged as command %d, and is command %d", cmd, position, positions[cmd])
		}
	}
	for _, cmd := range l.refused {
		if positions[cmd] != 0 {
			t.Fatalf("%s was applied, although its error said that it was not", cmd)
		}
	}
}
