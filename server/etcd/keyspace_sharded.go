package etcd

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"althing/process"
	"althing/server/etcd/watchhub"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// Ranges has the keys of a cluster whose store is divided: see package ranges. Members, users, leases and alarms stay
// in the store. Its methods may be called by any goroutine, once the store is divided.
type Ranges interface {
	watchhub.Ranges
	// Write and Read do a valid operation, and call done once, within a time limit of their own. done must not block.
	Write(op kv.Op, done func(*kv.Result))
	Read(op kv.Op, done func(*kv.Result))
	// Present returns a revision that has passed, and is at least that of every write that was answered.
	Present(context.Context) (int64, error)
	// Raise skips all revisions up to the given one.
	Raise(ctx context.Context, revision int64) error
	LeaseKeys(context.Context, kv.LeaseSpans) ([][]byte, error)
	// Keys calls f with each key as of a revision.
	Keys(ctx context.Context, revision int64, f func(*kv.KeyValue) error) error
	// Compacted returns a revision at which all ranges are compacted.
	Compacted() int64
	// Bytes returns what the replicas on this member have in use, and what all ranges have, one replica of each.
	Bytes() (here, all int64)
	// Stores returns the stores of the replicas on this member. Any may be closed meanwhile.
	Stores() []*kv.Store
}

// rangePoll is how often a call looks whether the ranges have done what it waits for.
const rangePoll = 2 * time.Millisecond

// revisions returns the current revision, as far as this member knows, and that of the last compaction.
func (s *Server) revisions() (current, compacted int64) {
	if current, compacted = s.Store.Revisions(); s.Store.Sharded() {
		current = max(current, s.Ranges.Known())
	}
	return current, compacted
}

// Revision returns the current revision, as far as this member knows.
func (s *Server) Revision() int64 {
	current, _ := s.revisions()
	return current
}

// present returns the revision that a watch begins after.
func (s *Server) present(ctx context.Context) (int64, error) {
	if !s.Store.Sharded() {
		return s.Revision(), nil
	}
	revision, err := s.Ranges.Present(ctx)
	return revision, clientError(ctx, err)
}

// await waits for an operation of the ranges.
func await(ctx context.Context, do func(kv.Op, func(*kv.Result)), op kv.Op) (*kv.Result, error) {
	done := make(chan *kv.Result, 1)
	do(op, func(r *kv.Result) { done <- r })
	select {
	case r := <-done:
		return r, clientError(ctx, r.Err)
	case <-ctx.Done():
		return nil, clientError(ctx, ctx.Err())
	}
}

// readOp does an operation that only reads: in the store, or else in the ranges.
func readOp[O kv.Op, R kv.Reply](ctx context.Context, s *Server, op O, whole func(O) (R, error)) (R, error) {
	reply, err := whole(op)
	if !errors.Is(err, kv.ErrDivided) {
		return reply, err
	}
	if err := s.trusted(ctx); err != nil { // for the last compaction
		return reply, err
	}
	r, err := await(ctx, s.Ranges.Read, op)
	if err != nil {
		return reply, err
	}
	return r.Reply.(R), s.trusted(ctx) // for the permissions, which the caller looks at again
}

// needsRanges reports whether a divided store cannot do a command by itself.
func needsRanges(c kv.Command) bool {
	switch c.(type) {
	case kv.Op, *kv.Compact, *kv.LeaseRevoke:
		return true
	}
	return false
}

