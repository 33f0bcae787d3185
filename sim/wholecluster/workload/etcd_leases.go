package workload

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// EtcdLeases checks that no lease ends early, that each one expires, and that no key outlives its lease.
type EtcdLeases struct {
	cluster *rig.Cluster
	period  time.Duration
	next    atomic.Int64

	pending []*heldLease // whose keys still existed when the clients stopped
}

// NewEtcdLeases returns the workload. Each of its clients sends about two requests in a period.
func NewEtcdLeases(c *rig.Cluster, period time.Duration) *EtcdLeases {
	return &EtcdLeases{cluster: c, period: period}
}

// A heldLease is a lease with keys, and what its holder knows about its end.
type heldLease struct {
	cluster *rig.Cluster
	id      clientv3.LeaseID
	ttl     time.Duration
	keys    []string

	safeUntil time.Time // the lease cannot expire earlier; zero once a revocation was sent
	ended     string    // the response that said that the lease has ended, if any

	// A new leader grants the full TTL again, so a lease is overdue only after a time without any change.
	calm      leaseConditions
	calmSince time.Time // zero after a renewal
}

type leaseConditions struct {
	health int64
	leader *rig.Machine
}

// Run implements rig.Workload.
func (w *EtcdLeases) Run(ctx context.Context) {
	var held [3]*heldLease
	var renewals [len(held)]int
	clients(ctx, w.cluster, "leases", len(held), w.period/2, func(ctx context.Context, i int, r *rng.Source) {
		c, err := connectEtcd(w.cluster, i, r)
		if err != nil {
			return
		}
		switch l := held[i]; {
		case l == nil:
			held[i], renewals[i] = w.grant(ctx, c, r), r.Below(5)
		case renewals[i] > 0 && r.Below(2) == 0:
			renewals[i]--
			l.renew(ctx, c)
		case r.Below(20) == 0:
			l.revoke(ctx, c)
		default:
			if r.Below(2) == 0 {
				l.askTimeToLive(ctx, c)
			}
			if l.observe(ctx, c) == nil {
				held[i] = nil
			}
		}
	})
	for _, l := range held {
		if l != nil {
			w.pending = append(w.pending, l)
		}
	}
}

// grant returns nil unless it has a lease with keys.
func (w *EtcdLeases) grant(ctx context.Context, c etcdSession, r *rng.Source) *heldLease {
	sent := time.Now()
	granted, err := c.Grant(ctx, int64(2+r.Below(4)))
	if err != nil {
		return nil
	}
	l := &heldLease{cluster: w.cluster, id: granted.ID, ttl: time.Duration(granted.TTL) * time.Second}
	l.extend(sent)
	var puts []clientv3.Op
	for range 1 + r.Below(2) {
		key := fmt.Sprintf("%c/lease/%d", 'a'+r.Below(26), w.next.Add(1))
		l.keys, puts = append(l.keys, key), append(puts, clientv3.OpPut(key, "", clientv3.WithLease(l.id)))
	}
	if c, err = connectEtcd(w.cluster, c.id, r); err == nil {
		_, err = c.Txn(ctx).Then(puts...).Commit()
	}
	if errors.Is(err, rpctypes.ErrLeaseNotFound) {
		l.end("a put", c)
	}
	if err != nil {
		return nil
	}
	return l
}

// extend notes an acknowledged grant or renewal. The TTL counts from when it was sent, on the fastest clock.
func (l *heldLease) extend(sent time.Time) {
	l.safeUntil = sent.Add(time.Duration(float64(l.ttl) / (1 + l.cluster.MaxDrift)))
}

// end notes a response that says that the lease has ended.
func (l *heldLease) end(request string, c etcdSession) {
	l.ended = fmt.Sprintf("%s at %s", request, c.machine)
	l.checkNotEarly(l.ended)
}

func (l *heldLease) checkNotEarly(evidence string) {
	if left := time.Until(l.safeUntil); left > 0 {
		l.cluster.Failf("lease %x with TTL %v has ended %v early, says %s", l.id, l.ttl, left, evidence)
	}
}

