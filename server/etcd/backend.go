package etcd

import (
	"context"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"althing/server/kv"
)

// A backend is what the gRPC handlers work against. It has no state of its own, and hides the mode of the cluster.
type backend struct {
	*replica
	keys  Keyspace
	trust Trust
	gate  *gate
	authz *authorizer
}

// A proposeFunc is backend.propose, for parts that need nothing else of the backend.
type proposeFunc func(context.Context, kv.Command) (*kv.Result, error)

// propose commits a command, and returns its result once this member has applied it. Its errors are those that
// clients know.
func (b *backend) propose(ctx context.Context, c kv.Command) (*kv.Result, error) {
	if err := b.checkAnonymous(ctx); err != nil {
		return nil, err
	}
	cmd := kv.Encode(c)
	if err := b.gate.checkProposal(ctx, c, len(cmd)); err != nil {
		return nil, err
	}
	if signed(ctx) {
		return b.trust.ProposeSigned(ctx, cmd)
	}
	return b.keys.Write(ctx, c, cmd)
}

// headerNow returns a response header with the latest revision that this member knows of.
func (b *backend) headerNow() *pb.ResponseHeader { return b.header(b.keys.Revision()) }
