package node

import (
	"context"

	"althing/process"
)

// SubmitChange is Submit for a Members request that was planned against the machine's state at index basedOn. It is
// refused as process.Changing if another change has been committed since.
//
// The protocols refuse a change only while another one is uncommitted. A caller that has given up on one change and
// plans the next could otherwise undo the first, and bring back a voter that has been told to stop.
func (g *Group) SubmitChange(ctx context.Context, basedOn uint64, cmd []byte, done func(result any, err error)) {
	g.submit(&call{ctx: ctx, kind: process.Members, cmd: cmd, done: done, basedOn: basedOn})
}

// DoChange is like SubmitChange, but waits for the result.
func (g *Group) DoChange(ctx context.Context, basedOn uint64, cmd []byte) (any, error) {
	return g.do(&call{ctx: ctx, kind: process.Members, cmd: cmd, basedOn: basedOn})
}

// noteChanges follows the entries that the process commits.
func (g *Group) noteChanges(es []process.Entry) {
	for i := range es {
		if es[i].Req.Kind == process.Members {
			g.changedAt = es[i].Index
		}
	}
}

// refuseStaleChange refuses a call whose plan a committed change has outdated, and reports whether it did.
func (g *Group) refuseStaleChange(c *call) bool {
	stale := c.basedOn != 0 && c.basedOn < g.changedAt
	if stale {
		g.req.finish(g, c, nil, &RefusedError{Why: process.Changing})
	}
	return stale
}