func (l *heldLease) renew(ctx context.Context, c etcdSession) {
	sent := time.Now()
	l.calmSince = time.Time{}
	switch _, err := c.KeepAliveOnce(ctx, l.id); {
	case errors.Is(err, rpctypes.ErrLeaseNotFound):
		l.end("a renewal", c)
	case err != nil:
	case l.ended != "":
		l.cluster.Failf("%s renews lease %x, which %s had found ended", c.machine, l.id, l.ended)
	case !l.safeUntil.IsZero():
		l.cluster.Reach("etcd: lease renewed")
		l.extend(sent)
	}
}

func (l *heldLease) revoke(ctx context.Context, c etcdSession) {
	l.safeUntil = time.Time{}
	if _, err := c.Revoke(ctx, l.id); err == nil {
		l.end("a revocation", c)
	}
}

func (l *heldLease) askTimeToLive(ctx context.Context, c etcdSession) {
	switch response, err := c.TimeToLive(ctx, l.id, clientv3.WithAttachedKeys()); {
	case err != nil:
	case response.TTL < 0:
		l.end("its time to live", c)
	case time.Duration(response.GrantedTTL)*time.Second != l.ttl,
		len(response.Keys) != len(l.keys) && time.Now().Before(l.safeUntil):
		l.cluster.Failf("lease %x has TTL %v and the keys %q, but %s says %d s and %q",
			l.id, l.ttl, l.keys, c.machine, response.GrantedTTL, response.Keys)
	}
}

// observe reads the keys, and returns nil if they are all gone.
func (l *heldLease) observe(ctx context.Context, c etcdSession) error {
	var gets []clientv3.Op
	for _, key := range l.keys {
		gets = append(gets, clientv3.OpGet(key))
	}
	sent := time.Now()
	response, err := c.Txn(ctx).Then(gets...).Commit()
	if err != nil {
		l.calmSince = time.Time{}
		return err
	}
	left := len(valuesOfTxn(response))
	if left < len(l.keys) {
		l.checkNotEarly(fmt.Sprintf("a read of %q at %s", l.keys, c.machine))
	}
	if left == 0 {
		if !l.safeUntil.IsZero() {
			l.cluster.Reach("etcd: lease expired")
		}
		return nil
	}
	if l.ended != "" {
		l.cluster.Failf("%s still has keys of %q, although %s had found lease %x ended",
			c.machine, l.keys, l.ended, l.id)
	}
	l.checkNotOverdue(sent)
	return fmt.Errorf("lease %x with TTL %v has not expired: %s has keys of %q", l.id, l.ttl, c.machine, l.keys)
}

// checkNotOverdue is called when a read that was sent at some time has found a key.
func (l *heldLease) checkNotOverdue(sent time.Time) {
	c := l.cluster
	serving, health := c.Health()
	if now := (leaseConditions{health, c.Leader()}); now != l.calm || l.calmSince.IsZero() || len(serving) == 0 {
		l.calm, l.calmSince = now, time.Now()
	}
	grace := c.RequestTimeout() // It covers the extension by one election, and the commit of the expiry.
	if len(serving) < len(c.Machines()) {
		grace = c.Patience
	}
	if calm := sent.Sub(l.calmSince); calm > time.Duration(float64(l.ttl)/(1-c.MaxDrift))+grace {
		c.Failf("lease %x with TTL %v still has keys of %q after %v without a renewal, a new fault or a new leader",
			l.id, l.ttl, l.keys, calm)
	}
}

// Check implements rig.Workload. The remaining leases must expire.
func (w *EtcdLeases) Check(ctx context.Context) error {
	r := w.cluster.Random("last leases")
	for _, l := range w.pending {
		if err := w.cluster.Retry(ctx, func(ctx context.Context) error {
			c, err := connectEtcd(w.cluster, 0, r)
			if err != nil {
				return err
			}
			return l.observe(ctx, c)
		}); err != nil {
			return err
		}
	}
	return nil
}
