package etcd

import (
	"errors"
	"iter"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/etcd/watchhub"
	"althing/server/kv"
)

// firstChunkKeys is the number of keys in the first response of a stream. It is small so that a client soon sees the
// first key. Each further response has twice as many, up to RequestBytes.
const firstChunkKeys = 10

// RangeStream implements pb.KVServer. It sends the response to a Range in chunks of one revision. Only the last chunk
// has the fields header, count and more.
func (s *kvService) RangeStream(r *pb.RangeRequest, to pb.KV_RangeStreamServer) error {
	ctx := to.Context()
	q := rangeOf(r)
	if err := kv.Validate(q, 0); err != nil {
		return clientError(ctx, err)
	}
	if err := s.keys.WaitReadable(ctx, r.GetSerializable()); err != nil {
		return err
	}
	if !q.Streams() {
		return s.streamFromMemory(r, q, to)
	}
	scan, err := s.keys.Scan(q)
	if errors.Is(err, kv.ErrSharded) {
		return s.streamFromMemory(r, q, to)
	}
	if err != nil {
		return clientError(ctx, err)
	}
	var chunk []kv.KeyValue
	if err = s.authz.recheckRead(ctx, r); err == nil { // The scan has no change that is later than this check.
		chunk, err = s.sendChunks(scan.Next, to)
	}
	if err != nil {
		_ = scan.Close() // The first error is the one to report.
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

// streamFromMemory streams a range that must be read as a whole first, because it is sorted, filtered or sharded.
func (s *kvService) streamFromMemory(r *pb.RangeRequest, q *kv.Range, to pb.KV_RangeStreamServer) error {
	ctx := to.Context()
	reply, err := readAs[*kv.RangeReply](ctx, s.keys, q)
	if err != nil {
		return clientError(ctx, err)
	}
	if err := s.authz.recheckRead(ctx, r); err != nil {
		return err
	}
	next, stop := iter.Pull(slices.Values(reply.KVs))
	defer stop()
	if reply.KVs, err = s.sendChunks(next, to); err != nil {
		return err
	}
	return to.Send(&pb.RangeStreamResponse{RangeResponse: pbRange(s.header(reply.Revision), reply)})
}

// sendChunks sends all that next returns, except for the last chunk, which it returns.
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
