package kv

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"althing/server/kv/engine"
)

// ErrDamaged says that a file of the store does not read back as it was written.
var ErrDamaged = engine.ErrDamaged

// Failed is closed when the store can go on no longer: Err then says why.
func (s *Store) Failed() <-chan struct{} { return s.disk.Fault.Done() }

// Stuck is closed when the storage engine has stopped with its locks held. Calls of the store may then never return, so
// the process should end.
func (s *Store) Stuck() <-chan struct{} { return s.disk.Fault.Stuck() }

// Condemn fails the store with an error that wraps ErrDamaged and the cause.
func (s *Store) Condemn(cause error) { s.disk.Fault.Condemn(cause) }

// Err returns why the store failed, nil if it did not.
func (s *Store) Err() error { return s.disk.Fault.Err() }

// unreadable adds ErrDamaged to an error of reading a state whose directory is of this version, if that is its cause.
func unreadable(err error) error {
	if errors.Is(err, ErrFormat) || pebble.IsCorruptionError(err) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}

// inspect returns the error of a read, and fails the store if that has met corruption.
func (s *Store) inspect(err error) error { return s.disk.Fault.Inspect(err) }

// inspectPanic is inspect for the panic of Apply. It must be deferred.
func (s *Store) inspectPanic() {
	r := recover()
	if err, ok := r.(error); ok && pebble.IsCorruptionError(err) {
		r = s.inspect(err)
	}
	if r != nil {
		panic(r)
	}
}
