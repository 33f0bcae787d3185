package rsm

import (
	"errors"
	"slices"
	"sync"

	"althing/internal/signing"
	"althing/process"
	"althing/server/node/wal"
)

// Options configure a Store.
type Options struct {
	Machine Machine
	Dir     wal.FS // exists, and belongs to the store
	// Owner identifies the member's data. A persistent machine with the checkpoint of another owner is refused.
	Owner uint64

	// Byzantine says that members may be. Machine must then have a digest, and only Operators change the members.
	Byzantine bool
	Cluster   uint64
	Operators []signing.Public

	Hooks
}

// Hooks report applied entries, before their results. Any may be nil. Of the store, they may call only Summary.
type Hooks struct {
	// Changed is called when the membership or the term has changed, or a snapshot was loaded.
	Changed func()
	// Probed receives the index of a probe, and may call the application's Digest. It is not called without that.
	Probed   func(index uint64, digest func() []byte)
	Reported func(Report)
}

// Errors of Store.View and Store.Image.
var (
	ErrEmpty  = errors.New("this member has not yet received the state from the others")
	ErrBroken = errors.New("the state machine has failed in the middle of a change")
	ErrClosed = errors.New("the replica is closed")
)

// A Store is the process.Machine of an application.
type Store struct {
	o Options

	// disk orders the changes of the durable state. It is locked before mu.
	disk    sync.Mutex
	durable process.State

	// mu is locked exclusively for every call of the application's methods, and shared by views.
	mu      sync.RWMutex
	meta    *metadata
	invalid error // why the application must not be used; set during each change, so that a panic leaves it set
	command command
	result  Result

	// published has its own lock, because the event loop reads it and must not wait for the application.
	published struct {
		sync.Mutex
		Summary
	}
}

// Summary returns the metadata as of the last batch of entries, or later.
func (s *Store) Summary() Summary {
	s.published.Lock()
	defer s.published.Unlock()
	return s.published.Summary
}

// publish updates the summary. The caller holds mu.
func (s *Store) publish() {
	s.published.Lock()
	defer s.published.Unlock()
	s.published.Summary = s.meta.summary()
}

func (s *Store) publishChange() {
	if s.publish(); s.o.Changed != nil {
		s.o.Changed()
	}
}

// State implements process.Machine.
func (s *Store) State() process.State {
	m := s.Summary()
	return process.State{Index: m.Index, Epoch: m.Epoch, Group: m.Group}
}

// Apply implements process.Machine. Each result is a *Result.
func (s *Store) Apply(es []process.Entry, result func(i int, r any)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.invalid != nil {
		panic(s.invalid)
	}
	s.invalid = ErrBroken
	for i := range es {
		e, c := &es[i], &s.command
		s.result = s.meta.apply(e, s.o.Machine, c)
		switch {
		case c.kind == kindPlain:
		case e.Req.Kind == process.Members, c.kind == kindClaim:
			s.publishChange()
		case c.kind == kindProbe && s.o.Probed != nil:
			if d, ok := s.o.Machine.(digester); ok {
				s.o.Probed(e.Index, d.Digest)
			}
		case c.kind == kindReport && s.o.Reported != nil:
			s.o.Reported(c.report)
		}
		result(i, &s.result)
	}
	s.invalid, s.command, s.result = nil, command{}, Result{}
	s.publish()
}

// Read implements process.Machine. Queries do not pass through the protocol; see View.
func (s *Store) Read([]byte) any { return nil }

// View calls f while none of the application's methods runs.
func (s *Store) View(f func()) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if err := s.usable(); err != nil {
		return err
	}
	f()
	return nil
}

func (s *Store) usable() error {
	if s.invalid == nil && s.meta.index == 0 {
		return ErrEmpty
	}
	return s.invalid
}

// Sensible implements process.Checker: members vote only for requests that Apply understands, and for membership
// changes that an operator has signed.
func (s *Store) Sensible(reqs []process.Request) bool {
	return !slices.ContainsFunc(reqs, func(q process.Request) bool {
		switch {
		case q.Client != 0:
			return true
		case q.Kind == process.Members:
			g, c, ok := decodeChange(q.Cmd)
			return !ok || !c.authorized(g, s.o.Cluster, s.o.Operators)
		}
		return q.Kind != process.Command || !new(command).decode(q.Cmd)
	})
}

// Close waits for the running calls of the application, and prevents further ones.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.invalid = ErrClosed
}
