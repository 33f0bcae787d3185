package kv

import (
	"cmp"
	"container/heap"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"althing/process"
)

const (
	// ExpiryRate bounds the leases decided on in a second: the deletes they
	// cause must leave room for clients' own writes.
	ExpiryRate = 1000
	// expiryRetry is when a decision is taken again that has not taken effect:
	// its proposal was refused, or lost.
	expiryRetry = 3 * time.Second
	// CheckpointInterval is how often the remaining time of all leases is recorded. Each leader change can extend a
	// lease by up to this much.
	CheckpointInterval = 5 * time.Minute
	// A lease is also checkpointed when this fraction of its time is left, and again at this fraction of the rest. That
	// affects only clients that have missed renewals: others renew when two thirds or half are left, and checkpointing
	// theirs would cost a log entry per renewal.
	recordedPart, recordedOf = 2, 5
	// minCheckpointTTL is the least remaining time that is worth such a checkpoint.
	minCheckpointTTL = time.Second
	// checkpointBatch bounds the leases of one checkpoint, and so its size.
	checkpointBatch = 1000
)

// A Lease is a lease as replicated: it has no deadline.
type Lease struct {
	ID        int64
	TTL       int64  // seconds, as granted
	Remaining int64  // seconds, as last checkpointed; 0: all of TTL
	Granted   uint64 // Index of the entry that granted it, or by which a LeaseRenew renewed it

	// ExpiryVotes are the members that have voted that the lease has expired. It is used only in a Byzantine
	// fault-tolerant group.
	ExpiryVotes []process.ID
}

// A Lessor tracks the deadlines of leases on the leader. Deadlines are not replicated: its decisions take effect only
// through the log. It guarantees that no lease expires sooner than its TTL after the last acknowledged renewal.
//
// A new leader proposes LeasePromote, and calls Promote with the index of that entry once it is applied. That index is
// its leader epoch. It then proposes what Expired and Checkpoint return, until it calls Demote or another member's
// LeasePromote is applied.
//
// Each decision carries its epoch, and the state machine ignores those of any epoch but the latest in the log. So a
// decision can take effect only before the next epoch starts in the log, and the next leader renews leases only after
// that. A deposed leader therefore cannot expire a lease that its successor has renewed, whatever happens to its
// proposals. Nor can that happen within one epoch, because an expired lease is never renewed.
type Lessor struct {
	now func() time.Duration

	mu         sync.Mutex
	epoch      uint64 // 0 unless this replica is the active lessor
	lastEpoch  uint64 // the last leader epoch that the log has begun
	leases     map[int64]*trackedLease
	queue      leaseHeap
	refill     time.Duration // when allowed was last added to
	allowed    float64       // leases that may be decided on now
	seq        uint64        // of the last checkpoint taken
	applied    uint64        // of the last checkpoint applied
	next       time.Duration // when to look for checkpoints again
	due        []int64       // leases to checkpoint
	epochEnded chan struct{} // closed when the leader epoch here ends
}

// A trackedLease is a lease with its deadline.
type trackedLease struct {
	Lease
	deadline  time.Duration
	wake      time.Duration // when the queue brings it up: to record it, at the deadline, or for a retry
	sent      uint64        // last checkpoint that would shorten it
	ending    bool          // it has ended, and its keys are being deleted in the ranges
	heapIndex int           // in the queue
	ended     chan struct{} // closed when the lease is revoked; nil: nobody waits
}

// renew gives a lease its time from now.
func (k *trackedLease) renew(now, left time.Duration) {
	k.deadline = now + left
	k.schedule(now)
}

// schedule sets when the heap next yields a lease that has time left.
func (k *trackedLease) schedule(now time.Duration) {
	k.wake = k.deadline
	if part := (k.deadline - now) / recordedOf * recordedPart; part >= minCheckpointTTL {
		k.wake -= part
	}
}

// NewLessor returns a Lessor that reads the clock now, which never runs back.
func NewLessor(now func() time.Duration) *Lessor { return &Lessor{now: now} }

// Reset begins anew with what a state holds.
func (l *Lessor) Reset(leases map[int64]Lease, last uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endEpoch()
	l.lastEpoch = last
	l.leases = make(map[int64]*trackedLease, len(leases))
	for id, lease := range leases {
		l.leases[id] = &trackedLease{Lease: lease}
	}
}

// byzantineEpoch is the fixed epoch of a Byzantine fault-tolerant group, where every member tracks the deadlines
// itself.
const byzantineEpoch = 1

// PromoteByzantine is Promote for a member of a Byzantine fault-tolerant group, which tracks deadlines whether or not
// it leads.
func (l *Lessor) PromoteByzantine() bool { return l.Promote(byzantineEpoch, 0) }

