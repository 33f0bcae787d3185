// Package backup reads and writes the files that `etcdctl snapshot save` gets.
//
// # The file
//
// A file is a database of bbolt, in the schema of etcd (server/storage/schema), followed by
// the SHA-256 of all before it. So etcd's own tools read it: `etcdutl snapshot status` and
// `etcdutl snapshot restore`.
//
//	bucket          keys                              values
//	key             revision _ number, t: deleted     mvccpb.KeyValue
//	meta            consistent_index, term            of the last entry applied
//	                scheduled-, finishedCompactRev    the last compaction
//	                althingProtocol                   the protocol of the cluster
//	                althingStore                      JSON: StoreInfo
//	althingStore    number                            a chunk of the data of dynamo, multileader or pnyx
//	lease           ID                                leasepb.Lease
//	members         ID                                JSON
//	alarm           etcdserverpb.AlarmMember
//
// The version of the storage is left out: etcd from 3.4 on takes such a file.
//
// # What is read
//
// Files written here, those of etcd 3.4 to 3.7, copies of etcd's member/snap/db, which have
// no digest, and those of the first release of this program, which had a format of its own.
// The data directory of a stopped etcd is read too, if its write-ahead log adds nothing to its database.
// A file comes from outside: whatever its bytes are, reading it ends, and with an error if
// they make no sense. That is why pages are read here, and not mapped into memory by bbolt,
// which trusts them.
package backup
