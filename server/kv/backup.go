package kv

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"althing/server/kv/auth"
)

// A Backup is a consistent copy of everything that clients can read from a store. It has no log position, sessions or
// leader epoch to restore, because a cluster that starts from it has its own.
type Backup struct {
	Revision  int64
	Compacted int64 // 0: never
	Leases    []Lease
	Members   []Member
	Alarms    []Alarm
	Access    *auth.Table

	// Bytes is about what keys and values take, old versions included.
	Bytes int64

	// Index and Epoch are those of the last entry applied.
	Index, Epoch uint64

	// Keys, if it is set, stands for the history: it calls its argument with each key as of Revision, at which the
	// backup is compacted. So a sharded cluster makes a backup of its meta group into one of all keys.
	Keys func(func(*KeyValue) error) error

	snapshot  *storeSnapshot
	sortBytes int // see sorter.maxBytes
}

// Backup takes a backup. It costs little until Changes reads it, and keeps what it
// reads on the disk until it is closed.
func (s *Store) Backup() (*Backup, error) {
	taken, err := s.Image()
	if err != nil {
		return nil, err
	}
	i := taken.(*storeSnapshot)
	in, err := loadState(i.snap)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("take a backup: %w", s.inspect(err)), i.Close())
	}
	return &Backup{
		Revision: in.meta.rev, Compacted: in.meta.compacted, Alarms: in.meta.alarms, Access: in.meta.access,
		Bytes:  int64(in.meta.written - min(in.meta.written, in.swept.freed)),
		Leases: slices.SortedFunc(maps.Values(in.leases), func(a, b Lease) int { return cmp.Compare(a.ID, b.ID) }),
		Members: slices.SortedFunc(maps.Values(in.members), func(a, b Member) int {
			return cmp.Compare(a.ID, b.ID)
		}),
		Index: in.meta.state.Index, Epoch: in.meta.state.Epoch, snapshot: i,
	}, nil
}

// Close releases what the backup reads.
func (b *Backup) Close() error { return b.snapshot.Close() }

// Changes calls f with everything that survives the last compaction, in revision order: for each key, the version at
// the compaction revision and all later changes. This needs an external sort, which spills to a temporary file in dir.
func (b *Backup) Changes(ctx context.Context, dir string, f func(*Change) error) (err error) {
	s := &sorter{dir: dir, maxBytes: b.sortBytes}
	defer func() { err = errors.Join(b.snapshot.s.inspect(err), s.close()) }()
	if b.Keys != nil {
		err = b.Keys(func(kv *KeyValue) error {
			return s.add(kv.Mod, appendDataKey(nil, kv.Key, kv.Mod, false), appendData(nil, kv))
		})
	} else {
		err = b.history(ctx, s)
	}
	if err != nil {
		return err
	}
	return b.inOrder(s, f)
}

// history adds the versions that the last compaction left.
func (b *Backup) history(ctx context.Context, s *sorter) error {
	if err := b.deletedAtCompaction(s); err != nil {
		return err
	}
	var last []byte // the key whose older versions are compacted away
	return eachOf(b.snapshot.snap, tableData, func(k, v []byte) error {
		prefix, rev, tombstone := cutSuffix(k)
		if bytes.Equal(last, prefix) {
			return nil
		}
		if rev <= b.Compacted {
			last = append(last[:0], prefix...)
			if tombstone {
				return nil
			}
		}
		if err := ctx.Err(); err != nil { // nobody waits for it any more
			return err
		}
		return s.add(rev, k, v)
	})
}

// inOrder calls f with the changes that the sorted versions belong to.
func (b *Backup) inOrder(s *sorter, f func(*Change) error) error {
	c := &Change{}
	err := s.each(func(rev int64, k, v []byte) error {
		if rev != c.Revision && len(c.Events) > 0 {
			if err := b.emit(c, f); err != nil {
				return err
			}
			c = &Change{}
		}
		c.Revision = rev
		e, err := storedEvent(k, v)
		c.Events = append(c.Events, e)
		return err
	})
	if err == nil && len(c.Events) > 0 {
		err = b.emit(c, f)
	}
	return err
}

// deletedAtCompaction adds the keys that the revision of the compaction deleted: a
// watcher may still ask for them, though their tombstones are gone.
func (b *Backup) deletedAtCompaction(s *sorter) error {
	ls, err := b.logged(b.Compacted)
	for i := range ls {
		if ls[i].delete {
			err = errors.Join(err, s.add(b.Compacted, appendDataKey(nil, ls[i].key, b.Compacted, true), nil))
		}
	}
	return err
}

// logged reads what the event log has of a revision.
func (b *Backup) logged(rev int64) ([]logEvent, error) {
	record, err := value(b.snapshot.snap, eventKey(rev))
	if err != nil || record == nil {
		return nil, err
	}
	return cutLogEvents(record, rev)
}

// emit calls f with a change, its events in the order in which they were made.
func (b *Backup) emit(c *Change, f func(*Change) error) error {
	if len(c.Events) > 1 && c.Revision >= b.Compacted {
		ls, err := b.logged(c.Revision)
		if err != nil {
			return err
		}
		order := make(map[string]int, len(ls))
		for i := range ls {
			order[string(ls[i].key)] = i
		}
		slices.SortStableFunc(c.Events, func(x, y Event) int {
			return cmp.Compare(order[string(x.KV.Key)], order[string(y.KV.Key)])
		})
	}
	return f(c)
}

// storedEvent returns the event that a version in table d is of.
func storedEvent(k, v []byte) (Event, error) {
	prefix, rev, tombstone := cutSuffix(k)
	key, _, ok := cutKey(nil, prefix[1:])
	if !ok {
		return Event{}, errMalformed
	}
	e := Event{Delete: tombstone, KV: KeyValue{Key: key, Mod: rev}}
	if tombstone {
		return e, nil
	}
	return e, cutData(bytes.Clone(v), &e.KV)
}
