package etcd

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/server/kv"
)

// alarmTimeout is how long raising or clearing the alarm of the quota may take.
const alarmTimeout = time.Second

// A quota is what a server knows of the alarm that it raised itself.
type quota struct {
	mu       sync.Mutex
	raisedAt int64 // bytes in use then, at most QuotaBytes; 0: the server raised none
}

// exceeds reports whether so many more bytes are beyond the quota. What a compaction gave up
// does not count: the answer waits until that is removed.
func (s *Server) exceeds(ctx context.Context, bytes int64) (bool, error) {
	if s.inUse()+bytes <= s.QuotaBytes {
		return false, nil
	}
	_, compacted := s.Store.Revisions()
	if err := s.waitSwept(ctx, compacted); err != nil {
		return false, err
	}
	return s.inUse()+bytes > s.QuotaBytes, nil
}

// enforce refuses a request of so many bytes if they are beyond the quota, and raises the
// alarm. Each member decides this before a proposal, so that what is in the log does not depend
// on what the sweepers have removed. Requests under way are not counted.
func (s *Server) enforce(ctx context.Context, bytes int64) error {
	if s.inUse()+bytes <= s.QuotaBytes { // nearly always
		return nil
	}
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	over, err := s.exceeds(bounded, bytes)
	if err != nil {
		return clientError(ctx, err)
	}
	if !over {
		return nil
	}
	if s.quota.mu.TryLock() { // otherwise somebody else is raising the alarm
		defer s.quota.mu.Unlock()
		if !s.alarmRaised() {
			s.setAlarm(true)
		}
	}
	return rpctypes.ErrGRPCNoSpace
}

// reconcile raises the alarm if other members' requests went beyond the quota, and clears it
// once a tenth of the quota is free again. It clears only what this server raised: an alarm that
// somebody else raised, or that is older than this server, an operator clears.
func (s *Server) reconcile() {
	ctx, cancel := context.WithTimeout(s.life, alarmTimeout)
	defer cancel()
	over, err := s.exceeds(ctx, 0)
	if err != nil {
		return // it is looked at again
	}
	s.quota.mu.Lock()
	defer s.quota.mu.Unlock()
	up := s.alarmRaised()
	if !up {
		s.quota.raisedAt = 0 // it was cleared by hand
	}
	switch {
	case !up && over:
		s.setAlarm(true)
	case up && s.inUse() < s.quota.raisedAt-s.QuotaBytes/10:
		s.setAlarm(false)
	}
}

// alarmRaised reports whether the alarm of this member is raised.
func (s *Server) alarmRaised() bool {
	return slices.Contains(s.Store.Alarms(), kv.Alarm{Member: s.Member, Kind: kv.NoSpace})
}

// setAlarm raises or clears the alarm of this member, under the lock of the quota.
func (s *Server) setAlarm(raise bool) {
	ctx, cancel := context.WithTimeout(s.life, alarmTimeout)
	defer cancel()
	inUse := s.inUse()
	set := &kv.SetAlarm{Alarm: kv.Alarm{Member: s.Member, Kind: kv.NoSpace}, Raise: raise}
	if _, err := s.propose(ctx, set); err != nil {
		if s.life.Err() == nil {
			s.Log.Warn("could not change the alarm NOSPACE", "raise", raise, "error", err)
		}
		return
	}
	s.quota.raisedAt = 0
	if raise {
		s.quota.raisedAt = min(inUse, s.QuotaBytes)
	}
	text := "the store is within its quota again"
	if raise {
		text = "the quota of the store is reached, so puts are refused: delete keys, and compact"
	}
	s.Log.Warn(text, "in use", inUse, "quota", s.QuotaBytes)
}
