package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"syscall"
	"time"

	"althing/cmd/internal/faultinject"
	"althing/internal/supervise"
	"althing/server/dashboard"
)

// RunProcesses runs each member as a child, and starts it again if it dies.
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
		m := &childMember{ctx: ctx, fail: cancel, work: &group, child: &supervise.Child{Name: c.Members[i].Name, Path: self,
			Lines: lines, Args: append([]string{"serve"}, flags[i]...)}}
		targets[i] = m
		m.start()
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

// awaitStarted returns true once all children have begun.
func (c *Cluster) awaitStarted(ctx context.Context) bool {
	for _, m := range c.Members {
		for checkReady(ctx, m.Metrics) != nil {
			select {
			case <-time.After(100 * time.Millisecond):
			case <-ctx.Done():
				return false
			}
		}
	}
	return true
}

// An childMember is a member that is a process of its own.
type childMember struct {
	child *supervise.Child
	ctx   context.Context // ends with the program
	fail  func(error)
	work  *sync.WaitGroup

	busy   sync.Mutex         // one action at a time
	mu     sync.Mutex         // of what follows
	end    context.CancelFunc // of the child; nil: it is stopped
	done   chan struct{}      // closed when it has ended
	paused bool
}

// start starts the process, unless it runs.
func (o *childMember) start() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.end != nil || o.ctx.Err() != nil {
		return
	}
	ctx, end := context.WithCancel(o.ctx)
	done := make(chan struct{})
	o.end, o.done, o.paused = end, done, false
	o.work.Go(func() {
		defer close(done)
		if err := o.child.Run(ctx); err != nil {
			o.fail(err)
		}
	})
}

func (o *childMember) Condition() dashboard.Broken {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.end == nil:
		return dashboard.Broken{State: "stopped", Actions: []string{"start"}}
	case o.paused:
		return dashboard.Broken{State: "paused", Actions: []string{"stop", "resume"}}
	}
	return dashboard.Broken{Actions: []string{"stop", "pause"}}
}

func (o *childMember) Do(_ context.Context, action string) error {
	o.busy.Lock()
	defer o.busy.Unlock()
	o.mu.Lock()
	end, done := o.end, o.done
	o.mu.Unlock()
	switch {
	case action == "start":
		o.start()
	case end == nil:
		return faultinject.Unsupported(o.child.Name, action)
	case action == "stop":
		end()
		<-done
		o.setState(nil, false)
	case action == "pause":
		if err := o.child.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		o.setState(end, true)
	case action == "resume":
		if err := o.child.Signal(syscall.SIGCONT); err != nil {
			return err
		}
		o.setState(end, false)
	default:
		return faultinject.Unsupported(o.child.Name, action)
	}
	return nil
}

func (o *childMember) setState(end context.CancelFunc, paused bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.end, o.paused = end, paused
}

func (o *childMember) Heal(ctx context.Context) error {
	if o.Condition().State == "paused" {
		return o.Do(ctx, "resume")
	}
	o.start()
	return nil
}
