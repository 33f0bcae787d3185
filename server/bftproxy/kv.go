package bftproxy

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/server/etcd"
	"althing/server/kv"
)

type kvService struct {
	pb.UnimplementedKVServer
	*Proxy
}

// A hasHeader is a response with a header.
type hasHeader interface {
	proto.Message
	GetHeader() *pb.ResponseHeader
}

// sameHeader removes the member-specific fields from a header.
func sameHeader[R hasHeader](r R) {
	if h := r.GetHeader(); h != nil {
		h.MemberId, h.RaftTerm = 0, 0
	}
}

// at sets the revision of a response. A Byzantine member may send one without a header, which stays as it is.
func at[R hasHeader](r R, revision int64) {
	if h := r.GetHeader(); h != nil {
		h.Revision = revision
	}
}

// do signs a command on behalf of the client, and commits it.
func do[R hasHeader](
	ctx context.Context, p *Proxy, method string, request proto.Message, response func() R,
) (R, error) {
	s, err := p.as(ctx)
	if err != nil {
		return response(), err
	}
	return doAs(ctx, s, method, request, response)
}

func doAs[R hasHeader](
	ctx context.Context, s *signer, method string, request proto.Message, response func() R,
) (R, error) {
	c, err := etcd.CommandOf(request)
	if err != nil {
		return response(), err
	}
	size := proto.Size(request)
	if size > maxStreamed || !s.quorumReady() {
		return doAlone(ctx, s, method, request, c, response)
	}
	return sign(ctx, s, c, size, response)
}

// sign commits a command through the streams to the members.
func sign[R hasHeader](ctx context.Context, s *signer, c kv.Command, size int, response func() R) (R, error) {
	b, err := s.do(ctx, c, size)
	if err != nil {
		return response(), err
	}
	r := response()
	if err := proto.Unmarshal(b, r); err != nil {
		return r, err
	}
	if h := r.GetHeader(); h != nil {
		h.ClusterId = s.cluster
	}
	return r, nil
}

// doAlone commits a command with a separate call to each member.
func doAlone[R hasHeader](
	ctx context.Context, s *signer, method string, request proto.Message, c kv.Command, response func() R,
) (R, error) {
	number, signature := s.pen.sign(kv.Encode(c))
	preferred, began := s.alone.Load(), time.Now()
	submits := int(preferred) % len(s.members)
	for range s.links { // An unreachable member would only cause a delay.
		if !s.quorumReady() || s.links[submits].ready.Load() {
			break
		}
		submits = (submits + 1) % len(s.members)
	}
	defer func() {
		if time.Since(began) > etcd.SubmitAfter { // Another member had to submit it.
			s.alone.CompareAndSwap(preferred, preferred+1)
		}
	}()
	return askAs(ctx, s, quorumCall[R]{method: method, request: request, new: response, same: sameHeader[R],
		header: func(i int) metadata.MD {
			md := metadata.Pairs(signing.HeaderClient, s.client, signing.HeaderNumber, strconv.FormatUint(number, 10),
				signing.HeaderSignature, string(signature))
			if turn := (i - submits + len(s.members)) % len(s.members); turn > 0 {
				md.Set(signing.HeaderWait, strconv.Itoa(turn))
			}
			return md
		}})
}

// Put implements pb.KVServer, like those below.
func (s *kvService) Put(ctx context.Context, r *pb.PutRequest) (*pb.PutResponse, error) {
	return do(ctx, s.Proxy, pb.KV_Put_FullMethodName, r, newMessage[pb.PutResponse])
}

func (s *kvService) DeleteRange(ctx context.Context, r *pb.DeleteRangeRequest) (*pb.DeleteRangeResponse, error) {
	return do(ctx, s.Proxy, pb.KV_DeleteRange_FullMethodName, r, newMessage[pb.DeleteRangeResponse])
}

func (s *kvService) Txn(ctx context.Context, r *pb.TxnRequest) (*pb.TxnResponse, error) {
	return do(ctx, s.Proxy, pb.KV_Txn_FullMethodName, r, newMessage[pb.TxnResponse])
}

func (s *kvService) Compact(ctx context.Context, r *pb.CompactionRequest) (*pb.CompactionResponse, error) {
	c, err := etcd.CommandOf(r)
	if err != nil {
		return nil, err
	}
	x, err := s.as(ctx)
	if err != nil {
		return nil, err
	}
	return doAlone(ctx, x, pb.KV_Compact_FullMethodName, r, c, // Members may wait until the space is free.
		newMessage[pb.CompactionResponse])
}

func (s *kvService) Range(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	x, err := s.as(ctx)
	if err != nil {
		return nil, err
	}
	if len(r.GetRangeEnd()) == 0 && r.GetRevision() <= 0 && x.quorumReady() {
		return doAs(ctx, x, pb.KV_Range_FullMethodName, r, newMessage[pb.RangeResponse])
	}
	for {
		now, err := x.revision(ctx)
		if err != nil {
			return nil, err
		}
		q := proto.CloneOf(r)
		q.Serializable = true
		if r.GetRevision() <= 0 {
			q.Revision = now
		}
		response, err := askAs(ctx, x, quorumCall[*pb.RangeResponse]{method: pb.KV_Range_FullMethodName, request: q,
			new: newMessage[pb.RangeResponse],
			same: func(r *pb.RangeResponse) {
				sameHeader(r)
				at(r, now) // Members may have advanced since.
			},
			header: func(int) metadata.MD { return metadata.Pairs(signing.HeaderRevision, strconv.FormatInt(now, 10)) },
		})
		if r.GetRevision() <= 0 && errors.Is(err, rpctypes.ErrGRPCCompacted) {
			continue // Another client has compacted since.
		}
		return response, err
	}
}

// fences schedules the empty commands from which reads learn the current revision.
type fences struct {
	mu   sync.Mutex
	next *fence // not started yet
	busy bool   // a fence is in flight
}

// A fence serves all reads that wait when it begins.
type fence struct {
	done     chan struct{}
	revision int64
	err      error
}

// revision returns a revision that includes all writes that completed before the call.
func (p *signer) revision(ctx context.Context) (int64, error) {
	s := &p.fences
	s.mu.Lock()
	if s.next == nil {
		s.next = &fence{done: make(chan struct{})}
	}
	f := s.next
	if !s.busy {
		s.busy = true
		go p.fence()
	}
	s.mu.Unlock()
	select {
	case <-f.done:
		return f.revision, f.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// fence commits fences until no read waits.
func (p *signer) fence() {
	s := &p.fences
	for {
		s.mu.Lock()
		f := s.next
		if s.next = nil; f == nil {
			s.busy = false
			s.mu.Unlock()
			return
		}
		s.mu.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), fenceTimeout)
		r, err := doAs(ctx, p, pb.KV_Txn_FullMethodName, &pb.TxnRequest{}, newMessage[pb.TxnResponse])
		cancel()
		f.revision, f.err = r.GetHeader().GetRevision(), err
		close(f.done)
	}
}
