package member

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"althing/process"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/kv/engine"
	"althing/server/node"
	"althing/server/node/wal"
)

// ErrFull says that a disk has no space left.
var ErrFull = errors.New("no space left on the disk")

// Broken is closed when the storage engine has failed: then Close may never return.
func (m *Member) Broken() <-chan struct{} { return m.store.Failed() }

// explain adds the directory and the remedy to errors of a disk that is full, damaged or in use.
func (m *Member) explain(err error) error {
	var corrupt *wal.CorruptError
	switch {
	case err == nil, errors.Is(err, ErrFull), errors.Is(err, ErrInUse):
		return err
	case errors.Is(err, kv.ErrDamaged), errors.As(err, &corrupt), errors.Is(err, ErrLost),
		errors.Is(err, etcd.ErrDiffers), errors.Is(err, errUnreadable), errors.Is(err, node.ErrLogGone),
		errors.Is(err, process.ErrStateLost):
		return fmt.Errorf("the data in %s are damaged: %w: %s", m.c.Dir, oneLine{err}, m.wayOut())
	case errors.Is(err, kv.ErrNewer):
		return fmt.Errorf("the log has entries of a newer release: upgrade this member to the release of the other "+
			"members; "+
			"no data are lost: %w", err)
	case locked(err):
		return fmt.Errorf("%s %w: %w", m.c.Dir, ErrInUse, oneLine{err})
	case engine.Full(err):
		return fmt.Errorf("%w of %s; no data are lost: free some space, and start again: "+
			"%w", ErrFull, m.c.Dir, oneLine{err})
	case errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("the disk of %s fails: %w: repair it and start again; if the data are lost, %s",
			m.c.Dir, oneLine{err}, m.wayOut())
	}
	return err
}

// A oneLine is an error whose text has no line ends.
type oneLine struct{ error }

func (o oneLine) Error() string { return strings.ReplaceAll(o.error.Error(), "\n", "; ") }

// Unwrap returns the error as it was.
func (o oneLine) Unwrap() error { return o.error }
