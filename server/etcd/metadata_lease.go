package etcd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/process"
)

// In a divided cluster, requests for keys do not pass the log that has users, alarms and the last compaction. A member
// takes these from its own store, and trusts that for a while after each barrier. Whoever changes one of them answers
// only when every member has the change, or trusts its store no longer.

// trust says until when this member may rely on its store.
type trust struct {
	origin time.Time
	until  atomic.Int64 // since origin
}

func (t *trust) holds(now time.Time) bool { return now.Sub(t.origin) < time.Duration(t.until.Load()) }

// trustTime is how long a barrier is trusted: an election in the home group stops no request. All members must have
// the same election timeout.
func (s *Server) trustTime() time.Duration { return 2 * s.Election }

// trusted returns when this member's store lacks no change whose client was answered.
func (s *Server) trusted(ctx context.Context) error {
	if !s.Store.Sharded() || s.trust.holds(time.Now()) {
		return nil
	}
	return s.renewTrust(ctx)
}

func (s *Server) renewTrust(ctx context.Context) error {
	until := time.Since(s.trust.origin) + s.trustTime()
	err := s.barrier(ctx)
	if err == nil {
		s.trust.until.Store(int64(until)) // a slower call may store an earlier time, which is safe
	}
	return err
}

// keepTrust waits until the store is divided, and then renews the trust before it ends.
func (s *Server) keepTrust() {
	for s.Ranges != nil && !s.Store.Sharded() && pause(s.life, promotionInterval) {
	}
	if s.Store.Sharded() {
		close(s.divided)
	}
	for s.Store.Sharded() && s.life.Err() == nil {
		_ = s.renewTrust(s.life) // without it, requests wait for barriers of their own
		pause(s.life, s.trustTime()/8)
	}
}

// announce waits until no member relies on a state before the present one.
func (s *Server) announce(ctx context.Context) error {
	// A tenth more, for clocks that run at different rates.
	distrusted, cancel := context.WithTimeout(ctx, s.trustTime()*11/10)
	defer cancel()
	var asked sync.WaitGroup
	for _, m := range s.Store.Members() {
		if to := process.ID(m.Replica); to != s.Self {
			asked.Go(func() {
				barrier := &pb.MemberListRequest{Linearizable: true}
				if _, err := pb.NewClusterClient(&peerConn{s.Group, to}).MemberList(distrusted, barrier); err != nil {
					<-distrusted.Done()
				}
			})
		}
	}
	asked.Wait()
	return clientError(ctx, ctx.Err())
}
