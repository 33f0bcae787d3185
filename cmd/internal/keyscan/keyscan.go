// Package keyscan reads a span of keys at one revision through the etcd API, a page at a time.
package keyscan

import (
	"cmp"
	"context"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// Pages start with firstPageKeys, and grow while they stay below pageBytes.
	firstPageKeys, pageBytes = 8, 4 << 20
	// maxPageBytes is the limit of Bounded.
	maxPageBytes = 4 * pageBytes
)

// A Scanner returns keys in their order.
type Scanner struct {
	KV           clientv3.KV
	MaxKeys      int64  // of a page
	FirstKeys    int64  // of the first page; 0: a few
	From, End    []byte // as in a range request; From advances
	Revision     int64  // 0: that of the first page
	Serializable bool
	Timeout      time.Duration // of one page

	limit int64
	page  []*mvccpb.KeyValue
	done  bool
}

// Next returns the next key, or nil at the end.
func (s *Scanner) Next(ctx context.Context) (*mvccpb.KeyValue, error) {
	for len(s.page) == 0 && !s.done {
		if err := s.read(ctx); err != nil {
			return nil, err
		}
	}
	if len(s.page) == 0 {
		return nil, nil
	}
	kv := s.page[0]
	s.page = s.page[1:]
	return kv, nil
}

func (s *Scanner) read(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	s.limit = cmp.Or(s.limit, s.FirstKeys, firstPageKeys)
	options := []clientv3.OpOption{clientv3.WithRange(string(s.End)), clientv3.WithLimit(s.limit),
		clientv3.WithRev(s.Revision)}
	if s.Serializable {
		options = append(options, clientv3.WithSerializable())
	}
	r, err := s.KV.Get(ctx, string(s.From), options...)
	if status.Code(err) == codes.ResourceExhausted && s.limit > 1 {
		s.limit = max(s.limit/4, 1)
		return nil
	}
	if err != nil {
		return err
	}
	s.Revision, s.page, s.done = cmp.Or(s.Revision, r.Header.Revision), r.Kvs, !r.More || len(r.Kvs) == 0
	size := int64(1)
	for _, kv := range r.Kvs {
		size += int64(len(kv.Key) + len(kv.Value))
	}
	if len(r.Kvs) > 0 {
		s.From = slices.Concat(r.Kvs[len(r.Kvs)-1].Key, []byte{0})
	}
	s.limit = max(1, min(2*s.limit, s.MaxKeys, s.limit*pageBytes/size))
	return nil
}

// Bounded returns a client that refuses a page of more than 16 MiB, unless it has a single key. A Scanner then asks for
// fewer keys. This bounds its memory where small values are followed by large ones.
func Bounded(c *clientv3.Client) clientv3.KV {
	return clientv3.NewKVFromKVClient(bounded{clientv3.RetryKVClient(c)}, c)
}

type bounded struct{ pb.KVClient }

// Range implements pb.KVClient.
func (b bounded) Range(ctx context.Context, r *pb.RangeRequest, options ...grpc.CallOption) (*pb.RangeResponse, error) {
	if r.Limit > 1 {
		options = append(slices.Clip(options), grpc.MaxCallRecvMsgSize(maxPageBytes))
	}
	return b.KVClient.Range(ctx, r, options...)
}
