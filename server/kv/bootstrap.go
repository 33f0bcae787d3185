package kv

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"althing/process"
	"althing/server/kv/engine"
)

// ErrFounded says that the founders of a store cannot be replaced any more.
var ErrFounded = errors.New("it has applied entries of its cluster")

// SetFounders replaces the founding members of a store that a Builder has finished and that has applied no entry.
func SetFounders(o Options, g process.Group, members []Member) (err error) {
	o.setDefaults()
	p, err := engine.OpenDataDir(o.FS, o.Dir, formatVersion, digestVersion)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	cache := pebble.NewCache(o.CacheBytes)
	defer cache.Unref()
	e, err := engine.Open(engine.Config{FS: o.FS, Comparer: comparer, Cache: cache, MemTableBytes: o.MemTableBytes,
		Log: o.Log, Fault: engine.NewFault()}, p.Path(p.Number()))
	if err != nil {
		return err
	}
	defer func() {
		e.Release()
		err = errors.Join(err, e.Wait())
	}()
	m, _, err := readProgress(e.DB())
	if err != nil {
		return err
	}
	if m.state.Index != 1 {
		return fmt.Errorf("set the founders of %s: %w", o.Dir, ErrFounded)
	}
	b := e.DB().NewBatch()
	defer b.Close()
	// An earlier Open may have saved a hash that covers the former founders. Without one, the next computes it.
	err = errors.Join(b.Delete(keyRecords, nil), dropTables(b, tableMember), writeFounders(b, m, g, members))
	if err != nil {
		return err
	}
	return errors.Join(b.Commit(pebble.NoSync), e.UnlessFailed(e.DB().Flush))
}

// writeFounders adds the metadata and the member records of a state that a cluster is founded with.
func writeFounders(b *pebble.Batch, m meta, g process.Group, members []Member) error {
	m.lastReplica = 0
	m.setGroup(g)
	// As in a store that is founded empty, the state counts as the first entry.
	m.state.Index, m.state.Epoch = 1, 1
	err := b.Set(keyMeta, m.append(nil), nil)
	for i := range members {
		err = errors.Join(err, b.Set(id64(tableMember, members[i].ID), AppendMember(nil, &members[i]), nil))
	}
	return err
}
