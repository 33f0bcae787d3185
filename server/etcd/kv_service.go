package etcd

import (
	"context"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/signing"
	"althing/server/kv"
)

// kvService implements etcdserverpb.KV.
type kvService struct {
	pb.UnimplementedKVServer
	*backend
}

func (s *kvService) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	q := rangeOf(r)
	if err := kv.Validate(q, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	if err := s.keys.WaitReadable(ctx, r.GetSerializable()); err != nil {
		return nil, err
	}
	if err := s.awaitRevision(ctx); err != nil {
		return nil, err
	}
	return s.read(ctx, q)
}

// read executes a valid Range without a barrier.
func (s *kvService) read(ctx context.Context, q *kv.Range) (*pb.RangeResponse, error) {
	reply, err := readAs[*kv.RangeReply](ctx, s.keys, q)
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return pbRange(s.header(reply.Revision), reply), nil
}

// readAs is Keyspace.Read with the type of reply that belongs to op.
func readAs[R kv.Reply](ctx context.Context, keys Keyspace, op kv.Op) (none R, err error) {
	reply, err := keys.Read(ctx, op)
	if err != nil {
		return none, err
	}
	return reply.(R), nil
}

func (s *kvService) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	c := putOf(r)
	if err := kv.Validate(c, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	result, err := s.propose(ctx, c)
	if err != nil {
		return nil, err
	}
	response := &pb.PutResponse{Header: s.header(result.Revision)}
	if p, ok := result.Reply.(*kv.PutReply); ok {
		response.PrevKv = pbKV(p.Prev)
	}
	return response, nil
}

func (s *kvService) DeleteRange(
	ctx context.Context, r *pb.DeleteRangeRequest,
) (*pb.DeleteRangeResponse, error) {
	c := deleteOf(r)
	if err := kv.Validate(c, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	result, err := s.propose(ctx, c)
	if err != nil {
		return nil, err
	}
	response := &pb.DeleteRangeResponse{Header: s.header(result.Revision)}
	if d, ok := result.Reply.(*kv.DeleteReply); ok {
		response.Deleted, response.PrevKvs = d.Deleted, pbKVs(d.Prev)
	}
	return response, nil
}

func (s *kvService) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	t, err := txnOf(r, 0)
	if err == nil {
		err = kv.Validate(t, s.TxnOps)
	}
	if err != nil {
		return nil, clientError(ctx, err)
	}
	if !t.ReadOnly() || signed(ctx) {
		result, err := s.propose(ctx, t)
		if err != nil {
			return nil, err
		}
		reply, ok := result.Reply.(*kv.TxnReply)
		if !ok {
			return nil, status.Error(codes.Internal, "etcdserver: transaction without a reply")
		}
		return pbTxn(s.header(result.Revision), reply), nil
	}
	if err := s.keys.WaitReadable(ctx, serializable(r)); err != nil {
		return nil, err
	}
	reply, err := readAs[*kv.TxnReply](ctx, s.keys, t)
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return pbTxn(s.header(reply.Revision), reply), nil
}

func (s *kvService) Compact(
	ctx context.Context, r *pb.CompactionRequest,
) (*pb.CompactionResponse, error) {
	result, err := s.compactOrRaise(ctx, r.GetRevision())
	if err != nil {
		return nil, err
	}
	if r.GetPhysical() {
		if err := s.keys.WaitCompacted(ctx, r.GetRevision()); err != nil {
			return nil, clientError(ctx, err)
		}
	}
	return &pb.CompactionResponse{Header: s.header(result.Revision)}, nil
}

// awaitRevision waits until the store has reached the revision in the call's headers, if they have one.
func (s *kvService) awaitRevision(ctx context.Context) error {
	text := headerOf(ctx, signing.HeaderRevision)
	if text == "" {
		return nil
	}
	want, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "%s: %q is no revision", signing.HeaderRevision, text)
	}
	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	for {
		now, later := s.Store.Changed()
		if now >= want {
			return nil
		}
		select {
		case <-later:
		case <-ctx.Done():
			return rpctypes.ErrGRPCTimeout
		}
	}
}
