package sandbox

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"sync"
	"syscall"

	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// A Node is the runner's handle of one node's namespaces.
type Node struct {
	network netns.NsHandle
	agent   *exec.Cmd

	mu       sync.Mutex
	requests *json.Encoder
	lastID   int
	pending  map[int]chan Exit // nil once the agent has ended
}

var agentEnded = Exit{Failure: "the node's namespace has ended"}

// startAgent starts PID 1 of the node. The node's processes write to log.
func (n *Node) startAgent(id identity, log io.Writer) error {
	n.agent = &exec.Cmd{Path: self, Args: slices.Concat([]string{"althing-" + id.Hostname}, os.Args[1:]), Stderr: log,
		Env: append(os.Environ(), roleVariable+"=agent"), SysProcAttr: &syscall.SysProcAttr{
			Cloneflags: unix.CLONE_NEWPID | unix.CLONE_NEWNS | unix.CLONE_NEWIPC | unix.CLONE_NEWUTS}}
	in, err := n.agent.StdinPipe()
	if err != nil {
		return err
	}
	out, err := n.agent.StdoutPipe()
	if err != nil {
		return err
	}
	if err := n.InNetwork(n.agent.Start); err != nil {
		return err
	}
	started := make(chan Exit, 1)
	n.requests, n.pending = json.NewEncoder(in), map[int]chan Exit{0: started}
	go n.receive(json.NewDecoder(out))
	if err := n.requests.Encode(id); err != nil {
		return err
	}
	if e := <-started; e.Failure != "" {
		return errors.New(e.Failure)
	}
	return nil
}

func (n *Node) receive(replies *json.Decoder) {
	for {
		var r reply
		err := replies.Decode(&r)
		n.mu.Lock()
		if err != nil {
			for _, waiting := range n.pending {
				waiting <- agentEnded
			}
			n.pending = nil
			n.mu.Unlock()
			return
		}
		if waiting, ok := n.pending[r.ID]; ok {
			waiting <- r.Exit
			delete(n.pending, r.ID)
		}
		n.mu.Unlock()
	}
}

func (n *Node) send(r request) (id int, done <-chan Exit) {
	exit := make(chan Exit, 1)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lastID++
	if r.ID = n.lastID; n.pending == nil || n.requests.Encode(r) != nil {
		exit <- agentEnded
	} else {
		n.pending[r.ID] = exit
	}
	return r.ID, exit
}

// Start starts a command. The channel receives its end.
func (n *Node) Start(c Command) <-chan Exit {
	_, done := n.send(request{Command: &c})
	return done
}

// Run runs a command, and kills it if ctx ends first.
func (n *Node) Run(ctx context.Context, c Command) Exit {
	id, done := n.send(request{Command: &c})
	select {
	case e := <-done:
		return e
	case <-ctx.Done():
	}
	n.mu.Lock()
	_ = n.requests.Encode(request{ID: id, Cancel: true}) // If the agent is gone, done says so.
	n.mu.Unlock()
	return Exit{Failure: "it did not finish in time", Output: (<-done).Output}
}

// signal reports whether the node had a process to receive the signal.
func (n *Node) signal(s syscall.Signal) bool {
	_, done := n.send(request{Signal: &s})
	return (<-done).Failure == ""
}

// Kill kills all processes of the node, and waits until they are gone.
func (n *Node) Kill() { n.signal(unix.SIGKILL) }

// Pause stops all processes of the node.
func (n *Node) Pause() { n.signal(unix.SIGSTOP) }

// Resume continues all processes of the node.
func (n *Node) Resume() { n.signal(unix.SIGCONT) }

// HasProcesses reports whether any process runs in the node.
func (n *Node) HasProcesses() bool { return n.signal(0) }

// Close ends the node with all its processes, and waits until its log is complete.
func (n *Node) Close() {
	if n.agent != nil && n.agent.Process != nil {
		_ = n.agent.Process.Kill() // It may have ended.
		_ = n.agent.Wait()         // It reports the kill.
	}
}

// InNetwork calls f in the node's network namespace. Sockets and processes that f creates on its goroutine stay there.
func (n *Node) InNetwork(f func() error) error {
	return onThread(func() error {
		if err := netns.Set(n.network); err != nil {
			return fmt.Errorf("enter a network namespace: %w", err)
		}
		return f()
	})
}

// onThread calls f, which may change the network namespace of its thread, and then restores the namespace.
func onThread(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := netns.GetFromPath("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	err = f()
	if err := netns.Set(home); err != nil {
		panic("sandbox: a thread cannot return to its network namespace: " + err.Error())
	}
	return err
}

// Dial connects from the node's network namespace.
func (n *Node) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	dialer := net.Dialer{FallbackDelay: -1} // A fallback would dial on another goroutine.
	err = n.InNetwork(func() error {
		conn, err = dialer.DialContext(ctx, network, address)
		return err
	})
	return conn, err
}
