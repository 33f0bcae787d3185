// Package concurrency implements etcd's services Lock and Election. Both are a queue of keys: a client that wants the
// lock NAME, or campaigns in the election NAME, puts the key NAME/LEASE, with its lease in hexadecimal. The oldest key
// holds the lock or leads. Each other client waits until its predecessor's key is deleted.
//
// A client leaves the queue when its key is deleted: by Unlock or Resign, by the end of its lease, or by the
// service when the client no longer waits for the answer.
//
// Keys, results and errors are those of etcd, including the code Unknown for all errors. There are two differences. A
// client whose lease expires while it waits is told so at once, not when its turn would have come. And Campaign then
// fails, whereas etcd says that the client leads.
package concurrency

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/etcd/concurrency/queuepb"
)

// leaseSeconds is the TTL of the lease that is granted to a client without one.
const leaseSeconds = 60

// giveUpGrace bounds how long the removal of a waiting client's key may delay a shutdown. The request timeout alone is
// too long for that: it grows with the election timeout, and a member without a quorum uses all of it.
const giveUpGrace = 2 * time.Second

// The texts are etcd's.
var (
	errExpired   = errors.New("mutex: session is expired")
	errNotLeader = errors.New("election: not leader")
	errNoLeader  = errors.New("election: no leader")
	errNoKey     = errors.New(`"leader" field must be provided`)
)

// Handlers are the services that a client could call itself to the same effect. They are called with the
// context of the client's call, and so with its permissions.
type Handlers struct {
	KV    pb.KVServer
	Lease pb.LeaseServer
	Watch pb.WatchServer
	// Closed, if set, is closed when the server begins to shut down.
	Closed <-chan struct{}
}

// Register adds both services to a gRPC server.
func Register(to grpc.ServiceRegistrar, h Handlers) {
	queuepb.RegisterLockServer(to, &locks{Handlers: h})
	queuepb.RegisterElectionServer(to, &elections{Handlers: h})
}

// A place is a client's key in a queue.
type place struct {
	name    []byte // of the queue
	key     []byte
	created int64 // revision
	lease   int64
	value   []byte

	turn   bool // it is the oldest key
	header *pb.ResponseHeader
}

// prefix returns the range of all keys of a queue.
func prefix(name []byte) (from, to []byte) {
	return append(bytes.Clone(name), '/'), append(bytes.Clone(name), '/'+1)
}

// oldest is the request for the first key of a queue.
func oldest(name []byte) *pb.RangeRequest {
	r := &pb.RangeRequest{Limit: 1, SortTarget: pb.RangeRequest_CREATE, SortOrder: pb.RangeRequest_ASCEND}
	r.Key, r.RangeEnd = prefix(name)
	return r
}

func opRange(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}

func opPut(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}

// created is the condition that a key was created in a revision; 0: that there is no key.
func created(key []byte, revision int64) []*pb.Compare {
	return []*pb.Compare{{
		Key: key, Result: pb.Compare_EQUAL, Target: pb.Compare_CREATE,
		TargetUnion: &pb.Compare_CreateRevision{CreateRevision: revision},
	}}
}

// grant returns a new lease if the client brings none.
func (h *Handlers) grant(ctx context.Context, lease int64) (int64, error) {
	if lease != 0 {
		return lease, nil
	}
	r, err := h.Lease.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: leaseSeconds})
	return r.GetID(), err
}

