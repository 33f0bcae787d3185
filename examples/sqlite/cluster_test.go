package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"althing"
)

const (
	// memberVariable makes the test binary run the program.
	memberVariable = "SQLITE_EXAMPLE_MEMBER"
	// patience bounds each wait for something that must happen, with room for a busy machine.
	patience     = time.Minute
	pollInterval = 10 * time.Millisecond
)

func TestMain(m *testing.M) {
	if os.Getenv(memberVariable) == "" {
		os.Exit(m.Run())
	}
	go func() { // The input ends when the test does, so no member outlives a test that has crashed.
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	main()
}

// A cluster is three members, each in a process of its own.
type cluster struct {
	t       *testing.T
	members []*member
	peers   []string
}

type member struct {
	name, dir, peer, http string
	joined                bool
	*process              // the latest one
}

// A process is one run of a member.
type process struct {
	cmd    *exec.Cmd
	exited chan struct{}

	mu        sync.Mutex
	log       []string
	operation string // what the machine has begun and not ended, by its log
	killIn    string // the operation whose start kills the process
}

func startCluster(t *testing.T) *cluster {
	c, addresses := &cluster{t: t}, freeAddresses(t, 6)
	for i, name := range []string{"a", "b", "c"} {
		c.members = append(c.members, &member{name: name, dir: t.TempDir(), peer: addresses[i], http: addresses[3+i]})
		c.peers = append(c.peers, name+"="+addresses[i])
	}
	t.Cleanup(func() {
		for _, m := range c.members {
			if m.process == nil {
				continue
			}
			if m.kill(); t.Failed() {
				t.Logf("the log of %s ends with:\n%s", m.name, strings.Join(m.log[max(0, len(m.log)-20):], "\n"))
			}
		}
	})
	for _, m := range c.members {
		c.start(m, "")
	}
	return c
}

// freeAddresses prefers a loopback address of its own, on which nobody takes the port of a member that is down.
func freeAddresses(t *testing.T, n int) (addresses []string) {
	own := fmt.Sprintf("127.%d.%d.1:0", 1+rand.IntN(250), rand.IntN(250))
	for range n {
		l, err := net.Listen("tcp", own)
		if err != nil {
			l, err = net.Listen("tcp", "127.0.0.1:0")
		}
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses
}

// start starts a member. If killIn names an operation of the machine, the member is killed when it begins that.
func (c *cluster) start(m *member, killIn string) {
	cmd := exec.Command(os.Args[0], "-name", m.name, "-dir", m.dir, "-http", m.http,
		"-peers", strings.Join(c.peers, ","), fmt.Sprint("-join=", m.joined), "-log", "debug",
		"-snapshot-every", "25", "-election-timeout", "200ms", "-digest-interval", "500ms")
	cmd.Env = append(os.Environ(), memberVariable+"=1")
	if _, err := cmd.StdinPipe(); err != nil {
		c.t.Fatal(err)
	}
	log, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		c.t.Fatal(err)
	}
	p := &process{cmd: cmd, exited: make(chan struct{}), killIn: killIn}
	m.process = p
	go func() {
		defer close(p.exited)
		for lines := bufio.NewScanner(log); lines.Scan(); {
			if p.observe(lines.Text()); strings.Contains(lines.Text(), "diverged") {
				c.t.Errorf("member %s: %s", m.name, lines.Text())
			}
		}
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			c.t.Errorf("member %s exited by itself: %v\n%s", m.name, err, strings.Join(p.log, "\n"))
		}
	}()
}

func (p *process) observe(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = append(p.log, line)
	for _, operation := range []string{"checkpoint", "snapshot", "restore"} {
		if strings.HasSuffix(line, `msg="end `+operation+`"`) {
			p.operation = ""
		} else if strings.HasSuffix(line, `msg="begin `+operation+`"`) {
			if p.operation = operation; operation == p.killIn {
				p.signal()
			}
		}
	}
}

// arm makes the next start of an operation kill the process.
func (p *process) arm(operation string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.killIn = operation
}

// signal sends SIGKILL, which fails only if the process is gone.
func (p *process) signal() { _ = p.cmd.Process.Kill() }

func (p *process) kill() {
	p.signal()
	<-p.exited
}

func (p *process) gone() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

func (c *cluster) await(what string, condition func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(pollInterval) {
		if c.t.Failed() || time.Now().After(deadline) {
			c.t.Fatalf("gave up waiting for %s", what)
		}
	}
}

// roles waits until all members vote and have caught up.
func (c *cluster) roles() (leader, follower *member) {
	c.t.Helper()
	c.await("a healthy cluster", func() bool {
		leader, follower = nil, nil
		for _, i := range rand.Perm(len(c.members)) {
			m := c.members[i]
			var s althing.Status
			if m.call("GET /status", "", nil, &s) != nil || s.CatchingUp || len(s.Members) != len(c.members) {
				return false
			}
			for _, other := range s.Members {
				if !other.Voter {
					return false
				}
			}
			if s.Self {
				leader = m
			} else {
				follower = m
			}
		}
		return leader != nil && follower != nil
	})
	return leader, follower
}

// A refusal is a response with an error.
type refusal struct {
	status int
	problem
}

func (r *refusal) Error() string { return fmt.Sprintf("status %d: %s", r.status, r.problem.Error) }

var httpClient = &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: clients}}

// call makes one attempt at a request.
func (m *member) call(route, key string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	method, path, _ := strings.Cut(route, " ")
	r, err := http.NewRequest(method, "http://"+m.http+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if key != "" {
		r.Header.Set("Idempotency-Key", key)
	}
	answer, err := httpClient.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if body, err = io.ReadAll(answer.Body); err != nil {
		return err
	}
	if answer.StatusCode == http.StatusOK {
		return json.Unmarshal(body, response)
	}
	refused := &refusal{status: answer.StatusCode}
	if err := json.Unmarshal(body, &refused.problem); err != nil {
		return err
	}
	return refused
}
