package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A request goes from the runner to an agent. It has a command, a signal, or the ID of a command to cancel.
type request struct {
	ID      int
	Command *Command
	Signal  *syscall.Signal // for all processes; the reply fails if there is none
	Cancel  bool
}

// A reply answers the request with the same ID. The reply with ID 0 reports the agent's start.
type reply struct {
	ID int
	Exit
}

// An identity is the first message to an agent.
type identity struct {
	Hostname   string
	PrivateShm bool
}

// maxCaptured bounds the output that a reply carries.
const maxCaptured = 2048

type child struct {
	id     int
	output *os.File // nil unless it is captured
}

type agent struct {
	mu       sync.Mutex // held across a fork, so that the child is known before it is reaped
	children map[int]child
	replies  *json.Encoder
}

// RunAgent serves the runner's requests on standard input and output, until the input ends. Standard error is the log.
func RunAgent() error {
	a := &agent{children: map[int]child{}, replies: json.NewEncoder(os.Stdout)}
	requests := json.NewDecoder(os.Stdin)
	var id identity
	if err := requests.Decode(&id); err != nil {
		return err
	}
	if err := isolate(id); err != nil {
		a.reply(0, Exit{Failure: err.Error()})
		return err
	}
	signals := make(chan os.Signal, 1) // The others are caught so that "pkill althing" cannot look like a crash.
	signal.Notify(signals, syscall.SIGCHLD, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	go func() {
		for range signals {
			a.reap()
		}
	}()
	a.reply(0, Exit{})
	for {
		var r request
		if err := requests.Decode(&r); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		switch {
		case r.Cancel:
			a.cancel(r.ID)
		case r.Signal != nil:
			a.signalAll(r.ID, *r.Signal)
		default:
			if err := a.start(r.ID, r.Command); err != nil {
				a.reply(r.ID, Exit{Failure: fmt.Sprintf("cannot start /bin/sh in %s: %v; the node's user must be "+
					"able to enter TMPDIR", r.Command.Dir, err)})
			}
		}
	}
}

func isolate(id identity) error {
	if err := mountProc(); err != nil {
		return err
	}
	if id.PrivateShm { // A killed PostgreSQL leaves files there. Not every system has the directory.
		_ = unix.Mount("shm", "/dev/shm", "tmpfs", unix.MS_NOSUID|unix.MS_NODEV, "mode=1777")
	}
	return unix.Sethostname([]byte(id.Hostname))
}

func (a *agent) reply(id int, e Exit) {
	a.mu.Lock()
	defer a.mu.Unlock()
	_ = a.replies.Encode(reply{id, e}) // It fails only if the runner is gone, which ends this process.
}

func (a *agent) start(id int, c *Command) error {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	defer null.Close()
	started, output := child{id: id}, os.Stderr
	if c.Capture {
		fd, err := unix.MemfdCreate("output", unix.MFD_CLOEXEC)
		if err != nil {
			return err
		}
		output = os.NewFile(uintptr(fd), "output")
		started.output = output
	}
	attributes := &syscall.SysProcAttr{Setsid: true}
	if u := c.Account; u != nil {
		attributes.Credential = &syscall.Credential{Uid: u.UID, Gid: u.GID, Groups: u.Groups}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	pid, err := syscall.ForkExec("/bin/sh", []string{"sh", "-ec", c.Script}, &syscall.ProcAttr{Dir: c.Dir, Env: c.Env,
		Files: []uintptr{null.Fd(), output.Fd(), output.Fd()}, Sys: attributes})
	if err == nil {
		a.children[pid] = started
	}
	return err
}

func (a *agent) cancel(id int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for pid, c := range a.children {
		if c.id == id {
			_ = unix.Kill(-pid, unix.SIGKILL) // The group may have just ended.
		}
	}
}

// signalAll signals all processes of the node. After SIGKILL, it waits until they are gone with their ports and locks.
func (a *agent) signalAll(id int, s syscall.Signal) {
	if err := unix.Kill(-1, s); err != nil {
		a.reply(id, Exit{Failure: err.Error()})
		return
	}
	for s == unix.SIGKILL && unix.Kill(-1, s) == nil {
		a.reap()
		time.Sleep(time.Millisecond)
	}
	a.reply(id, Exit{})
}

// reap collects all processes that have ended, orphans too, and answers the requests that started them.
func (a *agent) reap() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if pid <= 0 {
			return
		}
		c, known := a.children[pid]
		if delete(a.children, pid); !known {
			continue
		}
		r := reply{ID: c.id}
		if status.Signaled() {
			r.Failure = "signal: " + status.Signal().String()
		} else if status.ExitStatus() != 0 {
			r.Failure = fmt.Sprint("exit status ", status.ExitStatus())
		}
		if c.output != nil {
			size, _ := c.output.Seek(0, io.SeekEnd)
			tail := make([]byte, min(size, maxCaptured))
			n, _ := c.output.ReadAt(tail, size-int64(len(tail))) // The output only explains the failure.
			r.Output = string(tail[:n])
			c.output.Close()
		}
		_ = a.replies.Encode(r)
	}
}