// enter puts a client's key into a queue, or finds the one that its lease has there already.
func (h *Handlers) enter(ctx context.Context, name, value []byte, lease int64) (*place, error) {
	lease, err := h.grant(ctx, lease)
	if err != nil {
		return nil, err
	}
	p := &place{name: name, key: fmt.Appendf(nil, "%s/%x", name, lease), lease: lease, value: value}
	put := opPut(&pb.PutRequest{Key: p.key, Value: value, Lease: lease})
	first := opRange(oldest(name))
	r, err := h.KV.Txn(ctx, &pb.TxnRequest{
		Compare: created(p.key, 0),
		Success: []*pb.RequestOp{put, first},
		Failure: []*pb.RequestOp{opRange(&pb.RangeRequest{Key: p.key}), first},
	})
	if err != nil {
		return nil, err
	}
	p.header, p.created = r.GetHeader(), r.GetHeader().GetRevision()
	if !r.GetSucceeded() {
		mine := r.GetResponses()[0].GetResponseRange().GetKvs()[0]
		p.created, p.value = mine.GetCreateRevision(), mine.GetValue()
	}
	p.turn = bytes.Equal(r.GetResponses()[1].GetResponseRange().GetKvs()[0].GetKey(), p.key)
	return p, nil
}

// await waits for a client's turn. If it fails, the client has left the queue. It returns lost if the key was deleted
// meanwhile.
func (h *Handlers) await(ctx context.Context, p *place, lost error) error {
	var err error
	for err == nil && !p.turn {
		var before *mvccpb.KeyValue
		if before, err = h.before(ctx, p, lost); err == nil && !p.turn {
			err = h.awaitDelete(ctx, p.header.GetRevision()+1, before.GetKey(), p.key)
		}
	}
	if err != nil {
		h.giveUp(ctx, p)
	}
	return err
}

// giveUp removes the key of a client whose request has failed, because others wait for it. If that fails too, the
// expiry of the lease ends their wait.
func (h *Handlers) giveUp(ctx context.Context, p *place) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	go func() {
		select {
		case <-h.Closed:
			time.AfterFunc(giveUpGrace, cancel)
		case <-ctx.Done():
		}
	}()
	_, _ = h.leave(ctx, p.key, p.created) // The handler has its own timeout.
}

// before returns the key right before a client's own, and notes whether there is none.
func (h *Handlers) before(ctx context.Context, p *place, lost error) (*mvccpb.KeyValue, error) {
	q := &pb.RangeRequest{
		Limit: 1, SortTarget: pb.RangeRequest_CREATE, SortOrder: pb.RangeRequest_DESCEND,
		MaxCreateRevision: p.created - 1,
	}
	q.Key, q.RangeEnd = prefix(p.name)
	r, err := h.KV.Txn(ctx, &pb.TxnRequest{Compare: created(p.key, p.created), Success: []*pb.RequestOp{opRange(q)}})
	switch {
	case err != nil:
		return nil, err
	case !r.GetSucceeded():
		return nil, lost
	}
	p.header = r.GetHeader()
	kvs := r.GetResponses()[0].GetResponseRange().GetKvs()
	if p.turn = len(kvs) == 0; p.turn {
		return nil, nil
	}
	return kvs[0], nil
}

// awaitDelete waits until one of the keys is deleted in a revision or later.
func (h *Handlers) awaitDelete(ctx context.Context, revision int64, keys ...[]byte) error {
	requests := make([]*pb.WatchCreateRequest, len(keys))
	for i, k := range keys {
		requests[i] = &pb.WatchCreateRequest{
			Key: k, StartRevision: revision, Filters: []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT},
		}
	}
	return h.watch(ctx, func(r *pb.WatchResponse) error {
		if len(r.GetEvents()) > 0 {
			return errSeen
		}
		return nil
	}, requests...)
}

// leave deletes a key that was created in a revision.
func (h *Handlers) leave(ctx context.Context, key []byte, revision int64) (*pb.ResponseHeader, error) {
	r, err := h.KV.Txn(ctx, &pb.TxnRequest{
		Compare: created(key, revision),
		Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestDeleteRange{
			RequestDeleteRange: &pb.DeleteRangeRequest{Key: key},
		}}},
	})
	return r.GetHeader(), err
}

// failure returns err as etcd answers it.
func failure(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return status.FromContextError(ctx.Err()).Err()
	}
	text := err.Error()
	if s, ok := status.FromError(err); ok {
		text = s.Message()
	}
	return status.Error(codes.Unknown, text)
}
