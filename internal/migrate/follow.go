package migrate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// pageKeys is how many keys are compared at a time.
const pageKeys = 1000

// progressEvery is how often the source is asked, after the switch, whether the watch has all.
const progressEvery = time.Second

// follow copies each revision of the source as it comes, until the switch, and then all that is left.
func (o *Options) follow(ctx context.Context, t *target, changes clientv3.WatchChan) error {
	o.Told(Progress{Following: true, Revision: t.at, Newest: t.at})
	over, end := o.Switch, int64(-1)
	var ask <-chan time.Time
	for end < 0 || t.at < end {
		select {
		case <-ask: // in a cluster of ranges the last revision may have no event
			if err := o.From.RequestProgress(clientv3.WithRequireLeader(ctx)); err != nil {
				return fmt.Errorf("ask the cluster to copy from how far the watch is: %w", err)
			}
		case <-over:
			now, err := o.From.Get(ctx, markerKey)
			if err != nil {
				return fmt.Errorf("ask the cluster to copy from for its last revision: %w", err)
			}
			over, end, ask = nil, now.Header.Revision, time.Tick(progressEvery)
		case r, ok := <-changes:
			if !ok {
				return errors.Join(errors.New("the cluster to copy from has ended the watch"), ctx.Err())
			}
			if err := r.Err(); err != nil {
				if r.CompactRevision != 0 {
					return ErrCompacted
				}
				return fmt.Errorf("follow the cluster to copy from: %w", err)
			}
			if r.IsProgressNotify() && end >= 0 && r.Header.Revision >= end {
				return nil
			}
			if err := o.take(ctx, t, r.Events); err != nil {
				return err
			}
			o.Told(Progress{Following: true, Revision: t.at, Newest: max(r.Header.Revision, t.at)})
		}
	}
	return nil
}

// take copies events, one revision after the other.
func (o *Options) take(ctx context.Context, t *target, events []*clientv3.Event) error {
	for len(events) > 0 {
		revision, n := events[0].Kv.ModRevision, 0
		var ops []clientv3.Op
		for ; n < len(events) && events[n].Kv.ModRevision == revision; n++ {
			k := events[n].Kv
			switch {
			case string(k.Key) == markerKey: // the source was copied to once
			case events[n].Type == mvccpb.Event_DELETE:
				ops = append(ops, clientv3.OpDelete(string(k.Key)))
			default:
				if err := o.know(ctx, t, k.Lease); err != nil {
					return err
				}
				ops = append(ops, t.put(string(k.Key), string(k.Value), k.Lease))
			}
		}
		events = events[n:]
		if revision <= t.at {
			continue // the first copy has it
		}
		if err := t.advance(ctx, revision, ops); err != nil {
			return err
		}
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

// dropLeases ends the leases that the source has no more. Their keys are gone already.
func (o *Options) dropLeases(ctx context.Context, t *target) error {
	alive, err := o.From.Leases(ctx)
	if err != nil {
		return fmt.Errorf("read the leases: %w", err)
	}
	there := make(map[int64]bool)
	for _, l := range alive.Leases {
		there[int64(l.ID)] = true
	}
	for id := range t.leases {
		if there[id] {
			continue
		}
		if _, err := o.To.Revoke(ctx, clientv3.LeaseID(id)); err != nil {
			return fmt.Errorf("revoke lease %x: %w", uint64(id), err)
		}
	}
	return nil
}

// compare reads both sides, and returns how many keys they have.
func (o *Options) compare(ctx context.Context, t *target) (keys int, err error) {
	from, to := &pages{c: o.From, revision: t.at}, &pages{c: o.To}
	for {
		a, err := from.next(ctx)
		b, err2 := to.next(ctx)
		switch err := errors.Join(err, err2); {
		case err != nil:
			return keys, fmt.Errorf("compare the copy: %w", err)
		case a == nil && b == nil:
			return keys, nil
		case a == nil:
			return keys, fmt.Errorf("%w: it has the key %q, which the source does not have", ErrDiffers, b.Key)
		case b == nil || !bytes.Equal(a.Key, b.Key) || !bytes.Equal(a.Value, b.Value):
			return keys, fmt.Errorf("%w at the key %q", ErrDiffers, a.Key)
		}
		keys++
	}
}

// pages reads all keys of a cluster as of one revision.
type pages struct {
	c        *clientv3.Client
	revision int64 // 0: that of the first page
	page     []*mvccpb.KeyValue
	last     []byte
	done     bool
}

// next returns the next key, nil at the end.
func (p *pages) next(ctx context.Context) (*mvccpb.KeyValue, error) {
	for len(p.page) == 0 && !p.done {
		r, err := p.c.Get(ctx, string(p.last)+"\x00", clientv3.WithFromKey(), clientv3.WithLimit(pageKeys),
			clientv3.WithRev(p.revision))
		if err != nil {
			return nil, err
		}
		if p.revision == 0 {
			p.revision = r.Header.Revision
		}
		if p.page, p.done = r.Kvs, !r.More; len(p.page) > 0 {
			p.last = p.page[len(p.page)-1].Key
		}
		if len(p.page) > 0 && string(p.page[0].Key) == markerKey {
			p.page = p.page[1:]
		}
	}
	if len(p.page) == 0 {
		return nil, nil
	}
	k := p.page[0]
	p.page = p.page[1:]
	return k, nil
}
