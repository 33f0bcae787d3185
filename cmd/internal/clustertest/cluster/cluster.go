// Package cluster starts the nodes of a test in a sandbox, and has the operations that faults consist of.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"althing/cmd/internal/clustertest/sandbox"
	"althing/cmd/internal/clustertest/testfile"
)

const (
	// probeTimeout bounds one readiness check, or one search for the primary, on a node that may hang.
	probeTimeout = 10 * time.Second
	// pollInterval separates two readiness checks.
	pollInterval = 200 * time.Millisecond
	// setupTimeout bounds one setup command.
	setupTimeout = 5 * time.Minute
)

// A Cluster has the nodes of a test. Nodes are identified by their index in Nodes.
type Cluster struct {
	Nodes   []testfile.Node
	Network *sandbox.Network
	// Exited is called when a node's command ends without a fault. It may be called from any goroutine.
	Exited func(node int, how string)

	logs   []*Log
	mu     sync.Mutex
	states []state
}

type state struct {
	incarnation int    // counts kills, so that the ends of killed commands are ignored
	started     bool   // and not killed since
	failure     string // of a command that ended by itself
}

// New creates the directories and the namespaces of the nodes, and a log for each in logDir. It starts nothing.
func New(nodes []testfile.Node, paths testfile.Paths, logDir string) (c *Cluster, err error) {
	c = &Cluster{Nodes: nodes, states: make([]state, len(nodes)), Exited: func(int, string) {}}
	// Nodes that run as other users must reach their directories. Shared is like /tmp.
	err = errors.Join(os.Chmod(paths.Data, 0o711), os.Mkdir(paths.Shared(), 0o700),
		os.Chmod(paths.Shared(), 0o777|os.ModeSticky))
	if err != nil {
		return nil, err
	}
	var hosts []sandbox.Host
	var writers []io.Writer
	for _, n := range nodes {
		log, err := CreateLog(filepath.Join(logDir, n.Name+".log"))
		if err != nil {
			return nil, err
		}
		c.logs, writers = append(c.logs, log), append(writers, log)
		hosts = append(hosts, sandbox.Host{Name: n.Name, Address: n.Address})
	}
	c.Network, err = sandbox.NewNetwork(hosts, writers, paths.Data)
	return c, err
}

// Close kills all nodes, and completes their logs.
func (c *Cluster) Close() {
	c.mu.Lock()
	for i := range c.states {
		c.states[i].incarnation++
	}
	c.mu.Unlock()
	c.Network.Close()
	for _, log := range c.logs {
		log.Close()
	}
}

// Hosts returns the identities of the nodes.
func (c *Cluster) Hosts() (hosts []testfile.Host) {
	for _, n := range c.Nodes {
		hosts = append(hosts, n.Host)
	}
	return hosts
}

// Boot starts the groups in their order. All nodes of a group are set up, then started, and then awaited.
func (c *Cluster) Boot(ctx context.Context, progress func(format string, args ...any)) error {
	for first := 0; first < len(c.Nodes); {
		var group []int
		var names []string
		for i := first; i < len(c.Nodes) && c.Nodes[i].Group == c.Nodes[first].Group; i++ {
			group, names = append(group, i), append(names, c.Nodes[i].Name)
		}
		progress("starting %s", strings.Join(names, ", "))
		for _, i := range group {
			if err := c.setUp(ctx, i); err != nil {
				return err
			}
		}
		for _, i := range group {
			c.Start(i)
		}
		for _, i := range group {
			if err := c.awaitReady(ctx, i, progress); err != nil {
				return err
			}
		}
		first += len(group)
	}
	return nil
}

// account returns the user with a name, or nil if commands run as the current user.
func account(name string) (*sandbox.Account, error) {
	if name == "" || !sandbox.CanSwitchUser() {
		return nil, nil
	}
	u, err := user.Lookup(name)
	if err != nil {
		return nil, err
	}
	groups, _ := u.GroupIds() // The primary group suffices.
	var ids []uint32
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, err := strconv.ParseUint(text, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("user %s: %w", name, err)
		}
		ids = append(ids, uint32(id))
	}
	return &sandbox.Account{UID: ids[0], GID: ids[1], Groups: ids[2:]}, nil
}

// command prepares a script for a node. The file's validation has found the user.
func (c *Cluster) command(i int, script, userName string) sandbox.Command {
	n := &c.Nodes[i]
	env := []string{"HOME=" + n.Dir, "PWD=" + n.Dir}
	a, err := account(userName)
	if err != nil {
		script = "echo 'the user cannot be looked up' >&2; exit 1"
	}
	if a != nil {
		env = append(env, "USER="+userName, "LOGNAME="+userName)
	}
	env = slices.Concat(os.Environ(), env, n.Env) // The shell keeps the last value of a variable.
	return sandbox.Command{Script: script, Dir: n.Dir, Env: env, Account: a}
}

// setUp creates a node's directory and files, and runs its setup commands.
func (c *Cluster) setUp(ctx context.Context, i int) error {
	n := &c.Nodes[i]
	a, err := account(n.User)
	if err == nil {
		err = WriteFiles(n.Dir, n.Files, a)
	}
	if err != nil {
		return fmt.Errorf("write the files of %s: %w", n.Name, err)
	}
	for _, script := range n.Setup {
		limited, cancel := context.WithTimeout(ctx, setupTimeout)
		e := c.Network.Nodes[i].Run(limited, c.command(i, script, n.User))
		if cancel(); e.Failure != "" {
			first, _, _ := strings.Cut(script, "\n")
			return c.failed(i, "the setup of %s failed (%s): %.200s", n.Name, e.Failure, first)
		}
	}
	return nil
}

