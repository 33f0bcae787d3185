package process

import (
	"errors"
	"io"
)

// A Machine is the application: the host passes committed entries to it. Apply is
// deterministic: the same entries in the same order give the same state and the same
// results on every replica. One goroutine calls it; but any goroutine may call State,
// Sync, Image and the methods of an Image, at any time.
type Machine interface {
	// Apply executes es, which follow one another from State().Index+1 on, and
	// hands out the result of each: result i belongs to es[i]. What a result
	// is, the application decides; hosts only pass it on. But the result of an
	// entry that was passed over, because it was applied before or because its
	// session is closed, implements Skipped.
	Apply(es []Entry, result func(i int, r any))

	// Read answers a query without changing anything.
	Read(cmd []byte) any

	// State names what has been applied.
	State() State

	// Sync makes everything applied durable, and names it. Apply need not wait
	// for it.
	Sync() (State, error)

	// Image returns the state as of now. Later Applies do not change it.
	Image() (Image, error)

	// Stage takes in an image from elsewhere beside the present state, and
	// makes it durable there. Load then puts the staged image in place of the
	// present state, durably and at once: after a crash there is the one or the
	// other. A second Stage drops the first.
	Stage(r io.Reader) (State, error)
	Load() error
}

// An Image is an application state that can be sent elsewhere.
type Image interface {
	State() State
	io.WriterTo
	io.Closer
}

// A Digested is an Image with a digest of its content: equal on all replicas that applied the same
// entries, whatever each has compacted or stored differently. Whoever can say which digest is right
// needs not trust the sender of an image: the Stage of a machine with such images returns a State with
// the digest of what it really took in.
type Digested interface {
	Image
	// Digest may take a while, and reads the image. It is called before WriteTo, if at all.
	Digest() ([]byte, error)
}

// A Checker is a Machine that knows which requests make no sense: nothing could ever apply them. In
// groups where a replica may lie, the others vote only for requests that make sense. Any goroutine may
// call it.
type Checker interface {
	Sensible(reqs []Request) bool
}

// A Toucher is a Machine that can name the objects that a command may have changed, each
// once, for messages to people. Any goroutine may call it.
type Toucher interface {
	Touches(cmd []byte) []string
}

// A Selective Machine saves the work for results that its host does not use. A host that answers only its own clients
// calls SelectResults before Apply, on the same goroutine. From then on, the results of commands of other sessions may
// be incomplete. What the commands do to the state must not depend on that.
type Selective interface {
	SelectResults(session uint64)
}

// Skipped is implemented by the result of an entry that changed nothing
// because of its session, when Skipped returns true.
type Skipped interface{ Skipped() bool }

// ErrStateLost is the value with which a process panics at Start if the application lacks
// entries that the log no longer has. The application had reported them as durable, so its
// files are damaged, or older than the log.
var ErrStateLost = errors.New("the application lost entries that it had made durable")

// Rest panics with ErrStateLost unless the application has all entries up to base, where
// the log begins.
func (s *State) Rest(base uint64) {
	if s.Index < base {
		panic(ErrStateLost)
	}
}