// Begin is called for every applied LeasePromote.
func (l *Lessor) Begin(epoch uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endEpoch()
	l.lastEpoch = epoch
}

// endEpoch forgets the deadlines. The caller holds mu.
func (l *Lessor) endEpoch() {
	if l.epoch != 0 {
		close(l.epochEnded)
	}
	l.epoch, l.queue = 0, nil
}

// Set is called for every applied grant or change of a lease.
func (l *Lessor) Set(lease Lease) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.leases[lease.ID]; k != nil {
		renewed := k.Granted != lease.Granted
		if k.Lease = lease; renewed && l.epoch != 0 {
			k.renew(l.now(), seconds(lease.TTL))
			heap.Fix(&l.queue, k.heapIndex)
		}
		return
	}
	k := &trackedLease{Lease: lease}
	l.leases[lease.ID] = k
	if l.epoch != 0 {
		k.renew(l.now(), seconds(lease.TTL))
		heap.Push(&l.queue, k)
	}
}

// Checkpointed is called for every checkpoint that is applied in its own leader epoch.
func (l *Lessor) Checkpointed(seq uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.applied = seq
}

// Ending is called for a lease that has ended while ranges still have its keys.
func (l *Lessor) Ending(id int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if k := l.leases[id]; k != nil {
		k.ending = true
	}
}

// Revoked is called for every lease that has been removed.
func (l *Lessor) Revoked(id int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k := l.leases[id]
	if k == nil {
		return
	}
	if l.epoch != 0 {
		heap.Remove(&l.queue, k.heapIndex)
	}
	if k.ended != nil {
		close(k.ended)
	}
	delete(l.leases, id)
}

// Promote makes this replica the active lessor. epoch is the index of its own applied LeasePromote. Every lease gets
// its full or checkpointed TTL plus extend, counted from now. Promote does nothing and returns false if a later epoch
// has started.
func (l *Lessor) Promote(epoch uint64, extend time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if epoch == 0 || epoch != l.lastEpoch {
		return false
	}
	l.endEpoch()
	l.epochEnded = make(chan struct{})
	now := l.now()
	l.epoch, l.seq, l.applied, l.due = epoch, 0, 0, nil
	l.next, l.refill, l.allowed = now+CheckpointInterval, now, ExpiryRate
	l.queue = make(leaseHeap, 0, len(l.leases))
	for _, id := range slices.Sorted(maps.Keys(l.leases)) {
		k := l.leases[id]
		left := k.TTL
		if k.Remaining > 0 {
			left = k.Remaining
		}
		k.renew(now, seconds(left)+extend)
		k.sent, k.heapIndex = 0, len(l.queue)
		l.queue = append(l.queue, k)
	}
	heap.Init(&l.queue)
	return true
}

// IsPrimary reports whether the epoch that Promote started is still current.
func (l *Lessor) IsPrimary() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.epoch != 0
}

// Demote ends the leader epoch, if there is one here.
func (l *Lessor) Demote() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.endEpoch()
}

// ErrLeaseExpired says that a lease has expired, and its keys may still be there.
var ErrLeaseExpired = fmt.Errorf("the lease has run out: %w", ErrLeaseNotFound)

// AwaitEnd waits until a lease that has expired is revoked. It returns ErrNotLessor if this replica's leader epoch ends
// first: the next leader may renew the lease.
func (l *Lessor) AwaitEnd(ctx context.Context, id int64) error {
	l.mu.Lock()
	k, err := l.find(id)
	if err != nil {
		l.mu.Unlock()
		if errors.Is(err, ErrLeaseNotFound) {
			err = nil
		}
		return err
	}
	if k.ended == nil {
		k.ended = make(chan struct{})
	}
	ended, over := k.ended, l.epochEnded
	l.mu.Unlock()
	select {
	case <-ended:
		return nil
	case <-over:
		return ErrNotLessor
	case <-ctx.Done():
		return ctx.Err()
	}
}

// KeepAlive gives a lease its full TTL from now, and returns it in seconds. If clear is not nil, it must have been
// applied, without an error, before the client is told; with ErrStale, ask again. The caller must also confirm, after
// this call and before it answers, that it still leads: else a successor may have begun to count before the renewal. It
// returns ErrLeaseExpired for a lease that has expired, ErrLeaseNotFound and ErrNotLessor.
func (l *Lessor) KeepAlive(id int64) (ttl int64, clear *LeaseCheckpoint, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k, err := l.find(id)
	if err != nil {
		return 0, nil, err
	}
	now := l.now()
	if k.deadline <= now || k.ending {
		return 0, nil, ErrLeaseExpired
	}
	k.renew(now, seconds(k.TTL))
	heap.Fix(&l.queue, k.heapIndex)
	// What was checkpointed of it, or will yet be, is less than it has now: the next leader epoch must not go by that.
	if k.Remaining > 0 || k.sent > l.applied {
		l.seq++
		clear = &LeaseCheckpoint{LeaderEpoch: l.epoch, Seq: l.seq,
			Leases: []Remaining{{ID: id, Granted: k.Granted}}}
	}
	return k.TTL, clear, nil
}

