package althing

import (
	"errors"

	"althing/retry"
	"althing/server/rsm"
)

// A Code says why a request failed. Its text is stable, and errors.Is(err, code) reports whether err has it.
type Code string

func (c Code) Error() string { return string(c) }

// After these errors, a later attempt or another member may succeed.
const (
	// ErrLeaderNotFound means that a quorum is reachable, but has no leader yet.
	ErrLeaderNotFound Code = "LEADER_NOT_FOUND"
	// ErrQuorumUnreachable means that this member hears from too few others.
	ErrQuorumUnreachable Code = "QUORUM_UNREACHABLE"
	// ErrTimeout means that the context or Config.Timeout ended the request, for no other known reason.
	ErrTimeout Code = "TIMEOUT"
	// ErrPartitionHealing means that this member has regained contact, and is still catching up.
	ErrPartitionHealing Code = "NETWORK_PARTITION_HEALING"
	// ErrOverloaded means that too many requests are in flight, or that the table of idempotency keys is full.
	ErrOverloaded Code = "OVERLOADED"
)

// After these errors, the same request fails again.
const (
	// ErrInvalidTerm means that the leadership term of [IfTerm] has ended.
	ErrInvalidTerm Code = "INVALID_TERM"
	// ErrDuplicateRequest means that the idempotency key was used for another command.
	ErrDuplicateRequest Code = "DUPLICATE_REQUEST"
	// ErrPermanentFailure means that the request is invalid, or that this replica has stopped.
	ErrPermanentFailure Code = "PERMANENT_FAILURE"
)

// Retryable reports whether the cause of an error may pass. Whether a repetition is safe is another question; see
// [Error.RetryClass].
func (c Code) Retryable() bool {
	return c != ErrInvalidTerm && c != ErrDuplicateRequest && c != ErrPermanentFailure
}

var (
	// ErrUnknownOutcome matches every error after which the request may have been applied, or may still be.
	ErrUnknownOutcome = errors.New("the outcome is unknown")
	// ErrClosed is the cause of errors after [Replica.Close].
	ErrClosed = rsm.ErrClosed
	// ErrRemoved is the cause of errors after this member was removed.
	ErrRemoved = errors.New("this member was removed from the cluster")
)

// An Error is the error of every request to a [Replica].
type Error struct {
	Code Code
	// MaybeApplied means that the request may have been applied, or may still be. Otherwise it never will be.
	MaybeApplied bool
	Cause        error

	idempotent bool
}

func (e *Error) Error() string {
	text := "althing: " + string(e.Code)
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	if e.MaybeApplied {
		text += " (the request may have been applied)"
	}
	return text
}

func (e *Error) Unwrap() error { return e.Cause }

// Is matches the Code, and ErrUnknownOutcome if MaybeApplied is set.
func (e *Error) Is(target error) bool {
	return target == error(e.Code) || target == ErrUnknownOutcome && e.MaybeApplied
}

// RetryClass implements retry.Classified. A command with an unknown outcome is repeated only if it has a key.
func (e *Error) RetryClass() retry.Class {
	switch {
	case !e.Code.Retryable(), e.MaybeApplied && !e.idempotent:
		return retry.Final
	case e.MaybeApplied:
		return retry.Ambiguous
	}
	return retry.Transient
}

func permanent(cause error) *Error { return &Error{Code: ErrPermanentFailure, Cause: cause} }
