package wholecluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/server/member"
	"althing/server/mode"
	"althing/server/mode/dynamo"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

var dynamoMode = Mode{
	Name: "dynamo",
	Rows: []string{"dynamo", "multileader", "dynamo", "dynamo", "multileader-lww", "dynamo"},
	Required: []string{workload.RingChange, workload.HintedHandoff, workload.ReadRepair, workload.AntiEntropyRepair,
		workload.PartitionTransfer, workload.ClockCorrection, workload.SiblingsRead},
	plan: planDynamo,
}

func planDynamo(s *rig.Scenario, r *rng.Source) {
	// Fallbacks and handoffs need more members than replicas.
	if s.Size < 4 && r.Below(2) == 0 {
		s.Size = 4
	}
	cache := int64(r.Scale(16<<10, 1<<20))
	s.Configure = append(s.Configure, func(_ *rig.Machine, _ *member.Config, m *mode.Settings) { m.DataCache = cache })
	objects := workload.NewObjects(s.Cluster)
	s.Workloads = append(s.Workloads, objects)
	s.BeforeRemove = func(ctx context.Context, m *rig.Machine, destroyed bool) error {
		// A fault may begin after the check below. The leader then skips the handoff, as it does for a lost disk.
		if objects.ExpectDiskLoss(m); destroyed {
			return nil
		}
		return s.Retry(ctx, func(ctx context.Context) error { return leaderReaches(ctx, s.Cluster, m) })
	}
	s.Rebalanced = func(ctx context.Context) error {
		defer objects.Rebalanced()
		return awaitRing(ctx, s.Cluster)
	}
	s.Procedures = append(s.Procedures, powerLossAfterWrite(s.Cluster, objects))
	if s.Row.Protocol == "dynamo" {
		s.Procedures = append(s.Procedures, rig.Procedure{Name: "set bucket properties", Run: objects.ConfigureBucket})
	}
	addCommon(s, r)
}

// leaderReaches is the check of althing member remove: a member that the leader cannot reach hands off nothing.
func leaderReaches(ctx context.Context, c *rig.Cluster, m *rig.Machine) error {
	leader := c.Leader()
	if leader == nil {
		return errors.New("there is no leader")
	}
	ring, err := workload.RingAt(ctx, c, leader)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(ring.Members, func(r dynamo.RingMember) bool { return r.Name == m.Name && !r.Reached }) {
		return fmt.Errorf("the leader %s cannot reach %s", leader, m)
	}
	return nil
}

// awaitRing is althing ring --wait, at each member. That command does not wait for members that are down, but the next
// change must: their data may have too few replicas.
func awaitRing(ctx context.Context, c *rig.Cluster) error {
	for _, m := range c.Machines() {
		if err := c.Retry(ctx, func(ctx context.Context) error {
			ring, err := workload.RingAt(ctx, c, m)
			switch {
			case err != nil:
				return err
			case ring.Pending != "":
				return errors.New(ring.Pending)
			case slices.ContainsFunc(ring.Members, func(r dynamo.RingMember) bool { return !r.Reached }):
				return errors.New("a member is unreachable")
			}
			return nil
		}); err != nil {
			return fmt.Errorf("the ring at %s: %w", m, err)
		}
	}
	return nil
}

// powerLossAfterWrite cuts the power of all members at the moment when a write is acknowledged, behind slow disks. A
// fault at a random time rarely exposes a premature acknowledgement, because any one replica can restore the write.
func powerLossAfterWrite(c *rig.Cluster, objects *workload.Objects) rig.Procedure {
	const syncTime = 200 * time.Millisecond
	return rig.Procedure{Name: "power loss after a write", Run: func(ctx context.Context, r *rng.Source) error {
		machines := c.Machines()
		for _, m := range machines {
			defer m.Impair()()
			m.Disk.SetSlowdown(int(syncTime / c.DiskLatency))
			defer m.Disk.SetSlowdown(1)
		}
		if !objects.Burst(r) {
			return rig.ErrSkipped
		}
		for _, m := range machines {
			defer m.Down(rig.PowerLoss)()
		}
		rig.Sleep(ctx, r.Span(10*time.Millisecond, time.Second))
		return nil
	}}
}
