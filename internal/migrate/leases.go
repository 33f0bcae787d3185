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
		if err := t.grant(ctx, int64(l.ID), from.GrantedTTL); err != nil {
			return 0, err
		}
		to, err := o.To.TimeToLive(ctx, l.ID)
		if err != nil {
			return 0, fmt.Errorf("read lease %x of the copy: %w", uint64(l.ID), err)
		}
		if to.GrantedTTL < from.GrantedTTL { // It may be longer: each cluster has a minimum.
			return 0, differs("lease %x has %d s instead of %d s", uint64(l.ID), to.GrantedTTL, from.GrantedTTL)
		}
	}
	for id := range t.leases {
		if there[id] {
			continue
		}
		delete(t.leases, id)
		if _, err := o.To.Revoke(ctx, clientv3.LeaseID(id)); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return 0, fmt.Errorf("revoke lease %x: %w", uint64(id), err)
		}
	}
	return len(there), nil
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
