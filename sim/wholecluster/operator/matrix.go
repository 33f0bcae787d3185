// Package operator has the procedures that an operator runs on a simulated cluster, as the manual describes them.
package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/server/capability"
	"althing/server/member"
	"althing/server/mode"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
	"althing/sim/wholecluster/workload"
)

// A matrix runs the procedures of one row of the capability matrix. It reads the scenario's hooks when it needs them.
type matrix struct {
	*rig.Scenario
	ledger *workload.Ledger
	named  int      // how many new members it has named
	flags  sync.Map // a func(*member.Config) for each *rig.Machine that runs with additional flags

	discardMissing atomic.Value // the string of --discard-missing-ranges
}

type run = func(context.Context, *rng.Source) error

// AddMatrix adds the procedures of the cluster's row of the capability matrix. The ledger checks backups. The column
// "full disk" is a fault of package nemesis.
func AddMatrix(s *rig.Scenario, ledger *workload.Ledger) {
	x := &matrix{Scenario: s, ledger: ledger}
	s.Configure = append(s.Configure, func(m *rig.Machine, c *member.Config, settings *mode.Settings) {
		settings.Ranges.DiscardMissing, _ = x.discardMissing.Load().(string)
		if set, ok := x.flags.Load(m); ok {
			set.(func(*member.Config))(c)
		}
	})
	s.Procedures = append(s.Procedures, RollingRestart(s.Cluster),
		rig.Procedure{Name: capability.Backup.String(), Run: x.backUp},
		rig.Procedure{Name: "scheduled backup", Run: x.scheduleBackup})
	s.Disasters = append(s.Disasters, rig.Procedure{Name: capability.Restore.String(), Run: x.restore})
	for _, cell := range []struct {
		capability.Procedure
		to           *[]rig.Procedure
		run, refused run
	}{
		{capability.Add, &s.Procedures, x.add, x.refuseAdd},
		{capability.Remove, &s.Procedures, x.remove, x.refuseRemove},
		{capability.Replace, &s.Procedures, x.replace, x.refuseReplace},
		{capability.Move, &s.Procedures, x.move, x.refuseMove},
		{capability.ForceNewCluster, &s.Disasters, x.forceNewCluster, x.refuseForce},
	} {
		if s.Row.Supports(cell.Procedure) {
			*cell.to = append(*cell.to, rig.Procedure{Name: cell.String(), Run: cell.run})
		} else {
			s.Procedures = append(s.Procedures, rig.Procedure{Name: cell.String() + " refused", Run: cell.refused})
		}
	}
	x.addDiskDamage()
	addZones(s)
	if s.Row.TransfersLeadership() {
		s.Procedures = append(s.Procedures, rig.Procedure{Name: "leadership transfer", Run: x.transferLeadership})
	}
}

// others returns all machines but one.
func (x *matrix) others(m *rig.Machine) []*rig.Machine {
	return slices.DeleteFunc(x.Machines(), func(other *rig.Machine) bool { return other == m })
}

// victim returns a random machine. It prefers the leader, whose loss matters most.
func victim(c *rig.Cluster, r *rng.Source) *rig.Machine {
	m := c.Pick(r)
	if leader := c.Leader(); r.Below(3) == 0 && leader != nil {
		return leader
	}
	return m
}

// restartWith restarts a member with additional flags, which it gets at each start until the result is called.
func (x *matrix) restartWith(m *rig.Machine, set func(*member.Config)) (unset func()) {
	release := m.Down(rig.Terminate)
	x.flags.Store(m, set)
	release()
	return func() { x.flags.Delete(m) }
}

// awaitExit waits until a member has exited with an error that is expected.
func (x *matrix) awaitExit(ctx context.Context, m *rig.Machine, expected func(error) bool) error {
	for err := m.Exit(); err == nil || !expected(err); err = m.Exit() {
		if !rig.Sleep(ctx, 100*time.Millisecond) {
			return errors.Join(fmt.Errorf("%s does not exit as expected", m), err)
		}
	}
	return nil
}

func (x *matrix) transferLeadership(ctx context.Context, r *rng.Source) error {
	if len(x.Machines()) == 1 {
		return rig.ErrSkipped
	}
	target := rng.Pick(r, x.others(x.Leader()))
	id, err := x.idOf(ctx, target)
	if err != nil {
		return err
	}
	x.Logf("transfer the leadership to %s", target)
	return x.Retry(ctx, func(ctx context.Context) error {
		leader := x.Leader()
		if leader == nil {
			return errors.New("there is no leader")
		}
		return x.at(leader, func(c *clientv3.Client) error {
			_, err := c.MoveLeader(ctx, id)
			if err != nil && strings.Contains(err.Error(), "has the leader priority") {
				x.Reach("leadership transfer refused for a priority")
				return nil
			}
			return err
		})
	})
}

// at calls f with a client that is connected to a member itself, and not to a proxy.
func (x *matrix) at(m *rig.Machine, f func(*clientv3.Client) error) error {
	client, err := x.EtcdAt(m.ClientURL())
	if err == nil {
		err = f(client)
	}
	if err != nil {
		return fmt.Errorf("at %s: %w", m, err)
	}
	return nil
}
