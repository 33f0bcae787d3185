package etcd

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/process"
	"althing/server/etcd/bftstream"
	"althing/server/kv"
)

// batchService is the service of package batches, for the proxies of clients that trust no single member.
type batchService struct{ *Server }

// client returns whose commands a call is about, if it may be told of them.
func (s *batchService) client(ctx context.Context) (c signing.Public, err error) {
	if !s.Byzantine {
		return c, errNotByzantine
	}
	if err := s.requireVersion(versionBatches, "batches of signed requests", ""); err != nil {
		return c, err
	}
	err = c.UnmarshalText([]byte(headerOf(ctx, signing.HeaderClient)))
	if err != nil || !signing.Proves(c, s.Cluster, []byte(headerOf(ctx, signing.HeaderSignature))) {
		return c, errBadSignature
	}
	return c, nil
}

// A batchStream is the stream to one proxy.
type batchStream struct {
	*Server
	client signing.Public
	ctx    context.Context

	mu      sync.Mutex
	pending []pendingAnswer
	bytes   int64         // of the results in untold
	wake    chan struct{} // there is something to tell, or the stream ends
	ended   bool
	err     error // why the stream ends; nil: the proxy has closed it
}

// pendingAnswer is what is to be told of one command: its result, or why it was not submitted.
type pendingAnswer struct {
	number uint64
	result *kv.Result
	bftstream.Answer
}

// maxPending and maxUntoldBytes bound what waits for a proxy that does not listen. The bytes allow for a full batch of
// gets of the largest values.
const (
	maxPending      = 4096
	maxPendingBytes = 512 << 20
)

var errSlowProxy = status.Error(codes.ResourceExhausted, "the proxy does not take its answers")

// Talk implements bftstream.Handler.
func (s *batchService) Talk(to grpc.ServerStream) error {
	c, err := s.client(to.Context())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(to.Context())
	defer cancel()
	t := &batchStream{Server: s.Server, client: c, ctx: ctx, wake: make(chan struct{}, 1)}
	defer s.Store.Listen(c, func(number uint64, r *kv.Result) { t.enqueue(pendingAnswer{number: number, result: r}) })()
	if err := bftstream.Send(to, (&bftstream.Answer{}).Append(nil)); err != nil {
		return err
	}
	go func() { t.end(t.receive(to)) }()
	for {
		select {
		case <-t.wake:
		case <-s.life.Done():
			return rpctypes.ErrGRPCStopped
		}
		t.mu.Lock()
		all, over, err := t.pending, t.ended, t.err
		t.pending, t.bytes = nil, 0
		t.mu.Unlock()
		if over {
			return err
		}
		for i := range all {
			if err := bftstream.Send(to, all[i].encode()); err != nil {
				return err
			}
		}
	}
}

func (t *batchStream) enqueue(x pendingAnswer) {
	t.mu.Lock()
	t.pending = append(t.pending, x)
	if x.result != nil {
		t.bytes += kv.ReplySize(x.result.Reply)
	}
	deaf := len(t.pending) > maxPending || t.bytes > maxPendingBytes
	t.mu.Unlock()
	if deaf {
		t.end(errSlowProxy)
		return
	}
	t.signal()
}

func (t *batchStream) end(why error) {
	t.mu.Lock()
	if !t.ended {
		t.ended, t.err = true, why
	}
	t.pending = nil
	t.mu.Unlock()
	t.signal()
}

func (t *batchStream) signal() {
	select {
	case t.wake <- struct{}{}:
	default: // it was woken already
	}
}

func (x *pendingAnswer) encode() []byte {
	if x.result != nil {
		x.Answer = bftstream.Told(x.number, resultsOf(x.result))
	}
	return x.Append(nil)
}

// receive takes what the proxy says.
func (t *batchStream) receive(from grpc.ServerStream) error {
	for {
		b, err := bftstream.Receive(from)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		r, err := bftstream.ParseRequest(b)
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		if r.Signed != nil {
			err = t.submit(r.Signed)
		} else if known := t.Store.Known(t.client, r.Number); known != nil {
			t.enqueue(pendingAnswer{number: r.Number, result: known})
		}
		if err != nil {
			return err
		}
	}
}

