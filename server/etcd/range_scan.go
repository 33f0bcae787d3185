package etcd

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/grpcserver"
	"althing/server/kv"
)

const (
	// largeRangeBytes is the size from which a range response is not built in memory. Its keys are then read twice:
	// once for the size, which precedes a gRPC message, and once while they are sent, at the client's pace.
	largeRangeBytes = 1 << 20
	// Up to maxLargePages responses at a time may have largePageBytes instead. That fits a page of a Kubernetes list.
	maxLargePages  = 8
	largePageBytes = 4 << 20
)

// scanRange serves a Range of many keys. It returns a grpcserver.Long or, if the keys cannot be scanned, a
// *pb.RangeResponse.
func (s *kvService) scanRange(ctx context.Context, r *pb.RangeRequest) (any, error) {
	q := rangeOf(r)
	if err := kv.Validate(q, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	if err := s.keys.WaitReadable(ctx, r.GetSerializable()); err != nil {
		return nil, err
	}
	scan, err := s.keys.Scan(q)
	if errors.Is(err, kv.ErrSharded) {
		return s.read(ctx, q)
	}
	if err != nil {
		return nil, clientError(ctx, err)
	}
	if reply, err := s.encodeRange(scan); err != nil {
		return nil, clientError(ctx, err)
	} else if reply != nil {
		return reply, nil
	}
	l := &largeRange{scan: scan}
	count, err := scan.Measure(func(kv *kv.KeyValue) { l.size += int64(keyValueBytes(kv)) })
	if err != nil {
		_ = scan.Close() // The first error is the one to report.
		return nil, clientError(ctx, err)
	}
	l.end = appendRangeEnd(s.appendHeader(nil, count.Revision), count.Count, count.More)
	l.size += int64(len(l.end))
	return l, nil
}

// replyPool has the buffers in which responses are encoded.
var replyPool = sync.Pool{New: func() any { return new(grpcserver.Encoded) }}

// pagePool has the buffers of range responses, which grow much larger than others.
var pagePool = sync.Pool{New: func() any { return new(encodedRange) }}

// largePages counts the encodedRanges of the process that are in use, and have a buffer for more than largeRangeBytes.
var largePages atomic.Int32

// encodeRange returns the encoded response and closes the scan. It returns nil if the response is too large for that.
func (s *kvService) encodeRange(scan *kv.Scan) (*encodedRange, error) {
	page := pagePool.Get().(*encodedRange)
	if cap(page.buf) >= 2*largeRangeBytes && !page.admit() {
		page.buf = nil
	}
	for page.mayGrow() {
		pair, ok := scan.Look()
		if ok {
			page.buf = appendKeyValue(page.buf, &pair)
			continue
		}
		end, err := scan.Finish()
		if err != nil {
			return nil, errors.Join(err, page.Close())
		}
		page.buf = appendRangeEnd(s.appendHeader(page.buf, end.Revision), end.Count, end.More)
		return page, nil
	}
	return nil, page.Close()
}

// An encodedRange is a pb.RangeResponse in a buffer of pagePool. It implements grpcserver.Long.
type encodedRange struct {
	buf   []byte
	large bool // it counts in largePages
}

func (e *encodedRange) mayGrow() bool {
	return len(e.buf) < largeRangeBytes || len(e.buf) < largePageBytes && (e.large || e.admit())
}

// admit makes e one of the largePages, unless there are too many.
func (e *encodedRange) admit() bool {
	if e.large = largePages.Add(1) <= maxLargePages; !e.large {
		largePages.Add(-1)
	}
	return e.large
}

func (e *encodedRange) Size() int64 { return int64(len(e.buf)) }

func (e *encodedRange) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(e.buf)
	return int64(n), err
}

func (e *encodedRange) Close() error {
	if e.large {
		largePages.Add(-1)
	}
	e.buf, e.large = e.buf[:0], false
	pagePool.Put(e)
	return nil
}

// A largeRange is a pb.RangeResponse that is read from the store while it is written.
// It implements grpcserver.Long.
type largeRange struct {
	scan *kv.Scan
	size int64
	end  []byte // the fields header, count and more; protobuf allows them to come last
	buf  []byte
}

func (l *largeRange) Size() int64 { return l.size }

func (l *largeRange) WriteTo(w io.Writer) (n int64, err error) {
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

func (l *largeRange) Close() error { return l.scan.Close() }
