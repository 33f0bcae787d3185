package rsm

import (
	"errors"
	"fmt"
	"io"

	"althing/process"
	"althing/server/node/wal"
)

// An image is the replicated state at one index.
type image struct {
	meta    *metadata
	digest  []byte // only in a Byzantine fault-tolerant group
	body    func(io.Writer) error
	release func() error
}

func (i *image) State() process.State               { return i.meta.state() }
func (i *image) Digest() ([]byte, error)            { return i.digest, nil }
func (i *image) WriteTo(w io.Writer) (int64, error) { return writeSnapshot(w, i.meta, i.body) }
func (i *image) Close() error                       { return i.release() }

// Image implements process.Machine.
func (s *Store) Image() (process.Image, error) {
	i, err := s.capture(s.o.Byzantine)
	if err != nil {
		return nil, err
	}
	return i, nil
}

func (s *Store) capture(withDigest bool) (*image, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usable(); err != nil {
		return nil, err
	}
	i := &image{meta: s.meta.snapshot()}
	if withDigest {
		i.digest = s.meta.digest(s.o.Machine.(digester).Digest())
	}
	if f, ok := s.o.Machine.(freezer); ok {
		body, release, err := f.Freeze()
		if err != nil {
			return nil, fmt.Errorf("the state machine's Freeze: %w", err)
		}
		i.body, i.release = body, func() error {
			if release != nil {
				release()
			}
			return nil
		}
		return i, nil
	}
	spooled, err := spoolSnapshot(s.o.Dir, s.o.Machine)
	if err != nil {
		return nil, err
	}
	i.body, i.release = spooled.copyTo, spooled.close
	return i, nil
}

// StagesConcurrently implements node.ConcurrentStager.
func (s *Store) StagesConcurrently() {}

// Stage implements process.Machine.
func (s *Store) Stage(r io.Reader) (state process.State, err error) {
	f, err := stage(s.o.Dir, r)
	if err != nil {
		return state, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if state = f.meta.state(); s.o.Byzantine {
		state.Digest, err = s.trialDigest(f)
	}
	return state, err
}

// stage copies a snapshot to a durable file, and opens it.
func stage(dir wal.FS, r io.Reader) (*snapshotFile, error) {
	if err := writeFile(dir, stagedName, func(w io.Writer) (int64, error) { return io.Copy(w, r) }); err != nil {
		return nil, err
	}
	f, err := openSnapshot(dir, stagedName)
	if err != nil {
		return nil, errors.Join(err, dir.Remove(stagedName))
	}
	return f, nil
}

// trialDigest returns the digest of the state in a snapshot that may be forged. Its bytes need not be canonical, so
// only the application can tell: it restores the snapshot, and then its own state again.
func (s *Store) trialDigest(f *snapshotFile) (digest []byte, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.invalid != nil {
		return nil, s.invalid
	}
	if s.meta.index > 0 { // Nobody can view an empty store, so it needs no rollback.
		own, spoolErr := spoolSnapshot(s.o.Dir, s.o.Machine)
		if spoolErr != nil {
			return nil, spoolErr
		}
		defer func() { err = errors.Join(err, s.restore(s.meta, own.reader()), own.close()) }()
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("the state machine panics on the snapshot: %v", r)
		}
	}()
	if err := s.o.Machine.Restore(f.body()); err != nil {
		return nil, fmt.Errorf("the state machine's Restore: %w", err)
	}
	return f.meta.digest(s.o.Machine.(digester).Digest()), nil
}

// restore replaces the state in memory. The caller holds mu.
func (s *Store) restore(m *metadata, body io.Reader) error {
	s.invalid = ErrBroken
	if err := s.o.Machine.Restore(body); err != nil {
		s.invalid = fmt.Errorf("the state machine's Restore: %w", err)
		return s.invalid
	}
	s.meta, s.invalid = m, nil
	return nil
}

// Load implements process.Machine.
func (s *Store) Load() error {
	s.disk.Lock()
	defer s.disk.Unlock()
	if err := promote(s.o.Dir, stagedName); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.loadCurrent(); err != nil {
		return err
	}
	s.publishChange()
	return nil
}
