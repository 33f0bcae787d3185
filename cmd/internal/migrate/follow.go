package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// progressEvery is how often the source is asked, after the switch, whether the watch has all.
	progressEvery = 250 * time.Millisecond
	// readTimeout bounds one read, so that a cluster that is gone ends the migration.
	readTimeout = time.Minute
	// maxRewatches is how often in a row a watch may fail: long enough for an election.
	maxRewatches = 100
)

// A watch has the changes of all keys of the source.
type watch struct {
	from     *clientv3.Client
	watcher  clientv3.Watcher
	changes  clientv3.WatchChan
	failures int
}

// open starts the watch at a revision. It takes a new stream each time, because a stream keeps the token that it was
// opened with.
func (w *watch) open(ctx context.Context, revision int64) {
	w.close()
	w.watcher = clientv3.NewWatcher(w.from)
	w.changes = w.watcher.Watch(clientv3.WithRequireLeader(ctx), "\x00", clientv3.WithFromKey(),
		clientv3.WithRev(revision), clientv3.WithFragment())
}

func (w *watch) close() {
	if w.watcher != nil {
		_ = w.watcher.Close() // It only repeats why the watch ended.
	}
}

// reopen continues a watch that has ended, for example with an expired token or a lost leader.
func (w *watch) reopen(ctx context.Context, revision int64, cause error) error {
	if w.failures++; w.failures > maxRewatches || !sleep(ctx) {
		return fmt.Errorf("follow the cluster to copy from: %w: run the same command again to continue",
			cmp.Or(ctx.Err(), cause, errors.New("it has ended the watch")))
	}
	w.open(ctx, revision)
	return nil
}

// follow copies each revision of the source as it comes, until the switch.
func (o *Options) follow(ctx context.Context, t *target, w *watch) error {
	o.Told(Progress{Following: true, Revision: t.at, Newest: t.at})
	for {
		select {
		case <-o.Switch:
			return nil
		case r, open := <-w.changes:
			if err := o.receive(ctx, t, w, &r, open); err != nil {
				return err
			}
		}
	}
}

// catchUp copies all that the source has now, and returns its revision.
func (o *Options) catchUp(ctx context.Context, t *target, w *watch) (int64, error) {
	now, err := o.header(ctx)
	if err != nil {
		return 0, err
	}
	end := now.Revision
	for ask := time.Tick(progressEvery); t.at < end; {
		select {
		case <-ask: // In a sharded cluster the last revision may have no event.
			_ = w.watcher.RequestProgress(clientv3.WithRequireLeader(ctx)) // A broken watch reports its own error.
		case r, open := <-w.changes:
			if open && r.IsProgressNotify() && r.Header.Revision >= end {
				return end, nil
			}
			if err := o.receive(ctx, t, w, &r, open); err != nil {
				return 0, err
			}
		}
	}
	return end, nil
}

// receive handles one response of the watch.
func (o *Options) receive(ctx context.Context, t *target, w *watch, r *clientv3.WatchResponse, open bool) error {
	switch {
	case r.CompactRevision != 0:
		return ErrCompacted
	case !open || r.Err() != nil:
		return w.reopen(ctx, t.at+1, r.Err())
	}
	w.failures = 0
	if err := o.take(ctx, t, r.Events); err != nil {
		return err
	}
	o.Told(Progress{Following: true, Revision: t.at, Newest: max(r.Header.Revision, t.at)})
	return nil
}

// take copies events, one revision after the other.
func (o *Options) take(ctx context.Context, t *target, events []*clientv3.Event) error {
	for len(events) > 0 {
		revision, n := events[0].Kv.ModRevision, 0
		var ops []clientv3.Op
		for ; n < len(events) && events[n].Kv.ModRevision == revision; n++ {
			k := events[n].Kv
			switch {
			case string(k.Key) == markerKey: // the source was copied to once
			case events[n].Type == mvccpb.Event_DELETE:
				ops = append(ops, clientv3.OpDelete(string(k.Key)))
			default:
				if err := o.know(ctx, t, k.Lease); err != nil {
					return err
				}
				ops = append(ops, t.put(string(k.Key), string(k.Value), k.Lease))
			}
		}
		events = events[n:]
		if revision <= t.at {
			continue // the first copy has it
		}
		if err := t.advance(ctx, revision, ops); err != nil {
			return err
		}
	}
	return nil
}
