package wholecluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"althing/process"
	"althing/server/capability"
	"althing/server/member"
	"althing/server/member/core"
	"althing/server/mode"
	"althing/server/mode/dynamo"
	"althing/sim/rng"
	"althing/sim/wholecluster/nemesis"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

var dynamoMode = Mode{
	Name: "dynamo",
	Rows: []string{"dynamo", "multileader", "dynamo", "dynamo", "multileader-lww", "dynamo"},
	Required: []string{workload.RingChange, workload.HintedHandoff, workload.ReadRepair, workload.AntiEntropyRepair,
		workload.PartitionTransfer, workload.ClockCorrection, workload.SiblingsRead, workload.WriteDuringBucketChange,
		workload.WriteOutlivesDisk, workload.LocalQuorumAlone, workload.StrictWithoutZone,
		workload.VisibleBeforeDeadline, workload.HiddenAfterDeadline},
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
	operator := &ringOperator{cluster: s.Cluster, objects: objects, random: s.Random("ring operator")}
	s.BeforeRemove, s.Rebalanced = operator.beforeRemove, operator.rebalanced
	s.BeforeBackup = objects.BeforeBackup
	s.BeforeRestore = func(context.Context) (func(context.Context) error, error) { return objects.VerifyRestored, nil }
	powerLoss := powerLossAfterWrite(s.Cluster, objects)
	s.Procedures = append(s.Procedures, powerLoss, powerLoss)
	if s.Row.Protocol == "dynamo" {
		configure := rig.Procedure{Name: "set bucket properties", Run: objects.ConfigureBucket}
		s.Procedures = append(s.Procedures, slices.Repeat([]rig.Procedure{configure}, 4)...)
	}
	addCommon(s, r)
	if s.Row.Protocol == "dynamo" {
		addZoneChecks(s, objects)
	}
	// Data are at risk mostly while the ring changes.
	extra := map[string]int{capability.Add.String(): 2, capability.Remove.String(): 2, capability.Replace.String(): 5}
	for _, p := range s.Procedures {
		s.Procedures = append(s.Procedures, slices.Repeat([]rig.Procedure{p}, extra[p.Name])...)
	}
}

// addZoneChecks adds the procedures for the seeds whose members have labels.
func addZoneChecks(s *rig.Scenario, objects *workload.Objects) {
	declare := rig.Procedure{Name: "declare copies per zone", Run: objects.DeclareZones}
	s.Procedures = append(s.Procedures, declare, declare, declare)
	settled := func(name string, run func(context.Context, *rng.Source) error) rig.Procedure {
		return rig.Procedure{Name: name, Run: func(ctx context.Context, r *rng.Source) error {
			if err := awaitRing(ctx, s.Cluster); err != nil {
				return err
			}
			return run(ctx, r)
		}}
	}
	s.Undisturbed = append(s.Undisturbed, settled("lose each zone of the ring", objects.LoseZones),
		settled("isolate the zones", objects.IsolateZones))
}

// A ringOperator takes the additional steps of membership changes, and tells the workload which disks are lost.
type ringOperator struct {
	cluster *rig.Cluster
	objects *workload.Objects
	random  *rng.Source

	replica  process.ID   // of the member that is leaving; 0 if it was not running
	draining *rig.Machine // whose removal began in a healthy cluster
	faults   int          // that had been injected by then
}

func (o *ringOperator) beforeRemove(ctx context.Context, m *rig.Machine, destroyed bool) error {
	c := o.cluster
	o.replica = 0
	if running := m.Member(); running != nil {
		o.replica = core.ReplicaOf(running.ID())
	}
	if destroyed {
		o.objects.ExpectDiskLoss(ctx, m, o.replica)
		// A member has been down for a while when it is replaced, so the others hold hints for it.
		defer m.Down(rig.Kill)()
		rig.Sleep(ctx, o.random.Between(0, 6*time.Second))
		return nil
	}
	// Like althing member remove, wait until the leader reaches the member, which otherwise hands off nothing.
	if err := c.Retry(ctx, func(ctx context.Context) error {
		if leader := c.Leader(); leader != nil {
			return reaches(ctx, c, leader, m)
		}
		return errors.New("there is no leader")
	}); err != nil {
		return err
	}
	// A fault may still separate the two. Without one, the removal must keep even the keys that have a single replica.
	o.draining, o.faults = m, injectedFaults(c)
	bounded, cancel := context.WithTimeout(ctx, c.RequestTimeout())
	defer cancel()
	serving, _ := c.Health()
	if len(serving) < len(c.Machines()) ||
		slices.ContainsFunc(serving, func(from *rig.Machine) bool { return reaches(bounded, c, from, m) != nil }) {
		o.objects.ExpectDiskLoss(ctx, m, o.replica)
		o.draining = nil
	}
	return nil
}

func (o *ringOperator) rebalanced(ctx context.Context) error {
	if o.draining != nil && injectedFaults(o.cluster) != o.faults {
		o.objects.ExpectDiskLoss(ctx, o.draining, o.replica)
	}
	o.draining = nil
	if err := awaitRing(ctx, o.cluster); err != nil {
		return err
	}
	return o.objects.Rebalanced(ctx)
}

func injectedFaults(c *rig.Cluster) (n int) {
	_, reached := c.Outcome()
	for _, name := range nemesis.Names() {
		n += reached["fault: "+name]
	}
	return n
}

// reaches returns an error unless the store of one member gets an answer from another.
func reaches(ctx context.Context, c *rig.Cluster, from, to *rig.Machine) error {
	ring, err := workload.RingAt(ctx, c, from)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(ring.Members, func(r dynamo.RingMember) bool { return r.Name == to.Name && !r.Reached }) {
		return fmt.Errorf("%s cannot reach %s", from, to)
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
