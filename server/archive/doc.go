// Package archive implements continuous backup and point-in-time recovery (PITR). An [Archiver] in each member uploads
// to a [Repository], and a [Catalog] of it finds the [Recovery] for a revision or a time.
//
// # Layout
//
// A repository is a sequence of generations. Each is one history without gaps, and has its own folder:
//
//	NUMBER-CLUSTER-MEMBER/head.json                       a Head: the writer, and how far it has come
//	NUMBER-CLUSTER-MEMBER/base/AT_FROM.base               a base backup: the file of `etcdctl snapshot save`
//	NUMBER-CLUSTER-MEMBER/log/TO_FROM.segment             the changes between two positions
//
// A Position is a revision and a time. A segment names the position at which its predecessor ends, so a missing one
// shows in a listing. A base backup names the position that the log had reached before it was taken. Both start
// with their own name, are compressed with Zstandard,
// and then encrypted with age if there is a Key.
//
// A protocol that may roll back applied writes, or keeps its data outside the log, has only base backups.
//
// # Choosing the writer
//
// One member writes, and the others stand by. They coordinate only through the repository, so the writer need not
// lead, and a Byzantine member cannot keep the others from writing unless it has access to the repository.
//
//  1. The writer rewrites the head in every flush interval, as long as its replica is in contact with a quorum.
//  2. A standby that sees no change for two intervals takes over. It continues after the head's last segment, with the
//     history in its own store.
//  3. A writer that finds another name in the head, or a later generation, stands by.
//
// Safety does not depend on this, and needs no conditional writes. Two writers upload the same committed history under
// different names, so the log forks into branches that are both correct. A recovery follows the longest.
//
// # Gaps
//
// A writer starts a new generation, and records why, if it cannot continue the last one: the buffer has overflowed in
// an outage of the repository, the history was compacted, or the store does not have the last archived change.
//
// # Leases and users
//
// They have no revisions, so the log has them in the order of their arrival. A lease appears before the first key that
// it may have, and ends after the last. A recovery may so have a lease without keys that the cluster had just granted
// or ended, which then expires. Users are exact in a single group. In a sharded cluster, a change appears up to one
// poll interval early; and one that was made without a writer appears when a standby has first seen it.
package archive
