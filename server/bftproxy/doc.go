// Package bftproxy serves the etcd API to clients of a Byzantine fault-tolerant cluster, which trust no single member.
// It asks all members, and passes on only what f+1 of them answer alike, because at least one of those is honest.
//
// A member counts once, however many endpoints reach it: see Proxy.distinct.
//
// # Writes
//
// The proxy signs all commands that wait at the same time as one batch. So no member can change them, and they are
// executed once, however many members submit them. It asks one member to submit the batch, and another if that has no
// effect for a while. Each member sends the results on its own stream when it applies the entry: see package bftstream.
// Members of an earlier release have no such stream. Then each command goes to all members, as an ordinary call.
//
// Admission control rejects at once what cannot be executed soon: see signer.
//
// # Reads
//
// Equal answers may still be stale. So the read of a single key goes through the log like a write. Larger reads share a
// fence, which is an empty command, and read at its revision.
//
// # Watches
//
// The proxy merges the members' events by revision. It passes on a revision when f+1 members agree on it and on all
// earlier ones. When it reconnects to a member, it resumes from what has been agreed. It cancels a watch when f+1
// members report a compaction beyond that.
//
// # Users
//
// Each user has a separate signing key: see session.
//
// # What only one member knows
//
// Status, snapshots, alarms and the like come from a single member, and nobody can confirm them. The proxy refuses
// them, with the advice to ask a member.
package bftproxy
