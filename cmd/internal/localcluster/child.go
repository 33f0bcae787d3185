package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"

	"althing/cmd/internal/faultinject"
	"althing/internal/supervise"
	"althing/server/dashboard"
)

// RunProcesses runs each member as a child process, and restarts one that dies, until ctx ends. flags has the flags of
// serve for each member of the layout, in its order.
func (c *Cluster) RunProcesses(ctx context.Context, flags [][]string) error {
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("find the path of this program: %w", err)
	}
	lines := supervise.NewLines(c.Log)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var group sync.WaitGroup
	targets := make([]faultinject.Target, len(c.Members))
	for i := range c.Members {
		child := &supervise.Child{Name: c.Members[i].Name, Path: self, Lines: lines,
			Args: append([]string{"serve"}, flags[i]...), Final: saysRemoved}
		m := &childMember{ctx: ctx, fail: cancel, work: &group, child: child,
			onRemoval: func() error { return c.markRemoved(i) }}
		if targets[i] = m; !c.removed(i) {
			m.start()
		}
	}
	link, err := c.serveDashboard(ctx, targets)
	if err != nil {
		cancel(err)
	} else {
		c.Started(link)
	}
	go c.reportReady(ctx)
	group.Go(func() {
		if c.awaitStarted(ctx) {
			if err := c.markFounded(); err != nil {
				cancel(err)
			}
		}
	})
	<-ctx.Done()
	fmt.Fprintln(c.Out, "Stopping. Press Ctrl-C again to exit immediately.")
	group.Wait()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// awaitStarted waits until all members are ready. It returns false if ctx ends first.
func (c *Cluster) awaitStarted(ctx context.Context) bool {
	for i := range c.Members {
		if !c.removed(i) && awaitReady(ctx, c.Members[i].Metrics) != nil {
			return false
		}
	}
	return true
}

// A childMember runs as a supervised child process, which can be stopped or paused.
type childMember struct {
	child *supervise.Child
	ctx   context.Context // ends with the cluster
	fail  func(error)     // stops the cluster
	work  *sync.WaitGroup // counts the running supervisors

	onRemoval func() error // is called when the member has exited because it was removed

	busy sync.Mutex // serializes actions

	mu     sync.Mutex         // guards the fields below
	end    context.CancelFunc // stops the child; nil while stopped
	done   chan struct{}      // closed when the child has exited
	paused bool
}

// start starts the process, unless it runs.
func (m *childMember) start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.end != nil || m.ctx.Err() != nil {
		return
	}
	ctx, end := context.WithCancel(m.ctx)
	done := make(chan struct{})
	m.end, m.done, m.paused = end, done, false
	m.work.Go(func() {
		defer close(done)
		err := m.child.Run(ctx)
		if errors.Is(err, supervise.ErrFinal) {
			end()
			m.setState(nil, false)
			err = m.onRemoval()
		}
		if err != nil {
			m.fail(err)
		}
	})
}

func (m *childMember) Condition() dashboard.Broken {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.end == nil:
		return dashboard.Broken{State: "stopped", Actions: []string{"start"}}
	case m.paused:
		return dashboard.Broken{State: "paused", Actions: []string{"stop", "resume"}}
	}
	return dashboard.Broken{Actions: []string{"stop", "pause"}}
}

func (m *childMember) Do(_ context.Context, action string) error {
	m.busy.Lock()
	defer m.busy.Unlock()
	m.mu.Lock()
	end, done := m.end, m.done
	m.mu.Unlock()
	switch {
	case action == "start":
		m.start()
	case end == nil:
		return faultinject.Unsupported(m.child.Name, action)
	case action == "stop":
		end()
		<-done
		m.setState(nil, false)
	case action == "pause":
		if err := m.child.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		m.setState(end, true)
	case action == "resume":
		if err := m.child.Signal(syscall.SIGCONT); err != nil {
			return err
		}
		m.setState(end, false)
	default:
		return faultinject.Unsupported(m.child.Name, action)
	}
	return nil
}

func (m *childMember) setState(end context.CancelFunc, paused bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.end, m.paused = end, paused
}

func (m *childMember) Heal(ctx context.Context) error {
	if m.Condition().State == "paused" {
		return m.Do(ctx, "resume")
	}
	m.start()
	return nil
}
