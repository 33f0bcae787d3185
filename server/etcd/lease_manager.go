package etcd

import (
	"context"
	"errors"
	"sync"
	"time"

	"althing/process"
	"althing/server/kv"
)

// A leaseManager keeps the deadlines of leases while this member leads a crash fault-tolerant cluster.
type leaseManager struct {
	*replica
	propose proposeFunc

	// checkpointing orders checkpoints, so that an earlier one never overwrites a later one.
	checkpointing sync.Mutex
}

// run manages the leases whenever this member leads, until the server closes.
func (m *leaseManager) run() {
	for m.life.Err() == nil {
		st, changed := m.Group.Status()
		if st.Leader == m.Self {
			m.runEpoch(changed)
			continue
		}
		select {
		case <-changed:
		case <-m.life.Done():
		}
	}
}

// runEpoch keeps the deadlines until changed is closed. An expiry takes effect only through the log, and only in the
// lessor epoch that decided it, so it is harmless if two members believe that they are the lessor.
func (m *leaseManager) runEpoch(changed <-chan struct{}) {
	ctx, cancel := context.WithCancel(m.life)
	defer cancel()
	go func() {
		select {
		case <-changed:
			cancel()
		case <-ctx.Done():
		}
	}()
	lessor := m.Store.Lessor()
	defer lessor.Demote()
	for ctx.Err() == nil {
		result, err := m.propose(ctx, &kv.LeasePromote{})
		if err != nil {
			if ctx.Err() == nil {
				m.Log.Warn("could not take over the leases", "error", err)
			}
			pause(ctx, upkeepInterval)
			continue
		}
		// Leases are extended by one election, for clients whose renewals failed while there was no leader.
		if !lessor.Promote(result.Index, m.Election) {
			continue
		}
		for lessor.IsPrimary() && pause(ctx, upkeepInterval) { // This ends when another epoch starts in the log.
			m.expireLeases(ctx)
			m.checkpoint(ctx)
		}
	}
}

// renew gives a lease its full TTL from now, and returns that in seconds.
func (m *leaseManager) renew(ctx context.Context, epoch uint64, id int64) (ttl int64, err error) {
	if err := m.syncLease(ctx, id); err != nil {
		return 0, err
	}
	ttl, clear, err := m.Store.Lessor().KeepAlive(id)
	if errors.Is(err, kv.ErrLeaseExpired) {
		// The client must not learn of the expiry before the keys are gone.
		if waited := m.Store.Lessor().AwaitEnd(ctx, id); waited != nil {
			return 0, clientError(ctx, waited)
		}
	}
	if err != nil && !errors.Is(err, kv.ErrLeaseNotFound) {
		return 0, err
	}
	if clear != nil {
		if _, err := m.propose(ctx, clear); err != nil {
			return 0, err
		}
	}
	// A successor that was elected before the renewal does not know of it, and may let the lease expire. Only one that
	// is elected later grants the full TTL again. Likewise, a lease that has expired here may live on there.
	if confirmed := m.confirmLeadership(ctx, epoch); confirmed != nil {
		return 0, confirmed
	}
	if err == nil {
		m.Metrics.Clients.Renewed.Inc()
	}
	return ttl, err
}

// checkpoint records the remaining time of the leases for which that is due.
func (m *leaseManager) checkpoint(ctx context.Context) {
	m.checkpointing.Lock()
	defer m.checkpointing.Unlock()
	lessor := m.Store.Lessor()
	for c := lessor.Checkpoint(); c != nil; c = lessor.Checkpoint() {
		if !m.commitForLessor(ctx, c) {
			lessor.RecordAgain(c)
			return
		}
	}
}

// checkpointTimeout bounds how long checkpointAll delays a leadership transfer.
const checkpointTimeout = time.Second

// checkpointAll records the remaining time of all leases.
func (m *leaseManager) checkpointAll(ctx context.Context) {
	bounded, cancel := context.WithTimeout(ctx, checkpointTimeout)
	defer cancel()
	m.Store.Lessor().RecordAll()
	m.checkpoint(bounded)
}

// confirmLeadership returns an error unless this member still led, in the same epoch, at the time of the call. A
// barrier takes a round of the current leader, so this member would learn from it of any later epoch.
func (r *replica) confirmLeadership(ctx context.Context, epoch uint64) error {
	if err := r.barrier(ctx); err != nil {
		return err
	}
	if now, ok := r.leading(); !ok || now != epoch {
		return clientError(ctx, kv.ErrNotLessor)
	}
	return nil
}

// syncLease makes sure that this member knows a lease that was just granted through another one.
func (r *replica) syncLease(ctx context.Context, id int64) error {
	if _, ok := r.Store.Lease(id); ok {
		return nil
	}
	return r.barrier(ctx)
}

// expireLeases proposes the expiry of the leases that the lessor finds expired. If that fails, the lessor finds them
// again.
func (r *replica) expireLeases(ctx context.Context) {
	if c := r.Store.Lessor().Expired(); c != nil && r.commitForLessor(ctx, c) {
		r.Metrics.Clients.Expired.Add(float64(len(c.Leases)))
	}
}

// commitForLessor commits a decision of the lessor, and reports whether it has taken effect.
func (r *replica) commitForLessor(ctx context.Context, c kv.Command) bool {
	bounded, cancel := r.withTimeout(ctx)
	defer cancel()
	v, err := r.Group.Do(bounded, process.Command, kv.Encode(c))
	if err != nil {
		if ctx.Err() == nil {
			r.Log.Warn("could not propose the expiry of leases", "error", err)
		}
		return false
	}
	result, ok := v.(*kv.Result)
	return ok && result.Err == nil
}
