package client

import "errors"

var (
	// ErrOutcomeUnknown reports that the member did not answer a submission in time.
	ErrOutcomeUnknown = errors.New("the transaction may still be done")
	// ErrLoginRequired reports that the cluster has authentication enabled, and the client has no user.
	ErrLoginRequired = errors.New("the cluster has users")
	// ErrKeyMismatch reports that a receipt names other members or keys than the known ones.
	ErrKeyMismatch = errors.New("the list of known keys")
)

// A RequestError reports that the member rejected a submission or a status request without naming an outcome, for
// example because the operations or the ID are malformed, or the login failed.
type RequestError struct{ error }

// Unwrap returns the reason.
func (e RequestError) Unwrap() error { return e.error }
