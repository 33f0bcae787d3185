package migrate

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// matchLeases gives the target exactly the leases of the source, and compares their times to live. A watch does not
// show leases without keys, but their owners go on renewing them after the switch.
func (o *Options) matchLeases(ctx context.Context, t *target) (leases int, err error) {
	alive, err := o.From.Leases(ctx)
	if err != nil {
		return 0, fmt.Errorf("read the leases: %w", err)
	}
	there := make(map[int64]bool)
	for _, l := range alive.Leases {
		from, err := o.From.TimeToLive(ctx, l.ID)
		if err != nil {
			return 0, fmt.Errorf("read lease %x: %w", uint64(l.ID), err)
		}
		if from.GrantedTTL <= 0 {
			continue // It has just ended.
		}
		there[int64(l.ID)] = true
		if err := t.match(ctx, int64(l.ID), from.GrantedTTL); err != nil {
			return 0, err
		}
	}
	return len(there), t.revokeOthers(ctx, there)
}

// match gives the target a lease with a time to live. It may have the ID already with another time, because the source
// can grant an ID again after its lease has ended.
func (t *target) match(ctx context.Context, id, ttl int64) error {
	if err := t.grant(ctx, id, ttl); err != nil {
		return err
	}
	l, err := t.lease(ctx, id)
	if err != nil || l.GrantedTTL == ttl {
		return err
	}
	if l.GrantedTTL > ttl { // Each cluster has a minimum, which only a grant reveals.
		probe, err := t.c.Grant(ctx, ttl)
		if err != nil {
			return fmt.Errorf("grant a lease of %d s: %w", ttl, err)
		}
		if err := t.revoke(ctx, int64(probe.ID)); err != nil || probe.TTL == l.GrantedTTL {
			return err
		}
	}
	if len(l.Keys) > 0 { // They would have to be written again, out of order.
		return differs("lease %x has %d s instead of %d s", uint64(id), l.GrantedTTL, ttl)
	}
	if err := t.revoke(ctx, id); err != nil {
		return err
	}
	return t.grant(ctx, id, ttl)
}

// revokeOthers ends all leases of the target but some, including those of earlier runs. It deletes no key.
func (t *target) revokeOthers(ctx context.Context, keep map[int64]bool) error {
	all, err := t.c.Leases(ctx)
	if err != nil {
		return fmt.Errorf("read the leases of the copy: %w", err)
	}
	for _, status := range all.Leases {
		id := int64(status.ID)
		if keep[id] {
			continue
		}
		l, err := t.lease(ctx, id)
		if err != nil {
			return err
		}
		if len(l.Keys) > 0 {
			return differs("the key %q has the lease %x, which the source does not have", l.Keys[0], uint64(id))
		}
		if err := t.revoke(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// lease reads a lease of the target, with its keys.
func (t *target) lease(ctx context.Context, id int64) (*clientv3.LeaseTimeToLiveResponse, error) {
	l, err := t.c.TimeToLive(ctx, clientv3.LeaseID(id), clientv3.WithAttachedKeys())
	if err != nil {
		return nil, fmt.Errorf("read lease %x of the copy: %w", uint64(id), err)
	}
	return l, nil
}

func (t *target) revoke(ctx context.Context, id int64) error {
	delete(t.leases, id)
	if _, err := t.c.Revoke(ctx, clientv3.LeaseID(id)); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return fmt.Errorf("revoke lease %x: %w", uint64(id), err)
	}
	return nil
}

// know makes sure that the target has a lease, if the source still has it.
func (o *Options) know(ctx context.Context, t *target, lease int64) error {
	if lease == 0 || t.leases[lease] {
		return nil
	}
	l, err := o.From.TimeToLive(ctx, clientv3.LeaseID(lease))
	if err != nil {
		return fmt.Errorf("read lease %x: %w", uint64(lease), err)
	}
	return t.grant(ctx, lease, l.GrantedTTL)
}

// resume keeps the leases alive that the target has from an earlier run. One that ran out since then has taken
// its keys with it.
func (o *Options) resume(ctx context.Context, t *target) error {
	from, err := o.From.Leases(ctx)
	to, err2 := o.To.Leases(ctx)
	if err := errors.Join(err, err2); err != nil {
		return fmt.Errorf("read the leases: %w", err)
	}
	there := make(map[clientv3.LeaseID]bool)
	for _, l := range to.Leases {
		there[l.ID] = true
	}
	for _, l := range from.Leases {
		if there[l.ID] {
			if err := o.know(ctx, t, int64(l.ID)); err != nil {
				return err
			}
			continue
		}
		held, err := o.From.TimeToLive(ctx, l.ID, clientv3.WithAttachedKeys())
		if err != nil {
			return fmt.Errorf("read lease %x: %w", uint64(l.ID), err)
		}
		for _, k := range held.Keys {
			r, err := o.From.Get(ctx, string(k))
			if err != nil {
				return fmt.Errorf("read the keys of lease %x: %w", uint64(l.ID), err)
			}
			if len(r.Kvs) > 0 && r.Kvs[0].ModRevision <= t.at {
				return ErrExpired
			}
		}
	}
	return nil
}
