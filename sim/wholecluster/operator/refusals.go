package operator

import (
	"context"
	"crypto/ed25519"
	"errors"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/internal/signing"
	"althing/process"
	"althing/server/capability"
	"althing/server/member"
	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// isRefusal reports whether an error gives the reason why the row lacks a procedure.
func (x *matrix) isRefusal(p capability.Procedure, err error) bool {
	row := capability.Of(x.Row.Protocol, len(x.Row.Flags) > 0) // Members call both sharded rows by the same name.
	reason, _, _ := strings.Cut(row.Refusal(p, capability.Target{}), ";")
	return strings.Contains(err.Error(), reason)
}

// refused retries a membership change until a member refuses it as the matrix says.
func (x *matrix) refused(
	ctx context.Context, p capability.Procedure, change func(context.Context, *clientv3.Client) error,
) error {
	accepted := false
	err := x.admin(ctx, func(ctx context.Context, c *clientv3.Client) error {
		err := change(ctx, c)
		if accepted = err == nil; accepted || x.isRefusal(p, err) {
			return nil
		}
		return err
	})
	if accepted {
		return errors.New("the cluster has accepted the change")
	}
	return err
}

// vacantURLs returns the peer URLs of an address at which no machine runs, with an unused key if members sign.
func (x *matrix) vacantURLs() []string {
	key := ""
	if x.Protocol.Facts.Faults == process.Byzantine {
		key = signing.Of(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))).String() + "@"
	}
	return []string{x.Scheme() + "://" + key + "127.1.1.1:2380"}
}

func (x *matrix) refuseAdd(ctx context.Context, _ *rng.Source) error {
	return x.refused(ctx, capability.Add, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberAdd(ctx, x.vacantURLs())
		return err
	})
}

func (x *matrix) refuseMove(ctx context.Context, r *rng.Source) error {
	id, err := x.idOf(ctx, victim(x.Cluster, r))
	if err != nil {
		return err
	}
	return x.refused(ctx, capability.Move, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberUpdate(ctx, id, x.vacantURLs())
		return err
	})
}

func (x *matrix) refuseRemove(ctx context.Context, r *rng.Source) error {
	id, err := x.idOf(ctx, victim(x.Cluster, r))
	if err != nil {
		return err
	}
	return x.refuseRemovalOf(ctx, id)
}

func (x *matrix) refuseRemovalOf(ctx context.Context, id uint64) error {
	return x.refused(ctx, capability.Remove, func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.MemberRemove(ctx, id)
		return err
	})
}

// refuseReplace takes the first step of a replacement: the removal of a member that is down.
func (x *matrix) refuseReplace(ctx context.Context, r *rng.Source) error {
	if x.Tolerates(len(x.Machines())) == 0 {
		return rig.ErrSkipped
	}
	m := victim(x.Cluster, r)
	id, err := x.idOf(ctx, m)
	if err != nil {
		return err
	}
	release := m.Down(rig.Kill)
	err = x.refuseRemovalOf(ctx, id)
	if release(); err != nil {
		return err
	}
	return x.AwaitReady(ctx, m)
}

// refuseForce starts a member with --force-new-cluster. It must exit, and work again without the flag.
func (x *matrix) refuseForce(ctx context.Context, r *rng.Source) error {
	m := victim(x.Cluster, r)
	x.Logf("restart %s with --force-new-cluster", m)
	earlier, endExcuse := m.Exit(), m.Excuse()
	unset := x.restartWith(m, func(c *member.Config) { c.ForceNewCluster = true })
	if err := x.awaitExit(ctx, m, func(err error) bool {
		return !errors.Is(err, earlier) && x.isRefusal(capability.ForceNewCluster, err)
	}); err != nil {
		return err
	}
	unset()
	endExcuse()
	return x.AwaitReady(ctx, m)
}
