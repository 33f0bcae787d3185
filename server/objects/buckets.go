package objects

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"althing/process"
	"althing/server/kv"
	"althing/server/node"
)

// bucketsPrefix precedes the names of buckets in the store that all members agree on, where etcdctl can see their
// properties.
const (
	bucketsPrefix = "/althing/buckets/"
	bucketsEnd    = "/althing/buckets0" // the first key behind them
)

// A bucketRecord is the stored form of a bucket's properties.
type bucketRecord struct {
	Properties
	// Default says that the bucket has no properties of its own, so the record exists only while they are Changing.
	Default bool `json:",omitempty"`

	revision int64 // of its last change; 0: there is no record
}

// An Agreed has the properties of buckets in the store of the group that all members are in. It is read whenever
// its revision has changed.
type Agreed struct {
	group *node.Group
	store *kv.Store
	local *Local

	joined atomic.Bool             // the store has caught up with the addition of this member
	fences map[int64]time.Duration // when LiftAbandonedFences first saw each, by revision

	mu       sync.Mutex
	revision int64
	all      map[string]bucketRecord
}

// NewAgreed returns the properties of a cluster, and has local answer the other members' questions about them.
func NewAgreed(group *node.Group, store *kv.Store, local *Local) *Agreed {
	local.agreed.Store(store)
	return &Agreed{group: group, store: store, local: local}
}

// now returns the current properties.
func (a *Agreed) now() map[string]bucketRecord {
	current, _ := a.store.Revisions()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all != nil && a.revision == current {
		return a.all
	}
	r, err := a.store.Range(&kv.Range{Key: []byte(bucketsPrefix), End: []byte(bucketsEnd)})
	if err != nil {
		return a.all // A failed store stops the member.
	}
	all := make(map[string]bucketRecord)
	for i := range r.KVs {
		p := bucketRecord{revision: r.KVs[i].Mod}
		if json.Unmarshal(r.KVs[i].Value, &p) == nil {
			all[strings.TrimPrefix(string(r.KVs[i].Key), bucketsPrefix)] = p
		}
	}
	a.all, a.revision = all, current
	return all
}

// hasJoined reports whether the store has everything that was agreed before this member was added.
func (a *Agreed) hasJoined() bool {
	if !a.joined.Load() {
		if group := a.store.State().Group; !group.Has(a.local.self) {
			return false
		}
		a.joined.Store(true)
	}
	return true
}

// Properties implements Buckets.
func (a *Agreed) Properties(bucket string) (p Properties, ok bool) {
	if !a.hasJoined() {
		return Properties{Changing: true}, false
	}
	r, ok := a.now()[bucket]
	return r.Properties, ok
}

// Names implements Buckets.
func (a *Agreed) Names() []string { return slices.Sorted(maps.Keys(a.now())) }

const (
	// updateTries bounds the attempts of an Update that loses against concurrent ones. One of them wins in each round.
	updateTries = 8
	// majorityWait is how long an Update waits for a leader, which covers an election with the default timeouts.
	majorityWait = 5 * time.Second
)

var errConcurrentChange = &Refusal{Why: Busy, Text: "the properties of the bucket were changed concurrently: try again"}

// Update implements Buckets. It calls change again if another update came first.
func (a *Agreed) Update(ctx context.Context, bucket string, defaults Properties, change Change) error {
	ctx, cancel := context.WithTimeout(ctx, abandonedAfter)
	defer cancel()
	for try := 1; ; try++ {
		err := a.tryUpdate(ctx, bucket, defaults, change)
		if !errors.Is(err, errConcurrentChange) || try == updateTries {
			return err
		}
	}
}

// awaitMajority waits until the store has all changes that were acknowledged before.
func (a *Agreed) awaitMajority(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, majorityWait)
	defer cancel()
	if _, err := a.group.Barrier(ctx); err != nil {
		return &Refusal{Why: Busy, Text: "this change needs a majority of the members: " + err.Error()}
	}
	return nil
}

func (a *Agreed) tryUpdate(ctx context.Context, bucket string, defaults Properties, change Change) error {
	if err := a.awaitMajority(ctx); err != nil {
		return err
	}
	old, ok := a.awaitUnfenced(ctx, bucket)
	if !ok {
		old = bucketRecord{Properties: defaults, Default: true}
	}
	fenced := old.Changing
	old.Changing = false // This change supersedes an unfinished one, whose last step then fails.
	p, err := change(old.Properties)
	if err != nil || p == old.Properties && !fenced {
		return err
	}
	if err := a.admit(old.Properties, p); err != nil {
		return err
	}
	if p.Placement == Unplaced {
		if p.Placement, err = a.place(ctx, p.ZoneCopies); err != nil {
			return err
		}
	}
	next := bucketRecord{Properties: p, Default: p == defaults}
	if next.Bucket != old.Bucket {
		return a.rename(ctx, bucket, old, next)
	}
	_, err = a.swap(ctx, bucket, old.revision, next)
	return err
}

// admit refuses to turn on a property that some member would not honor. A member of an earlier release ignores TTL and
// NonAtomicMulti, and drops them when it changes another property.
func (a *Agreed) admit(old, next Properties) error {
	newTTL := next.TTL != 0 && next.TTL != old.TTL
	switch {
	case newTTL && a.local.text:
		return &Refusal{Why: Invalid, Text: "ttl works only with --protocol=dynamo"}
	case newTTL, next.NonAtomicMulti && !old.NonAtomicMulti:
		return a.local.Upgraded()
	}
	return nil
}

// swap replaces the record of a bucket if it was last changed at a revision, and returns the new revision.
func (a *Agreed) swap(ctx context.Context, bucket string, revision int64, next bucketRecord) (int64, error) {
	key := []byte(bucketsPrefix + bucket)
	var op kv.Op = &kv.DeleteRange{Key: key}
	if !next.Default || next.Changing {
		value, err := json.Marshal(&next)
		if err != nil {
			return 0, err
		}
		op = &kv.Put{Key: key, Value: value}
	}
	return a.compareAndSwap(ctx, key, revision, op)
}

// compareAndSwap executes op if a key was last changed at a revision, and returns the new revision.
func (a *Agreed) compareAndSwap(ctx context.Context, key []byte, revision int64, op kv.Op) (int64, error) {
	txn := &kv.Txn{Compare: []kv.Compare{{Key: key, Target: kv.CompareMod, Number: revision}}, Then: []kv.Op{op}}
	outcome, err := a.group.Do(ctx, process.Command, kv.Encode(a.store.AsRoot(txn)))
	if err != nil {
		return 0, fmt.Errorf("save %s: %w", key, explain(err))
	}
	r, ok := outcome.(*kv.Result)
	if !ok {
		return 0, fmt.Errorf("save %s: %w", key, ErrUnsure)
	}
	if r.Err != nil {
		return 0, r.Err
	}
	if reply, ok := r.Reply.(*kv.TxnReply); !ok || !reply.Succeeded {
		return 0, errConcurrentChange
	}
	return r.Revision, nil
}
