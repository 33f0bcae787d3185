package localcluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"althing/cmd/internal/faultinject"
	"althing/cmd/internal/instance"
	"althing/server/dashboard"
	"althing/server/member"
	"althing/server/telemetry"
)

// An inProcessMember runs in this process, so faults can be injected into its network and its disk.
type inProcessMember struct {
	config  *instance.Config
	outlet  telemetry.Outlet
	network *faultinject.Partitioner
	disk    faultinject.SlowDisk
	failed  chan<- *instance.Member // receives the member if it fails

	busy   sync.Mutex // serializes start and stop, and guards closed
	closed bool       // the member must not start again

	mu          sync.Mutex       // guards the fields below
	m           *instance.Member // nil while stopped
	gone        chan struct{}    // closed when m is stopped
	partitioned bool
}

func newInProcessMember(c *instance.Config, outlet telemetry.Outlet, failed chan<- *instance.Member) *inProcessMember {
	i := &inProcessMember{config: c, outlet: outlet, network: faultinject.NewPartitioner(), failed: failed}
	c.WrapPeerListener = i.network.WrapListener
	c.Member.Dial = i.network.Dial
	c.Member.Disk = i.disk.Wrap
	return i
}

// start starts the member, unless it runs.
func (i *inProcessMember) start(ctx context.Context) error {
	i.busy.Lock()
	defer i.busy.Unlock()
	if i.running() != nil || i.closed {
		return nil
	}
	m, err := i.config.Start(ctx, i.outlet)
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
func (i *inProcessMember) stop() error {
	i.busy.Lock()
	defer i.busy.Unlock()
	m := i.running()
	if m == nil {
		return nil
	}
	close(i.gone)
	err := errors.Join(m.Close(), m.CloseLogs())
	i.mu.Lock()
	i.m = nil
	i.mu.Unlock()
	return err
}

// close stops the member, and prevents further starts.
func (i *inProcessMember) close() error {
	i.busy.Lock()
	i.closed = true
	i.busy.Unlock()
	return i.stop()
}

func (i *inProcessMember) running() *instance.Member {
	i.mu.Lock()
	defer i.mu.Unlock()
	return i.m
}

func (i *inProcessMember) Condition() dashboard.Broken {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.m == nil {
		return dashboard.Broken{State: "stopped", Actions: []string{"start"}}
	}
	var states []string
	actions := []string{"stop", "cut", "slow"}
	if i.partitioned {
		states, actions[1] = append(states, "cut off"), "join"
	}
	if i.disk.Slow() {
		states, actions[2] = append(states, "slow disk"), "fast"
	}
	return dashboard.Broken{State: strings.Join(states, ", "), Actions: actions}
}

func (i *inProcessMember) Do(ctx context.Context, action string) error {
	switch action {
	case "stop":
		return i.stop()
	case "start":
		return i.start(ctx)
	case "cut", "join":
		i.mu.Lock()
		defer i.mu.Unlock()
		i.partitioned = action == "cut"
		i.network.Set(i.partitioned)
	case "slow", "fast":
		i.disk.Set(action == "slow")
	default:
		return faultinject.Unsupported(i.config.Member.Name, action)
	}
	return nil
}

func (i *inProcessMember) Heal(ctx context.Context) error {
	return errors.Join(i.Do(ctx, "join"), i.Do(ctx, "fast"), i.start(ctx))
}

// RunInProcess runs all members in this process, until ctx ends or one of them fails. configs has one entry for each
// member of the layout, in its order.
func (c *Cluster) RunInProcess(ctx context.Context, configs []*instance.Config) (err error) {
	level := new(slog.LevelVar)
	level.Set(configs[0].LogLevel)
	outlet := telemetry.Outlet{To: c.Log, Format: telemetry.Text, Level: level}
	failed := make(chan *instance.Member, len(configs))
	members, targets := make([]*inProcessMember, len(configs)), make([]faultinject.Target, len(configs))
	for i, config := range configs {
		members[i] = newInProcessMember(config, outlet, failed)
		targets[i] = members[i]
	}
	each := func(f func(i int) error) error {
		errs := make([]error, len(configs))
		var group sync.WaitGroup
		for i := range configs {
			group.Go(func() { errs[i] = f(i) })
		}
		group.Wait()
		return errors.Join(errs...)
	}
	defer func() {
		// Warnings about lost peers are useless while all members stop.
		level.Set(slog.LevelError)
		err = errors.Join(err, each(func(i int) error { return members[i].close() }))
	}()
	if err = each(func(i int) error {
		if c.removed(i) {
			return nil
		}
		return members[i].start(ctx)
	}); err != nil {
		return err
	}
	if err := c.markFounded(); err != nil {
		return err
	}
	link, err := c.serveDashboard(ctx, targets)
	if err != nil {
		return err
	}
	c.Started(link)
	go c.reportReady(ctx)
	return c.awaitEnd(ctx, members, failed)
}

// awaitEnd returns when ctx ends, or when a member fails for another reason than its removal.
func (c *Cluster) awaitEnd(ctx context.Context, members []*inProcessMember, failed <-chan *instance.Member) error {
	for {
		select {
		case <-ctx.Done():
			fmt.Fprintln(c.Out, "Stopping. Press Ctrl-C again to exit immediately.")
			return nil
		case m := <-failed:
			if !errors.Is(m.Err(), member.ErrRemoved) {
				return fmt.Errorf("member %s: %w", m.Name(), m.Err())
			}
			i := slices.IndexFunc(members, func(x *inProcessMember) bool { return x.config.Member.Name == m.Name() })
			if err := errors.Join(members[i].close(), c.markRemoved(i)); err != nil {
				return err
			}
		}
	}
}
