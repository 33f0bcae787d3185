package kv

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"althing/process"
	"althing/server/kv/auth"
	"althing/server/kv/engine"
)

// checkSplit returns an error unless a Split is possible now.
func (m *meta) checkSplit(c *Split) error {
	all, epoch := AllKeys, uint64(0)
	if m.desc != nil {
		all, epoch = m.desc.Span, m.desc.Epoch
	}
	switch {
	case c.Epoch != epoch+1 || m.desc != nil && m.desc.Group == MetaGroup:
		return ErrStale
	case m.desc != nil && len(m.desc.Prepared) > 0:
		return ErrLocked
	case !all.Covers(c.Keep) || m.desc == nil && !c.Keep.Empty():
		return ErrCommand
	}
	for _, child := range c.Children {
		g := process.Group{Voters: child.Voters}
		if !g.Valid() || !all.Covers(child.Span) || child.Span.Overlaps(c.Keep) {
			return ErrCommand
		}
	}
	return nil
}

// splitOf returns the command of an entry if it is a Split.
func splitOf(e *process.Entry) *Split {
	if b := e.Req.Cmd; e.Req.Kind != process.Command || len(b) < 2 || b[1] != tagSplit {
		return nil
	}
	c, _ := Decode(e.Req.Cmd) // applyBatch reports a malformed command.
	d, _ := c.(*Split)
	return d
}

// split applies a valid Split. Each new state, including this store's own, starts as hard links to the current files.
// This store's marker moves last: after a crash before that, the entry is applied again and finds the children that
// already exist.
func (s *Store) split(e *process.Entry, c *Split) error {
	from := s.pub.Load().engine
	if err := from.DB().Flush(); err != nil {
		return err
	}
	for _, child := range c.Children {
		if s.opts.Child == nil {
			return errors.New("this program does not serve ranges")
		}
		build := func(dir string) error { return s.makeChild(from, child, c.Epoch, s.meta.rev, dir) }
		if err := s.opts.Child(child, build); err != nil {
			return fmt.Errorf("make range %d: %w", child.Group, err)
		}
	}
	m := s.meta
	m.state.Index, m.state.Epoch = e.Index, e.Epoch
	m.desc = s.meta.newDescriptor(MetaGroup, c.Keep, c.Epoch, nil)
	if was := s.meta.desc; was != nil {
		m.desc.Group, m.desc.Wanted = was.Group, was.Wanted
	}
	s.unstage()
	number := s.dir.Number() + 1
	next, err := s.fork(from, s.dir.Path(number), m, func(b *pebble.Batch) error { return s.initMetaGroup(b, c) })
	if err != nil {
		return err
	}
	in, err := loadState(next.DB())
	if err = errors.Join(err, s.dir.Sync()); err != nil {
		next.Release()
		return err
	}
	s.staged = &staged{number, next, in}
	return s.Load()
}

// newDescriptor returns a descriptor that inherits Forgotten from m.
func (m *meta) newDescriptor(group uint32, span Span, epoch uint64, wanted []process.ID) *RangeDescriptor {
	p := &RangeDescriptor{Group: group, Span: span, Epoch: epoch, Wanted: wanted}
	if m.desc != nil {
		p.Forgotten = m.desc.Forgotten
	}
	return p
}

// initMetaGroup adds the meta group's records when an unsharded store is split. Its leases may have keys anywhere.
func (s *Store) initMetaGroup(b *pebble.Batch, c *Split) error {
	if s.meta.desc != nil {
		return nil
	}
	err := b.Set(keyDirectory, directoryRecord(1, c.Directory), nil)
	for id, l := range s.leases {
		t := LeaseSpans{Expiry: Expiry{id, l.Granted}, Spans: []Span{AllKeys}}
		err = errors.Join(err, b.Set(leaseSpansKey(id), t.record(), nil))
	}
	return err
}

// makeChild makes the store of a new group in a directory, unless that has one.
func (s *Store) makeChild(from *engine.State, c Child, epoch uint64, revision int64, dir string) (err error) {
	p, err := engine.OpenDataDir(s.opts.FS, dir, shardedVersion, formatVersion)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	if p.Number() != 0 {
		return nil
	}
	// As in a store that is founded, the state counts as the first entry.
	m := meta{state: process.State{Index: 1, Epoch: 1}, rev: revision, compacted: s.meta.compacted,
		written: s.meta.written, access: auth.New(), desc: s.meta.newDescriptor(c.Group, c.Span, epoch, c.Voters)}
	m.setGroup(process.Group{Voters: c.Voters})
	e, err := s.fork(from, p.Path(1), m, func(b *pebble.Batch) error {
		// Sessions stay with the parent, because a sender retries at the same group until that reports the outcome of
		// its write.
		drop := []byte{tableMember, tableRole, tableSession, tableSigner, tableAttestation, tableUser}
		if s.meta.desc != nil && s.meta.desc.Group == MetaGroup {
			drop = append(drop, tableLease, tableRange)
		} else if c.Span.Empty() {
			drop = append(drop, tableLease)
		}
		return dropTables(b, drop...)
	})
	if err != nil {
		return err
	}
	e.Release()
	if err := errors.Join(e.Wait(), p.Sync()); err != nil {
		return err
	}
	return p.Move(1)
}

func dropTables(b *pebble.Batch, tables ...byte) (err error) {
	for _, t := range tables {
		err = errors.Join(err, b.DeleteRange([]byte{t}, []byte{t + 1}, nil))
	}
	return err
}

// fork creates a durable state in dir with the keys of m's range. The event log keeps the other keys until the next
// compaction, and its readers skip them.
func (s *Store) fork(from *engine.State, dir string, m meta, more func(*pebble.Batch) error) (*engine.State, error) {
	if err := s.opts.FS.RemoveAll(dir); err != nil {
		return nil, err
	}
	if err := from.Checkpoint(dir); err != nil {
		return nil, fmt.Errorf("link the files of the store to %s: %w", dir, err)
	}
	e, err := engine.Open(s.disk, dir)
	if err != nil {
		return nil, err
	}
	b := e.DB().NewBatch()
	defer b.Close()
	span := m.desc.Span
	if span.Empty() {
		err = dropTables(b, tableAttach, tableData, tableEvent)
	} else {
		lower, upper := dataBounds(span)
		err = b.DeleteRange([]byte{tableData}, lower, nil)
		if !span.Open {
			err = errors.Join(err, b.DeleteRange(upper, []byte{tableData + 1}, nil))
		}
		err = errors.Join(err, eachOf(e.DB(), tableAttach, func(k, _ []byte) error {
			if span.Contains(k[9:]) {
				return nil
			}
			return b.Delete(bytes.Clone(k), nil)
		}))
	}
	if err = errors.Join(err, more(b), b.Set(keyMeta, m.append(nil), nil), e.Commit(b), e.DB().Flush()); err != nil {
		e.MarkForRemoval()
		e.Release()
		return nil, fmt.Errorf("divide the store: %w", err)
	}
	return e, nil
}
