package operator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

const (
	tenantPassword, changedPassword = "first", "second"
	// tenantSecret is the value that root writes after a revocation.
	tenantSecret = "written after the revocation"
)

// A tenant is the name of a user, of its role, and of the one key that it may read and write.
type tenant = string

// A revocation takes a tenant's access away.
type revocation struct {
	name string
	do   func(context.Context, *clientv3.Client, tenant) error
	// endsLogin says that the password stops working, and endsWatch that open watches do.
	endsLogin, endsWatch bool
}

var credentialRevocations = []revocation{
	{"a change of password", func(ctx context.Context, c *clientv3.Client, t tenant) error {
		return errorOf(c.UserChangePassword(ctx, t, changedPassword))
	}, true, false},
	{"the deletion of the user", func(ctx context.Context, c *clientv3.Client, t tenant) error {
		return errorOf(c.UserDelete(ctx, t))
	}, true, true},
}

var permissionRevocations = []revocation{
	{"the revocation of the permission", func(ctx context.Context, c *clientv3.Client, t tenant) error {
		return errorOf(c.RoleRevokePermission(ctx, t, t, ""))
	}, false, true},
	{"the revocation of the role", func(ctx context.Context, c *clientv3.Client, t tenant) error {
		return errorOf(c.UserRevokeRole(ctx, t, t))
	}, false, true},
	{"the deletion of the role", func(ctx context.Context, c *clientv3.Client, t tenant) error {
		return errorOf(c.RoleDelete(ctx, t))
	}, false, true},
}

// Revocations returns a workload that revokes access about once in five periods, beside any other procedure. It
// replaces Procedures in a cluster that has authentication enabled from the start.
func (a *Authentication) Revocations(period time.Duration) rig.Workload {
	return revocations{a, period}
}

type revocations struct {
	auth   *Authentication
	period time.Duration
}

func (w revocations) revokeAny(ctx context.Context, r *rng.Source) error {
	p := rng.Pick(r, w.auth.revocationProcedures())
	err := p.Run(ctx, r)
	if err == nil {
		w.auth.cluster.Reach("procedure: " + p.Name)
	}
	return err
}

// Run implements rig.Workload.
func (w revocations) Run(ctx context.Context) {
	for r := w.auth.cluster.Random("revocations"); rig.Sleep(ctx, r.Around(5*w.period)); {
		_ = w.revokeAny(ctx, r) // It fails only when ctx ends.
	}
}

// Check implements rig.Workload. Without faults, a revocation must finish.
func (w revocations) Check(ctx context.Context) error {
	return w.revokeAny(ctx, w.auth.cluster.Random("last revocation"))
}

// revoke creates a tenant, lets it log in at all members, and takes its access away. After any request of unknown
// outcome, it starts over with a new tenant.
func (a *Authentication) revoke(ctx context.Context, r *rng.Source, how revocation) error {
	if a.lateDisable {
		return rig.ErrSkipped
	}
	for {
		if err := a.Enable(ctx); err != nil {
			return err
		}
		a.tenants++
		err := a.revokeOnce(ctx, fmt.Sprintf("%c-tenant-%d", 'a'+r.Below(26), a.tenants), how)
		if err == nil || !rig.Sleep(ctx, a.cluster.Election) {
			return err
		}
	}
}

// askOnce sends a change once, to a member that serves.
func (a *Authentication) askOnce(ctx context.Context, change authChange) (result error) {
	if err := a.ask(ctx, new(bool), func(ctx context.Context, client *clientv3.Client) error {
		result = change(ctx, client)
		return nil
	}); err != nil {
		return err
	}
	return result
}

func (a *Authentication) createTenant(ctx context.Context, t tenant) error {
	for _, change := range []authChange{
		func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.RoleAdd(ctx, t)) },
		func(ctx context.Context, c *clientv3.Client) error {
			return errorOf(c.RoleGrantPermission(ctx, t, t, "", clientv3.PermissionType(clientv3.PermReadWrite)))
		},
		func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.UserAdd(ctx, t, tenantPassword)) },
		func(ctx context.Context, c *clientv3.Client) error { return errorOf(c.UserGrantRole(ctx, t, t)) },
	} {
		if err := a.askOnce(ctx, change); err != nil {
			return fmt.Errorf("create %s: %w", t, err)
		}
	}
	return a.checkListed(ctx, t)
}

// checkListed reads a new tenant back. Each read has its own timeout, because it may take several blocks.
func (a *Authentication) checkListed(ctx context.Context, t tenant) error {
	var (
		users *clientv3.AuthUserListResponse
		roles *clientv3.AuthRoleListResponse
		user  *clientv3.AuthUserGetResponse
		role  *clientv3.AuthRoleGetResponse
		err   error
	)
	for _, read := range []authChange{
		func(ctx context.Context, c *clientv3.Client) (err error) { users, err = c.UserList(ctx); return err },
		func(ctx context.Context, c *clientv3.Client) (err error) { roles, err = c.RoleList(ctx); return err },
		func(ctx context.Context, c *clientv3.Client) (err error) { user, err = c.UserGet(ctx, t); return err },
		func(ctx context.Context, c *clientv3.Client) (err error) { role, err = c.RoleGet(ctx, t); return err },
	} {
		if err = a.askOnce(ctx, read); err != nil {
			break
		}
	}
	if err == nil && (!slices.Contains(users.Users, t) || !slices.Contains(roles.Roles, t) ||
		!slices.Equal(user.Roles, []string{t}) || len(role.Perm) != 1 || string(role.Perm[0].Key) != t) {
		a.cluster.Failf("%s is incomplete: users %q, roles %q, its roles %q, its permissions %v",
			t, users.Users, roles.Roles, user.Roles, role.Perm)
	}
	return err
}

