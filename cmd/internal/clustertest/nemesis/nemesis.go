package nemesis

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"althing/cmd/internal/clustertest/sandbox"
	"althing/cmd/internal/clustertest/testfile"
)

// primaryPatience is how long a fault that aims at the primary waits for an election.
const primaryPatience = 15 * time.Second

// A Cluster is what faults act on. Nodes are identified by their index.
type Cluster interface {
	Hosts() []testfile.Host
	Start(node int) // unless it runs
	Kill(node int)
	Pause(node int)
	Resume(node int)
	Drop([]sandbox.Drop) error
	Wipe(ctx context.Context, node int, pattern string) (what string, err error)
	Corrupt(node int, pattern string, r *rand.Rand) (what string, err error)
	Exec(ctx context.Context, node, fault int, undo bool) error
}

// An Injection is a fault as it happened.
type Injection struct {
	Fault       int // its index in the file; -1 if it failed after it had begun
	Type        string
	Nodes       []string
	Description string
	Start, End  time.Duration
}

// A Nemesis injects the faults of a test.
type Nemesis struct {
	Test      *testfile.Test
	Cluster   Cluster
	IsPrimary func(ctx context.Context, node int) bool
	Now       func() time.Duration            // since the start of the workload
	Announce  func(in *Injection, start bool) // is called after a fault has started, and after it has ended
	Problem   func(fault int, undoing bool, err error)
}

// Run injects the faults of the schedule, and returns when the last has been followed by a calm interval, or ctx
// ends. A fault that starts late delays the later ones. All are healed by then.
func (n *Nemesis) Run(ctx context.Context) (done []Injection) {
	var late time.Duration
	for _, step := range Schedule(n.Test) {
		if !sleep(ctx, step.At+late-n.Now()) {
			break
		}
		f := &n.Test.Faults[step.Fault]
		in, heal, err := n.inject(ctx, step)
		if err != nil && ctx.Err() == nil {
			in.Fault, in.Description = -1, in.Description+" (it failed)"
			n.Problem(step.Fault, false, err)
		}
		begun := in.Type != ""
		if begun {
			n.Announce(&in, true)
		}
		if err == nil {
			sleep(ctx, f.Duration.Duration)
		}
		if ctx.Err() == nil { // Otherwise all nodes are about to be killed.
			if err := heal(); err != nil {
				n.Problem(step.Fault, true, err)
			}
			for i := range n.Cluster.Hosts() { // Nodes that have crashed are restarted too, as by a service manager.
				n.Cluster.Start(i)
			}
		}
		if in.End = n.Now(); begun {
			n.Announce(&in, false)
			done = append(done, in)
		}
		late = max(late, n.Now()-step.At-f.Duration.Duration)
	}
	if len(done) > 0 {
		sleep(ctx, done[len(done)-1].End+n.Test.Interval.Duration-n.Now())
	}
	return done
}

// sleep reports whether the time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// inject starts a fault. heal undoes it, also after an error, but does not start killed nodes.
func (n *Nemesis) inject(ctx context.Context, step Step) (in Injection, heal func() error, err error) {
	f, c, hosts := &n.Test.Faults[step.Fault], n.Cluster, n.Cluster.Hosts()
	r := rand.New(rand.NewPCG(step.Seed, 0))
	heal = func() error { return nil }
	order, err := n.aim(ctx, f, candidates(f, hosts, r))
	if err != nil {
		return in, heal, err
	}
	targets := order[:targetCount(f, len(order))]
	in = Injection{Fault: step.Fault, Type: f.Type, Nodes: nameList(hosts, targets), Description: names(hosts, targets),
		Start: n.Now()}
	each := func(do func(node int) error) (err error) {
		for _, i := range targets {
			err = errors.Join(err, do(i))
		}
		return err
	}
	switch f.Type {
	case testfile.Partition, testfile.Loss:
		var all []sandbox.Drop
		if all, in.Description = drops(f, hosts, order, r); f.Type == testfile.Loss {
			in.Description = fmt.Sprintf("%d%% %s", *f.Percent, in.Description)
		}
		err, heal = c.Drop(all), func() error { return c.Drop(nil) }
	case testfile.Pause:
		together(targets, c.Pause)
		heal = func() error { together(targets, c.Resume); return nil }
	case testfile.Command:
		err = each(func(i int) error { return c.Exec(ctx, i, step.Fault, false) })
		heal = func() error { return each(func(i int) error { return c.Exec(ctx, i, step.Fault, true) }) }
	default:
		together(targets, c.Kill)
		err = each(func(i int) error { return n.damage(ctx, f, i, r, &in) })
	}
	if f.Target == testfile.Primary {
		in.Description += " (the primary is " + hosts[order[0]].Name + ")"
	}
	return in, heal, err
}

// damage changes the files of a killed node, if the fault asks for that, and adds them to the description.
func (n *Nemesis) damage(ctx context.Context, f *testfile.Fault, node int, r *rand.Rand, in *Injection) (err error) {
	var what string
	switch f.Type {
	case testfile.Wipe:
		what, err = n.Cluster.Wipe(ctx, node, f.Files)
	case testfile.Corrupt:
		what, err = n.Cluster.Corrupt(node, f.Files, r)
	default:
		return nil
	}
	if err == nil {
		in.Description += fmt.Sprintf("; %s of %s", what, n.Cluster.Hosts()[node].Name)
	}
	return err
}

func together(nodes []int, do func(node int)) {
	var all sync.WaitGroup
	for _, i := range nodes {
		all.Go(func() { do(i) })
	}
	all.Wait()
}

// aim moves the node that a fault names, or one with its role, to the front of the candidates.
func (n *Nemesis) aim(ctx context.Context, f *testfile.Fault, order []int) ([]int, error) {
	hosts := n.Cluster.Hosts()
	at := slices.IndexFunc(order, func(i int) bool { return hosts[i].Name == f.Target })
	for until := n.Now() + primaryPatience; f.NeedsPrimary() && at < 0; {
		claims := make([]bool, len(hosts))
		together(order, func(i int) { claims[i] = n.IsPrimary(ctx, i) })
		if slices.Contains(claims, true) {
			at = slices.IndexFunc(order, func(i int) bool { return claims[i] == (f.Target == testfile.Primary) })
		}
		if at < 0 && (n.Now() > until || !sleep(ctx, 500*time.Millisecond)) {
			return nil, fmt.Errorf("no %s was found for %v", f.Target, primaryPatience)
		}
	}
	if at > 0 {
		order[0], order[at] = order[at], order[0]
	}
	return order, nil
}
