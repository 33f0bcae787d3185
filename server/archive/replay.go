package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"slices"

	"althing/server/etcd/backup"
	"althing/server/kv"
)

const (
	// prefetch is how many segments are downloaded at a time, to hide the latency of a bucket.
	prefetch = 8
	// unknownTTL is the TTL in seconds of a lease that was granted and ended between two writers. It gives a holder
	// that still runs the time to renew it.
	unknownTTL = 60
)

// Download writes the base backup to a file. If that is damaged, it plans again with an earlier one.
func (r *Recovery) Download(ctx context.Context, file string) error {
	for {
		f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		err = r.catalog.readBase(ctx, r.Generation, r.base, f, r.progress)
		if err = errors.Join(err, f.Close()); !r.forget(err) {
			return err
		}
		if err := r.plan(ctx); err != nil {
			return err
		}
	}
}

func (r *Recovery) progress(done int64) {
	if r.Progress != nil {
		r.Progress(done, r.bytes)
	}
}

// Replay adds the keys at the point to a builder that compacts all history: first those of the downloaded base backup,
// and then the changes of the log. It also updates the leases and users of the base backup. Keep selects keys; nil
// selects all.
func (r *Recovery) Replay(ctx context.Context, base *backup.File, to *kv.Builder, keep func(key []byte) bool) error {
	if base.Revision != r.base.at.Revision {
		return fmt.Errorf("%w: %s has revision %d", backup.ErrFile, r.base.path(r.Generation.Name), base.Revision)
	}
	p := &replay{Recovery: r, base: base, to: to, keep: keep, leases: make(map[int64]int64)}
	for _, l := range base.Leases {
		p.leases[l.ID] = l.TTL
	}
	if err := base.Changes(func(c *kv.Change) error { return cmp.Or(ctx.Err(), p.add(c)) }); err != nil {
		return err
	}
	if err := p.run(ctx); r.forget(err) {
		return cmp.Or(r.plan(ctx), err) // The new plan's error has the last restorable point.
	} else if err != nil {
		return err
	}
	err := to.AttachedLeases(func(id int64) { p.leases[id] = cmp.Or(p.leases[id], unknownTTL) })
	base.Leases = nil
	for _, id := range slices.Sorted(maps.Keys(p.leases)) {
		base.Leases = append(base.Leases, kv.Lease{ID: id, TTL: p.leases[id]})
	}
	return err
}

// A replay applies the log to a base backup.
type replay struct {
	*Recovery
	base   *backup.File
	to     *kv.Builder
	keep   func(key []byte) bool
	leases map[int64]int64 // TTL by ID
}

func (p *replay) add(c *kv.Change) error {
	if p.keep != nil {
		c.Events = slices.DeleteFunc(c.Events, func(e kv.Event) bool { return !p.keep(e.KV.Key) })
	}
	return p.to.Add(c)
}

func (p *replay) run(ctx context.Context) error {
	done := p.Recovery.base.size
	for s, err := range p.catalog.download(ctx, p.Generation.Name, p.path) {
		if err != nil {
			return err
		}
		if s.from == p.end {
			break
		}
		var failed error
		err = s.each(func(x *record) bool {
			if x.kind == recordChange && x.change.Revision > p.end.Revision {
				return false
			}
			failed = p.apply(x)
			return failed == nil && (x.kind != recordMark || x.mark.compare(p.end) < 0)
		})
		if err = cmp.Or(err, failed); err != nil {
			return err
		}
		done += s.size
		p.progress(done)
	}
	return nil
}

// apply skips the changes that the base backup has. Its leases and users may be ahead of the log too, but then later
// records restore them.
func (p *replay) apply(x *record) error {
	switch x.kind {
	case recordChange:
		if x.change.Revision > p.base.Revision {
			return p.add(&x.change)
		}
	case recordLease:
		if p.leases[x.lease.ID] = x.lease.TTL; x.lease.TTL == 0 {
			delete(p.leases, x.lease.ID)
		}
	case recordLeases:
		maps.DeleteFunc(p.leases, func(id, _ int64) bool {
			_, alive := slices.BinarySearch(x.leases, id)
			return !alive
		})
	case recordAccess:
		p.base.Access = x.access
	}
	return nil
}

// download yields segments in order. After an error, it continues with the next.
func (r *Repository) download(ctx context.Context, generation string, all []storedSegment) iter.Seq2[*segment, error] {
	type result struct {
		segment *segment
		err     error
	}
	return func(yield func(*segment, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		var pending []chan result
		for rest := all; len(rest)+len(pending) > 0; pending = pending[1:] {
			for ; len(rest) > 0 && len(pending) < prefetch; rest = rest[1:] {
				done := make(chan result, 1)
				go func(s storedSegment) {
					segment, err := r.segment(ctx, generation, s)
					done <- result{segment, err}
				}(rest[0])
				pending = append(pending, done)
			}
			if next := <-pending[0]; !yield(next.segment, next.err) {
				return
			}
		}
	}
}
