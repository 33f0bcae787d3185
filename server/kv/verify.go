package kv

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/lthash"
	"althing/server/kv/engine"
)

// Verify reads all that the store has on the disk, at most so many bytes a second (0: as fast as it can), while
// the store serves. It returns an error that wraps ErrDamaged if a file does not read back as it was written, if
// a record makes no sense, if the versions of keys are not as many bytes as were written or, with Options.Digest,
// if there are any other records than were written. Then this replica needs the data of another one, or of a backup.
func (s *Store) Verify(ctx context.Context, bytesPerSecond int64) error {
	p, err := s.pin()
	if err != nil {
		return err
	}
	defer p.engine.Release()
	err = p.engine.VerifyFiles(ctx, s.disk, s.dir.Check(), func(ctx context.Context, r pebble.Reader) error {
		// A manifest that has lost its end reads as an earlier state, without an error.
		if m, _, err := readProgress(r); err == nil && m.state.Index < p.meta.state.Index {
			return fmt.Errorf("%w: the files end at entry %d, but entry %d was flushed", ErrDamaged, m.state.Index,
				p.meta.state.Index)
		}
		return verify(ctx, r, &engine.Pace{PerSecond: bytesPerSecond}, s.opts.Digest)
	})
	damaged := errors.Is(err, ErrDamaged)
	if err == nil || damaged {
		s.opts.Metrics.Checked(damaged)
	}
	if err != nil {
		return fmt.Errorf("check what is on the disk: %w", err)
	}
	return nil
}

func verify(ctx context.Context, r pebble.Reader, pace *engine.Pace, digest bool) error {
	m, swept, err := readProgress(r)
	if err != nil {
		return unreadable(err)
	}
	var found, written, removed lthash.Hash
	var size uint64
	err = each(r, nil, nil, func(k, v []byte) error {
		if len(k) > 0 && k[0] == tableMeta {
			return nil
		}
		if err := checkRecord(k, v); err != nil {
			return fmt.Errorf("%w: record %x: %w", ErrDamaged, k[:min(len(k), 32)], err)
		}
		if k[0] == tableData {
			size += storedSize(k, v)
		}
		if digest {
			found.Add(lthash.Of(k, v))
		}
		return pace.Read(ctx, len(k)+len(v))
	})
	if inUse := m.written - swept.freed; err == nil && size != inUse && m.desc == nil {
		err = fmt.Errorf("%w: as of entry %d it has %d bytes of keys and values, and not %d", ErrDamaged,
			m.state.Index, size, inUse)
	}
	if err != nil || !digest {
		return err
	}
	known, err := readHashes(r, m.state.Index, swept.rev, &written, &removed)
	if err != nil {
		return err
	}
	if written.RemoveAll(&removed); !known || written != found {
		return fmt.Errorf("%w: as of entry %d it has other records than were written", ErrDamaged, m.state.Index)
	}
	return nil
}
