package sharded

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"althing/process"
	"althing/server/kv"
	"althing/server/member/deploy"
	"althing/server/node"
	"althing/server/ranges"
)

const (
	// splitReplica is the replica ID in the name of a store that a split makes during a salvage. No replica has it.
	splitReplica = 0
	// salvageBatch bounds the entries that are applied at once, because a batch is held in memory.
	salvageBatch = 64
)

// A salvage has the usable stores and the logs of a member that continues alone, while its node is not open.
type salvage struct {
	host   *deploy.Host
	ranges *Ranges
	stores map[string]*kv.Store // by the name of their directory
	logs   map[uint32]node.Unapplied
}

// read opens the stores and reads the WAL. It leaves out the stores that their logs do not continue.
func (s *salvage) read() (err error) {
	h, running := s.host, s.ranges.Roster.Running
	if err := s.openStores(); err != nil {
		return err
	}
	replicas := map[uint32]node.StoppedReplica{kv.MetaGroup: {Protocol: h.Protocol, State: h.Store.State()}}
	for group, id := range running {
		r := node.StoppedReplica{Protocol: ranges.Protocol(h.Protocol, id, false)}
		if store := s.stores[replicaDir(group, id)]; store != nil {
			r.State = store.State()
		}
		replicas[group] = r
	}
	o := node.Options{Self: h.Self.Replica(), Dir: h.Dir.Path, OpenDir: h.FS.LogDir, Disk: h.Disk, Log: h.Log,
		FirstDynamicGroup: ranges.SequencerGroup, Limits: node.Limits{SegmentBytes: h.Space.Unit()},
		Hooks: node.Hooks{LogRepaired: func(detail string) { h.Repaired("wal", detail) }}}
	if s.logs, err = node.ReadUnapplied(o, replicas); err != nil {
		return err
	}
	if s.logs[kv.MetaGroup].StateLost {
		return process.ErrStateLost
	}
	for group, id := range running {
		if name := replicaDir(group, id); s.stores[name] != nil && s.logs[group].StateLost {
			s.skip(name, process.ErrStateLost)
			err = errors.Join(err, s.stores[name].Close())
			delete(s.stores, name)
		}
	}
	return err
}

// checkLosses returns an error if a log is damaged, and the operator has not accepted that.
func (s *salvage) checkLosses() error {
	losses := make(map[uint32]process.Damage)
	for group, log := range s.logs {
		if log.Damage != nil {
			losses[group] = *log.Damage
		}
	}
	return s.host.CheckLosses(losses)
}

func (s *salvage) skip(name string, why error) {
	s.host.Log.Warn("a replica is not usable for --force-new-cluster", "store", filepath.Join(s.ranges.Dir, name),
		"reason", why)
}

// openStores opens the stores that have a state and are not open yet. A split may have made one that has never run.
func (s *salvage) openStores() error {
	r := s.ranges
	entries, err := r.FS.ReadDir(r.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		name := e.Name()
		group, id, ok := parseReplicaDir(name)
		removed := id != splitReplica && id <= r.Roster.Gone[group]
		if !ok || removed || s.stores[name] != nil || s.logs[group].StateLost && r.Roster.Running[group] == id {
			continue
		}
		switch store, err := s.open(group, id); {
		case errors.Is(err, kv.ErrDamaged):
			s.skip(name, err)
		case err != nil:
			return fmt.Errorf("range %d: %w", group, err)
		case store.Sharded():
			s.stores[name] = store
		default:
			s.skip(name, errors.New("it has not received its first snapshot"))
			if err := store.Close(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *salvage) open(group uint32, id process.ID) (*kv.Store, error) {
	if err := s.host.Repairs.Marked(storeDir(group, id)); err != nil {
		return nil, err
	}
	store, err := kv.Open(kv.Options{Dir: s.ranges.path(group, id), Existing: true, Meta: s.host.Store,
		Child: s.ranges.salvageChild})
	if err != nil {
		return nil, err
	}
	// Damage that is met only after the member has left its cluster would fail every later start.
	if err := store.Verify(context.Background(), 0); err != nil {
		_ = store.Close() // It may report the same damage.
		return nil, err
	}
	return store, nil
}

// salvageChild is kv.Options.Child during a salvage. It keeps every child, also one that was meant for other members,
// so that applying a log loses no keys.
func (r *Ranges) salvageChild(c kv.Child, build func(dir string) error) error {
	if err := r.makeDir(); err != nil {
		return err
	}
	return build(r.path(c.Group, splitReplica))
}

// missing returns the keys that no store has. Applying the logs does not change them.
func (s *salvage) missing() []kv.Span {
	if !s.host.Store.Sharded() {
		return nil
	}
	var have []kv.Span
	for _, store := range s.stores {
		have = append(have, store.RangeState().Span)
	}
	return ranges.Missing(have)
}

// applyLogs applies the rest of every log, and opens the stores that splits have made.
func (s *salvage) applyLogs() error {
	s.ranges.salvaging = true
	defer func() { s.ranges.salvaging = false }()
	for _, group := range slices.Sorted(maps.Keys(s.logs)) {
		log, store := s.logs[group], s.host.Store
		if group != kv.MetaGroup {
			store = s.stores[replicaDir(group, s.ranges.Roster.Running[group])]
		}
		if log.Damage != nil {
			s.host.Log.Warn("a damaged log is cut off, as --discard-damaged-log allows; acknowledged writes may be "+
				"lost", "group", group, "entry", log.Damage.Index)
		}
		for batch := range slices.Chunk(log.Entries, salvageBatch) {
			store.Apply(batch, func(int, any) {})
		}
	}
	return s.openStores()
}

// sorted returns the stores in a stable order.
func (s *salvage) sorted() (all []*kv.Store) {
	for _, name := range slices.Sorted(maps.Keys(s.stores)) {
		all = append(all, s.stores[name])
	}
	return all
}

// removeUnusable removes all but the usable stores. Without the roster, a later start could not tell them apart.
func (s *salvage) removeUnusable() error {
	r := s.ranges
	entries, err := r.FS.ReadDir(r.Dir)
	for _, e := range entries {
		if _, _, ok := parseReplicaDir(e.Name()); ok && s.stores[e.Name()] == nil {
			err = errors.Join(err, r.FS.RemoveAll(filepath.Join(r.Dir, e.Name())))
		}
	}
	return errors.Join(err, r.FS.SyncDir(r.Dir))
}

// close closes the stores of the ranges.
func (s *salvage) close() (err error) {
	for _, store := range s.stores {
		err = errors.Join(err, store.Close())
	}
	clear(s.stores)
	return err
}
