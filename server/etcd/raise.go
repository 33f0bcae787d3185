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

// versionRaise is the first level of members that know kv.Raise.
const versionRaise = 6

// compactOrRaise does a client's compaction.
func (s *Server) compactOrRaise(ctx context.Context, revision int64) (*kv.Result, error) {
	compact := &kv.Compact{Revision: revision}
	r, err := s.propose(ctx, compact)
	if !errors.Is(err, rpctypes.ErrGRPCFutureRev) || headerOf(ctx, HeaderRaise) == "" || signed(ctx) {
		return r, err
	}
	raise := &kv.Raise{Revision: revision}
	if err := kv.Validate(raise, 0); err != nil {
		return nil, clientError(ctx, err)
	}
	if err := s.requireVersionsKnown(); err != nil && !s.Store.Sharded() { // Ranges use only commands that release 0.2 knows.
		return nil, err
	}
	if err := s.requireVersion(versionRaise, "how to raise the revision", ""); err != nil {
		return nil, err
	}
	if err := s.awaitClusterVersion(ctx); err != nil {
		return nil, err
	}
	if !s.Store.Sharded() {
		if r, err = s.propose(ctx, raise); !s.Store.Sharded() {
			return r, err
		}
	}
	if err := s.Ranges.Raise(ctx, revision); err != nil {
		return nil, clientError(ctx, err)
	}
	return s.propose(ctx, compact)
}
