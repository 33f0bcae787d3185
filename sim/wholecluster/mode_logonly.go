package wholecluster

import (
	"context"
	"errors"

	"althing/server/member"
	"althing/server/mode"
	"althing/sim/rng"
	"althing/sim/wholecluster/operator"
	"althing/sim/wholecluster/rig"
)

var logonlyMode = Mode{
	Name: "logonly",
	Rows: []string{"multipaxos", "vr", "vr-diskless", "vsync", "chain", "chain-craq", "fastpaxos",
		"fastpaxos-uncoordinated", "primarybackup", "primarybackup-semisync", "primarybackup-async"},
	Required: []string{"snapshot transfer", "learner promoted", operator.SafeStop,
		"served despite a faulty member"},
	plan: planLogonly,
}

func planLogonly(s *rig.Scenario, r *rng.Source) {
	s.LeaseReads = r.Below(2) == 0
	trailing := uint64(r.Scale(4, 400)) // A member that lags by more needs a snapshot.
	s.Configure = append(s.Configure, func(_ *rig.Machine, c *member.Config, _ *mode.Settings) {
		c.Trailing = trailing
	})
	switch {
	case s.Protocol.Facts.Volatile:
		planDiskless(s)
	case s.Protocol.Facts.Shrinks:
		// A view that has shrunk needs more than a majority of the members, so a disk is lost only from a full view.
		s.BeforeRemove = func(ctx context.Context, _ *rig.Machine, _ bool) error { return awaitFullView(ctx, s) }
	case s.Row.Name == "primarybackup-semisync":
		s.Size = max(s.Size, 2) // A primary without a backup acknowledges nothing.
		if r.Below(2) == 0 || s.Size <= 3 {
			// The primary and these backups are a majority, so no acknowledged write may be undone.
			s.Protocol.Facts.Loses = false
			s.Configure = append(s.Configure, func(_ *rig.Machine, c *member.Config, _ *mode.Settings) {
				c.Acks = s.Size / 2
			})
		}
	}
	addCommon(s, r)
}

// planDiskless keeps a group without disks within its fault model: it stops for good once half of its members are
// down or recovering. Procedures run one at a time, so they alone stop members.
func planDiskless(s *rig.Scenario) {
	s.Size, s.MinSize = max(s.Size, 3), 3
	s.Without = append(s.Without, "terminate", "kill", "power loss", "power loss of all", "full disk",
		"power loss behind a slow disk", "power loss after a failed sync", "failed write", "failed sync")
	crash := operator.CrashMinority(s.Cluster)
	s.Procedures = append(s.Procedures, crash, crash, crash)
}

// awaitFullView waits until all members are healthy, and have been so since before each of them was ready.
func awaitFullView(ctx context.Context, s *rig.Scenario) error {
	return s.Retry(ctx, func(ctx context.Context) error {
		serving, before := s.Health()
		if len(serving) < len(s.Machines()) {
			return errors.New("a member is faulty")
		}
		if err := awaitAllReady(s)(ctx); err != nil {
			return err
		}
		if _, now := s.Health(); now != before {
			return errors.New("a fault has begun")
		}
		return nil
	})
}
