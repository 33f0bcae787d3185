package member

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"althing/process"
	"althing/server/capability"
	"althing/server/etcd"
	"althing/server/kv"
	"althing/server/kv/engine"
	"althing/server/member/core"
	"althing/server/node"
	"althing/server/node/transport"
	"althing/server/node/wal"
)

// ErrFull means that a disk has no space left.
var ErrFull = errors.New("no space left on the disk")

// explain adds the directory and the remedy to errors of a disk that is full, damaged or in use.
func (a *advisor) explain(err error) error {
	h := a.host
	var corrupt *wal.CorruptError
	switch {
	case err == nil, errors.Is(err, ErrFull), errors.Is(err, core.ErrInUse):
		return err
	case errors.Is(err, kv.ErrDamaged), errors.As(err, &corrupt), errors.Is(err, core.ErrLost),
		errors.Is(err, etcd.ErrDiffers), errors.Is(err, core.ErrUnreadable), errors.Is(err, node.ErrLogGone),
		errors.Is(err, process.ErrStateLost):
		return fmt.Errorf("the data in %s are damaged: %w: %s", h.Dir.Path, oneLine{err}, a.recovery())
	case errors.Is(err, process.ErrDiverged):
		return fmt.Errorf("%w. If the other members ran with --discard-damaged-log, %s has writes that they gave "+
			"up: keep a copy of it, and %s. If they did not, this is a bug: please report it", oneLine{err},
			h.Dir.Path, a.recovery())
	case errors.Is(err, kv.ErrNewer):
		return fmt.Errorf("the log has entries of a newer release: upgrade this member to the release of the other "+
			"members; no data are lost: %w", err)
	case locked(err):
		return fmt.Errorf("%s %w: %w", h.Dir.Path, core.ErrInUse, oneLine{err})
	case engine.Full(err):
		return fmt.Errorf("%w of %s; no data are lost: free some space, and start again: "+
			"%w", ErrFull, h.Dir.Path, oneLine{err})
	case errors.Is(err, syscall.EIO), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("the disk of %s fails: %w: repair it and start again; if the data are lost, %s",
			h.Dir.Path, oneLine{err}, a.recovery())
	}
	return err
}

// locked reports whether an error means that another process has the log or the store open.
func locked(err error) bool { return errors.Is(err, wal.ErrLocked) || errors.Is(err, syscall.EAGAIN) }

// refusal handles a peer's permanent refusal of this member's connection. It returns the error with which this member
// must stop, before several refused members can elect a leader. But if this member has seen a leader, the peer may be
// the one that left, or that belongs to another cluster: then refusal may only log, and return nil.
func (a *advisor) refusal(by process.ID, why error, sawLeader bool) error {
	h := a.host
	what, cause := "does not have this member's data", transport.ErrLost
	switch {
	case errors.Is(why, transport.ErrLeftBehind) && sawLeader:
		h.Log.Error("another member was started with --force-new-cluster, but this cluster has a leader: "+
			"two clusters run with the same data; stop one of them", "peer", by)
		return nil
	case errors.Is(why, transport.ErrLost) && sawLeader:
		h.Log.Error("another member expects other data at this one, but this cluster has a leader: two clusters run "+
			"with the same members; if that member has the right data, stop the others, and replace them one by "+
			"one", "peer", by, "error", why)
		return nil
	case errors.Is(why, transport.ErrRemoved), errors.Is(why, transport.ErrLeftBehind):
		return fmt.Errorf("%w, according to replica %d (%w): %s", ErrRemoved, by, why, a.comeback())
	case errors.Is(why, transport.ErrCopied):
		return fmt.Errorf("another process runs with the same data: stop this one. %s is a copy; a further member "+
			"needs an empty data directory: %s. Replica %d: %w", h.Dir.Path,
			a.capabilities().Grow(capability.Target{Endpoint: a.otherClientURL()}), by, why)
	case errors.Is(why, transport.ErrOlder):
		what, cause = "is an older copy of this member's data, or the end of its log is lost", transport.ErrOlder
	}
	return fmt.Errorf("%s %s: start it with the right data (--data-dir). If they are lost, %s. "+
		"Replica %d reports that this member %w", h.Dir.Path, what, a.recovery(), by, cause)
}

// A oneLine is an error whose text has no line breaks.
type oneLine struct{ error }

func (o oneLine) Error() string { return strings.ReplaceAll(o.error.Error(), "\n", "; ") }

// Unwrap returns the original error.
func (o oneLine) Unwrap() error { return o.error }
