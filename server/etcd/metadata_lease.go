package etcd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/process"
)

// A metadataLease lets a member of a sharded cluster rely on its own copy of the users, the alarms and the compaction
// revision. Requests for keys bypass the log that has those, so each barrier grants a lease on them instead. Whoever
// changes one acknowledges the change only when every member has applied it, or that member's lease has expired.
type metadataLease struct {
	*replica
	until atomic.Int64 // the expiry, by the Stopwatch
}

func newMetadataLease(r *replica) *metadataLease {
	return &metadataLease{replica: r}
}

// duration is long enough that an election in the meta group stops no request. All members must have the same
// election timeout.
func (l *metadataLease) duration() time.Duration { return 2 * l.Election }

func (l *metadataLease) valid() bool { return l.Stopwatch() < time.Duration(l.until.Load()) }

// wait returns once this member's store has every change that was acknowledged to a client.
func (l *metadataLease) wait(ctx context.Context) error {
	if l.valid() {
		return nil
	}
	return l.renew(ctx)
}

func (l *metadataLease) renew(ctx context.Context) error {
	until := l.Stopwatch() + l.duration()
	err := l.barrier(ctx)
	if err == nil {
		l.until.Store(int64(until)) // A slower call may store an earlier time, which is safe.
	}
	return err
}

// run renews the lease before it expires, until the server closes.
func (l *metadataLease) run() {
	for l.life.Err() == nil {
		_ = l.renew(l.life) // If it fails, requests wait for barriers of their own.
		pause(l.life, l.duration()/8)
	}
}

// propagate waits until no member relies on metadata older than this member's.
func (l *metadataLease) propagate(ctx context.Context) error {
	// The extra tenth allows for clock drift.
	expired, cancel := context.WithTimeout(ctx, l.duration()*11/10)
	defer cancel()
	var asked sync.WaitGroup
	for _, m := range l.Store.Members() {
		if to := process.ID(m.Replica); to != l.Self {
			asked.Go(func() {
				barrier := &pb.MemberListRequest{Linearizable: true}
				if _, err := pb.NewClusterClient(&peerConn{l.Group, to}).MemberList(expired, barrier); err != nil {
					<-expired.Done()
				}
			})
		}
	}
	asked.Wait()
	return clientError(ctx, ctx.Err())
}
