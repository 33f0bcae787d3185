package kv

import (
	"errors"
	"fmt"

	"althing/server/kv/engine"
)

// Errors of a client's request. They are deterministic results, the same on every replica.
var (
	ErrCompacted      = errors.New("required revision has been compacted")
	ErrFutureRev      = errors.New("required revision is a future revision")
	ErrEmptyKey       = errors.New("key is not provided")
	ErrKeyNotFound    = errors.New("key not found")
	ErrValueProvided  = errors.New("value is provided")
	ErrLeaseProvided  = errors.New("lease is provided")
	ErrDuplicateKey   = errors.New("duplicate key given in txn request")
	ErrTooManyOps     = errors.New("too many operations in txn request")
	ErrInvalidSort    = errors.New("invalid sort option")
	ErrInvalidCompare = errors.New("invalid compare")
	ErrLeaseNotFound  = errors.New("requested lease not found")
	ErrLeaseExists    = errors.New("lease already exists")
	ErrLeaseTTL       = errors.New("lease time to live is out of range")
	ErrMemberNotFound = errors.New("member not found")
	ErrNoSpace        = errors.New("database space exceeded")
	ErrCorrupt        = errors.New("corrupt cluster")
)

// Replies that exceed a limit; see MaxReplyBytes.
var (
	// ErrReplyTooLarge says that a request that only reads was not answered.
	ErrReplyTooLarge = errors.New("the response is too large: read fewer keys in one transaction, or set a limit")
	// ErrReplyDropped says that a request has taken effect.
	ErrReplyDropped = errors.New("the request was applied, but its response is too large to return: " +
		"read fewer keys in one transaction, or leave out prev_kv")
)

// Errors of a request that was not applied, or not now.
var (
	ErrDuplicate = errors.New("request was applied before")
	ErrExpired   = errors.New("session is closed or the request too old")
	ErrStale     = errors.New("decision of an earlier reign")
	ErrCommand   = errors.New("not a command")
	ErrNotLessor = errors.New("leases are not kept here now")
	ErrSharded   = errors.New("the keys are divided into ranges")
	ErrMoved     = errors.New("the keys are in another range")
	ErrLocked    = errors.New("a prepared transaction holds the keys")
	ErrAborted   = errors.New("the transaction is aborted")
	// ErrNewer is an ErrCommand that another release may understand.
	ErrNewer = fmt.Errorf("%w that this release knows", ErrCommand)
)

// Errors of the stored data.
var (
	ErrForeign  = engine.ErrForeign
	ErrFormat   = engine.ErrFormat
	ErrSnapshot = errors.New("invalid snapshot")
	ErrClosed   = errors.New("store is closed")
)
