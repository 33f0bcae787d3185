// Package keyscan reads a span of keys at one revision through the etcd API, a page at a time.
package keyscan

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// Pages start small, and grow up to maxPageKeys while they stay below pageBytes. etcd counts all remaining keys
	// for each page, so a large store needs large pages.
	firstPageKeys, maxPageKeys = 8, 10_000
	pageBytes                  = 4 << 20
	// maxPageBytes bounds the memory of a page, unless it has a single key. A larger one is requested again in parts.
	maxPageBytes = 4 * pageBytes
)

// A Scanner returns keys in their order.
type Scanner struct {
	Client       *clientv3.Client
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
	s.limit = cmp.Or(s.limit, firstPageKeys)
	most := maxPageBytes
	if s.limit == 1 {
		most = math.MaxInt32
	}
	r, err := clientv3.RetryKVClient(s.Client).Range(ctx, &pb.RangeRequest{Key: s.From, RangeEnd: s.End, Limit: s.limit,
		Revision: s.Revision, Serializable: s.Serializable}, grpc.MaxCallRecvMsgSize(most), grpc.WaitForReady(true))
	if status.Code(err) == codes.ResourceExhausted && s.limit > 1 {
		s.limit = max(s.limit/4, 1)
		return nil
	}
	if err != nil {
		return rpctypes.Error(err)
	}
	s.Revision, s.page, s.done = cmp.Or(s.Revision, r.Header.Revision), r.Kvs, !r.More || len(r.Kvs) == 0
	size := int64(1)
	for _, kv := range r.Kvs {
		size += int64(len(kv.Key) + len(kv.Value))
	}
	if len(r.Kvs) > 0 {
		s.From = slices.Concat(r.Kvs[len(r.Kvs)-1].Key, []byte{0})
	}
	s.limit = max(1, min(2*s.limit, maxPageKeys, s.limit*pageBytes/size))
	return nil
}
