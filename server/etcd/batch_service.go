package etcd

import (
	"context"
	"errors"
	"io"
	"sync"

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

// batchService implements package bftstream's service, for the proxies of clients that trust no single member.
type batchService struct{ *backend }

// A batchStream is the stream to one proxy.
type batchStream struct {
	*backend
	client signing.Public
	ctx    context.Context

	mu      sync.Mutex
	pending []pendingAnswer
	bytes   int64         // size of the results in pending
	wake    chan struct{} // signals that answers are pending, or that the stream has ended
	ended   bool
	err     error // why the stream has ended; nil if the proxy closed it
}

// A pendingAnswer is the result of one command, or the reason why it was not submitted.
type pendingAnswer struct {
	number uint64
	result *kv.Result
	bftstream.Answer
}

// maxPending and maxPendingBytes bound the queue of a proxy that does not read. The bytes allow for a full batch of
// gets of the largest values.
const (
	maxPending      = 4096
	maxPendingBytes = 512 << 20
)

var errSlowProxy = status.Error(codes.ResourceExhausted, "the proxy does not take its answers")

// Talk implements bftstream.Handler.
func (s *batchService) Talk(to grpc.ServerStream) error {
	c, err := s.trust.SigningClient(to.Context())
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(to.Context())
	defer cancel()
	t := &batchStream{backend: s.backend, client: c, ctx: ctx, wake: make(chan struct{}, 1)}
	stop := s.Store.Listen(c, func(number uint64, r *kv.Result) { t.enqueue(pendingAnswer{number: number, result: r}) })
	defer stop()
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
	overflow := len(t.pending) > maxPending || t.bytes > maxPendingBytes
	t.mu.Unlock()
	if overflow {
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
	default: // A signal is already pending.
	}
}

func (x *pendingAnswer) encode() []byte {
	if x.result != nil {
		x.Answer = bftstream.Told(x.number, resultsOf(x.result))
	}
	return x.Append(nil)
}

// receive handles the proxy's requests until the stream ends.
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

// submit proposes a signed command. Store.Listen delivers its result.
func (t *batchStream) submit(cmd []byte) error {
	decoded, err := kv.Decode(cmd)
	c, ok := decoded.(*kv.Signed)
	if err != nil || !ok || c.Client != t.client || !t.Store.VerifySignature(c) {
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
	if err := t.Store.MaySubmit(t.proposer(), c, t.Date()); err != nil {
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
			// The command is a duplicate, and its first result is lost.
			t.enqueue(pendingAnswer{number: c.Number, result: r})
		}
	})
	return nil
}

// validate returns an error if this member will never submit a command.
func (t *batchStream) validate(c *kv.Signed) error {
	inner, err := kv.Decode(c.Command)
	if err != nil {
		return err
	}
	all := []kv.Command{inner}
	if b, ok := inner.(*kv.Batch); ok {
		all = b.Commands
	}
	large, full := t.gate.checkSize(len(c.Command)) != nil, t.gate.checkDisks()
	for _, one := range all {
		if large { // The limit is for each command, not for the batch.
			if err := t.gate.checkSize(len(kv.Encode(one))); err != nil {
				return err
			}
		}
		if err := kv.Validate(one, t.TxnOps); errors.Is(err, kv.ErrTooManyOps) {
			return err // Other errors are reported when the command is applied.
		}
		if full != nil && needsSpace(one) {
			return full
		}
	}
	return nil
}

// resultsOf encodes the results of a command, or of each command in a batch. All members produce the same bytes.
func resultsOf(r *kv.Result) (b []byte) {
	all := []*kv.Result{r}
	if reply, ok := r.Reply.(*kv.BatchReply); ok {
		all = reply.Results
	}
	put := &pb.PutResponse{Header: new(pb.ResponseHeader)} // Nearly all results reuse this.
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

// responseOf returns the response to a command. Its header has only the revision.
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
		return &pb.LeaseGrantResponse{Header: h, ID: reply.ID, TTL: reply.TTL} // A renewal has the same bytes.
	}
	return &pb.LeaseRevokeResponse{Header: h} // A compaction has the same bytes.
}

// Fetch implements bftstream.Handler.
func (s *batchService) Fetch(number uint64, to grpc.ServerStream) error {
	c, err := s.trust.SigningClient(to.Context())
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
