package main

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"althing/althingtest"
	"althing/internal/freeport"
	"althing/internal/signing"
)

const memberVariable = "JOBQUEUE_TEST_MEMBER"

func TestMain(m *testing.M) {
	if os.Getenv(memberVariable) != "" {
		main()
	}
	m.Run()
}

func TestQueue(t *testing.T) {
	althingtest.Check(t, althingtest.Spec[*queue]{
		New:     func() *queue { return new(queue) },
		Command: func(r *rand.Rand) []byte { return []byte([]string{"", "build", "deploy"}[r.IntN(3)]) },
	})
}

func TestAtMostSixtyLines(t *testing.T) {
	if n := bytes.Count(must(os.ReadFile("main.go")), []byte("\n")); n > 60 {
		t.Errorf("the example has %d lines", n)
	}
}

type cluster struct {
	t              *testing.T
	dir, protocol  string
	peers, clients []string
	members        []*exec.Cmd
}

func (c *cluster) start(i int) {
	cmd := exec.CommandContext(c.t.Context(), must(os.Executable()), "-name", fmt.Sprint(i), "-http", c.clients[i],
		"-protocol", c.protocol, strings.Join(c.peers, ","))
	cmd.Dir, cmd.Env, cmd.Stderr = c.dir, append(os.Environ(), memberVariable+"=1"), c.t.Output()
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.members[i] = cmd
	c.t.Cleanup(func() { _ = cmd.Wait() }) // The context has killed it.
}

func (c *cluster) post(i int, path string) (body string, ok bool) {
	r, err := http.Post("http://"+c.clients[i]+path, "", nil)
	if err != nil {
		time.Sleep(10 * time.Millisecond) // The member is starting.
		return "", false
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	return strings.TrimSpace(string(b)), err == nil && r.StatusCode == http.StatusOK
}

// push pushes jobs at a member until so many are acknowledged. It calls midway while requests are in flight.
func (c *cluster) push(at int, acked *sync.Map, midway func()) {
	const jobs, writers = 24, 8
	var done atomic.Int64
	var writing sync.WaitGroup
	deadline := time.Now().Add(time.Minute)
	for range writers {
		writing.Go(func() {
			for done.Load() < jobs && time.Now().Before(deadline) {
				job := fmt.Sprint(rand.Uint64())
				if _, ok := c.post(at, "/push/"+job); ok {
					if acked.Store(job, true); done.Add(1) == jobs/2 {
						midway()
					}
				}
			}
		})
	}
	if writing.Wait(); done.Load() < jobs {
		c.t.Fatalf("member %d has acknowledged only %d jobs", at, done.Load())
	}
}

// Each member in turn is killed under load, and so is a leader.
func TestNoJobIsLostOrRepeated(t *testing.T) {
	for protocol, n := range map[string]int{"raft": 3, "vr": 3, "pbft": 4} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			c := &cluster{t: t, dir: t.TempDir(), protocol: protocol, members: make([]*exec.Cmd, n)}
			must(0, os.Mkdir(filepath.Join(c.dir, "keys"), 0o700))
			for i := range n {
				key := filepath.Join(c.dir, "keys", fmt.Sprint(i))
				must(0, os.WriteFile(key+".pub", []byte(must(signing.Create(key+".key")).String()), 0o600))
				port := freeport.Block(t, 2)
				c.peers = append(c.peers, fmt.Sprintf("%d=127.0.0.1:%d", i, port))
				c.clients = append(c.clients, fmt.Sprint("127.0.0.1:", port+1))
			}
			for i := range n {
				c.start(i)
			}
			var acked sync.Map
			for i := range n {
				c.push((i+1)%n, &acked, func() { _, _ = c.members[i].Process.Kill(), c.members[i].Wait() })
				c.start(i)
			}
			popped := make(map[string]bool)
			for job, ok := c.post(0, "/pop"); job != "" || !ok; job, ok = c.post(0, "/pop") {
				if !ok || popped[job] {
					t.Fatalf("a pop has failed, or has returned a job again: %q", job)
				}
				popped[job] = true
			}
			for job := range acked.Range {
				if !popped[job.(string)] {
					t.Errorf("job %s is lost", job)
				}
			}
		})
	}
}
