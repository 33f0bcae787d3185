package etcd

import (
	"context"
	"errors"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"althing/server/kv"
)

// HeaderRaise on a compaction at a future revision asks the cluster to move to that revision: see kv.Raise. Servers
// that do not know the header, such as etcd, answer that the revision is in the future.
const HeaderRaise = "althing-raise-revision"

// versionRaise is the first wire version that has kv.Raise.
const versionRaise = 6

// compactOrRaise executes a client's compaction, and honours HeaderRaise.
func (s *kvService) compactOrRaise(ctx context.Context, revision int64) (*kv.Result, error) {
	r, err := s.propose(ctx, &kv.Compact{Revision: revision})
	if !errors.Is(err, rpctypes.ErrGRPCFutureRev) || headerOf(ctx, HeaderRaise) == "" || signed(ctx) {
		return r, err
	}
	if err := kv.Validate(&kv.Raise{Revision: revision}, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	if err := s.keys.CheckRaise(); err != nil {
		return nil, err
	}
	if err := s.requireVersion(versionRaise, "how to raise the revision", ""); err != nil {
		return nil, err
	}
	if err := s.trust.AwaitClusterVersion(ctx); err != nil {
		return nil, err
	}
	return s.keys.Raise(ctx, revision)
}
