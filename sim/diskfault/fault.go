// Package diskfault corrupts the data directories of members, for tests of storage repair.
//
// Inspect reads a directory. Member.Draw then chooses arbitrary faults for it, which a cluster must survive on a
// minority of its members. Plan chooses faults for all members at once, and leaves as little as recovery needs. The
// same faults apply to real files and to simulated disks.
package diskfault

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// A Kind is a way in which a file is damaged.
type Kind int

// The kinds of damage.
const (
	FlipBit Kind = iota
	ZeroBlock
	Truncate
	Delete
	kinds
)

func (k Kind) String() string {
	return [...]string{"flipped bit", "zeroed block", "truncation", "deletion"}[k]
}

// A Part is a class of files in a data directory.
type Part int

// The parts.
const (
	Segment     Part = iota // any place in a segment of the WAL
	Record                  // a WAL batch with one of the member's own markers; see Marker
	Identifiers             // the identifiers of the WAL's batches
	Store                   // the store of a replicated group
	Partitions              // the records of a Dynamo-style store
	Identity                // one copy of member.json
)

func (p Part) String() string {
	return [...]string{"WAL segment", "WAL record", "WAL identifiers", "store", "partitions", "identity"}[p]
}

// A Fault is damage to one file. Only Delete also applies to a directory.
type Fault struct {
	Part   Part
	Kind   Kind
	Path   string // relative to the data directory
	Offset int64  // of the flipped bit's byte or of the block; for Truncate, the size that remains
	Length int64  // of the block
	Bit    int
}

// Class names the part and the kind, for counting.
func (f Fault) Class() string { return fmt.Sprintf("%v, %v", f.Part, f.Kind) }

func (f Fault) String() string {
	switch f.Kind {
	case Delete:
		return fmt.Sprintf("%s: %s", f.Class(), f.Path)
	case ZeroBlock:
		return fmt.Sprintf("%s: %s, %d bytes at %d", f.Class(), f.Path, f.Length, f.Offset)
	}
	return fmt.Sprintf("%s: %s at %d", f.Class(), f.Path, f.Offset)
}

// Corrupt applies FlipBit or ZeroBlock to the bytes of the file from Offset on, which must not be empty.
func (f Fault) Corrupt(b []byte) {
	if f.Kind == FlipBit {
		b[0] ^= 1 << f.Bit
	} else {
		clear(b[:min(int64(len(b)), f.Length)])
	}
}

// Inject applies the fault to a directory of the operating system, durably. It returns an error that wraps
// os.ErrNotExist if the file, or the place in it, no longer exists.
func (f Fault) Inject(dir string) error {
	path := filepath.Join(dir, f.Path)
	info, err := os.Stat(path)
	switch {
	case err != nil:
		return err
	case f.Kind == Delete:
		return os.RemoveAll(path)
	case f.Offset >= info.Size():
		return fmt.Errorf("byte %d of %s: %w", f.Offset, path, os.ErrNotExist)
	}
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	b := make([]byte, min(max(f.Length, 1), info.Size()-f.Offset))
	if f.Kind == Truncate {
		err = file.Truncate(f.Offset)
	} else if _, err = file.ReadAt(b, f.Offset); err == nil {
		f.Corrupt(b)
		_, err = file.WriteAt(b, f.Offset)
	}
	return errors.Join(err, file.Sync(), file.Close())
}
