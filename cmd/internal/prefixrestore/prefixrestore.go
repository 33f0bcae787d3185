// Package prefixrestore writes the keys of a backup into a running cluster, through the etcd API.
//
// It merges them with the cluster's keys in order, and writes only those that differ, in small transactions. So the
// restore is not atomic, its memory is bounded, and it can be repeated after a failure.
package prefixrestore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/cmd/internal/keyscan"
	"althing/server/kv"
)

const (
	// A transaction stays within the default limits of a server. One that is refused for its size is split.
	batchOps, batchBytes = 128, 512 << 10
	pageKeys, pageBytes  = 1000, 4 << 20
	requestTimeout       = time.Minute
)

// ErrNoKeys says that the backup has no key of the prefix. With Prune, a mistyped revision would delete all of them.
var ErrNoKeys = errors.New("the backup has no key with the prefix")

// Options describe a restore.
type Options struct {
	Client *clientv3.Client
	Prefix []byte
	Prune  bool // delete the keys of the prefix that the backup does not have
	// Keys calls its argument with each key of the prefix, in order. It is called twice, and the keys are kept.
	Keys     func(func(*kv.KeyValue) error) error
	Leases   []kv.Lease // of the backup
	Progress func(done, total int64)
}

// A Result counts keys.
type Result struct {
	Written   int64 `json:"written"`
	Unchanged int64 `json:"unchanged"`
	Deleted   int64 `json:"deleted"`
	Kept      int64 `json:"kept"` // although the backup does not have them
}

// Run restores the prefix. With an error, the result counts what was done before.
func Run(ctx context.Context, o Options) (Result, error) {
	var done, total int64
	if err := o.Keys(func(*kv.KeyValue) error { total++; return ctx.Err() }); err != nil || total == 0 {
		return Result{}, cmp.Or(err, ErrNoKeys)
	}
	r := &restore{Options: o, ttl: make(map[int64]int64), granted: make(map[int64]bool)}
	for _, l := range o.Leases {
		r.ttl[l.ID] = l.TTL
	}
	if r.from = o.Prefix; len(o.Prefix) == 0 {
		r.from = []byte{0}
	}
	var page []kv.KeyValue
	size := 0
	err := o.Keys(func(x *kv.KeyValue) error {
		done++
		o.Progress(done, total)
		if page, size = append(page, *x), size+len(x.Key)+len(x.Value); len(page) < pageKeys && size < pageBytes {
			return nil
		}
		full := page
		page, size = nil, 0
		return r.mergePage(ctx, full, slices.Concat(x.Key, []byte{0}))
	})
	if err == nil {
		err = r.mergePage(ctx, page, []byte(clientv3.GetPrefixRangeEnd(string(o.Prefix))))
	}
	if err == nil {
		err = r.flush(ctx)
	}
	return r.result, err
}

type restore struct {
	Options
	from    []byte // the first key that is not merged yet
	scanner keyscan.Scanner
	live    *mvccpb.KeyValue // the cluster's next key; nil at the end
	ttl     map[int64]int64  // by lease
	granted map[int64]bool
	batch   []write
	bytes   int
	result  Result
}

// A write puts a key, or deletes it.
type write struct {
	key, value string
	lease      int64
	delete     bool
}

// mergePage merges keys of the backup with those of the cluster below end. A server counts all keys of a requested
// range, so asking for the rest of the prefix each time would take quadratic time.
func (r *restore) mergePage(ctx context.Context, page []kv.KeyValue, end []byte) error {
	r.scanner = keyscan.Scanner{KV: keyscan.Bounded(r.Client), MaxKeys: 2 * pageKeys, FirstKeys: int64(len(page)),
		From: r.from, End: end, Timeout: requestTimeout}
	r.from = end
	err := r.advance(ctx)
	for i := 0; err == nil && i < len(page); i++ {
		err = r.merge(ctx, &page[i])
	}
	for err == nil && r.live != nil {
		err = r.passExtra(ctx)
	}
	return err
}

