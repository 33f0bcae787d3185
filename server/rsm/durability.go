package rsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"strings"

	"althing/process"
	"althing/server/node/wal"
)

// The durable state is the snapshot file if there is one. A persistent machine has that file only until it has restored
// it and made a checkpoint, so a crash in the middle of Restore is harmless. Otherwise its durable state is its last
// checkpoint, whose mark has the metadata:
//
//	version 1, Options.Owner (8 bytes), metadata, CRC-32C of all before it (4 bytes)

// ErrForeign means that a persistent machine has data which this member did not write.
var ErrForeign = errors.New("the state machine has a checkpoint of another member, or of an earlier data directory: " +
	"delete the machine's data, or use the directory that belongs to them")

// persistent returns the machine if it keeps its own state. In a Byzantine fault-tolerant group none does, because a
// trial Restore could leave a forged state on its disk.
func (o *Options) persistent() (persistent, bool) {
	p, ok := o.Machine.(persistent)
	return p, ok && !o.Byzantine
}

// Create writes the first state of a member: that of the machine for a founder, or an empty one if there are no
// founders.
func Create(o Options, founders []Member) error {
	if _, err := o.recoverMachine(); err != nil {
		return err
	}
	if len(founders) == 0 {
		return saveSnapshot(o.Dir, new(metadata), func(io.Writer) error { return nil })
	}
	m := &metadata{index: 1, epoch: 1, membership: NewMembership(founders)}
	if p, ok := o.persistent(); ok {
		return o.checkpoint(p, m)
	}
	if err := saveSnapshot(o.Dir, m, o.Machine.Snapshot); err != nil {
		return fmt.Errorf("save the state machine's first Snapshot: %w", err)
	}
	return nil
}

// CreateFromBackup writes the first state of a founder of a restored cluster. It keeps the idempotency keys.
func CreateFromBackup(dir wal.FS, backup io.Reader, founders []Member) (err error) {
	f, err := stage(dir, backup)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close(), dir.Remove(stagedName)) }()
	if f.meta.index == 0 {
		return errors.New("the snapshot is that of a member without state")
	}
	m := &metadata{index: 1, epoch: 1, commands: f.meta.commands, membership: NewMembership(founders),
		term: f.meta.term + lostTerms, keys: f.meta.keys}
	m.keys.votes = nil
	return saveSnapshot(dir, m, func(w io.Writer) error {
		_, err := io.Copy(w, f.body())
		return err
	})
}

// Open returns the store with its durable state. If that is damaged, it returns an empty store too, with an error that
// wraps ErrDamaged. A snapshot from a peer can fill that store. Until then the damaged file stays, which keeps a
// persistent machine from resuming in the middle of a Restore.
func Open(o Options) (*Store, error) {
	s := &Store{o: o, meta: new(metadata)}
	names, err := o.Dir.List()
	for _, name := range names {
		if strings.HasPrefix(name, temporaryPrefix) {
			err = errors.Join(err, o.Dir.Remove(name))
		}
	}
	if err != nil {
		return nil, err
	}
	recovered, err := o.recoverMachine()
	if err != nil && !errors.Is(err, ErrDamaged) && err != ErrForeign {
		return nil, err
	}
	switch loadErr := s.loadCurrent(); {
	case err == ErrForeign && s.meta.index == 0: // Otherwise an interrupted Restore may have left the sender's mark.
	case s.invalid != nil || !errors.Is(loadErr, errMissing):
		err = loadErr
	case recovered != nil:
		s.meta, s.durable = recovered, recovered.state()
	case err == nil:
		err = loadErr
	}
	if s.publish(); err != nil && !errors.Is(err, ErrDamaged) {
		return nil, err
	}
	return s, err
}

var errMissing = fmt.Errorf("%w: it is missing", ErrDamaged)

