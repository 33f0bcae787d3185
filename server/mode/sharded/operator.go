package sharded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/process"
	"althing/server/kv"
	"althing/server/mode/sharded/admin"
	"althing/server/node"
	"althing/server/ranges"
)

// This file implements the admin service.

func refused(err error) error {
	return status.Error(codes.FailedPrecondition, "etcdserver: "+err.Error())
}

var errNotSharded = refused(errors.New("this cluster is one group: shard it with \"althing ranges set --ranges=N\""))

// Do implements admin.Handler.
func (r *Ranges) Do(ctx context.Context, q *admin.Request) (*admin.Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	err := r.barrier(ctx)
	if err == nil && q.Verb == admin.Set && r.Directory() == nil {
		err = r.Shard(ctx, q.Settings.Over(ranges.DefaultSettings(1)))
	}
	switch {
	case err != nil:
	case r.Directory() == nil && r.Coming != nil:
		if err = r.checkClock(r.Coming); err == nil {
			err = status.Errorf(codes.Unavailable, "etcdserver: the cluster is not sharded yet: %v",
				cmp.Or(r.MayShard(), errors.New("try again")))
		}
	case r.Directory() == nil:
		err = errNotSharded
	case q.Verb != admin.List:
		err = r.change(ctx, func(d *ranges.Directory) error { return r.apply(q, d) })
	}
	if err != nil {
		return nil, err
	}
	return r.list(ctx)
}

func (r *Ranges) barrier(ctx context.Context) error { return barrier(ctx, r.node.Group(kv.MetaGroup)) }

// barrier waits until this member has applied the current directory.
func barrier(ctx context.Context, meta *node.Group) error {
	if _, err := meta.Barrier(ctx); err != nil {
		return status.Errorf(codes.Unavailable, "etcdserver: no leader confirms the directory: %v", err)
	}
	return nil
}

// propose commits a command in the meta group. It returns false if a concurrent change made it stale.
func (r *Ranges) propose(ctx context.Context, c kv.Command) (bool, error) {
	v, err := r.node.Group(kv.MetaGroup).Do(ctx, process.Command, kv.Encode(c))
	if err == nil {
		if err = v.(*kv.Result).Err; err == nil || errors.Is(err, kv.ErrStale) {
			return err == nil, nil
		}
	}
	return false, status.Errorf(codes.Unavailable, "etcdserver: change the directory: %v", err)
}

// Shard splits the keyspace into ranges, unless the cluster is already sharded.
func (r *Ranges) Shard(ctx context.Context, s ranges.Settings) error {
	if err := r.MayShard(); err != nil {
		return refused(err)
	}
	if err := r.checkClock(&s); err != nil {
		return err
	}
	if s.Clock {
		s.ClockOffset = r.clockOffset()
	}
	for _, m := range r.meta.Members() { // Release 0.2, which does not relay, would ignore the offset.
		if id := process.ID(m.Replica); s.ClockOffset > 0 && id != r.Self && !r.Relays(id) {
			return refused(fmt.Errorf("the revision is ahead of the clock, which member %s does not support: "+
				"upgrade it first", r.names([]process.ID{id})[0]))
		}
	}
	c, err := ranges.Shard(s, r.meta.State().Group.Voters, r.meta.InUse() == 0)
	if err != nil {
		return refused(err)
	}
	done, err := r.propose(ctx, c)
	if done {
		r.Log.Info("sharded the cluster into ranges", "ranges", s.Ranges, "copies", s.Copies)
	}
	return err
}

// change applies f to the directory, and commits the result.
func (r *Ranges) change(ctx context.Context, f func(*ranges.Directory) error) error {
	for {
		d := r.Directory().Clone()
		err := f(d)
		if errors.Is(err, ranges.ErrSplitting) && pause(ctx) {
			continue
		}
		if err != nil {
			return refused(err)
		}
		done, err := r.propose(ctx, &kv.SetDirectory{Version: d.Version, Directory: d.Encode()})
		if done || err != nil {
			return err
		}
	}
}

func pause(ctx context.Context) bool {
	select {
	case <-time.After(reconcileEvery):
		return true
	case <-ctx.Done():
		return false
	}
}

func (r *Ranges) apply(q *admin.Request, d *ranges.Directory) error {
	nodes, err := r.find(q.Members)
	if err != nil {
		return err
	}
	switch q.Verb {
	case admin.Set:
		s := q.Settings.Over(d.Settings)
		if s.Clock != d.Clock {
			return errors.New("the source of revisions cannot be changed: restore a backup to a new cluster")
		}
		d.Settings = s
		return s.Check()
	case admin.Split:
		return d.Cut(q.Key)
	case admin.Pin:
		return d.Pin(q.Key)
	case admin.Unpin:
		return d.Unpin(q.Key)
	case admin.Move:
		if err := d.Move(q.Range, nodes); err != nil || q.IgnoreZones {
			return err
		}
		z, _ := r.meta.Labels()
		return d.CheckSpread(nodes, r.meta.State().Group.Voters, z)
	case admin.Drain, admin.Keep:
		for _, id := range nodes {
			d.Drain(id, q.Verb == admin.Drain)
		}
		return r.someRemain(d)
	}
	return fmt.Errorf("this member does not know the request %q: upgrade it", q.Verb)
}

