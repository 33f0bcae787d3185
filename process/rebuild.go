package process

import "iter"

// A Rebuilder is a Keeper that continues under its ID after it has lost records, of its log or of its data, and fetches
// what it lacks from its peers. It relaxes rule 13: a host that cannot read a record still stops the process, but may
// start it again with the records that are left.
//
// The host repeats Gap and Audit at every start, until the Checkpoint is durable that the process makes in its Start.
type Rebuilder interface {
	Keeper

	// Gap replaces the Recover steps of saves that are unreadable, or that may have been lost from the end of the log.
	// nonce is a random number. Audit must follow, and Start should name the members that the host knows.
	Gap(nonce uint64)

	// Audit is called between the last Recover and Start, if records may be missing or out of date. It is given all
	// that the host has, in the order of their keys. Each is as some Write left it.
	Audit(records iter.Seq[Record])

	// Rebuilding reports whether the process has yet to make an Audit durable, or to fetch what it has lost. The repair
	// continues after a crash.
	Rebuilding() bool
}

// Rebuilds reports whether the processes of p are Rebuilders.
func Rebuilds(p Protocol) bool {
	_, ok := p.New(Config{Self: 1}).(Rebuilder)
	return ok
}
