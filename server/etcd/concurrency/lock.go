package concurrency

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/etcd/concurrency/queuepb"
)

// locks is the service v3lockpb.Lock.
type locks struct {
	queuepb.UnimplementedLockServer
	Handlers
}

func (s *locks) Lock(ctx context.Context, r *queuepb.LockRequest) (*queuepb.LockResponse, error) {
	p, err := s.enter(ctx, r.GetName(), nil, r.GetLease())
	if err == nil {
		err = s.await(ctx, p, errExpired)
	}
	if err != nil {
		return nil, failure(ctx, err)
	}
	return &queuepb.LockResponse{Header: p.header, Key: p.key}, nil
}

func (s *locks) Unlock(ctx context.Context, r *queuepb.UnlockRequest) (*queuepb.UnlockResponse, error) {
	d, err := s.KV.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: r.GetKey()})
	if err != nil {
		return nil, failure(ctx, err)
	}
	return &queuepb.UnlockResponse{Header: d.GetHeader()}, nil
}
