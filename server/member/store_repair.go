package member

import (
	"context"
	"errors"
	"fmt"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
)

// openMetaStore opens the store of the member's own group, or an empty one in place of a damaged one.
func (m *run) openMetaStore(id *core.Identity, o kv.Options) error {
	h := m.host
	spec := deploy.StoreSpec{Dir: storeDir, Existing: id.Started || id.Restored, Repairable: m.isRefillable}
	return h.Repairs.Open(spec, func(existing bool) (_ deploy.Failer, err error) {
		if o.Existing = existing; existing {
			if err := id.RequireData(h.Dir, []string{storeDir}); errors.Is(err, core.ErrLost) {
				return nil, fmt.Errorf("%w: %w", kv.ErrDamaged, err)
			}
		}
		h.Store, err = kv.Open(o)
		return h.Store, err
	})
}

// isRefillable reports whether peers could refill an empty store now. A forced new cluster continues with this member's
// data alone, and a member that has never run has no log that a peer could complete. In an open
// network, the chain refills the store.
func (m *run) isRefillable() bool {
	id := m.host.Self.Identity()
	return id.Started && !m.advice.isForcing() && (id.HasOtherReplica() || id.InOpenNetwork())
}

// condemnIfBehind fails the store if an error says that it lacks entries which the log no longer has.
func (m *run) condemnIfBehind(err error) {
	if h := m.host; errors.Is(err, process.ErrStateLost) && h.Store != nil && !h.Repairs.Pending(storeDir) {
		h.Store.Condemn(fmt.Errorf("%s is older than the log: %w", h.Dir.Join(storeDir), process.ErrStateLost))
	}
}

// finishStoreRepair ends the repair of the store once it has everything that was committed before this run.
func (m *run) finishStoreRepair(ctx context.Context) error {
	h := m.host
	if !h.Repairs.Pending(storeDir) {
		return nil
	}
	if h.Self.InOpenNetwork() {
		select {
		case <-h.Server.CaughtUp():
			return h.Repairs.Finish(storeDir, "the blocks of the chain")
		case <-ctx.Done():
			return nil
		}
	}
	for range h.NowAndEvery(ctx, h.Heartbeat) {
		if deploy.Refilled(ctx, h.Store, h.Group) {
			return h.Repairs.Finish(storeDir, "a peer's snapshot")
		}
	}
	return nil
}
