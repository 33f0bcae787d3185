package operator

import (
	"context"
	"fmt"
	"slices"
	"time"

	"althing/sim/diskfault"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

const (
	// markersEach is how many markers each member owns. With several, it is likely to have a replica of one.
	markersEach = 3
	// replicationTime is more than an entry takes to reach the disk of every replica, in a cluster without faults.
	replicationTime = 100 * time.Millisecond
	// damageRound names the markers. The procedure runs once in a cluster's life.
	damageRound = "all"
)

// damageAll damages the disks of all members at once, as far as diskfault.Plan allows. No other fault may be in
// progress: a replica that lags could leave the only copy of a record in a store that is damaged.
func (x *matrix) damageAll(ctx context.Context, r *rng.Source) error {
	state, how := diskfault.Running, rng.Pick(r, anyStop)
	if r.Below(4) > 0 {
		if state = diskfault.Stopped; how == rig.PowerLoss {
			state = diskfault.PoweredOff
		}
	}
	var order []*rig.Machine
	for _, m := range x.Machines() {
		order = slices.Insert(order, r.Below(len(order)+1), m)
		defer m.Impair()()
		x.flags.Store(m, scrubOften)
		defer x.flags.Delete(m)
		if state == diskfault.Running {
			m.Down(rig.Terminate)()
		}
		if err := x.AwaitReady(ctx, m); err != nil {
			return err
		}
	}
	found, release, err := x.prepareDamage(ctx, r, order, state, how)
	if err != nil {
		return err
	}
	x.Logf("damage all members, which are %v", state)
	damaged := 0
	for i, faults := range diskfault.Plan(r, found, state) {
		if x.inject(order[i], faults); diskfault.LosesData(faults) {
			damaged++
		}
	}
	if release(); damaged == len(order) && damaged >= 3 {
		x.Reach(AllDamaged)
	}
	if r.Below(3) == 0 {
		rig.Sleep(ctx, r.Span(10*time.Millisecond, 3*time.Second))
		x.crashDuringRepair(order, state)
	}
	return x.awaitRepairs(ctx, order, nil)
}

// crashDuringRepair takes the power only if the plan has allowed for the loss of the latest identifiers.
func (x *matrix) crashDuringRepair(all []*rig.Machine, state diskfault.State) {
	how := rig.PowerLoss
	if state == diskfault.Stopped {
		how = rig.Kill
	}
	x.Logf("%v of all members during the repair", how)
	for _, m := range all {
		defer m.Down(how)()
	}
}

// prepareDamage writes markers, brings the members into a state and inspects their disks. It starts over if a replica
// was created or removed meanwhile, since that may be one without data.
func (x *matrix) prepareDamage(ctx context.Context, r *rng.Source, order []*rig.Machine, state diskfault.State,
	how rig.Stop) ([]*diskfault.Member, func(), error) {
	for attempt := range 3 {
		round := fmt.Sprint(damageRound, attempt)
		if err := x.rebalanced(ctx); err != nil {
			return nil, nil, err
		}
		before, err := inspectAll(order, round)
		if err == nil {
			err = x.writeMarkers(ctx, r, round)
		}
		if err != nil {
			return nil, nil, err
		}
		release := func() {}
		if state != diskfault.Running {
			release = x.stopInOrder(ctx, order, how)
		}
		after, err := inspectAll(order, round)
		if err != nil || slices.EqualFunc(before, after, (*diskfault.Member).SameStores) {
			return after, release, err
		}
		release()
	}
	return nil, nil, rig.ErrSkipped
}

func inspectAll(machines []*rig.Machine, round string) (all []*diskfault.Member, _ error) {
	for _, m := range machines {
		found, err := inspect(m, round)
		if err != nil {
			return nil, fmt.Errorf("inspect the disk of %s: %w", m, err)
		}
		all = append(all, found)
	}
	return all, nil
}

func (x *matrix) writeMarkers(ctx context.Context, r *rng.Source, round string) error {
	for i := range markersEach * len(x.Machines()) {
		value := diskfault.Marker(round, i/markersEach, i)
		put := func(ctx context.Context) error { return x.ledger.Put(ctx, x.Pick(r), value) }
		if err := x.Retry(ctx, put); err != nil {
			return fmt.Errorf("write a marker: %w", err)
		}
		rig.Sleep(ctx, replicationTime)
	}
	return nil
}

// stopInOrder gives the later members time to store all that an earlier one has sent.
func (x *matrix) stopInOrder(ctx context.Context, order []*rig.Machine, how rig.Stop) (release func()) {
	x.Logf("%v: %v", how, order)
	var releases []func()
	for _, m := range order {
		releases = append(releases, m.Down(how))
		rig.Sleep(ctx, replicationTime)
	}
	return func() {
		for _, release := range releases {
			release()
		}
	}
}
