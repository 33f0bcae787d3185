package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"althing/server/etcd"
)

const (
	// markerKey says in the target how far the copy is. It is before all keys that people use.
	markerKey = "\x00althing/migration"
	// copying is its value until the first copy is complete.
	copying = "copying"

	// mostOps and mostBytes bound a transaction: less than any server's limits.
	mostOps   = 100
	mostBytes = 1 << 20
	// pause is between two tries of a request.
	pause = 200 * time.Millisecond
)

// A target is the cluster that is written to.
type target struct {
	c      *clientv3.Client
	source uint64 // cluster ID
	at     int64  // revision of the source, copied up to here
	leases map[int64]bool
	// obstacle is the member that kept the last raise from working, in the target's words; "" if it named none.
	obstacle string
}

func (t *target) marker(revision int64) string { return fmt.Sprintf("%x %d", t.source, revision) }

// find returns whether the target has a complete copy already, and up to where.
func (t *target) find(ctx context.Context) (bool, error) {
	all, err := t.c.Get(ctx, "\x00", clientv3.WithFromKey(), clientv3.WithLimit(1))
	if err != nil {
		return false, fmt.Errorf("read the cluster to copy to: %w", err)
	}
	switch {
	case all.Count == 0:
		return false, nil
	case string(all.Kvs[0].Key) != markerKey:
		return false, fmt.Errorf("%w: %d, the first is %q", ErrNotEmpty, all.Count, all.Kvs[0].Key)
	case string(all.Kvs[0].Value) == copying:
		return false, ErrInterrupted
	}
	var source uint64
	if _, err := fmt.Sscanf(string(all.Kvs[0].Value), "%x %d", &source, &t.at); err != nil || source != t.source {
		return false, ErrOther
	}
	return true, nil
}

// begin marks the target as one that holds a part of a copy.
func (t *target) begin(ctx context.Context) error {
	return t.again(ctx, func() error {
		_, err := t.c.Put(ctx, markerKey, copying)
		return err
	})
}

// copied marks the first copy as complete, up to a revision of the source.
func (t *target) copied(ctx context.Context, revision int64) error {
	t.at = revision
	return t.again(ctx, func() error {
		_, err := t.c.Put(ctx, markerKey, t.marker(revision))
		return err
	})
}

// put returns the operation that puts a key with its lease, if that still exists.
func (t *target) put(key, value string, lease int64) clientv3.Op {
	if !t.leases[lease] {
		lease = 0
	}
	return clientv3.OpPut(key, value, clientv3.WithLease(clientv3.LeaseID(lease)))
}

// grant makes a lease of the source known to the target, and keeps it alive there. Only the source decides when
// it ends.
func (t *target) grant(ctx context.Context, id, ttl int64) error {
	if t.leases[id] || ttl <= 0 {
		return nil
	}
	err := t.again(ctx, func() error {
		_, err := clientv3.RetryLeaseClient(t.c).LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: ttl})
		if errors.Is(err, rpctypes.ErrGRPCLeaseExist) || errors.Is(err, rpctypes.ErrLeaseExist) {
			return nil // it was granted before an interruption, or its answer was lost
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("grant lease %x: %w", uint64(id), err)
	}
	t.leases[id] = true
	answers, err := t.c.KeepAlive(ctx, clientv3.LeaseID(id))
	if err != nil {
		return fmt.Errorf("keep lease %x alive: %w", uint64(id), err)
	}
	go func() {
		for range answers { // until ctx ends, or the lease
		}
	}()
	return nil
}

// write does operations in as few transactions as the servers take.
func (t *target) write(ctx context.Context, ops []clientv3.Op) error {
	for len(ops) > 0 {
		n := fit(ops)
		if err := t.again(ctx, func() error {
			op := clientv3.OpTxn(nil, ops[:n], nil)
			if n == 1 { // A value may be as large as a request may be, with no room for a transaction around it.
				op = ops[0]
			}
			_, err := t.c.Do(ctx, op)
			return err
		}); err != nil {
			return refused(ops[:n], err)
		}
		ops = ops[n:]
	}
	return nil
}