// finishDivided does what is left of a command in a divided cluster, given what the store has made of it.
func (s *Server) finishDivided(ctx context.Context, c kv.Command, r *kv.Result, err error) (*kv.Result, error) {
	if err == errSharded {
		switch c := c.(type) {
		case kv.Op:
			return s.writeRanges(ctx, c)
		case *kv.Compact:
			r, err = s.compactRanges(ctx, c.Revision)
		case *kv.LeaseRevoke:
			if err = s.permitCommand(ctx, c); err == nil {
				r, err = s.do(ctx, process.Command, kv.Encode(s.Store.Own(c)))
			}
		}
	}
	if err != nil {
		return nil, err
	}
	switch c := c.(type) {
	case kv.Op: // it came before the division
		return r, nil
	case *kv.LeaseRevoke:
		err = s.awaitEnd(ctx, c.IDs)
	case *kv.Compact, *kv.ChangeAccess:
		err = s.announce(ctx)
	case *kv.SetAlarm:
		_ = s.announce(ctx) // a member that raises one waits only briefly, and has to know that it did
	}
	return &kv.Result{Index: r.Index, Revision: s.Revision(), Reply: r.Reply}, err
}

// writeRanges does an operation that may change keys, if the store would allow it.
func (s *Server) writeRanges(ctx context.Context, op kv.Op) (*kv.Result, error) {
	if err := s.permitCommand(ctx, op); err != nil {
		return nil, err
	}
	for _, a := range s.Store.Alarms() {
		if a.Kind == kv.Corrupt {
			return nil, clientError(ctx, kv.ErrCorrupt)
		}
		if needsSpace(op) {
			return nil, clientError(ctx, kv.ErrNoSpace)
		}
	}
	return await(ctx, s.Ranges.Write, op)
}

// permitCommand returns an error unless the client of a call may do a command now.
func (s *Server) permitCommand(ctx context.Context, c kv.Command) error {
	if err := s.trusted(ctx); err != nil {
		return err
	}
	t := s.Store.Access()
	if !t.On {
		return nil
	}
	who, named := identityOf(ctx)
	if !named {
		return clientError(ctx, auth.ErrNoName)
	}
	return clientError(ctx, kv.PermitCommand(t, who, c, func(who auth.Identity, lease int64) error {
		return s.permitLease(ctx, who, auth.Write, lease)
	}))
}

// permitLease returns an error unless a user has a right to all keys of a lease.
func (s *Server) permitLease(ctx context.Context, who auth.Identity, right auth.Right, lease int64) error {
	return kv.PermitLease(s.Store.Access(), who, right, func() ([][]byte, error) { return s.leaseKeys(ctx, lease) })
}

// leaseKeys returns the keys that are attached to a lease, ascending.
func (s *Server) leaseKeys(ctx context.Context, lease int64) ([][]byte, error) {
	if !s.Store.Sharded() {
		return s.Store.LeaseKeys(lease)
	}
	if err := s.barrier(ctx); err != nil { // another member may just have attached the first key of a range
		return nil, err
	}
	if t, ok := s.Store.LeaseSpans(lease); ok {
		return s.Ranges.LeaseKeys(ctx, t)
	}
	return nil, nil
}

// hasOneRange reports whether the store is divided, and the range of the first key has all keys.
func (s *Server) hasOneRange() bool {
	return s.Store.Sharded() && s.Ranges.Hull(kv.SpanOf(nil, nil)).Open
}

// grantEnlisted grants a lease in a cluster with a single range. All keys of the lease will be in that range, so the
// home group notes it in the same batch, and the first put need not wait for an entry of its own.
func (s *Server) grantEnlisted(ctx context.Context, id int64, grant []byte) (*kv.Result, error) {
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	var v any
	var err error
	var both sync.WaitGroup
	both.Add(2)
	s.Group.Submit(bounded, process.Command, grant, func(result any, failed error) {
		v, err = result, failed
		both.Done()
	})
	s.Group.Submit(bounded, process.Command, kv.Encode(&kv.RegisterLeaseSpan{IDs: []int64{id}, Span: kv.AllKeys}),
		func(any, error) { both.Done() }) // if it fails, the first put does it
	both.Wait()
	return resultOf(ctx, v, err)
}

// awaitEnd waits until the keys of leases that were revoked are deleted, and this member knows the revision.
func (s *Server) awaitEnd(ctx context.Context, leases []int64) error {
	bounded, cancel := s.withTimeout(ctx)
	defer cancel()
	for _, id := range leases {
		for gone := s.Store.Gone(id); gone != nil; gone = s.Store.Gone(id) {
			select {
			case <-gone:
			case <-bounded.Done():
				return clientError(ctx, bounded.Err())
			}
		}
	}
	_, err := s.present(ctx)
	return err
}

