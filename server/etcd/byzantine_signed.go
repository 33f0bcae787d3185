package etcd

import (
	"context"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"althing/internal/signing"
	"althing/process"
	"althing/server/kv"
)

// CommandOf returns the log command that a request stands for. This is what clients sign.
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

// signed reports whether the client has signed a call: see package signing.
func signed(ctx context.Context) bool { return headerOf(ctx, signing.HeaderClient) != "" }

const (
	// SubmitAfter is how long a member waits for another to submit a client's command, while none of that client's
	// commands is applied.
	SubmitAfter = 500 * time.Millisecond
	// maxTurns bounds how many other members it waits for.
	maxTurns = 8
	// maxReordering is how many later commands of a client may be applied before one counts as censored. It is more
	// than can overtake a command in flight.
	maxReordering = 1024
)

var (
	errNotByzantine = status.Error(codes.FailedPrecondition, "members of this cluster trust each other, and take no "+
		"signed requests: use their addresses directly, without a proxy")
	errBadSignature = status.Error(codes.InvalidArgument, "the client's signature does not hold for this request: the "+
		"client may run another release")
)

func (t *byzantineTrust) SigningClient(ctx context.Context) (c signing.Public, err error) {
	if err := t.requireVersion(versionBatches, "batches of signed requests", ""); err != nil {
		return c, err
	}
	err = c.UnmarshalText([]byte(headerOf(ctx, signing.HeaderClient)))
	if err != nil || !signing.Proves(c, t.Cluster, []byte(headerOf(ctx, signing.HeaderSignature))) {
		return c, errBadSignature
	}
	return c, nil
}

// ProposeSigned returns the result once this member has applied the command, whichever member submitted it.
func (t *byzantineTrust) ProposeSigned(ctx context.Context, cmd []byte) (*kv.Result, error) {
	c := &kv.Signed{Signature: []byte(headerOf(ctx, signing.HeaderSignature)), Command: cmd}
	err := c.Client.UnmarshalText([]byte(headerOf(ctx, signing.HeaderClient)))
	if err == nil {
		c.Number, err = strconv.ParseUint(headerOf(ctx, signing.HeaderNumber), 10, 64)
	}
	if err != nil || !t.Store.VerifySignature(c) {
		return nil, errBadSignature
	}
	if err := t.Store.MaySubmit(t.proposer(), c, t.Date()); err != nil {
		return nil, clientError(ctx, err)
	}
	bounded, cancel := t.withTimeout(ctx)
	defer cancel()
	submit := func() { t.Group.Submit(bounded, process.Command, kv.Encode(c), func(any, error) {}) }
	if turn := headerOf(ctx, signing.HeaderWait); turn == "" {
		submit()
	} else {
		n, _ := strconv.Atoi(turn) // Clients of an earlier release send something other than a number.
		go t.submitLate(bounded, c, time.Duration(min(max(n, 1), maxTurns))*SubmitAfter, submit)
	}
	r, err := t.Store.Outcome(bounded, c.Client, c.Number)
	if err != nil {
		return nil, clientError(ctx, err)
	}
	return r, clientError(ctx, r.Err)
}

// submitLate submits a command that another member should have submitted, unless that member makes progress. A busy
// member must not be doubled by all others, which would only add to the load.
func (t *byzantineTrust) submitLate(ctx context.Context, c *kv.Signed, after time.Duration, submit func()) {
	for before := t.Store.LastOf(c.Client); pause(ctx, after); {
		last := t.Store.LastOf(c.Client)
		if last == before || last > c.Number+maxReordering {
			submit()
			return
		}
		before = last
	}
}