// refused adds the way out to the error of a write that is too large.
func refused(ops []clientv3.Op, err error) error {
	if !errors.Is(err, rpctypes.ErrRequestTooLarge) && status.Code(err) != codes.ResourceExhausted {
		return err
	}
	return fmt.Errorf("write %d bytes at the key %q: %w: start the cluster to copy to with the --max-request-bytes of "+
		"the other one", sizeOf(ops), ops[0].KeyBytes(), err)
}

func sizeOf(ops []clientv3.Op) (size int) {
	for i := range ops {
		size += len(ops[i].KeyBytes()) + len(ops[i].ValueBytes())
	}
	return size
}

// raise compacts the target at a revision, and asks it to move there if it is below. It reports whether the target is
// compacted there or later, which etcd and release 0.2 refuse for a revision that they have not reached.
func (t *target) raise(ctx context.Context, revision int64) (bool, error) {
	err := t.again(ctx, func() error {
		_, err := t.c.Compact(metadata.AppendToOutgoingContext(ctx, etcd.HeaderRaise, "true"), revision)
		return err
	})
	t.obstacle = ""
	switch code := codeOf(err); {
	case err == nil, errors.Is(err, rpctypes.ErrCompacted):
		return true, nil
	case code == codes.FailedPrecondition:
		t.obstacle = status.Convert(err).Message()
		return false, nil
	case code == codes.OutOfRange, code == codes.PermissionDenied:
		return false, nil
	}
	return false, fmt.Errorf("raise the revision of the cluster to copy to: %w", err)
}

// fit returns how many operations go into one transaction.
func fit(ops []clientv3.Op) int {
	size := 0
	for i := range ops {
		size += sizeOf(ops[i : i+1])
		if i == mostOps || i > 0 && size > mostBytes {
			return i
		}
	}
	return len(ops)
}

// advance does all that one revision of the source has changed, once, whatever answers are lost.
func (t *target) advance(ctx context.Context, revision int64, ops []clientv3.Op) error {
	for len(ops) > mostOps || sizeOf(ops) > mostBytes { // too large for one: what is done twice changes nothing more
		n := fit(ops)
		if err := t.write(ctx, ops[:n]); err != nil {
			return err
		}
		ops = ops[n:]
	}
	before, after := t.marker(t.at), t.marker(revision)
	err := t.again(ctx, func() error {
		r, err := t.c.Txn(ctx).If(clientv3.Compare(clientv3.Value(markerKey), "=", before)).
			Then(append(ops, clientv3.OpPut(markerKey, after))...).Else(clientv3.OpGet(markerKey)).Commit()
		if err != nil || r.Succeeded {
			return err
		}
		if kvs := r.Responses[0].GetResponseRange().Kvs; len(kvs) == 1 && string(kvs[0].Value) == after {
			return nil // an earlier try was done
		}
		return ErrOther
	})
	if err == nil {
		t.at = revision
	}
	return err
}

// again repeats a request while the cluster has no leader, or cannot be reached.
func (t *target) again(ctx context.Context, do func() error) error {
	for {
		err := do()
		code := codeOf(err)
		if code != codes.Unavailable && code != codes.DeadlineExceeded && !errors.Is(err, rpctypes.ErrTooManyRequests) {
			return err
		}
		if !sleep(ctx) {
			return ctx.Err()
		}
	}
}

// sleep waits between two tries, and returns false if ctx ends first.
func sleep(ctx context.Context) bool {
	select {
	case <-time.After(pause):
		return true
	case <-ctx.Done():
		return false
	}
}

func codeOf(err error) codes.Code {
	var theirs rpctypes.EtcdError
	if errors.As(err, &theirs) {
		return theirs.Code()
	}
	return status.Code(err)
}
