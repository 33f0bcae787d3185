// Package overlay is the peer-to-peer network of an open proof-of-work chain: nodes that anybody may run find each
// other by gossip, and each keeps a bounded number of connections. The design follows that of Bitcoin Core; see Heilman
// and others, "Eclipse Attacks on Bitcoin's Peer-to-Peer Network", USENIX Security 2015.
//
// # Connections
//
// A connection begins on the peer port with the handshake of package transport, and carries frames in both directions,
// so a node that cannot accept connections takes part too. The acceptor sends its hello and some addresses, and the
// dialer answers with its own. A hello has a nonce, which reveals connections to oneself and duplicates, and the
// address at which the sender listens. Each connection then gets one of [Slots] slots, by which the caller knows it.
// Nothing identifies a peer beyond that.
//
// A node dials up to 8 peers from its address book, in as many subnets as it can. It replaces the newest of these twice
// a minute, so that two parts of a network that were partitioned find each other again. The other slots are for inbound
// connections. When they are full, a newcomer displaces a peer of the best represented subnet, or is refused; it has
// been told other addresses in any case.
//
// # Limits
//
// Everything that a stranger can cause is bounded: see limits.go. A peer that exceeds a rate is slowed down, and one
// that sends a malformed or forged message is banned for a while.
//
// The address book, the peer table, the gate and the token buckets are pure. They take the time as an argument.
package overlay
