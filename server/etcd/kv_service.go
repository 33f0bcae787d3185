package etcd

import (
	"context"
	"iter"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/server/etcd/watchhub"
	"althing/server/kv"
)

// kvService is the service etcdserverpb.KV.
type kvService struct {
	pb.UnimplementedKVServer
	*Server
}

func (s *kvService) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	q := rangeOf(r)
	if err := kv.Validate(q, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	if err := s.waitReadable(ctx, r.GetSerializable()); err != nil {
		return nil, err
	}
	if err := s.awaitRevision(ctx); err != nil {
		return nil, err
	}
	return s.read(ctx, q)
}

// read does a valid Range on the store as it is.
func (s *kvService) read(ctx context.Context, q *kv.Range) (*pb.RangeResponse, error) {
	reply, err := readOp(ctx, s.Server, q, s.Store.Range)
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return pbRange(s.header(reply.Revision), reply), nil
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
	if err := s.waitReadable(ctx, serializable(r)); err != nil {
		return nil, err
	}
	reply, err := readOp(ctx, s.Server, t, s.Store.Txn)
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
		if err := s.waitSwept(ctx, r.GetRevision()); err != nil {
			return nil, clientError(ctx, err)
		}
	}
	return &pb.CompactionResponse{Header: s.header(result.Revision)}, nil
}

// firstChunkKeys is how many keys the first response of a stream holds: few,
// so that a client sees the first soon. Each further one holds twice as many,
// up to RequestBytes.
const firstChunkKeys = 10

// RangeStream implements pb.KVServer: a Range in pieces that, merged, are its
// response. All are of one revision. Only the last has header, count and more.
func (s *kvService) RangeStream(r *pb.RangeRequest, to pb.KV_RangeStreamServer) error {
	ctx := to.Context()
	q := rangeOf(r)
	if err := kv.Validate(q, 0); err != nil {
		return clientError(ctx, err)
	}
	if err := s.waitReadable(ctx, r.GetSerializable()); err != nil {
		return err
	}
	if !q.Streams() || s.Store.Sharded() { // sorted, filtered or from ranges: all of it has to be in memory first
		reply, err := readOp(ctx, s.Server, q, s.Store.Range)
		if err != nil {
			return clientError(ctx, err)
		}
		if err := s.recheckRead(ctx, r); err != nil {
			return err
		}
		next, stop := iter.Pull(slices.Values(reply.KVs))
		defer stop()
		if reply.KVs, err = s.sendChunks(next, to); err != nil {
			return err
		}
		return to.Send(&pb.RangeStreamResponse{RangeResponse: pbRange(s.header(reply.Revision), reply)})
	}
	scan, err := s.Store.Scan(q)
	if err != nil {
		return clientError(ctx, err)
	}
	if err := s.recheckRead(ctx, r); err != nil { // no later change can be in scan
		_ = scan.Close() // the first error is the one to tell
		return err
	}
	chunk, err := s.sendChunks(scan.Next, to)
	if err != nil {
		_ = scan.Close() // the first error is the one to tell
		return err
	}
	reply, err := scan.Finish()
	if err != nil {
		return clientError(ctx, err)
	}
	last := &pb.RangeResponse{
		Header: s.header(reply.Revision), Kvs: pbKVs(chunk), Count: reply.Count, More: reply.More,
	}
	return to.Send(&pb.RangeStreamResponse{RangeResponse: last})
}

// sendChunks sends all that next gives but what is to go with the last response.
func (s *kvService) sendChunks(
	next func() (kv.KeyValue, bool), to pb.KV_RangeStreamServer,
) (chunk []kv.KeyValue, err error) {
	most, size := firstChunkKeys, 0
	for {
		pair, ok := next()
		if !ok {
			return chunk, nil
		}
		if len(chunk) == most || size >= s.RequestBytes {
			response := &pb.RangeResponse{Kvs: pbKVs(chunk)}
			if err := to.Send(&pb.RangeStreamResponse{RangeResponse: response}); err != nil {
				return nil, err
			}
			most, size, chunk = 2*most, 0, chunk[:0]
		}
		chunk = append(chunk, pair)
		size += len(pair.Key) + len(pair.Value) + watchhub.EventOverhead
	}
}
