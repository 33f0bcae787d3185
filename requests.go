package althing

import (
	"context"
	"errors"
	"fmt"

	"althing/server/rsm"
)

// MaxCommandBytes bounds a command. The commands behind a larger one would wait too long.
const MaxCommandBytes = 4 << 20

// An Option is a condition of [Replica.Do].
type Option struct {
	key           string
	term          uint64
	keyed, fenced bool
}

// WithKey gives a command an idempotency key of 1 to 1,024 bytes. Until the key expires ([Config.KeyLifetime]), the
// same command with the same key returns the first result without being applied again, at any member and after any
// restart. Another command with that key fails with [ErrDuplicateRequest], so a retry must repeat any timestamp in it.
func WithKey(key string) Option { return Option{key: key, keyed: true} }

// IfTerm applies a command only while a [Leadership.Term] lasts, and otherwise fails with [ErrInvalidTerm]. That fences
// the work of a leader which does not know that it has been replaced.
func IfTerm(term uint64) Option { return Option{term: term, fenced: true} }

// Do replicates a command, and returns what Apply returned for it at this member. It works at any member.
//
// Within one call, the command is applied at most once, whichever leaders fail. After a success it is durable on a
// quorum. An error is an [*Error], which says whether the command may have been applied. A caller that repeats such a
// command needs [WithKey].
func (r *Replica) Do(ctx context.Context, cmd []byte, options ...Option) ([]byte, error) {
	m := r.requests.measure("do")
	guard, err := r.guard(cmd, options)
	if err != nil {
		return nil, m.end(err)
	}
	result, err := r.requests.do(ctx, cmd, guard)
	return result, m.end(err)
}

func (r *Replica) guard(cmd []byte, options []Option) (g rsm.Guard, err *Error) {
	if len(cmd) > MaxCommandBytes {
		return g, permanent(fmt.Errorf("the command has %d bytes, and the limit is %d", len(cmd), MaxCommandBytes))
	}
	for _, o := range options {
		switch {
		case o.keyed && (o.key == "" || len(o.key) > rsm.MaxKeyBytes):
			return g, permanent(fmt.Errorf("an idempotency key must have 1 to %d bytes", rsm.MaxKeyBytes))
		case o.keyed:
			g.Key, g.Capacity = o.key, uint64(r.h.config.KeyCapacity)
		case o.fenced && !r.leadership.hasTerms():
			return g, permanent(fmt.Errorf("protocol %s has no leadership terms", r.h.config.Protocol))
		case o.fenced && o.term == 0:
			return g, &Error{Code: ErrInvalidTerm, Cause: errors.New("terms start at 1")}
		case o.fenced:
			g.Term = o.term
		}
	}
	return g, nil
}

// Read calls f once the machine has every command that was acknowledged before the call, at any member. So reads in f
// are linearizable. f is not called if Read returns an error.
//
// f may run concurrently with the functions of other reads, but never with a method of the machine. It must not change
// the machine or call the replica, and Apply waits for it. ctx does not bound the wait for a method that is running.
func (r *Replica) Read(ctx context.Context, f func()) error {
	m := r.requests.measure("read")
	err := r.requests.barrier(ctx)
	if err == nil {
		err = r.view(f)
	}
	return m.end(err)
}

// ReadStale is like Read, but asks no other member. It works without a quorum, and may see an old state.
func (r *Replica) ReadStale(f func()) error {
	return r.requests.measure("read_stale").end(r.view(f))
}

func (r *Replica) view(f func()) *Error { return storeError(r.h.store.View(f)) }

func storeError(err error) *Error {
	switch err {
	case nil:
		return nil
	case rsm.ErrEmpty:
		return &Error{Code: ErrPartitionHealing, Cause: err}
	}
	return permanent(err)
}
