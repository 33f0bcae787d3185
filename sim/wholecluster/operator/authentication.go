package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// Authentication has the procedures that change users, roles and the state of authentication.
//
// A change that has timed out may still be applied, even after a later one that reverses it. So the procedures draw no
// conclusion that such a change could falsify.
type Authentication struct {
	cluster *rig.Cluster
	tenants int
	// lateEnable and lateDisable say that a request to do so has had an unknown outcome.
	lateEnable, lateDisable bool
	enabled                 bool
}

// NewAuthentication returns the procedures for a cluster in which authentication is disabled.
func NewAuthentication(c *rig.Cluster) *Authentication { return &Authentication{cluster: c} }

// Procedures returns the procedures. Those that revoke access first enable authentication.
func (a *Authentication) Procedures() []rig.Procedure {
	toggle := rig.Procedure{Name: "toggle authentication", Run: func(ctx context.Context, _ *rng.Source) error {
		if a.enabled {
			return a.disable(ctx)
		}
		return a.Enable(ctx)
	}}
	// Few seeds have these procedures, so the one that only they run gets more weight.
	return append(a.revocationProcedures(), toggle, toggle, toggle)
}

func (a *Authentication) revocationProcedures() []rig.Procedure {
	return []rig.Procedure{
		{Name: "revoke credentials", Run: func(ctx context.Context, r *rng.Source) error {
			return a.revoke(ctx, r, rng.Pick(r, credentialRevocations))
		}},
		{Name: "revoke permission", Run: func(ctx context.Context, r *rng.Source) error {
			return a.revoke(ctx, r, rng.Pick(r, permissionRevocations))
		}},
	}
}

// An authChange is one request of root.
type authChange func(context.Context, *clientv3.Client) error

// errorOf drops a response.
func errorOf[R any](_ R, err error) error { return err }

func isAnyOf(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// ask retries a change until it succeeds. It sends it only to a member that has just served a read, which makes
// unknown outcomes rare, and sets late if there was one.
func (a *Authentication) ask(ctx context.Context, late *bool, change authChange) error {
	return a.cluster.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		if _, err := client.Get(ctx, "health"); err != nil {
			return err
		}
		err := change(ctx, client)
		*late = *late || err != nil
		return err
	})
}

// Enable creates the user root and enables authentication. No member may then serve an anonymous client.
func (a *Authentication) Enable(ctx context.Context) error {
	if a.enabled {
		return nil
	}
	if err := a.cluster.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.UserAdd(ctx, rig.RootUser, rig.RootPassword)
		if err == nil || errors.Is(err, rpctypes.ErrUserAlreadyExist) {
			_, err = client.UserGrantRole(ctx, rig.RootUser, "root")
		}
		return err
	}); err != nil {
		return fmt.Errorf("create root: %w", err)
	}
	var rootLost error
	if err := a.ask(ctx, &a.lateEnable, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.AuthEnable(ctx)
		if isAnyOf(err, rpctypes.ErrRootUserNotExist, rpctypes.ErrRootRoleNotExist) {
			rootLost, err = err, nil
		}
		return err
	}); err != nil {
		return fmt.Errorf("enable authentication: %w", err)
	}
	if rootLost != nil { // If a rollback explains it, the run goes on, and the procedure must still finish.
		a.cluster.Failf("root was created, but enabling authentication fails: %v", rootLost)
		return a.Enable(ctx)
	}
	a.enabled = true
	a.readAnonymously(ctx, func(m *rig.Machine, err error) {
		if err == nil && !a.lateDisable {
			a.cluster.Failf("%s serves an anonymous client after authentication was enabled", m)
		}
	})
	return nil
}

func (a *Authentication) disable(ctx context.Context) error {
	if err := a.ask(ctx, &a.lateDisable, func(ctx context.Context, client *clientv3.Client) error {
		return errorOf(client.AuthDisable(ctx))
	}); err != nil {
		return fmt.Errorf("disable authentication: %w", err)
	}
	a.enabled = false
	a.readAnonymously(ctx, func(m *rig.Machine, err error) {
		if err == nil {
			a.cluster.Reach("etcd: authentication disabled")
		}
	})
	return a.cluster.Ask(ctx, func(ctx context.Context, client *clientv3.Client) error {
		status, err := client.AuthStatus(ctx)
		if err == nil && status.Enabled && !a.lateEnable {
			a.cluster.Failf("authentication is still enabled after it was disabled")
		}
		return err
	})
}

func (a *Authentication) readAnonymously(ctx context.Context, judge func(*rig.Machine, error)) {
	atEachMachine(ctx, a.cluster, func(ctx context.Context, m *rig.Machine) {
		if client, err := a.cluster.NewEtcd("", "", a.cluster.EndpointOf(m)); err == nil {
			defer client.Close()
			judge(m, errorOf(client.Get(ctx, "health")))
		}
	})
}