// TimeToLive returns how long a lease has left, 0 or less if it has expired. It returns ErrLeaseNotFound and
// ErrNotLessor.
func (l *Lessor) TimeToLive(id int64) (time.Duration, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	k, err := l.find(id)
	if err != nil {
		return 0, err
	}
	return k.deadline - l.now(), nil
}

func (l *Lessor) find(id int64) (*trackedLease, error) {
	if l.epoch == 0 {
		return nil, ErrNotLessor
	}
	k := l.leases[id]
	if k == nil {
		return nil, ErrLeaseNotFound
	}
	return k, nil
}

// Expired decides which leases have expired: nil if none. It takes a decision again only if that has not taken effect
// for three seconds, and takes no more than a thousand in a second.
func (l *Lessor) Expired() *LeaseExpire {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.epoch == 0 {
		return nil
	}
	now := l.now()
	l.allowed = min(l.allowed+(now-l.refill).Seconds()*ExpiryRate, ExpiryRate)
	l.refill = now
	c := &LeaseExpire{LeaderEpoch: l.epoch}
	for l.allowed >= 1 {
		k := l.nextExpired(now)
		if k == nil {
			break
		}
		k.wake = now + expiryRetry
		heap.Fix(&l.queue, 0)
		c.Leases = append(c.Leases, Expiry{ID: k.ID, Granted: k.Granted})
		l.allowed--
	}
	if len(c.Leases) == 0 {
		return nil
	}
	return c
}

// nextExpired returns the expired lease at the top of the heap, or nil. Leases that it passes on the way are queued for
// a checkpoint. The caller holds mu.
func (l *Lessor) nextExpired(now time.Duration) *trackedLease {
	for len(l.queue) > 0 && l.queue[0].wake <= now {
		k := l.queue[0]
		if k.deadline <= now {
			return k
		}
		l.due = append(l.due, k.ID)
		k.schedule(now)
		heap.Fix(&l.queue, 0)
	}
	return nil
}

// Checkpoint records how long leases have left: nil if nothing is due. The
// caller asks again as long as it gets one.
func (l *Lessor) Checkpoint() *LeaseCheckpoint {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.epoch == 0 {
		return nil
	}
	now := l.now()
	if now >= l.next {
		l.next, l.due = now+CheckpointInterval, slices.Sorted(maps.Keys(l.leases))
	}
	var rs []Remaining
	for len(l.due) > 0 && len(rs) < checkpointBatch {
		k := l.leases[l.due[0]]
		l.due = l.due[1:]
		if k == nil {
			continue
		}
		// Rounded up: a lease may live longer, never shorter.
		left := int64((k.deadline - now + time.Second - 1) / time.Second)
		if known := cmp.Or(k.Remaining, k.TTL); left > 0 && left < known {
			rs = append(rs, Remaining{ID: k.ID, Granted: k.Granted, TTL: left})
		}
	}
	if len(rs) == 0 {
		return nil
	}
	l.seq++
	for _, r := range rs {
		l.leases[r.ID].sent = l.seq
	}
	return &LeaseCheckpoint{LeaderEpoch: l.epoch, Seq: l.seq, Leases: rs}
}

// RecordAll makes Checkpoint record all leases, in preparation for a leadership transfer.
func (l *Lessor) RecordAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next = l.now()
}

// RecordAgain makes Checkpoint record the leases of c again, which had no effect.
func (l *Lessor) RecordAgain(c *LeaseCheckpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range c.Leases {
		l.due = append(l.due, c.Leases[i].ID)
	}
}

// seconds is a TTL as a duration. The longest one would not fit: those are taken for a century, which outlives any
// leader epoch.
func seconds(n int64) time.Duration {
	const century = 100 * 365 * 24 * 3600
	return time.Duration(min(n, century)) * time.Second
}

// leaseHeap is a heap by wake.
type leaseHeap []*trackedLease

func (q leaseHeap) Len() int { return len(q) }

func (q leaseHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(q[i].wake, q[j].wake), cmp.Compare(q[i].ID, q[j].ID)) < 0
}

func (q leaseHeap) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].heapIndex, q[j].heapIndex = i, j
}

func (q *leaseHeap) Push(x any) {
	k := x.(*trackedLease)
	k.heapIndex = len(*q)
	*q = append(*q, k)
}

func (q *leaseHeap) Pop() any {
	n := len(*q) - 1
	k := (*q)[n]
	(*q)[n], *q = nil, (*q)[:n]
	return k
}