// submit has a signed command decided. Its result is told by Store.Listen.
func (t *batchStream) submit(cmd []byte) error {
	decoded, err := kv.Decode(cmd)
	c, ok := decoded.(*kv.Signed)
	if err != nil || !ok || c.Client != t.client || !t.Store.Holds(c) {
		return errBadSignature
	}
	if known := t.Store.Known(c.Client, c.Number); known != nil {
		t.enqueue(pendingAnswer{number: c.Number, result: known})
		return nil
	}
	refuse := func(err error, never bool) {
		why := bftstream.Answer{Number: c.Number, Why: status.Convert(clientError(t.ctx, err)), Never: never}
		t.enqueue(pendingAnswer{Answer: why})
	}
	if err := t.validate(c); err != nil {
		refuse(err, true)
		return nil
	}
	if err := t.Store.MaySubmit(t.Self, c, time.Now()); err != nil {
		refuse(err, false)
		return nil
	}
	ctx, cancel := context.WithTimeout(t.ctx, t.timeout())
	t.Group.Submit(ctx, process.Command, cmd, func(v any, err error) {
		cancel()
		r, ok := v.(*kv.Result)
		if ok && errors.Is(r.Err, kv.ErrTooManySigners) { // That is no result: another member may still submit it.
			err = r.Err
		}
		if err != nil {
			refuse(err, false)
		} else if ok && r.Err != nil && t.Store.Known(c.Client, c.Number) == nil {
			t.enqueue(pendingAnswer{number: c.Number, result: r}) // it was done before, and nobody knows what came of it
		}
	})
	return nil
}

// validate returns why a command cannot be done, whenever it is asked for.
func (t *batchStream) validate(c *kv.Signed) error {
	inner, err := kv.Decode(c.Command)
	if err != nil {
		return err
	}
	all := []kv.Command{inner}
	if b, ok := inner.(*kv.Batch); ok {
		all = b.Commands
	}
	large, full := len(c.Command) > t.RequestBytes, t.space().Refuses
	for _, one := range all {
		if large && len(kv.Encode(one)) > t.RequestBytes {
			return rpctypes.ErrGRPCRequestTooLarge
		}
		if err := kv.Validate(one, t.TxnOps); errors.Is(err, kv.ErrTooManyOps) {
			return err // all else is told when it is applied
		}
		if full && needsSpace(one) {
			return rpctypes.ErrGRPCNoSpace
		}
	}
	return nil
}

// resultsOf returns the results of a command, or of each in a batch, as all members tell them.
func resultsOf(r *kv.Result) (b []byte) {
	all := []*kv.Result{r}
	if reply, ok := r.Reply.(*kv.BatchReply); ok {
		all = reply.Results
	}
	put := &pb.PutResponse{Header: new(pb.ResponseHeader)} // for nearly all
	var m []byte
	for _, one := range all {
		if one.Err != nil {
			b = bftstream.AppendResult(b, nil, clientError(context.Background(), one.Err))
			continue
		}
		var response proto.Message = put
		if reply, ok := one.Reply.(*kv.PutReply); ok && reply.Prev == nil {
			put.Header.Revision = one.Revision
		} else {
			response = responseOf(one)
		}
		var err error
		m, err = proto.MarshalOptions{Deterministic: true}.MarshalAppend(m[:0], response)
		b = bftstream.AppendResult(b, m, err)
	}
	return b
}

// responseOf returns the response to a command, with a header that has the revision alone.
func responseOf(r *kv.Result) proto.Message {
	h := &pb.ResponseHeader{Revision: r.Revision}
	switch reply := r.Reply.(type) {
	case *kv.PutReply:
		return &pb.PutResponse{Header: h, PrevKv: pbKV(reply.Prev)}
	case *kv.DeleteReply:
		return &pb.DeleteRangeResponse{Header: h, Deleted: reply.Deleted, PrevKvs: pbKVs(reply.Prev)}
	case *kv.RangeReply:
		return pbRange(h, reply)
	case *kv.TxnReply:
		return pbTxn(h, reply)
	case *kv.LeaseReply:
		return &pb.LeaseGrantResponse{Header: h, ID: reply.ID, TTL: reply.TTL} // and the same bytes for a renewal
	}
	return &pb.LeaseRevokeResponse{Header: h} // and for a compaction
}

// Fetch implements bftstream.Handler.
func (s *batchService) Fetch(number uint64, to grpc.ServerStream) error {
	c, err := s.client(to.Context())
	if err != nil {
		return err
	}
	known := s.Store.Known(c, number)
	if known == nil {
		return status.Error(codes.NotFound, "the results of this request are not known any more")
	}
	for b := resultsOf(known); len(b) > 0; {
		n := min(len(b), bftstream.MaxPiece)
		if err := bftstream.Send(to, b[:n]); err != nil {
			return err
		}
		b = b[n:]
	}
	return nil
}
