package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// pieceBytes is about how much of the lowest level is merged at a time: between two pieces
	// the engine gets to the merges that writes wait for.
	pieceBytes = 32 << 20
	// minGarbageRatio is the part of the values in files of their own that Reclaim leaves as garbage:
	// values are written anew for it.
	minGarbageRatio = 0.05
	// mergePollInterval is how often the merges that Reclaim began are looked at.
	mergePollInterval = 20 * time.Millisecond
)

// Reclaim has the engine write anew what holds garbage, and returns when the space is free. Reads
// and writes go on meanwhile. If ctx ends, the space that is free by then stays free.
func (s *State) Reclaim(ctx context.Context) error {
	ctx, cancel := s.unlessEnded(ctx)
	defer cancel()
	select {
	case s.reclaims <- struct{}{}:
		defer func() { <-s.reclaims }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := s.Flush(ctx); err != nil {
		return err
	}
	bounds, err := s.pieces()
	if err != nil {
		return fmt.Errorf("list the files of %s: %w", s.dir, err)
	}
	for i := range len(bounds) - 1 {
		if err := s.db.Compact(ctx, bounds[i], bounds[i+1], false); err != nil {
			return fmt.Errorf("merge the files of %s: %w", s.dir, err)
		}
	}
	s.aggressive.Store(true)
	defer s.aggressive.Store(false)
	return s.awaitRewrites(ctx)
}

// unlessEnded returns a context that ends with ctx or with End.
func (s *State) unlessEnded(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// Flush writes what is in memory to files, and has the engine look for merges.
func (s *State) Flush(ctx context.Context) error {
	ctx, cancel := s.unlessEnded(ctx)
	defer cancel()
	done, err := s.DB().AsyncFlush()
	if err != nil {
		return fmt.Errorf("flush state %s: %w", s.dir, err)
	}
	select {
	case <-done:
		return nil
	case <-s.fault.done: // A flush into a deleted directory is retried forever.
		return s.fault.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// pieces returns keys that divide all that is stored into parts of about pieceBytes.
func (s *State) pieces() (bounds [][]byte, err error) {
	levels, err := s.db.SSTables()
	if err != nil {
		return nil, err
	}
	var first, last []byte
	for _, tables := range levels {
		for i := range tables {
			t := &tables[i]
			if first == nil || s.compare(t.Smallest.UserKey, first) < 0 {
				first = t.Smallest.UserKey
			}
			if last == nil || s.compare(t.Largest.UserKey, last) > 0 {
				last = t.Largest.UserKey
			}
		}
	}
	if first == nil {
		return nil, nil
	}
	bounds = append(bounds, first)
	size := uint64(0)
	for _, t := range levels[len(levels)-1] {
		if size += t.Size; size >= pieceBytes && s.compare(bounds[len(bounds)-1], t.Largest.UserKey) < 0 {
			bounds, size = append(bounds, t.Largest.UserKey), 0
		}
	}
	if s.compare(bounds[len(bounds)-1], last) < 0 {
		bounds = append(bounds, last)
	}
	return bounds, nil
}

// awaitRewrites waits until the engine has written anew the files of values that hold garbage, and has removed what it
// replaced. Garbage that comes meanwhile does not hold it up forever.
func (s *State) awaitRewrites(ctx context.Context) error {
	tick := time.NewTicker(mergePollInterval)
	defer tick.Stop()
	m := s.db.Metrics()
	begun, most := m.Compact.BlobFileRewriteCount, int64(m.BlobFiles.LiveCount)
	looked := int64(-1) // rewrites when the engine was last told to look for more
	for {
		values, rewrites := &m.BlobFiles, m.Compact.BlobFileRewriteCount
		garbage := float64(values.ValueSize-values.ReferencedValueSize) > minGarbageRatio*float64(values.ValueSize)
		idle := m.Compact.NumInProgress == 0
		switch {
		case garbage && rewrites-begun < most && (!idle || rewrites != looked):
			if idle {
				looked = rewrites
				if err := s.Flush(ctx); err != nil {
					return err
				}
			}
		case values.ObsoleteSize+m.Table.ObsoleteSize == 0:
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
		m = s.db.Metrics()
	}
}

// separation keeps large values in files of their own, where no merge of keys
// writes them again: without it a value of a megabyte is written four times. They
// are written anew when a quarter of what such files hold is garbage.
func (s *State) separation() pebble.ValueSeparationPolicy {
	p := pebble.ValueSeparationPolicy{
		Enabled: true, MinimumSize: separateBytes, MaxBlobReferenceDepth: 10, TargetGarbageRatio: 0.25,
	}
	if s.aggressive.Load() {
		p.TargetGarbageRatio = minGarbageRatio
	}
	return p
}

// separateBytes is from which size on a value is large.
const separateBytes = 1 << 10
