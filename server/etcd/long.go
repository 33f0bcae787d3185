package etcd

import (
	"bytes"
	"context"
	"errors"
	"io"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/grpcserver"
	"althing/server/kv"
)

// longBytes is from which size on the reply to a range is not made as a whole. Its
// keys are read twice then: once for their size, which comes first in a message, and
// once on their way to the client, who says how fast.
const longBytes = 1 << 20

// anyRange does a Range of many keys, and returns a *grpcserver.Encoded or a *longRange.
func (s *keyValues) anyRange(ctx context.Context, r *pb.RangeRequest) (any, error) {
	q := rangeOf(r)
	if err := kv.Validate(q, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	if err := s.fresh(ctx, r.GetSerializable()); err != nil {
		return nil, err
	}
	scan, err := s.Store.Scan(q)
	if errors.Is(err, kv.ErrDivided) {
		return s.read(ctx, q)
	}
	if err != nil {
		return nil, clientError(ctx, err)
	}
	if reply, err := s.short(scan); err != nil {
		return nil, clientError(ctx, err)
	} else if reply != nil {
		return reply, nil
	}
	l := &longRange{scan: scan}
	count, err := scan.Measure(func(kv *kv.KeyValue) { l.size += int64(keyValueBytes(kv)) })
	if err != nil {
		_ = scan.Close() // the first error is the one to tell
		return nil, clientError(ctx, err)
	}
	l.end = appendRangeEnd(s.appendHeader(nil, count.Revision), count.Count, count.More)
	l.size += int64(len(l.end))
	return l, nil
}

// drafts are memory in which replies grow.
var drafts = sync.Pool{New: func() any { return new(grpcserver.Encoded) }}

// short returns the reply and closes the scan if it fits into a message that is made
// as a whole; nil if not.
func (s *keyValues) short(scan *kv.Scan) (*grpcserver.Encoded, error) {
	draft := drafts.Get().(*grpcserver.Encoded)
	defer drafts.Put(draft)
	for draft.Reset(); len(draft.B) < longBytes; {
		pair, ok := scan.Look()
		if !ok {
			end, err := scan.Finish()
			if err != nil {
				return nil, err
			}
			draft.B = appendRangeEnd(s.appendHeader(draft.B, end.Revision), end.Count, end.More)
			return &grpcserver.Encoded{B: bytes.Clone(draft.B)}, nil
		}
		draft.B = appendKeyValue(draft.B, &pair)
	}
	return nil, nil
}

// A longRange is a pb.RangeResponse that is read from the store while it is written.
// It implements grpcserver.Long.
type longRange struct {
	scan *kv.Scan
	size int64
	end  []byte // header, count and more: fields of a message may come in any order
	buf  []byte
}

func (l *longRange) Size() int64 { return l.size }

func (l *longRange) WriteTo(w io.Writer) (n int64, err error) {
	for {
		pair, ok := l.scan.Look()
		if !ok {
			break
		}
		l.buf = appendKeyValue(l.buf[:0], &pair)
		k, err := w.Write(l.buf)
		if n += int64(k); err != nil {
			return n, err
		}
	}
	if err := l.scan.Err(); err != nil {
		return n, err
	}
	k, err := w.Write(l.end)
	return n + int64(k), err
}

func (l *longRange) Close() error { return l.scan.Close() }
