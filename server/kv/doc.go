// Package kv is the replicated application behind the etcd v3 interface: a
// multi-version key-value store with transactions, leases and watches. It is a
// process.Machine: entries of a replicated log go in, in order, and every
// replica comes to the same state and the same results. It knows nothing of
// gRPC or protobuf, of terms or leaders, and it has no clock.
//
// # Revisions
//
// The store counts revisions. A new store is at revision 1; each command that
// changes anything makes the next one, and all that it changes belongs to it. A
// version of a key is what one revision made of it: a KeyValue, or a tombstone
// where a revision deleted it. Old versions stay until a compaction: so a reader
// may ask for the store as it was, and a watcher for all that has happened since
// a revision. A compaction at C gives up what only revisions below C need.
//
// # What is stored
//
// All is in one Pebble database without a log of its own, for the consensus log
// is the log. Its keys begin with a letter, the table:
//
//	key                              value
//	d  key, revision, tombstone      create, version, lease, value    one version
//	e  revision                      keys changed, what they ended    one revision: the event log
//	a  lease, key                                                     a key is attached to a lease
//	l  lease                         TTL, remaining, granted          a lease
//	r  member                        names and addresses              a member record
//	s  session                       requests applied                 a client session
//	p  kind, …                                                        directory, transactions, leases of ranges
//	ma                               place in the log, group,         everything else
//	                                 revision, compaction, alarms
//	ms                               revision, bytes                  how far the sweeper is
//	mh                               place in the log, set hash       all records that were written
//	mr                               revision, set hash               those of them that the sweeper removed
//
// The last two are there only with Options.Digest. The directory of such a store has version 3, which releases before
// commit 544970d refuse. Opened once without the option, it has version 1 again.
//
// In table d the versions of a key lie together, the newest first, because the
// revision is stored inverted: the version in force at any revision, the
// current one included, is one seek away, its value beside it. Keys are escaped
// so that their order is the order of the bytes, and what all versions of a key
// share is one entry of the Bloom filters. So no index of all keys is needed in
// memory, and the state may outgrow it.
//
// # Apply
//
// Apply takes a batch of entries. What they change goes into one write of the
// database, together with the sessions they used and the place of the last of
// them in the log. Power may fail at any moment: what is found then is the
// state after some batch, and the host goes on with the entry after State.
//
//  1. An entry of a session that was applied before is passed over.
//  2. A transaction makes all its choices, nested ones too, in the state before
//     it; then it checks all that was chosen; then it changes things. So what
//     fails has changed nothing.
//  3. Changes are written as versions, and noted for the event log. What later
//     operations of the batch must know of a key they find in heads, a small
//     cache of what was written recently. At the first key that it lacks, the heads for
//     the rest of the batch are read simultaneously. A range within a transaction reads
//     through the batch.
//  4. The write joins the backlog (see package disk), which reaches the engine in one
//     sorted write when it is full, or when anybody reads the engine. Then it is published:
//     readers and watchers see it. By then recentVersions holds the new version of each key.
//  5. Results are handed out.
//
// # Readers
//
// A reader takes the present: an atomic pointer to database, revision and
// watermark. If it wants one key as of now, it first asks recentVersions, whose lock
// nobody holds for longer than one key takes. All other readers, and those who
// find nothing there, hand the backlog over, take a snapshot of the
// database, and then look at the watermark again. Newer versions in the snapshot
// do not disturb them, for they ask for a revision. Versions can be missing from
// the snapshot only if the sweeper came in between, and then the second look
// shows a watermark that forbids to ask for them.
//
// # Watches
//
// A watcher is one number: the revision to ask Events for next. Recent changes
// are in a ring in memory, shared by all; older ones are read from the event
// log, whose values are with the versions. Changed wakes those who have seen all.
// What an event replaced is At the revision before it.
//
// # Compaction
//
// Compact only moves the watermark. The sweeper removes the garbage behind it,
// in small steps beside everything else. It does not search: every change in
// the event log names the version that it ended. When a quarter of the store was
// removed, the storage engine writes the rest anew: see Reclaim.
//
// HashKV counts what exists at a revision, which no compaction up to there
// removes: so replicas agree on it, and it never changes.
//
// # Leases
//
// A lease, as replicated, is a TTL and a set of keys: it has no deadline. The
// deadlines are kept by the leader's Lessor, and that a lease has run out is a
// decision of the leader's, proposed as LeaseExpire like any other command.
// What makes an old leader's decisions harmless is told at Lessor. Where members may lie, each counts by
// itself, and a lease ends when more of them say so than may lie.
//
// # Digest
//
// Members of a group may lie, and a disk may forget. So a store can keep a digest: equal on all replicas that applied
// the same entries, whatever they have swept, and of all that a reader, a watcher or a later entry can depend on. It is
// computed from the meta record and from a set hash (package lthash) of all other records that a sweeper would leave.
//
//  1. Apply adds each record that it writes, and takes out those that it replaces or deletes, which are small.
//  2. The sweeper keeps a hash of what it removes, and has to read that for it. Both write their hash with their batch.
//  3. Digest takes the second from the first, and what the sweeper still has to remove. The event log names that.
//  4. Stage hashes what it reads. An image has no garbage: it would be in no digest, and the event log of a liar could
//     have the sweeper remove anything.
//
// # Cluster version
//
// In a Byzantine fault-tolerant group, a change to the rules of Apply takes effect at the entry with which the last
// member votes for it: see ClusterVersion. The directory of a member that has voted has version 5.
//
// # Images
//
// Image writes the records as of one moment, with checksums. Stage reads them
// into a second database beside the present one, looking at each; Load moves the
// marker, a file whose name says which is the present one. A crash leaves the
// old or the new.
//
// # Parts
//
// In a cluster of ranges (package ranges) a store is a Part: it has the keys of one span, or none. Its revisions come
// with the entries and have gaps, and a transaction over several ranges may be applied after later revisions. So only
// the leader knows up to which revision it is complete, and says so in each Query. Its directory has version 4.
//
// # Files
//
//	command.go, encode.go, decode.go, validate.go   the commands of the log, their bytes, their limits
//	apply.go, write.go, versions.go, heads.go       entries change the store
//	readahead.go                                    heads for a whole batch
//	members.go                                      records and alarms of members
//	clusterversion.go, ballot.go, admin.go          what members vote on, and who may change users
//	signed.go, signers.go, vouch.go, clients.go     commands that clients sign, replays, and which users they are
//	read.go, scan.go, select.go, recent.go          ranges, and reads of one key
//	watch.go, sweep.go, lessor.go                   events, compaction, deadlines of leases
//	layout.go, records.go, table.go                 keys and values of the database
//	image.go, builder.go, sorter.go, backup.go      the whole store as a stream, and from one
//	digest.go, verify.go                            what replicas certify, and the disk is compared with
//	part.go, partcodec.go, replycodec.go            the commands of a part, and their bytes
//	steps.go, prepare.go, tenancy.go, divide.go     writes, transactions, leases and splits in a part
//	query.go, partlayout.go                         reads of a part, and its records
//	kv/disk                                         directories, databases, and a disk that is full or broken
//
// # What is left out
//
// Users and permissions; and whatever needs the server's configuration: quotas
// (the server raises NoSpace), the least TTL, and the most operations of a
// transaction.
package kv
