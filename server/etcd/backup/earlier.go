package backup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"althing/server/kv"
)

// The first release saved an image of the store, as a replica sends it to another, in a frame:
//
//	magic       8 bytes
//	image       as many as there are
//	zeros       so that all before the digest is a multiple of 512
//	length      8 bytes, big-endian, of the image
//	digest      SHA-256 of all before it
const (
	earlierMagic = "althing1"
	lengthSize   = 8
)

// An earlier is a backup of that release, as a store in a temporary directory.
type earlier struct {
	dir    string
	store  *kv.Store
	backup *kv.Backup
}

func isEarlier(f io.ReaderAt) bool {
	magic := make([]byte, len(earlierMagic))
	_, err := f.ReadAt(magic, 0)
	return err == nil && string(magic) == earlierMagic
}

func (f *File) openEarlier(body int64, o Options) error {
	if body == f.Size {
		return fmt.Errorf("%w: the file is truncated", ErrFile)
	}
	if !o.SkipDigest {
		if err := checkDigest(f.file, body); err != nil {
			return err
		}
	}
	var length [lengthSize]byte
	if _, err := f.file.ReadAt(length[:], body-lengthSize); err != nil {
		return err
	}
	size, most := binary.BigEndian.Uint64(length[:]), uint64(body)-uint64(len(earlierMagic))-lengthSize
	if size > most {
		return fmt.Errorf("%w: invalid header: %d of %d bytes for the store", ErrFile, size, most)
	}
	dir, err := os.MkdirTemp(o.Scratch, "earlier-*")
	if err != nil {
		return err
	}
	f.before = &earlier{dir: dir}
	err = f.before.open(io.NewSectionReader(f.file, int64(len(earlierMagic)), int64(size)))
	if errors.Is(err, kv.ErrSnapshot) || errors.Is(err, kv.ErrFormat) {
		return fmt.Errorf("%w: %w", ErrFile, err)
	}
	if err != nil {
		return err
	}
	b := f.before.backup
	f.Revision, f.Compacted, f.Leases, f.Members, f.Alarms = b.Revision, b.Compacted, b.Leases, b.Members, b.Alarms
	f.Access = b.Access
	return nil
}

func (e *earlier) open(image io.Reader) (err error) {
	o := kv.Options{Dir: filepath.Join(e.dir, "kv"), CacheBytes: 64 << 20, MemTableBytes: 8 << 20}
	if e.store, err = kv.Open(o); err != nil {
		return err
	}
	if _, err := e.store.Stage(image); err != nil {
		return err
	}
	if err := e.store.Load(); err != nil {
		return err
	}
	e.backup, err = e.store.Backup()
	return err
}

func (e *earlier) close() (err error) {
	if e.backup != nil {
		err = e.backup.Close()
	}
	if e.store != nil {
		err = errors.Join(err, e.store.Close())
	}
	return errors.Join(err, os.RemoveAll(e.dir))
}
