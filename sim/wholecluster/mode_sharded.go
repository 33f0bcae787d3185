package wholecluster

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"althing/server/member"
	"althing/server/mode"
	"althing/server/ranges"
	"althing/sim/diskfault"
	"althing/sim/rng"
	"althing/sim/wholecluster/operator"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

var shardedMode = Mode{
	Name: "sharded", Rows: []string{"raft", "ranges", "ranges-clock", "ranges"}, plan: planSharded,
	Required: []string{"snapshot transfer", "range split", "replica moved", "coordinator recovery", "relaying",
		"leaving a full disk", "leaving a partitioned member", "sharded online", "sharded by a restart",
		"quiescent ranges resumed", operator.ZoneLost, "labels added online",
		operator.Repaired("wal"), operator.Repaired("store"), operator.Repaired("identity"), operator.AllDamaged},
}

func planSharded(s *rig.Scenario, r *rng.Source) {
	s.LeaseReads = r.Below(2) == 0
	// A short trailing log makes a replica that has been away need a snapshot.
	trailing := uint64(r.Scale(5, 500))
	s.Configure = append(s.Configure, func(_ *rig.Machine, c *member.Config, _ *mode.Settings) {
		c.Trailing = trailing
	})
	// A single group needs no relay for this: its members talk only to the leader.
	s.Relays, s.NeedsLeader = true, true
	s.Repairs = []diskfault.Part{diskfault.Segment, diskfault.Identifiers, diskfault.Store}
	if s.Row.Name == "raft" {
		addCommon(s, r)
		return
	}
	s.Favored = []string{"cut link", "full disk"}
	s.ReachOnLog("replica moved", "removing a replica that has moved")
	s.ReachOnLog("coordinator recovery", "resolving a transaction whose coordinator")
	s.ReachOnLog("quiescent ranges resumed", "resuming the heartbeats of idle groups")
	s.ReachOnLog("relaying", "arrive through a relay")
	s.ReachOnLog("leaving a full disk", "leadership of a range: this member's disk")
	s.ReachOnLog("leaving a partitioned member", "leadership of a range: this member has no link")

	layout := workload.NewRangeLayout(s.Cluster)
	plan := &sharding{Ranges: operator.Ranges{Cluster: s.Cluster, Layout: layout},
		settings: operator.DrawRangeSettings(r)}
	if s.Row.Name == "ranges-clock" {
		// A clock error beyond the stated uncertainty is outside the fault model. Half of it is left to jumps, and
		// half to the drift of a siege, which lasts less than twice the Patience.
		plan.settings.Clock, plan.uncertainty = true, r.Span(time.Millisecond, 200*time.Millisecond)
		s.MaxOffset, s.MaxDrift = plan.uncertainty/2, plan.uncertainty.Seconds()/2/(2*s.Patience).Seconds()
	}
	s.Configure = append(s.Configure, plan.configure)
	s.Tolerates, s.BeforeRemove, s.Rebalanced = layout.Tolerates, plan.BeforeRemove, layout.Check
	s.Workloads = append(s.Workloads, layout, workload.NewRangeBank(s.Cluster))
	s.Procedures = append(s.Procedures, plan.Procedures()...)
	online := r.Below(3) == 0
	s.Logf("ranges: %+v, clock uncertainty %v, sharded online: %t", plan.settings, plan.uncertainty, online)
	if !online {
		plan.flagged.Store(true)
		s.Setup = append(s.Setup, layout.Rebalanced)
	}
	addCommon(s, r)
	plan.shardBefore(s.Procedures)
	s.Undisturbed = slices.Insert(s.Undisturbed, 0, rig.Procedure{Name: "stop splitting ranges", Run: plan.stopSplits})
	plan.shardBefore(s.Undisturbed)
	plan.shardBefore(s.Disasters)
}

// A sharding is how and when a cluster gets its ranges.
type sharding struct {
	operator.Ranges
	settings    ranges.Settings
	uncertainty time.Duration
	flagged     atomic.Bool // members start with --ranges
}

func (p *sharding) configure(_ *rig.Machine, _ *member.Config, s *mode.Settings) {
	if s.Ranges.Uncertainty = p.uncertainty; p.flagged.Load() {
		s.Ranges.Shard = &p.settings
	}
}

// stopSplits lets the replicas stay where they are, so that damage to all disks can spare one of each range. Most seeds
// also get three replicas, since few faults are recoverable with less.
func (p *sharding) stopSplits(ctx context.Context, r *rng.Source) error {
	return p.Set(ctx, ranges.Settings{SplitBytes: rig.DiskBytes, SplitRate: 1e6, Copies: rng.Pick(r, []int{0, 3, 3})})
}

// shardBefore makes the first of some procedures that runs shard the cluster, since they all follow the row's cells.
func (p *sharding) shardBefore(procedures []rig.Procedure) {
	for i, procedure := range procedures {
		procedures[i].Run = func(ctx context.Context, r *rng.Source) error {
			if !p.Layout.Sharded() {
				err := p.shardOnline(ctx, p.Random("sharding"))
				if err == nil {
					err = p.awaitAllSharded(ctx)
				}
				if err != nil {
					return fmt.Errorf("shard the cluster first: %w", err)
				}
			}
			return procedure.Run(ctx, r)
		}
	}
}

// shardOnline shards a cluster that has data, through the admin API or by restarting one member with --ranges.
func (p *sharding) shardOnline(ctx context.Context, r *rng.Source) error {
	defer p.flagged.Store(true)
	if r.Below(2) == 0 {
		p.Reach("sharded online")
		return p.Set(ctx, p.settings)
	}
	m := p.Pick(r)
	p.Logf("restart %s with --ranges", m)
	p.Reach("sharded by a restart")
	p.flagged.Store(true)
	m.Down(rig.Terminate)()
	return p.Layout.Rebalanced(ctx)
}

// awaitAllSharded waits until every member serves the ranges. One that lags would still act as in a single group.
func (p *sharding) awaitAllSharded(ctx context.Context) error {
	for _, m := range p.Machines() {
		if err := p.Retry(ctx, func(ctx context.Context) error { return p.Layout.Probe(ctx, m) }); err != nil {
			return fmt.Errorf("%s does not serve the ranges: %w", m, err)
		}
	}
	return nil
}
