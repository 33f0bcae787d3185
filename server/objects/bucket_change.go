package objects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/dynamo"
)

// The content and the replication factor of a bucket are encoded in the names of its keys. A member takes writes
// without asking the others, so one that missed a change of these would store keys where no read finds them. Such a
// change therefore has three steps:
//
//  1. The bucket is fenced. Every member confirms that the fence is on its disk. From then on it acknowledges no
//     request for the bucket's keys, not even one that was in flight: see DoInBucket.
//  2. Every member is searched for keys of the bucket.
//  3. One transaction lifts the fence, and stores the new properties if no key was found.
//
// A member that is added after step 1 sees the fence before it sees itself in the group, and serves nothing until then.

const (
	// confirmTimeout bounds the wait for the members to store a revision.
	confirmTimeout = 3 * time.Second
	// fenceWait is how long a change waits for another one, before it takes that for abandoned.
	fenceWait = 2 * time.Second
	// abandonedAfter is when the leader lifts a fence. It exceeds the timeouts of the steps of a change.
	abandonedAfter = 2*confirmTimeout + 2*listTimeout + 4*time.Second
)

// ErrBucketInUse refuses a change of properties that would make existing keys unreachable.
var ErrBucketInUse = errors.New("n_val, zone_n_val, allow_mult and last_write_wins are chosen before a bucket has " +
	"keys, and this one has some: choose them for a new bucket, and copy the keys")

var errBucketChanging = &Refusal{Why: Busy, Text: "the properties of the bucket are being changed, or this member " +
	"has yet to learn them: try again"}

// DoInBucket executes a command, unless the properties of its bucket are being changed. current reports whether the
// bucket is not Changing, and still gives the key the name that the command has.
func DoInBucket(ctx context.Context, s Store, c *dynamo.Command, current func() bool) (*dynamo.Answer, error) {
	if !current() {
		return nil, errBucketChanging
	}
	a, err := s.Do(ctx, c)
	if err == nil && c.Verb != "get" && !current() { // The search for keys may have missed this write.
		return nil, fmt.Errorf("%w: the properties of the bucket were being changed", ErrUnsure)
	}
	return a, err
}

// A Lister is Store.Keys.
type Lister func(ctx context.Context, prefix string, cursor uint64, limit int) ([]string, uint64, error)

// CheckUnused returns ErrBucketInUse if a bucket has keys whose names would change with its properties.
func CheckUnused(ctx context.Context, list Lister, bucket string, from, to dynamo.Bucket) error {
	var prefixes []string
	if from != to {
		prefixes = append(prefixes, from.Key(bucket+"/"))
	}
	if bucket == RedisBucket && RedisKeys(from) != RedisKeys(to) {
		prefixes = append(prefixes, RedisKeys(from).Key(RedisPrefix))
	}
	for _, prefix := range prefixes {
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			names, next, err := list(ctx, prefix, cursor, 1)
			if err != nil {
				return err
			}
			if cursor = next; len(names) > 0 {
				return ErrBucketInUse
			}
		}
	}
	return nil
}

// awaitUnfenced returns the record of a bucket, after giving a change in progress some time to finish. Two clients
// that make the same change would otherwise keep superseding each other.
func (a *Agreed) awaitUnfenced(ctx context.Context, bucket string) (r bucketRecord, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, fenceWait)
	defer cancel()
	for r, ok = a.now()[bucket]; r.Changing && ctx.Err() == nil; r, ok = a.now()[bucket] {
		time.Sleep(fenceWait / 100)
	}
	return r, ok
}

// rename changes properties that are encoded in the names of keys.
func (a *Agreed) rename(ctx context.Context, bucket string, old, next bucketRecord) error {
	// A fence costs availability, so none is set up for a change that is bound to fail.
	if err := a.confirm(ctx, old.revision); err != nil {
		return err
	}
	old.Changing = true
	var err error
	if old.revision, err = a.swap(ctx, bucket, old.revision, old); err != nil {
		return err
	}
	err = a.confirm(ctx, old.revision)
	// One search can miss a key that is handed off to a member that it has already asked.
	for search := 0; search < 2 && err == nil; search++ {
		err = CheckUnused(ctx, a.local.keysOfAll, bucket, old.Bucket, next.Bucket)
	}
	if err != nil {
		next = old
	}
	// The fence must not stay because the client has left.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), confirmTimeout)
	defer cancel()
	next.Changing = false
	lifted, failed := a.swap(ctx, bucket, old.revision, next)
	if failed == nil {
		_ = a.confirm(ctx, lifted) // A member that misses this refuses requests until it has caught up.
	}
	if err != nil {
		return err
	}
	return failed
}

// confirm returns an error unless every member has a revision on its disk.
func (a *Agreed) confirm(ctx context.Context, revision int64) error {
	silent, err := a.unconfirmed(ctx, revision)
	if err == nil && len(silent) > 0 {
		err = &Refusal{Why: Busy, Text: "every member must confirm a change of n_val, zone_n_val, allow_mult " +
			"or last_write_wins, and these did not: " + strings.Join(silent, ", ") + "; start, upgrade or remove them"}
	}
	return err
}

// unconfirmed asks all members to store a revision, and returns the names of those that did not confirm it.
func (a *Agreed) unconfirmed(ctx context.Context, revision int64) (silent []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	// The group must be read at that revision or later, or it could lack a member that serves without the fence.
	if err := a.store.AwaitDurable(ctx, revision); err != nil {
		return nil, &Refusal{Why: Busy, Text: "store the change at this member: " + err.Error()}
	}
	group := a.store.State().Group
	members := group.Members()
	confirmed := make([]bool, len(members))
	var work sync.WaitGroup
	for i, id := range members {
		work.Go(func() { confirmed[i] = id == a.local.self || a.confirms(ctx, id, revision) })
	}
	work.Wait()
	for i, id := range members {
		if !confirmed[i] {
			silent = append(silent, a.nameOf(id))
		}
	}
	return silent, nil
}

// confirms asks another member to store a revision. A release without fences gives an empty answer.
func (a *Agreed) confirms(ctx context.Context, id process.ID, revision int64) bool {
	answer, err := a.local.data.Ask(ctx, id, wire.AppendUints([]byte{askDurable}, uint64(revision)))
	return err == nil && slices.Equal(answer, []byte{askDurable})
}

func (a *Agreed) nameOf(id process.ID) string {
	for _, m := range a.store.Members() {
		switch {
		case process.ID(m.Replica) != id:
		case m.Name != "":
			return m.Name
		default:
			return fmt.Sprintf("%x", m.ID)
		}
	}
	return fmt.Sprint("replica ", id)
}

// LiftAbandonedFences cancels the changes whose member has failed. The leader calls it periodically, from one
// goroutine, with the time of a monotonic clock.
func (a *Agreed) LiftAbandonedFences(ctx context.Context, now time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	var errs []error
	seen := make(map[int64]time.Duration)
	for bucket, r := range a.now() {
		if !r.Changing {
			continue
		}
		since, ok := a.fences[r.revision]
		if !ok {
			since = now
		}
		if seen[r.revision] = since; now-since >= abandonedAfter {
			r.Changing = false
			_, err := a.swap(ctx, bucket, r.revision, r)
			errs = append(errs, err)
		}
	}
	a.fences = seen
	return errors.Join(errs...)
}
