package sharded

import (
	"context"
	"fmt"

	"althing/server/member/deploy"
	"althing/server/mode/sharded/admin"
)

// WithAdminService returns a mode that serves the admin service of ranges. For a mode other than that of this package,
// the service explains why there are no ranges.
func WithAdminService(h *deploy.Host, m deploy.Mode) deploy.Mode {
	if _, ok := m.(*Mode); ok {
		return m
	}
	return unsupported{m, h}
}

// unsupported wraps a mode that cannot have ranges.
type unsupported struct {
	deploy.Mode
	host *deploy.Host
}

// Register implements deploy.Mode.
func (u unsupported) Register(e deploy.Endpoints) {
	admin.Register(e.GRPC, u)
	u.Mode.Register(e)
}

// Do implements admin.Handler.
func (u unsupported) Do(ctx context.Context, q *admin.Request) (*admin.Listing, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout(u.host))
	defer cancel()
	if err := barrier(ctx, u.host.Group); err != nil {
		return nil, err
	}
	if q.Verb == admin.Set {
		return nil, refused(fmt.Errorf("ranges need --protocol=raft, and this cluster has %s", u.host.Protocol.Name))
	}
	return nil, errNotSharded
}
