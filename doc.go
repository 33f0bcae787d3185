// Package althing replicates a state machine of your own.
//
// Implement [StateMachine], and [Open] a [Replica] of it in each member's process:
//
//	r, err := althing.Open(althing.Config{
//		Name: "a", Dir: "data/a",
//		Peers: map[string]string{"a": "10.0.0.1:7000", "b": "10.0.0.2:7000", "c": "10.0.0.3:7000"},
//	}, machine)
//	result, err := r.Do(ctx, cmd)        // at any member; applied exactly once
//	err = r.Read(ctx, func() { /* … */ }) // linearizable
//	err = r.Close()
//
// The write-ahead log, the transport, snapshots, compaction, sessions, forwarding and disk repair are included. They
// are those of the Althing server. Package althingtest runs a machine under faults.
//
// The manual is in docs/libraries/state-machines.md.
//
// # The data directory
//
//	member.json   the identity of the member, and the addresses of its peers; member.json.copy has the same
//	wal/          the write-ahead log
//	state/        the latest snapshot, and temporary files
package althing