func (a *Authentication) revokeOnce(ctx context.Context, t tenant, how revocation) error {
	if err := a.createTenant(ctx, t); err != nil {
		return err
	}
	c := a.cluster
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	logins := make(map[*rig.Machine]*tenantLogin)
	atEachMachine(ctx, c, func(request context.Context, m *rig.Machine) {
		client, err := c.NewEtcd("", "", c.EndpointOf(m))
		if err != nil {
			return
		}
		context.AfterFunc(ctx, func() { _ = client.Close() }) // Nothing depends on how the connection ends.
		l := &tenantLogin{cluster: c, machine: m, client: client, tenant: t, how: how}
		err = l.open(request)
		mu.Lock()
		defer mu.Unlock()
		if err == nil {
			go l.watch(ctx)
			logins[m] = l
		} else if errors.Is(err, rpctypes.ErrAuthNotEnabled) {
			a.enabled = false // This has failed the run, unless a rollback explains it. Then it must be enabled again.
		}
	})
	if len(logins) == 0 {
		return fmt.Errorf("%s cannot log in and write at any member", t)
	}
	err := a.askOnce(ctx, func(ctx context.Context, root *clientv3.Client) error {
		if err := how.do(ctx, root, t); err != nil {
			return err
		}
		return errorOf(root.Put(ctx, t, tenantSecret))
	})
	if err != nil {
		return fmt.Errorf("%s of %s: %w", how.name, t, err)
	}
	atEachMachine(ctx, c, func(ctx context.Context, m *rig.Machine) {
		if l := logins[m]; l != nil {
			l.checkRevoked(ctx)
		}
	})
	return nil
}

// A tenantLogin is a tenant's token at one member. Its client has no password, so it cannot log in again by itself.
type tenantLogin struct {
	cluster *rig.Cluster
	machine *rig.Machine
	client  *clientv3.Client
	tenant  tenant
	how     revocation
	token   string
}

func (l *tenantLogin) withToken(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, l.token)
}

// open logs in, and proves that the token works for the tenant's key and for no other.
func (l *tenantLogin) open(ctx context.Context) error {
	response, err := l.client.Authenticate(ctx, l.tenant, tenantPassword)
	if isAnyOf(err, rpctypes.ErrAuthFailed, rpctypes.ErrAuthNotEnabled) {
		l.cluster.Failf("%s rejects the password of %s: %v", l.machine, l.tenant, err)
	}
	if err != nil {
		return err
	}
	l.token = response.Token
	ctx = l.withToken(ctx)
	if _, err := l.client.Put(ctx, l.tenant+"/other", ""); err == nil {
		l.cluster.Failf("%s lets %s write a key without permission", l.machine, l.tenant)
	}
	return errorOf(l.client.Put(ctx, l.tenant, "before"))
}

func (l *tenantLogin) fail(what string) {
	l.cluster.Failf("after %s, %s lets %s %s", l.how.name, l.machine, l.tenant, what)
}

func (l *tenantLogin) watch(ctx context.Context) {
	for response := range l.client.Watch(l.withToken(ctx), l.tenant) {
		for _, e := range response.Events {
			if l.how.endsWatch && string(e.Kv.Value) == tenantSecret {
				l.fail("watch a later write")
			}
		}
	}
}

// checkRevoked tries the old credentials. A member that lags may serve a stale read, but nothing that is newer.
func (l *tenantLogin) checkRevoked(ctx context.Context) {
	old := l.withToken(ctx)
	stale, err := l.client.Get(old, l.tenant, clientv3.WithSerializable())
	if err == nil && len(stale.Kvs) > 0 && string(stale.Kvs[0].Value) == tenantSecret {
		l.fail("read a later write")
	}
	if _, err := l.client.Get(old, l.tenant); err == nil {
		l.fail("read with its old token")
	}
	switch _, err := l.client.Put(old, l.tenant, "after"); {
	case err == nil:
		l.fail("write with its old token")
	case isAnyOf(err, rpctypes.ErrPermissionDenied, rpctypes.ErrInvalidAuthToken, rpctypes.ErrAuthOldRevision):
		l.cluster.Reach("etcd: revoked token refused")
	}
	again, err := l.client.Authenticate(ctx, l.tenant, tenantPassword)
	if err != nil {
		return
	}
	if l.how.endsLogin {
		l.fail("log in with its old password")
	}
	fresh := metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, again.Token)
	if _, err := l.client.Put(fresh, l.tenant, "after"); err == nil {
		l.fail("write with a new token")
	}
}
