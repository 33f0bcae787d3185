// Package rsm turns an application's state machine into a process.Machine, for packages althing and althingtest.
//
// Beside the application's state, the replicated state has metadata: client sessions, idempotency keys, the member
// list and the leadership term. Like the application's, they are a function of the log. A [Store] applies entries to
// both, and saves, sends and loads them together.
//
// # Commands
//
// The first byte of a command is its kind. The fields are those of package wire.
//
//	1 plain     the application's command
//	2 guarded   term, key, capacity, the application's command; see Guard
//	3 tick      from, to, lifetime; see Tick
//	4 claim     term, replica; see Claim
//	5 probe     nothing: each replica computes its digest here
//	6 report    replica, index of the probe, digest
//
// A Members entry has the group, followed by a [Change] or by nothing.
//
// # Snapshots
//
// The file in the data directory, a transfer to another member and a backup have the same format:
//
//	"ALTHSNAP", version 1, length of the metadata (8 bytes), metadata, the application's snapshot, CRC-32C (4 bytes)
//
// The checksum covers everything before it, and is verified before the application reads anything. Fixed-size numbers
// are little-endian.
package rsm

import "io"

// Machine is althing.StateMachine. That package documents it, and the optional interfaces below.
type Machine interface {
	Apply(cmd []byte) []byte
	Snapshot(w io.Writer) error
	Restore(r io.Reader) error
}

type digester interface{ Digest() []byte }

type freezer interface {
	Freeze() (snapshot func(io.Writer) error, release func(), err error)
}

type persistent interface {
	Checkpoint(mark []byte) error
	Recover() (mark []byte, err error)
}
