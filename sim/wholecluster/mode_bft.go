package wholecluster

import (
	"context"
	"slices"
	"time"

	"althing/server/capability"
	"althing/server/member"
	"althing/server/mode"
	"althing/sim/rng"
	"althing/sim/wholecluster/operator"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// The rare paths that the members' logs show.
const (
	certifiedSnapshot = "certified snapshot"
	clusterVersion    = "cluster version raised"
	viewChange        = "view change"
)

// bftMode has only crash faults. Byzantine replicas are the subject of the protocol simulator.
var bftMode = Mode{Name: "bft", Rows: []string{"pbft", "hotstuff", "tendermint"}, plan: planBFT,
	Required: []string{certifiedSnapshot, clusterVersion, viewChange, signedChange, proxyRestarted,
		workload.OverlappedRead}}

func planBFT(s *rig.Scenario, r *rng.Source) {
	// Signatures take most of the time. Their number grows with the square of the size, and with the heartbeats.
	s.Size, s.MinSize = rng.Pick(r, []int{4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 4, 5, 5, 5, 6, 7}), 4
	s.Heartbeat, s.Election = 250*time.Millisecond, time.Second
	s.CompactEvery = uint64(r.Scale(20, 400))
	s.Tolerates = func(n int) int { return (n - 1) / 3 }
	// Members reject a proxy whose clock is more than 5 minutes ahead of theirs.
	s.MaxOffset = 4 * time.Minute
	s.ReachOnLog(certifiedSnapshot, "sent a snapshot")
	s.ReachOnLog(clusterVersion, "the cluster version has changed")
	s.ReachOnLog(viewChange, "election_started") // Only PBFT logs it: the others rotate their leaders in any case.
	// With a short log, a member that was down needs a snapshot. With a long one, it executes the slots.
	trailing := rng.Pick(r, []uint64{1, 20, 5000, 5000})
	s.Configure = append(s.Configure, func(_ *rig.Machine, c *member.Config, _ *mode.Settings) {
		c.Trailing = trailing
	})
	addSigning(s)
	s.Workloads = append(s.Workloads, workload.NewReadAfterWrite(s.Cluster, addProxies(s, r)))
	addCommon(s, r)
	growBeforeRemoval(s)
	for _, w := range s.Workloads {
		if ledger, ok := w.(*workload.Ledger); ok {
			ledger.Pause *= 4 // Each put costs a round of signed votes.
		}
	}
	// Every fourth procedure is maintenance, because a member that has caught up must be able to vote at once.
	s.Procedures = append(s.Procedures,
		slices.Repeat([]rig.Procedure{operator.Maintenance(s.Cluster)}, len(s.Procedures)/3)...)
}

// growBeforeRemoval makes the removal of a member add one first if the cluster has the smallest size, as most do.
func growBeforeRemoval(s *rig.Scenario) {
	find := func(p capability.Procedure) *rig.Procedure {
		return &s.Procedures[slices.IndexFunc(s.Procedures, func(q rig.Procedure) bool { return q.Name == p.String() })]
	}
	add, remove := find(capability.Add).Run, find(capability.Remove).Run
	find(capability.Remove).Run = func(ctx context.Context, r *rng.Source) error {
		if len(s.Machines()) <= s.MinSize {
			if err := add(ctx, r); err != nil {
				return err
			}
		}
		return remove(ctx, r)
	}
}
