package etcd

import (
	"context"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv"
)

// CommandOf returns the command that a request stands for in the log. Clients that sign sign that.
func CommandOf(r proto.Message) (c kv.Command, err error) {
	switch r := r.(type) {
	case *pb.PutRequest:
		c = putOf(r)
	case *pb.DeleteRangeRequest:
		c = deleteOf(r)
	case *pb.TxnRequest:
		if c, err = txnOf(r, 0); err != nil {
			return nil, clientError(context.Background(), err)
		}
	case *pb.CompactionRequest:
		c = &kv.Compact{Revision: r.GetRevision()}
	case *pb.LeaseGrantRequest:
		c = &kv.LeaseGrant{ID: r.GetID(), TTL: r.GetTTL()}
	case *pb.LeaseRevokeRequest:
		c = &kv.LeaseRevoke{IDs: []int64{r.GetID()}}
	case *pb.LeaseKeepAliveRequest:
		c = &kv.LeaseRenew{ID: r.GetID()}
	case *pb.RangeRequest:
		c = rangeOf(r)
	default:
		return nil, status.Errorf(codes.Internal, "%T stands for no command", r)
	}
	return c, clientError(context.Background(), kv.Validate(c, 0))
}

func headerOf(ctx context.Context, name string) string {
	if v := metadata.ValueFromIncomingContext(ctx, name); len(v) > 0 {
		return v[0]
	}
	return ""
}

// signed reports whether the client of a call signs for it: see package keys.
func signed(ctx context.Context) bool { return headerOf(ctx, signing.HeaderClient) != "" }

const (
	// SubmitAfter is how long a member leaves it to another to submit the commands of a client, while
	// none of them is applied.
	SubmitAfter = 500 * time.Millisecond
	// maxTurns bounds how many others a member leaves it to.
	maxTurns = 8
	// maxReordering is how many later commands of the client are applied before this one counts as left
	// out: more than are on their way in another order.
	maxReordering = 1024
)

var (
	errNotByzantine = status.Error(codes.FailedPrecondition, "members of this cluster trust each other, and take no "+
		"signed requests: use their addresses directly, without a proxy")
	errBadSignature = status.Error(codes.InvalidArgument, "the client's signature does not hold for this request: the "+
		"client may run another release")
)

// doSigned has a signed command decided, and returns what came of it when it is applied here, whoever
// submitted it.
func (s *Server) doSigned(ctx context.Context, cmd []byte) (*kv.Result, error) {
	if !s.Byzantine {
		return nil, errNotByzantine
	}
	c := &kv.Signed{Signature: []byte(headerOf(ctx, signing.HeaderSignature)), Command: cmd}
	err := c.Client.UnmarshalText([]byte(headerOf(ctx, signing.HeaderClient)))
	if err == nil {
		c.Number, err = strconv.ParseUint(headerOf(ctx, signing.HeaderNumber), 10, 64)
	}
	if err != nil || !s.Store.Holds(c) {
		return nil, errBadSignature
	}
	if err := s.Store.MaySubmit(s.Self, c, time.Now()); err != nil {
		return nil, clientError(ctx, err)
	}
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	submit := func() { s.Group.Submit(bounded, process.Command, kv.Encode(c), func(any, error) {}) }
	if turn := headerOf(ctx, signing.HeaderWait); turn == "" {
		submit()
	} else {
		n, _ := strconv.Atoi(turn) // clients of an earlier release say something else than a number
		go s.submitLate(bounded, c, time.Duration(min(max(n, 1), maxTurns))*SubmitAfter, submit)
	}
	r, err := s.Store.Outcome(bounded, c.Client, c.Number)
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return r, clientError(ctx, r.Err)
}

// submitLate submits a command that another member was to submit, if that does not do its work. A member
// that has much to do does: if all others submitted the same then, there would be yet more.
func (s *Server) submitLate(ctx context.Context, c *kv.Signed, after time.Duration, submit func()) {
	for before := s.Store.LastOf(c.Client); pause(ctx, after); {
		last := s.Store.LastOf(c.Client)
		if last == before || last > c.Number+maxReordering {
			submit()
			return
		}
		before = last
	}
}

// awaitRevision waits until the store has come to the revision that the client names, if it names one.
func (s *Server) awaitRevision(ctx context.Context) error {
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
