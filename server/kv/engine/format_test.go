package engine

import (
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Release 0.2 opens formats up to this number. Pebble raises a database's format permanently when it opens it, so a
// higher one would silently prevent a downgrade.
const formatOfRelease02 = 24

func TestFormatIsPinned(t *testing.T) {
	fs := vfs.NewMem()
	s := openState(t, fs)
	desc, err := pebble.Peek(s.dir, fs)
	if err != nil {
		t.Fatal(err)
	}
	if desc.FormatMajorVersion != formatOfRelease02 {
		t.Errorf("a new state has format %d, want %d", desc.FormatMajorVersion, formatOfRelease02)
	}
}