// compactRanges has the store refuse older revisions. The leaders of the ranges follow it.
func (s *Server) compactRanges(ctx context.Context, revision int64) (*kv.Result, error) {
	present, err := s.present(ctx)
	if err != nil {
		return nil, err
	}
	if revision > present {
		return nil, clientError(ctx, kv.ErrFutureRev)
	}
	return s.do(ctx, process.Command, kv.Encode(&kv.Trim{Revision: revision}))
}

// eachStore calls f with each store of this member.
func (s *Server) eachStore(f func(*kv.Store) error) error {
	err := f(s.Store)
	if !s.Store.Sharded() {
		return err
	}
	for _, store := range s.Ranges.Stores() {
		if failed := f(store); !errors.Is(failed, kv.ErrClosed) { // or it has left this member
			err = cmp.Or(err, failed)
		}
	}
	return err
}

// waitSwept waits until this member has removed what a compaction gave up.
func (s *Server) waitSwept(ctx context.Context, revision int64) error {
	if !s.Store.Sharded() {
		return s.Store.WaitSwept(ctx, revision)
	}
	for s.Ranges.Compacted() < revision {
		if !pause(ctx, rangePoll) {
			return ctx.Err()
		}
	}
	return s.eachStore(func(store *kv.Store) error {
		// A replica may be removed meanwhile, or lag. So this waits only for what it has applied, and looks again.
		for p := store.RangeState(); p.RangeDescriptor != nil; p = store.RangeState() {
			short, cancel := context.WithTimeout(ctx, upkeepInterval)
			err := store.WaitSwept(short, min(revision, p.Compacted))
			if cancel(); err == nil || ctx.Err() != nil {
				return err
			}
		}
		return nil
	})
}

func (s *Server) reclaim(ctx context.Context) error {
	return s.eachStore(func(store *kv.Store) error { return store.Reclaim(ctx) })
}

// inUse returns the bytes that count for the quota of this member.
func (s *Server) inUse() int64 {
	if !s.Store.Sharded() {
		return s.Store.InUse()
	}
	here, _ := s.Ranges.Bytes()
	return here
}

// Size returns what the files of this member's stores take, and how much of that is in use.
func (s *Server) Size() (total, inUse int64) {
	_ = s.eachStore(func(store *kv.Store) error { // it cannot fail
		t, u := store.Size()
		total, inUse = total+t, inUse+u
		return nil
	})
	return total, inUse
}

// takeBackup returns a backup of the cluster. That of ranges has the keys as of one revision and no history, so that a
// cluster of one group can begin with it: the revisions of ranges have gaps.
func (s *Server) takeBackup(ctx context.Context) (*kv.Backup, error) {
	b, err := s.Store.Backup()
	if err != nil || !s.Store.Sharded() { // looked at afterwards, for it may just be divided
		return b, err
	}
	if err := b.Close(); err != nil {
		return nil, err
	}
	revision, err := s.present(ctx)
	if err = cmp.Or(err, s.barrier(ctx)); err != nil {
		return nil, err
	}
	if b, err = s.Store.Backup(); err != nil {
		return nil, err
	}
	b.Revision, b.Compacted = revision, revision
	_, b.Bytes = s.Ranges.Bytes()
	leases := make(map[int64]bool)
	for _, l := range b.Leases {
		leases[l.ID] = true
	}
	b.Keys = func(add func(*kv.KeyValue) error) error {
		return s.Ranges.Keys(ctx, revision, func(x *kv.KeyValue) error {
			if x.Lease != 0 && !leases[x.Lease] { // it has ended since, and has to end in the new cluster, too
				leases[x.Lease], b.Leases = true, append(b.Leases, kv.Lease{ID: x.Lease, TTL: 1})
			}
			return add(x)
		})
	}
	return b, nil
}
