package process

import "math"

// In an open network, replicas take part without belonging to the group; see Facts.Open. The host gives each of them
// the State with which the founders began, and an ID outside the group. Such IDs need not be the same on all hosts: one
// may name a connection.

// Anonymous is Entry.By for a request that nobody has signed, so anybody may have made it. No replica has this ID.
const Anonymous ID = math.MaxUint16

// A Quoting message has no signature of its sender, but may quote signed messages of others. Hosts verify it like a
// Signed one, whoever sends it.
type Quoting interface {
	Msg
	VerifyQuoted(v Verifier) bool
}

// A Replayer is a Process that takes no application state from other replicas. It keeps its whole log instead, and can
// compute the state again.
type Replayer interface {
	Process

	// NeedsReplay reports whether the application holds entries that the log no longer has, and no earlier state is
	// left. The host then stops the process, durably resets the application to the founders' State, and starts the
	// process again with its log. It may also do that unasked, if the application's data are damaged.
	NeedsReplay() bool
}
