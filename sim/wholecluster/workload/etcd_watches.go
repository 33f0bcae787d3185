package workload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"

	"althing/sim/rng"
	"althing/sim/wholecluster/rig"
)

// The watched keys lie on both sides of "n", where a new sharded cluster has a range boundary.
const watchedFirst, watchedEnd = "m~watch/", "n!watch0"

// largePadding makes the events of a few writes exceed the size of a response, while each write fits into a request.
const largePadding = 20_000

var watchedKeys = []string{"m~watch/a", "m~watch/b", "m~watch/c", "n!watch/a", "n!watch/b", "n!watch/c"}

// EtcdWatches checks that watches are ordered, gapless and atomic. Each watcher keeps a cache, as a Kubernetes informer
// does: it lists the keys, follows their events from member to member, and lists again after a compaction.
type EtcdWatches struct {
	cluster  *rig.Cluster
	period   time.Duration
	watchers []*etcdWatcher
	next     atomic.Int64

	mu      sync.Mutex
	changes map[int64]string // by revision, as the first writer or watcher saw them
}

// NewEtcdWatches returns the workload. Its writers send a burst of requests in each period.
func NewEtcdWatches(c *rig.Cluster, period time.Duration) *EtcdWatches {
	w := &EtcdWatches{cluster: c, period: period, changes: make(map[int64]string)}
	for i := range 3 {
		w.watchers = append(w.watchers, &etcdWatcher{EtcdWatches: w, id: i, random: c.Random(fmt.Sprint("watcher ", i)),
			seen: make(map[int64]bool)})
	}
	return w
}

// Run implements rig.Workload.
func (w *EtcdWatches) Run(ctx context.Context) {
	var all sync.WaitGroup
	for _, x := range w.watchers {
		all.Go(func() {
			// After a long pause, the events come from the store instead of memory, or have been compacted.
			for r := x.random; rig.Sleep(ctx, r.Span(10*time.Millisecond, 8*w.period)); {
				if c, err := connectEtcd(w.cluster, x.id, r); err == nil {
					bounded, cancel := context.WithTimeout(ctx, r.Span(w.period, 10*w.period))
					_ = x.follow(bounded, c, 0) // Faults end watches.
					cancel()
				}
			}
		})
	}
	etcdBursts(ctx, w.cluster, "watched", 2, w.period, func(ctx context.Context, c etcdSession, r *rng.Source) {
		_, _ = w.write(ctx, c, r) // The watchers must still agree on a write of unknown outcome.
	})
	all.Wait()
}

// write puts one key, and puts or deletes some others, in one transaction.
func (w *EtcdWatches) write(ctx context.Context, c etcdSession, r *rng.Source) (revision int64, err error) {
	padding := r.Scale(1, 1000)
	if r.Below(8) == 0 {
		padding = largePadding
	}
	value := fmt.Sprint(w.next.Add(1), strings.Repeat(" ", padding))
	var ops []clientv3.Op
	first := r.Below(len(watchedKeys))
	for i, key := range watchedKeys {
		switch choice := r.Below(6); {
		case i == first || choice == 0:
			ops = append(ops, clientv3.OpPut(key, value))
		case choice == 1:
			ops = append(ops, clientv3.OpDelete(key))
		}
	}
	response, err := c.Txn(ctx).Then(ops...).Commit()
	if err != nil {
		return 0, err
	}
	var changes []string
	for i, op := range ops {
		if op.IsPut() || response.Responses[i].GetResponseDeleteRange().GetDeleted() > 0 {
			changes = append(changes, describeChange(op.KeyBytes(), op.ValueBytes()))
		}
	}
	w.agree("a writer", response.Header.Revision, changes)
	return response.Header.Revision, nil
}

// describeChange describes a put, or a deletion if the value is empty.
func describeChange(key, value []byte) string {
	return fmt.Sprintf("%s=%s", key, strings.TrimSpace(string(value)))
}

// agree fails the run if another client has seen other changes at a revision, or only some of them.
func (w *EtcdWatches) agree(who string, revision int64, changes []string) {
	text := strings.Join(slices.Sorted(slices.Values(changes)), " ")
	w.mu.Lock()
	defer w.mu.Unlock()
	if first, ok := w.changes[revision]; ok && first != text {
		w.cluster.Failf("revision %d is %q for %s, but was %q for another client", revision, text, who, first)
	}
	w.changes[revision] = text
}

// Check implements rig.Workload. Each member must deliver a last write to a watcher.
func (w *EtcdWatches) Check(ctx context.Context) error {
	r := w.cluster.Random("last watched")
	for i, m := range w.cluster.Machines() {
		x := w.watchers[i%len(w.watchers)]
		if err := w.cluster.Retry(ctx, func(ctx context.Context) error {
			client, err := w.cluster.Etcd(m)
			if err != nil {
				return err
			}
			c := etcdSession{client, x.id, m}
			last, err := w.write(ctx, c, r)
			if err != nil {
				return err
			}
			return x.follow(ctx, c, last)
		}); err != nil {
			return fmt.Errorf("a watch at %s does not catch up from revision %d: %w", m, x.revision, err)
		}
	}
	for _, x := range w.watchers {
		for _, revision := range slices.Sorted(maps.Keys(w.changes)) {
			if x.covers(revision) && !x.seen[revision] {
				return fmt.Errorf("watcher %d missed revision %d: %s", x.id, revision, w.changes[revision])
			}
		}
	}
	return nil
}

