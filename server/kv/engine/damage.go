package engine

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"math/bits"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// ErrDamaged says that a file does not read back as it was written.
var ErrDamaged = errors.New("a file of the store is damaged")

// isDamage reports whether the engine cannot open a state because of what its files hold. A manifest that ends too
// early names files that are gone since.
func isDamage(err error) bool {
	return err != nil && (pebble.IsCorruptionError(err) || errors.Is(err, fs.ErrNotExist) ||
		strings.Contains(err.Error(), "object size mismatch")) // which has no error of its own
}

// IsLocked reports whether Open has failed because this process has the state open. Pebble has no typed error for it.
func IsLocked(err error) bool { return err != nil && strings.Contains(err.Error(), "lock held") }

// isUnopenable is isDamage for a state that was once complete. Pebble has no typed errors for most of what it rejects
// in its OPTIONS, MANIFEST and marker files, so every error counts that does not come from the operating system, a
// lock or a newer release.
func isUnopenable(err error) bool {
	var errno syscall.Errno
	var path *fs.PathError
	return isDamage(err) || err != nil && !errors.As(err, &errno) && !errors.As(err, &path) &&
		!errors.Is(err, ErrStuck) && !IsLocked(err) &&
		!strings.Contains(err.Error(), "unknown format major version")
}

// asDamage makes sure that an error wraps ErrDamaged.
func asDamage(err error) error {
	if errors.Is(err, ErrDamaged) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDamaged, err)
}

// Condemn records damage that was found outside the engine.
func (f *Fault) Condemn(cause error) { f.set(asDamage(cause)) }

// A corruptionGuard is a file system that detects truncated tables, and blob files that are missing, truncated or
// corrupt. Pebble 2.1.7 panics when it reports such a blob file, also in goroutines of its own that nobody can recover.
// So the guard's errors wrap neither pebble.ErrCorruption nor fs.ErrNotExist.
type corruptionGuard struct {
	vfs.FS
	fault *Fault
}

func (g corruptionGuard) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := g.FS.Open(name, opts...)
	switch {
	case err == nil && strings.HasSuffix(name, ".sst"):
		return immutableFile{f, name, g.fault}, nil
	case !strings.HasSuffix(name, ".blob"):
		return f, err
	case errors.Is(err, fs.ErrNotExist):
		return nil, g.fault.report(fmt.Errorf("%w: %s is missing", ErrDamaged, name))
	case err != nil:
		return nil, err
	}
	footerAt, intact, err := checkBlobFooter(f)
	if err == nil && !intact {
		err = g.fault.report(fmt.Errorf("%w: %s has an invalid footer", ErrDamaged, name))
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return blobFile{immutableFile{f, name, g.fault}, footerAt}, nil
}

func (g corruptionGuard) Unwrap() vfs.FS { return g.FS }

// An immutableFile is an open table or blob file. Pebble reads only within its known size, and would take the EOF of a
// truncated one for a transient error.
type immutableFile struct {
	vfs.File
	name  string
	fault *Fault
}

func (f immutableFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.File.ReadAt(b, offset)
	if n < len(b) && errors.Is(err, io.EOF) {
		err = f.fault.report(fmt.Errorf("%w: %s is truncated", ErrDamaged, f.name))
	} else if errors.Is(err, fs.ErrNotExist) { // See idleTable.
		err = f.fault.report(fmt.Errorf("%w: %s is missing", ErrDamaged, f.name))
	}
	return n, err
}

// A blobFile checks each block before Pebble does, because Pebble 2.1.7 panics on a corrupt one while it rewrites the
// file. Pebble reads either the footer or exactly one block, which ends in its checksum.
type blobFile struct {
	immutableFile
	footerAt int64
}

func (f blobFile) ReadAt(b []byte, offset int64) (int, error) {
	n, err := f.immutableFile.ReadAt(b, offset)
	if err != nil || offset >= f.footerAt {
		return n, err
	}
	if end := len(b) - checksumBytes; end < 0 || binary.LittleEndian.Uint32(b[end:]) != checksum(b[:end]) {
		return 0, f.fault.report(fmt.Errorf("%w: %s has a corrupt block at offset %d", ErrDamaged, f.name, offset))
	}
	return n, nil
}

// The footer of a blob file in engineFormat starts with the checksum of its other bytes.
const (
	blobFooterBytes = 38
	checksumBytes   = 4
	crcRotation     = -15
	crcDelta        = 0xa282ead8
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns Pebble's CRC-32C, which is masked as in LevelDB.
func checksum(b []byte) uint32 {
	return bits.RotateLeft32(crc32.Checksum(b, castagnoli), crcRotation) + crcDelta
}

func checkBlobFooter(f vfs.File) (offset int64, intact bool, err error) {
	info, err := f.Stat()
	if err != nil || info.Size() < blobFooterBytes {
		return 0, false, err
	}
	var footer [blobFooterBytes]byte
	offset = info.Size() - blobFooterBytes
	if n, err := f.ReadAt(footer[:], offset); n < len(footer) {
		return 0, false, err
	}
	return offset, binary.LittleEndian.Uint32(footer[:]) == checksum(footer[checksumBytes:]), nil
}

// requireBlobFiles returns ErrDamaged if a blob file of the state in dir is missing. Pebble checks only tables when it
// opens, and its first merge could panic on a missing blob file before the corruptionGuard is asked for it.
func requireBlobFiles(c Config, dir string) error {
	return readOnly(c, c.FS, dir, func(db *pebble.DB) error {
		for blob := range db.DebugCurrentVersion().BlobFiles.All() {
			if _, err := c.FS.Stat(c.FS.PathJoin(dir, blob.Physical.FileNum.String()+".blob")); err != nil {
				return err
			}
		}
		return nil
	})
}

// Inspect returns err, after recording it as the fault if it is corruption. Pebble 2.1.7 tells its listener of a
// corrupt block of a table, but not of one of a blob file.
func (f *Fault) Inspect(err error) error {
	if err != nil && pebble.IsCorruptionError(err) {
		err = asDamage(err)
		f.set(err)
	}
	return err
}