func (r *Ranges) someRemain(d *ranges.Directory) error {
	for _, id := range r.meta.State().Group.Voters {
		if !slices.Contains(d.Draining, id) {
			return nil
		}
	}
	return errors.New("no member would be left for the ranges")
}

// find returns the voters with the given names, or IDs as etcdctl prints them.
func (r *Ranges) find(names []string) (nodes []process.ID, err error) {
	members, group := r.meta.Members(), r.meta.State().Group
	for _, name := range names {
		i := slices.IndexFunc(members, func(m kv.Member) bool {
			return m.Name == name || strings.EqualFold(strconv.FormatUint(m.ID, 16), name)
		})
		if i < 0 || !group.Votes(process.ID(members[i].Replica)) {
			return nil, fmt.Errorf("there is no voting member %q: expected one of %s", name,
				strings.Join(r.names(group.Voters), ", "))
		}
		nodes = append(nodes, process.ID(members[i].Replica))
	}
	return nodes, nil
}

func (r *Ranges) names(nodes []process.ID) []string {
	members, names := r.meta.Members(), make([]string, len(nodes))
	for i, id := range nodes {
		names[i] = "(removed)"
		for _, m := range members {
			if process.ID(m.Replica) == ranges.NodeOf(id) {
				names[i] = cmp.Or(m.Name, strconv.FormatUint(m.ID, 16))
			}
		}
	}
	return names
}

func (r *Ranges) list(ctx context.Context) (*admin.Listing, error) {
	s, err := call(ctx, r, func(n *ranges.Node, done func(*ranges.Survey, error)) { done(n.Survey(), nil) })
	if err != nil {
		return nil, err
	}
	d := r.Directory()
	l := &admin.Listing{Settings: d.Settings, Draining: r.names(d.Draining), Pins: d.Pins, Settled: s.Settled(d)}
	for i := range d.Groups {
		of, report := &d.Groups[i], s.Reports[d.Groups[i].Group]
		x := admin.Range{Range: of.Group, Sequencer: i == 0, First: of.Span.First, End: of.Span.End,
			Members: r.names(of.Nodes()), Leaving: r.names(of.Leaving), Bytes: max(report.Bytes, 0), Rate: report.Rate,
			Pinned: d.Pinned(of), Placed: of.Placed, Moving: of.Moving, SplitAt: of.SplitAt}
		for _, id := range of.Nodes() {
			if len(s.Zones) > 0 {
				x.Zones = append(x.Zones, s.Zones[id])
			}
		}
		if x.FatalZone = s.Zones.Fatal(of.Nodes()); i == 0 && d.Clock { // No request needs the sequencer.
			x.FatalZone = ""
		}
		if report.Leader != 0 {
			x.Leader = r.names([]process.ID{report.Leader})[0]
		}
		l.Ranges = append(l.Ranges, x)
	}
	return l, nil
}

// Release moves all replicas away from a member that is to be removed. It returns an error while some are left.
func (r *Ranges) Release(ctx context.Context, id process.ID, name string) error {
	if r.Directory() == nil {
		return nil
	}
	if err := r.change(ctx, func(d *ranges.Directory) error {
		d.Drain(id, true)
		return r.someRemain(d)
	}); err != nil {
		return err
	}
	short, cancel := context.WithTimeout(ctx, r.Timeout/2) // The removal itself needs time too.
	defer cancel()
	for r.Directory().Holds(id) > 0 {
		if !pause(short) {
			return refused(fmt.Errorf("member %s is handing over its data: %d ranges are left; try again soon, or "+
				"keep it with \"althing ranges keep %[1]s\"", name, r.Directory().Holds(id)))
		}
	}
	if id == r.Self {
		return r.resign(ctx)
	}
	return nil
}

// resign leaves the removal of this member, which leads the meta group, to its successor. A leader that removes itself
// leaves the group without one for an election timeout, while the ranges keep answering: clients would be served by a
// cluster whose status names no leader.
func (r *Ranges) resign(ctx context.Context) error {
	short, cancel := context.WithTimeout(ctx, 2*r.Election)
	defer cancel()
	_ = r.Resign(short) // If no other member takes over, this one removes itself.
	if status, _ := r.node.Group(kv.MetaGroup).Status(); status.Leader == r.Self {
		return nil
	}
	// The successor refuses a removal until it has heard from the other members.
	select {
	case <-time.After(r.Election / 4):
	case <-ctx.Done():
	}
	return rpctypes.ErrGRPCNotLeader // The caller asks the new leader.
}

// checkClock returns an error if the settings need a clock that this member does not have.
func (r *Ranges) checkClock(s *ranges.Settings) error {
	if _, _, ok := new(kernelClock).bounds(r.Clock.Date(), r.Uncertainty); s.Clock && !ok {
		return errClock
	}
	return nil
}
