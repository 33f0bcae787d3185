// Package etcd implements the etcd v3 gRPC API over a store (package kv) that a consensus group (package node)
// replicates. Programs that use etcd work with it unchanged.
//
// # Structure
//
// The handlers (files *_service.go) work against a backend, which hides the mode of the cluster behind two interfaces:
//
//   - A [Keyspace] holds the keys: in the store of a single group, or sharded into ranges. A running cluster can be
//     sharded, so the handlers see a keyspaceRouter, which continues on the ranges what the store could not complete.
//   - A [Trust] is the fault model, crash or Byzantine. It is chosen once, in newTrust.
//
// The gate checks authorization, size, disk space, quota and alarms, for the handlers and for the fast path. Checks
// whose outcome all members must agree on are made by the store, when it applies a command.
//
// The other parts each own their state, and most have one goroutine: leaseManager, membership, learnerPromoter,
// leaderMonitor, registrar, quota, compactor, corruptionChecker, backupWriter, and for calls between members, forwarder
// and peerServer. All build on replica, this member's view of the group. [New] assembles them.
//
// Packages watchhub, concurrency and bftstream have the watches, the services Lock and Election, and the protocol of
// Byzantine fault-tolerant proxies.
//
// # The path of a request
//
// A write is translated into a command of the store, validated, checked by the gate and proposed. It is answered, with
// its revision, when this member has applied it. A linearizable read waits for a barrier (ReadIndex) and then reads the
// store, concurrently with writes; a serializable read does not wait. Plain puts and gets take the fast path, which
// uses callbacks instead of a goroutine per call.
//
// Any member serves any request. What only the leader knows, such as a lease's remaining time and the health of the
// members, is forwarded to it over the peer connections: see Trust.AtLeader.
//
// # What clients rely on
//
// Errors are the values of rpctypes, because clients compare their text. A request with an unknown outcome is reported
// as a timeout: it may have taken effect.
//
// Revisions are the store's. A response header has the revision of the response's content, the ID of the member that
// answers, and the epoch (term) of the group.
//
// A progress notification at a revision guarantees that all events up to that revision were sent before it.
//
// A lease ends only through a log entry. The leader keeps the deadlines, and confirms its leadership before it
// acknowledges a renewal, so that a deposed leader cannot promise what its successor does not know: see
// leaseManager.renew.
//
// While authentication is on, each call carries an identity. A write is allowed or denied by the users and roles at its
// position in the log: see kv.As.
//
// The leader makes one membership change at a time, and plans each against the outcome of the previous one: see
// membership.change.
//
// # What is missing
//
// There are no downgrades, because no version of etcd reads the data.
package etcd