// loadCurrent restores the snapshot file. The caller holds disk and mu, or is Open.
func (s *Store) loadCurrent() (err error) {
	f, err := openSnapshot(s.o.Dir, currentName)
	if errors.Is(err, fs.ErrNotExist) {
		return errMissing
	} else if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if f.meta.index == 0 {
		return nil
	}
	if err := s.restore(f.meta, f.body()); err != nil {
		return err
	}
	s.durable = f.meta.state()
	p, ok := s.o.persistent()
	if !ok {
		return nil
	}
	if err := s.o.checkpoint(p, f.meta); err != nil {
		return err
	}
	return errors.Join(s.o.Dir.Remove(currentName), s.o.Dir.Sync())
}

func (o *Options) checkpoint(p persistent, m *metadata) error {
	mark := append(binary.LittleEndian.AppendUint64([]byte{formatVersion}, o.Owner), m.encode()...)
	if err := p.Checkpoint(binary.LittleEndian.AppendUint32(mark, crc32.Checksum(mark, castagnoli))); err != nil {
		return fmt.Errorf("the state machine's Checkpoint: %w", err)
	}
	return nil
}

// recoverMachine returns the metadata of a persistent machine's last checkpoint, or nil.
func (o *Options) recoverMachine() (*metadata, error) {
	const ownerAt, metadataAt = 1, 9
	p, ok := o.persistent()
	if !ok {
		return nil, nil
	}
	mark, err := p.Recover()
	switch end := len(mark) - checksumBytes; {
	case err != nil:
		return nil, fmt.Errorf("the state machine's Recover: %w", err)
	case len(mark) == 0:
		return nil, nil
	case end < metadataAt || crc32.Checksum(mark[:end], castagnoli) != binary.LittleEndian.Uint32(mark[end:]):
		return nil, fmt.Errorf("%w: Recover returns another mark than Checkpoint was given", ErrDamaged)
	case mark[0] != formatVersion:
		return nil, fmt.Errorf("the checkpoint has format %d, but this release reads only format %d", mark[0],
			formatVersion)
	case binary.LittleEndian.Uint64(mark[ownerAt:]) != o.Owner:
		return nil, ErrForeign
	default:
		return decodeMetadata(mark[metadataAt:end])
	}
}

// Sync implements process.Machine.
func (s *Store) Sync() (process.State, error) {
	s.disk.Lock()
	defer s.disk.Unlock()
	if s.Summary().Index == s.durable.Index {
		return s.durable, nil
	}
	err := s.save()
	return s.durable, err
}

// save makes the state durable. The caller holds disk.
func (s *Store) save() error {
	if p, ok := s.o.persistent(); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		err := s.usable()
		if err == nil {
			err = s.o.checkpoint(p, s.meta)
		}
		if err == nil {
			s.durable = s.meta.state()
		}
		return err
	}
	i, err := s.capture(false)
	if err != nil {
		return err
	}
	if err = saveSnapshot(s.o.Dir, i.meta, i.body); err == nil {
		s.durable = i.State()
	}
	return errors.Join(err, i.Close())
}

// Persistent reports whether the machine keeps its own state, which makes Sync cheap.
func (s *Store) Persistent() bool {
	_, ok := s.o.persistent()
	return ok
}

// Scrub reads the snapshot file from the disk. If it is damaged, Scrub writes a new one from memory, and describes the
// repair.
func (s *Store) Scrub() (repair string, err error) {
	s.disk.Lock()
	defer s.disk.Unlock()
	if s.Persistent() || s.durable.Index == 0 {
		return "", nil
	}
	f, damage := openSnapshot(s.o.Dir, currentName)
	switch {
	case damage == nil:
		return "", f.Close()
	case !errors.Is(damage, ErrDamaged) && !errors.Is(damage, fs.ErrNotExist):
		return "", damage
	}
	if err := s.save(); err != nil {
		return "", err
	}
	return fmt.Sprintf("the snapshot was rewritten from memory; the cause: %v", damage), nil
}