// failed returns an error that ends with a node's log.
func (c *Cluster) failed(i int, format string, args ...any) error {
	return fmt.Errorf("%s\n%s", fmt.Sprintf(format, args...), c.logs[i].Ending())
}

// LogEnding describes the last lines of a node's log.
func (c *Cluster) LogEnding(i int) string { return c.logs[i].Ending() }

// Start starts the commands of a node, unless they run. What is left of a node that has crashed is killed first.
func (c *Cluster) Start(i int) {
	if c.Running(i) {
		return
	}
	c.Kill(i)
	c.logs[i].Note("start")
	c.mu.Lock()
	defer c.mu.Unlock()
	c.states[i].started = true
	for _, script := range c.Nodes[i].Run {
		go c.watch(i, c.states[i].incarnation, c.Network.Nodes[i].Start(c.command(i, script, c.Nodes[i].User)))
	}
}

// watch records the end of a command as a crash, unless the command succeeded and left a daemon behind.
func (c *Cluster) watch(i, incarnation int, done <-chan sandbox.Exit) {
	how := (<-done).Failure
	if how == "" && c.Network.Nodes[i].HasProcesses() {
		return
	} else if how == "" {
		how = "exit status 0"
	}
	c.mu.Lock()
	s := &c.states[i]
	crashed := s.incarnation == incarnation && s.failure == ""
	if crashed {
		s.failure = how
	}
	c.mu.Unlock()
	if crashed {
		c.Exited(i, how)
	}
}

func (c *Cluster) state(i int) state {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.states[i]
}

// Running reports whether a node was started, and has neither been killed nor crashed.
func (c *Cluster) Running(i int) bool {
	s := c.state(i)
	return s.started && s.failure == "" && c.Network.Nodes[i].HasProcesses()
}

// Kill kills all processes of a node.
func (c *Cluster) Kill(i int) {
	c.mu.Lock()
	was := c.states[i]
	c.states[i] = state{incarnation: was.incarnation + 1}
	c.mu.Unlock()
	if was.started {
		c.Network.Nodes[i].Kill()
		c.logs[i].Note("killed")
	}
}

// Pause stops all processes of a node.
func (c *Cluster) Pause(i int) {
	c.Network.Nodes[i].Pause()
	c.logs[i].Note("paused")
}

// Resume continues the processes of a node.
func (c *Cluster) Resume(i int) {
	c.logs[i].Note("resumed")
	c.Network.Nodes[i].Resume()
}

// Drop replaces all packet filters.
func (c *Cluster) Drop(drops []sandbox.Drop) error { return c.Network.Drop(drops) }

// Exec runs the command of a fault in a node: Run, or else Undo. fault is its index in the file.
func (c *Cluster) Exec(ctx context.Context, i, fault int, undo bool) error {
	f, script := c.Nodes[i].Faults[fault], c.Nodes[i].Faults[fault].Run
	if undo {
		script = f.Undo
	}
	if f.User == "" {
		f.User = c.Nodes[i].User
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if e := c.Network.Nodes[i].Run(ctx, c.command(i, script, f.User)); e.Failure != "" {
		return fmt.Errorf("the command failed on %s (%s); its output is in that node's log", c.Nodes[i].Name, e.Failure)
	}
	return nil
}

// Probe runs a command in a node, and reports its failure with its output.
func (c *Cluster) Probe(ctx context.Context, i int, script string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	command := c.command(i, script, c.Nodes[i].User)
	command.Capture = true
	if e := c.Network.Nodes[i].Run(ctx, command); e.Failure != "" {
		return errors.New(strings.TrimSuffix(e.Failure+": "+strings.TrimSpace(e.Output), ": "))
	}
	return nil
}

func (c *Cluster) ready(ctx context.Context, i int) error {
	n := &c.Nodes[i]
	if n.Ready.Port != 0 {
		dialer := net.Dialer{Timeout: probeTimeout}
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(n.Address, strconv.Itoa(n.Ready.Port)))
		if err != nil {
			return fmt.Errorf("%w (the node must listen on {{.Address}} or 0.0.0.0)", err)
		}
		conn.Close()
	}
	if n.Ready.Command != "" {
		return c.Probe(ctx, i, n.Ready.Command)
	}
	return nil
}

func (c *Cluster) awaitReady(ctx context.Context, i int, progress func(string, ...any)) error {
	n, began := &c.Nodes[i], time.Now()
	for reported := began; ; time.Sleep(pollInterval) {
		err := c.ready(ctx, i)
		if crash := c.Crashed(); crash != nil { // This node may be waiting for one that has crashed.
			return crash
		}
		switch {
		case err == nil || ctx.Err() != nil:
			return ctx.Err()
		case time.Since(began) > n.Ready.Timeout.Duration:
			return c.failed(i, "%s is not ready after %v: %v", n.Name, n.Ready.Timeout, err)
		case time.Since(reported) > probeTimeout:
			reported = time.Now()
			progress("waiting for %s: %.200s", n.Name, strings.ReplaceAll(err.Error(), "\n", " "))
		}
	}
}

// Crashed returns an error, with the end of the log, if a node has crashed since it was last started.
func (c *Cluster) Crashed() error {
	for i, n := range c.Nodes {
		if s := c.state(i); s.failure != "" {
			return c.failed(i, "%s did not start: its command ended (%s)", n.Name, s.failure)
		}
	}
	return nil
}
