package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"althing/internal/supervise"
	"althing/server/dashboard"
	"althing/server/node/wal"
	"althing/server/telemetry"
)

// An inside is a member that runs in this process.
type inside struct {
	plan   *plan
	outlet telemetry.Outlet
	valve  *valve
	slow   atomic.Bool
	failed chan<- *running // gets one that cannot go on

	busy sync.Mutex // one action at a time
	over bool       // it starts no more; of busy
	mu   sync.Mutex // of what follows
	m    *running   // nil: it is stopped
	gone chan struct{}
	cut  bool
}

func newInside(p *plan, outlet telemetry.Outlet, failed chan<- *running) *inside {
	i := &inside{plan: p, outlet: outlet, valve: newValve(), failed: failed}
	p.peers = i.valve.listen
	p.config.Dial = i.valve.dial
	p.config.Disk = func(fs wal.FS) wal.FS { return slowable{fs, &i.slow} }
	return i
}

// start starts the member, unless it runs.
func (i *inside) start(ctx context.Context) error {
	i.busy.Lock()
	defer i.busy.Unlock()
	if i.running() != nil || i.over {
		return nil
	}
	m, err := i.plan.start(ctx, i.outlet)
	if err != nil {
		return err
	}
	gone := make(chan struct{})
	i.mu.Lock()
	i.m, i.gone = m, gone
	i.mu.Unlock()
	go func() {
		select {
		case <-m.Failed():
			i.failed <- m
		case <-gone:
		}
	}()
	return nil
}

// stop stops the member, if it runs.
func (i *inside) stop() error {
	i.busy.Lock()
	defer i.busy.Unlock()
	m := i.running()
	if m == nil {
		return nil
	}
	close(i.gone)
	err := errors.Join(m.Close(), m.journal.Close())
	i.mu.Lock()
	i.m = nil
	i.mu.Unlock()
	return err
}

// end stops the member for good.
func (i *inside) end() error {
	i.busy.Lock()
	i.over = true
	i.busy.Unlock()
	return i.stop()
}

func (i *inside) running() *running {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.m
}

func (i *inside) condition() dashboard.Broken {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.m == nil {
		return dashboard.Broken{State: "stopped", Actions: []string{"start"}}
	}
	var states []string
	actions := []string{"stop", "cut", "slow"}
	if i.cut {
		states, actions[1] = append(states, "cut off"), "join"
	}
	if i.slow.Load() {
		states, actions[2] = append(states, "slow disk"), "fast"
	}
	return dashboard.Broken{State: strings.Join(states, ", "), Actions: actions}
}

func (i *inside) do(ctx context.Context, action string) error {
	switch action {
	case "stop":
		return i.stop()
	case "start":
		return i.start(ctx)
	case "cut", "join":
		i.mu.Lock()
		defer i.mu.Unlock()
		i.cut = action == "cut"
		i.valve.set(i.cut)
	case "slow", "fast":
		i.slow.Store(action == "slow")
	default:
		return unknown(i.plan.config.Name, action)
	}
	return nil
}

func (i *inside) heal(ctx context.Context) error {
	return errors.Join(i.do(ctx, "join"), i.do(ctx, "fast"), i.start(ctx))
}

// An outside is a member that is a process of its own.
type outside struct {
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
func (o *outside) start() {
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

func (o *outside) condition() dashboard.Broken {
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

func (o *outside) do(_ context.Context, action string) error {
	o.busy.Lock()
	defer o.busy.Unlock()
	o.mu.Lock()
	end, done := o.end, o.done
	o.mu.Unlock()
	switch {
	case action == "start":
		o.start()
	case end == nil:
		return unknown(o.child.Name, action)
	case action == "stop":
		end()
		<-done
		o.now(nil, false)
	case action == "pause":
		if err := o.child.Signal(syscall.SIGSTOP); err != nil {
			return err
		}
		o.now(end, true)
	case action == "resume":
		if err := o.child.Signal(syscall.SIGCONT); err != nil {
			return err
		}
		o.now(end, false)
	default:
		return unknown(o.child.Name, action)
	}
	return nil
}

func (o *outside) now(end context.CancelFunc, paused bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.end, o.paused = end, paused
}

func (o *outside) heal(ctx context.Context) error {
	if o.condition().State == "paused" {
		return o.do(ctx, "resume")
	}
	o.start()
	return nil
}