// advance reads each page at the current revision, so that a compaction cannot end a long restore. The restore's own
// writes are all before the page.
func (r *restore) advance(ctx context.Context) (err error) {
	r.scanner.Revision = 0
	r.live, err = r.scanner.Next(ctx)
	return err
}

func (r *restore) merge(ctx context.Context, x *kv.KeyValue) error {
	for r.live != nil && bytes.Compare(r.live.Key, x.Key) < 0 {
		if err := r.passExtra(ctx); err != nil {
			return err
		}
	}
	put := write{key: string(x.Key), value: string(x.Value)}
	if r.ttl[x.Lease] > 0 {
		put.lease = x.Lease
	}
	if live := r.live; live != nil && bytes.Equal(live.Key, x.Key) {
		if err := r.advance(ctx); err != nil {
			return err
		}
		if live.Lease == put.lease && bytes.Equal(live.Value, x.Value) {
			r.result.Unchanged++
			return nil
		}
	}
	return r.add(ctx, put)
}

// passExtra handles a key of the cluster that the backup does not have.
func (r *restore) passExtra(ctx context.Context) error {
	if !r.Prune {
		r.result.Kept++
	} else if err := r.add(ctx, write{key: string(r.live.Key), delete: true}); err != nil {
		return err
	}
	return r.advance(ctx)
}

func (r *restore) add(ctx context.Context, w write) error {
	size := len(w.key) + len(w.value)
	if len(r.batch) == batchOps || r.bytes+size > batchBytes {
		if err := r.flush(ctx); err != nil {
			return err
		}
	}
	r.batch, r.bytes = append(r.batch, w), r.bytes+size
	return nil
}

func (r *restore) flush(ctx context.Context) error {
	batch := r.batch
	r.batch, r.bytes = nil, 0
	return r.commit(ctx, batch)
}

func (r *restore) commit(ctx context.Context, batch []write) error {
	if len(batch) == 0 {
		return nil
	}
	err := r.send(ctx, batch)
	if errors.Is(err, rpctypes.ErrLeaseNotFound) { // A lease has expired since it was granted.
		clear(r.granted)
		err = r.send(ctx, batch)
	}
	tooLarge := errors.Is(err, rpctypes.ErrTooManyOps) || errors.Is(err, rpctypes.ErrRequestTooLarge) ||
		status.Code(err) == codes.ResourceExhausted
	if half := len(batch) / 2; tooLarge && half > 0 {
		if err := r.commit(ctx, batch[:half]); err != nil {
			return err
		}
		return r.commit(ctx, batch[half:])
	}
	if tooLarge {
		return fmt.Errorf("write %.100q of %d bytes (check the cluster's --max-request-bytes): %w", batch[0].key,
			len(batch[0].value), err)
	} else if err != nil {
		return err
	}
	for _, w := range batch {
		if w.delete {
			r.result.Deleted++
		} else {
			r.result.Written++
		}
	}
	return nil
}

func (r *restore) send(ctx context.Context, batch []write) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	ops := make([]clientv3.Op, len(batch))
	for i, w := range batch {
		if err := r.grant(ctx, w.lease); err != nil {
			return err
		}
		if ops[i] = clientv3.OpPut(w.key, w.value, clientv3.WithLease(clientv3.LeaseID(w.lease))); w.delete {
			ops[i] = clientv3.OpDelete(w.key)
		}
	}
	_, err := r.Client.Txn(ctx).Then(ops...).Commit()
	return err
}

// grant makes sure that a lease exists, with its old ID and TTL. A holder that still runs can then renew it.
func (r *restore) grant(ctx context.Context, id int64) error {
	if id == 0 || r.granted[id] {
		return nil
	}
	_, err := clientv3.RetryLeaseClient(r.Client).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: r.ttl[id]})
	if err = rpctypes.Error(err); err != nil && !errors.Is(err, rpctypes.ErrLeaseExist) {
		return err
	}
	r.granted[id] = true
	return nil
}
