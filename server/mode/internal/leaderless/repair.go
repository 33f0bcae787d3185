package leaderless

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/core"
	"althing/server/member/deploy"
	"althing/server/node"
	"althing/server/node/recorddb"
)

// openRepairable opens the database of a process.Rebuilder. A damaged one is replaced by a copy of what is readable.
func (s *Storage) openRepairable(o recorddb.Options) (node.RebuildOptions, error) {
	h, id := s.host, s.host.Self.Identity()
	members := startedMembers(id)
	spec := deploy.StoreSpec{Dir: deploy.DataDir, Existing: id.Started, Salvaged: true,
		Repairable: func() bool { return len(startedMembers(h.Self.Identity())) > 1 }}
	err := h.Repairs.Open(spec, func(existing bool) (_ deploy.Failer, err error) {
		if o.Existing = existing; existing {
			if err := id.RequireData(h.Dir, []string{deploy.DataDir}); errors.Is(err, core.ErrLost) {
				return nil, fmt.Errorf("%w: %w", kv.ErrDamaged, err)
			}
		}
		if h.Repairs.Pending(deploy.DataDir) {
			o.Salvage = recorddb.Salvage{Dir: h.Repairs.DamagedDir(deploy.DataDir), Spans: s.Spans}
		}
		s.db, err = recorddb.Open(o)
		return s.db, err
	})
	permit := func(damage error) error {
		if !spec.Repairable() {
			return fmt.Errorf("%w: %w", kv.ErrDamaged, damage)
		}
		s.damage = damage.Error()
		h.Log.Warn("the object store is damaged, and is rebuilt from the other members", "cause", damage)
		return nil
	}
	return node.RebuildOptions{Replaced: h.Repairs.Pending(deploy.DataDir), Permit: permit, Members: members}, err
}

// startedMembers returns this member and those that have ever connected to it, in ascending order.
func startedMembers(id *core.Identity) []process.ID {
	members := []process.ID{id.Replica}
	for peer := range id.Peers {
		if peer != id.Replica && id.Incarnations[peer] != 0 {
			members = append(members, peer)
		}
	}
	slices.Sort(members)
	return members
}

// FinishRepair deletes the damaged database, if there is one. It returns the cause of the repair that this start began
// or continued, or "".
func (s *Storage) FinishRepair() (cause string, err error) {
	cause, err = s.host.Repairs.End(deploy.DataDir)
	return cmp.Or(cause, s.damage), err
}