// An etcdWatcher is one client with its cache.
type etcdWatcher struct {
	*EtcdWatches
	id     int
	random *rng.Source

	cache    map[string]*mvccpb.KeyValue // nil: the keys must be listed
	listed   int64                       // the revision of the last list
	revision int64                       // up to which the cache has all events
	earlier  [][2]int64                  // listed and revision of the caches that were dropped
	seen     map[int64]bool              // the revisions of all events
}

// covers reports whether the watcher must have seen the events of a revision.
func (x *etcdWatcher) covers(revision int64) bool {
	return slices.ContainsFunc(append(x.earlier, [2]int64{x.listed, x.revision}), func(span [2]int64) bool {
		return span[0] < revision && revision <= span[1]
	})
}

// list fills the cache, or else compares it with the keys as of its revision.
func (x *etcdWatcher) list(ctx context.Context, c etcdSession) error {
	var revision int64
	if x.cache != nil {
		revision = x.revision
	}
	all, err := c.Get(ctx, watchedFirst, clientv3.WithRange(watchedEnd), clientv3.WithRev(revision))
	if x.cache != nil && errors.Is(err, rpctypes.ErrCompacted) {
		return nil // The watch may still start at the next revision.
	}
	if err != nil {
		return err
	}
	keys := listValues{}
	keys.add(all.Kvs)
	if x.cache == nil {
		x.earlier = append(x.earlier, [2]int64{x.listed, x.revision})
		x.cache, x.listed, x.revision = keys, all.Header.Revision, all.Header.Revision
	} else if !maps.EqualFunc(x.cache, keys, sameVersion) {
		x.cluster.Failf("at revision %d, the events of watcher %d give %.10v, but %s has %.10v",
			revision, x.id, x.cache, c.machine, keys)
	}
	return nil
}

func sameVersion(a, b *mvccpb.KeyValue) bool {
	return a.GetModRevision() == b.GetModRevision() && a.GetCreateRevision() == b.GetCreateRevision() &&
		a.GetVersion() == b.GetVersion() && string(a.GetValue()) == string(b.GetValue())
}

// follow watches at one member, until the watch fails or reaches a revision other than 0. If the connection breaks,
// clientv3 resumes the watch.
func (x *etcdWatcher) follow(ctx context.Context, c etcdSession, until int64) error {
	if err := x.list(ctx, c); err != nil || until > 0 && x.revision >= until {
		return err
	}
	options := []clientv3.OpOption{clientv3.WithRange(watchedEnd), clientv3.WithRev(x.revision + 1)}
	optional := []clientv3.OpOption{clientv3.WithPrevKV(), clientv3.WithProgressNotify(), clientv3.WithFragment()}
	for _, o := range optional {
		if x.random.Below(2) == 0 {
			options = append(options, o)
		}
	}
	// Watches with equal metadata share a stream. A progress request needs its own: clientv3 passes the answer to all
	// watches of the stream, even to one that the server has not created yet.
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(ctx, "watcher", fmt.Sprint(x.id)))
	defer cancel()
	for response := range c.Watch(ctx, watchedFirst, options...) {
		if response.CompactRevision != 0 {
			x.cluster.Reach("etcd: watch overtaken by compaction")
			if response.CompactRevision <= x.revision+1 {
				x.cluster.Failf("%s cancels a watch from revision %d for the compaction at %d",
					c.machine, x.revision+1, response.CompactRevision)
			}
			x.cache = nil
		}
		if err := response.Err(); err != nil {
			return err
		}
		if err := x.receive(&response); err != nil {
			x.cluster.Failf("watcher %d at %s, after revision %d: %v", x.id, c.machine, x.revision, err)
			return err
		}
		if until > 0 && x.revision >= until {
			return nil
		}
		if len(response.Events) > 0 && x.random.Below(4) == 0 {
			_ = c.RequestProgress(ctx) // If the stream has failed, the loop ends.
		}
	}
	return errors.Join(errors.New("the watch has ended"), ctx.Err())
}

// receive applies a response to the cache. A revision that is split over two responses counts as out of order.
func (x *etcdWatcher) receive(response *clientv3.WatchResponse) error {
	if response.IsProgressNotify() {
		x.cluster.Reach("etcd: watch progress")
		x.revision = max(x.revision, response.Header.Revision) // A member that lags may report less.
	}
	for events := response.Events; len(events) > 0; {
		revision := events[0].Kv.ModRevision
		if revision <= x.revision {
			return fmt.Errorf("revision %d is out of order", revision)
		}
		var changes []string
		for ; len(events) > 0 && events[0].Kv.ModRevision == revision; events = events[1:] {
			if err := x.apply(events[0]); err != nil {
				return err
			}
			changes = append(changes, describeChange(events[0].Kv.Key, events[0].Kv.Value))
		}
		x.agree(fmt.Sprint("watcher ", x.id), revision, changes)
		x.revision, x.seen[revision] = revision, true
	}
	return nil
}

func (x *etcdWatcher) apply(e *clientv3.Event) error {
	key := string(e.Kv.Key)
	old := x.cache[key]
	follows := old != nil
	if e.Type == mvccpb.PUT {
		x.cache[key] = e.Kv
		follows = e.Kv.Version == old.GetVersion()+1
	} else {
		delete(x.cache, key)
	}
	if !follows || e.PrevKv != nil && !sameVersion(e.PrevKv, old) {
		return fmt.Errorf("%v of %s at revision %d, with version %d after revision %d, does not follow version %d of "+
			"revision %d", e.Type, key, e.Kv.ModRevision, e.Kv.Version, e.PrevKv.GetModRevision(), old.GetVersion(),
			old.GetModRevision())
	}
	return nil
}
