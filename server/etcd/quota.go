package etcd

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/server/kv"
)

// alarmTimeout is how long raising or clearing the quota alarm may take.
const alarmTimeout = time.Second

// A quota enforces Limits.QuotaBytes, and raises and clears this member's NOSPACE alarm.
type quota struct {
	*replica
	keys    Keyspace
	propose proposeFunc

	mu       sync.Mutex
	raisedAt int64 // bytes in use when this server raised the alarm, at most QuotaBytes; 0 if it raised none
}

// fits reports whether so many more bytes are within the quota now.
func (q *quota) fits(bytes int64) bool { return q.keys.InUse()+bytes <= q.QuotaBytes }

// exceeds reports whether so many more bytes exceed the quota. Compacted versions do not count, so it waits until they
// are removed.
func (q *quota) exceeds(ctx context.Context, bytes int64) (bool, error) {
	if q.fits(bytes) {
		return false, nil
	}
	_, compacted := q.Store.Revisions()
	if err := q.keys.WaitCompacted(ctx, compacted); err != nil {
		return false, err
	}
	return !q.fits(bytes), nil
}

// enforce rejects a request of so many bytes if they exceed the quota, and raises the alarm. A member decides this
// before it proposes, so that the log does not depend on the progress of garbage collection. Requests in flight are not
// counted.
func (q *quota) enforce(ctx context.Context, bytes int64) error {
	bounded, cancel := q.withTimeout(ctx)
	defer cancel()
	over, err := q.exceeds(bounded, bytes)
	if err != nil {
		return clientError(ctx, err)
	}
	if !over {
		return nil
	}
	if q.mu.TryLock() { // Otherwise another goroutine is raising the alarm.
		defer q.mu.Unlock()
		if !q.alarmRaised() {
			q.setAlarm(true)
		}
	}
	return rpctypes.ErrGRPCNoSpace
}

// run keeps the alarm in line with the bytes in use, until the server closes.
func (q *quota) run() {
	q.reconcile()
	for pause(q.life, upkeepInterval) {
		q.reconcile()
	}
}

// reconcile raises the alarm if requests to other members have exceeded the quota, and clears it once a tenth of the
// quota is free again. It clears only an alarm that this server raised; any other is left to the operator.
func (q *quota) reconcile() {
	ctx, cancel := context.WithTimeout(q.life, alarmTimeout)
	defer cancel()
	over, err := q.exceeds(ctx, 0)
	if err != nil {
		return // The next round tries again.
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	up := q.alarmRaised()
	if !up {
		q.raisedAt = 0 // An operator has cleared it.
	}
	switch {
	case !up && over:
		q.setAlarm(true)
	case up && q.keys.InUse() < q.raisedAt-q.QuotaBytes/10:
		q.setAlarm(false)
	}
}

// alarmRaised reports whether the alarm of this member is raised.
func (q *quota) alarmRaised() bool {
	return slices.Contains(q.Store.Alarms(), kv.Alarm{Member: q.Member, Kind: kv.NoSpace})
}

// setAlarm raises or clears this member's alarm. The caller holds mu.
func (q *quota) setAlarm(raise bool) {
	if q.Unregistered { // Its quota limits only its own clients.
		return
	}
	ctx, cancel := context.WithTimeout(q.life, alarmTimeout)
	defer cancel()
	inUse := q.keys.InUse()
	set := &kv.SetAlarm{Alarm: kv.Alarm{Member: q.Member, Kind: kv.NoSpace}, Raise: raise}
	if _, err := q.propose(ctx, set); err != nil {
		if q.life.Err() == nil {
			q.Log.Warn("could not change the alarm NOSPACE", "raise", raise, "error", err)
		}
		return
	}
	q.raisedAt = 0
	if raise {
		q.raisedAt = min(inUse, q.QuotaBytes)
	}
	text := "the store is within its quota again"
	if raise {
		text = "the quota of the store is reached, so puts are refused: delete keys, and compact"
	}
	q.Log.Warn(text, "in use", inUse, "quota", q.QuotaBytes)
}
