// Package core is the part of a cluster member that does not depend on what it replicates: its identity, its peers
// and its lifecycle. It imports neither the key-value store, gRPC nor a protocol, so that a library can build on it.
//
//   - [Identity] is the content of member.json, and [Self] guards it while the member runs.
//   - [Peers] is the peer directory. It tracks the addresses and incarnations of the other members, and configures the
//     peer transport of a node, with TLS.
//   - [Lifecycle] runs background tasks and records the first failure.
//   - [StallMonitor], [LogRepairs] and [Refusals] react to a slow disk, a damaged log and peers that refuse the member.
//   - [Env] has the clock, dialer, file system and sealer, which a simulation replaces.
//
// # Member IDs
//
// Clients know a member by a 64-bit ID. The low 16 bits are its replica ID, so a joining member can read that from any
// member list. The other bits are a hash for a founder, and random for a member that was added.
package core
