// Package member runs one member of a cluster: the store, the node that replicates it, the servers for clients, and
// the metrics. It knows no protocol and no deployment mode; Config.Mode supplies a [deploy.Mode].
//
// # Parts
//
// [Member] only wires, starts and closes these parts. They share a [deploy.Host].
//
//	package core           the identity, the peer directory, and the monitors of stalls, repairs and refusals
//	bootstrap              founds a cluster, joins one, or resumes
//	membership             passes changes of the member list on
//	removalDetector        notices a removal that the log does not show
//	spaceMonitor           tracks free disk space
//	backupScheduler        writes periodic backups
//	scrubber               checks the store's files for corruption
//	frontend, diagnostics  the listeners, and the routes for operators
//	observer               feeds metrics and the journal
//	advisor                words the remedies in errors
//
// [Restoration] creates a data directory from a backup, or from a data directory of etcd.
//
// # The data directory
//
//	member.json   the identity of the member, and the addresses of its peers; member.json.copy has the same
//	repairs.json  the history of repairs, if there were any
//	wal/          the write-ahead log
//	kv/           the store
//	ranges/       the stores of the range replicas, in a sharded cluster
//	data/         the records of a leaderless store
//	restored      the data of a leaderless store, from a restore until the first start
//	evidence/     equivocation evidence, if there is any
//	tmp/          files that are being sent to clients; emptied at each start
//
// A member starts in an empty directory in one of two ways. A founder is given all founders, and derives its replica ID
// from the order of their names. A joining member asks a running one for the record with its peer URL, and waits until
// an operator has added it. From then on the directory has the identity, and the founding settings are ignored.
//
// A directory that has lost its log or its identity is refused. A member that returned empty under its old ID could
// vote twice in one term, and the cluster could lose acknowledged writes. It must be removed and added again, with a
// new ID. A damaged store is replaced by a peer's snapshot, if the protocol can do that; see [deploy.Repairs].
package member
