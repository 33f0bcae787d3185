// Package kv is the replicated state machine behind the etcd v3 API: a multi-version (MVCC) key-value store with
// transactions, leases, watches and access control. It implements process.Machine: every replica that applies the same
// entries in the same order reaches the same state and the same results. It knows nothing of gRPC, protobuf, terms or
// leaders, and Apply depends on no clock.
//
// # Revisions
//
// A new store is at revision 1. Each command that changes keys creates the next revision, and all its changes belong to
// that revision. A version of a key is a KeyValue, or a tombstone if the revision deleted the key. Old versions remain
// until a compaction, so a reader can ask for a past revision, and a watcher for all changes since one. A compaction at
// revision C makes everything obsolete that only revisions below C need.
//
// # Storage layout
//
// Everything is in one Pebble database. Its own WAL is disabled, because the consensus log serves that purpose. The
// first byte of a key selects the table:
//
//	key                              value
//	d  key, revision, tombstone      create, version, lease, value    one version
//	e  revision                      changed keys, replaced versions  the event log
//	a  lease, key                                                     a key is attached to a lease
//	l  lease                         TTL, remaining, granted          a lease
//	r  member                        names and addresses              a member record
//	s  session                       requests applied                 a client session
//	u  name                          password hash, roles             a user
//	g  name                          grants                           a role
//	c  public key                    command numbers used             replay protection for a signing client
//	v  public key                    one attestation per member       which user a signing client is
//	p  kind, …                                                        directory, transactions, leases of ranges
//	ma                               applied index, group,            the meta record
//	                                 revision, compaction, alarms
//	ms                               revision, bytes                  the sweeper's progress
//	mh                               applied index, set hash          all records that were written
//	mr                               revision, set hash               those that the sweeper has removed
//
// The last two exist only with Options.Digest. The directory of such a store has version 3, which releases before 0.2
// refuse. Opening it once without the option returns it to version 1.
//
// In table d, the revision is stored inverted, so the versions of a key are adjacent and the newest comes first. One
// seek finds the version at any revision, together with its value. Keys are escaped to preserve their byte order, and
// all versions of a key share one Bloom filter entry. So no index of all keys is needed in memory, and the data may
// exceed it.
//
// # Apply
//
// Apply writes the changes of a batch of entries atomically, together with their sessions and the index of the last
// entry. After a power failure the store is in the state after some batch, and the host resumes with the entry after
// State.
//
//  1. An entry that its session has already applied is skipped.
//  2. A transaction evaluates all its comparisons, including nested ones, against the state before it. It then checks
//     all chosen operations, and only then makes changes. So a failed transaction has no effect.
//  3. Changes are written as versions and recorded in the event log. Later operations find the metadata of a key in the
//     keyMetaCache. At the first miss, the keys of the rest of the batch are prefetched concurrently. A range read
//     within a transaction reads through the batch.
//  4. The write joins the backlog (package engine), which reaches Pebble as one sorted write when it is full or when
//     someone reads. The new state is then published to readers and watchers. By then, recentVersions has the new
//     version of each key.
//  5. The results are returned.
//
// # Reads
//
// A reader loads the published state: an atomic pointer to the database, the revision and the compaction revision. A
// read of one key at the current revision first tries recentVersions, whose lock is held for only one key at a time.
// Any other read, or a miss, drains the backlog, takes an engine snapshot and then reads the compaction revision again.
// Newer versions in that snapshot are harmless, because the reader asks for a revision. Versions can be missing only if
// the sweeper ran in between, and then the second read of the compaction revision forbids asking for them.
//
// # Watches
//
// The whole state of a watcher is the next revision to ask Events for. Recent changes come from a shared ring buffer.
// Older ones come from the event log, and their values from the versions. Changed wakes the watchers that are up to
// date. The value that an event replaced is At the preceding revision.
//
// # Compaction
//
// Compact only sets the compaction revision. The sweeper removes the garbage in small background steps. It needs no
// search, because every change in the event log names the version that it replaced. Once a quarter of the store has
// been removed, the engine rewrites the rest; see Reclaim.
//
// HashKV covers the keys that exist at a revision, which no compaction up to that revision removes. So replicas agree
// on it, and it never changes.
//
// # Leases
//
// A replicated lease is a TTL and a set of keys, without a deadline. The leader's Lessor tracks the deadlines and
// proposes LeaseExpire like any other command. Lessor explains why the decisions of a deposed leader are harmless. In a
// Byzantine fault-tolerant group, every member tracks the deadlines, and a lease expires with f+1 votes.
//
// # Access control
//
// Users and roles (package auth) are part of the replicated state. A client's command arrives wrapped in As, or Signed
// by a key that f+1 members have attested. It is authorized against the state at its position in the log.
//
// # Digest
//
// To detect Byzantine members and corrupt disks, a store can maintain a digest. It covers everything that a reader, a
// watcher or a later entry can depend on. It is equal on all replicas that have applied the same entries, however far
// each has swept. It is computed from the meta record and a set hash (package lthash) of all other records that are not
// garbage.
//
//  1. Apply adds each record that it writes, and subtracts those that it replaces or deletes, which are small.
//  2. The sweeper hashes what it removes, and has to read it for that. Both persist their hash with their batch.
//  3. Digest subtracts the second hash from the first, and also the garbage that the event log says is still there.
//  4. Stage hashes what it reads. A snapshot contains no garbage: no digest would cover it, and the event log of a
//     Byzantine sender could make the sweeper remove anything.
//
// # Cluster version
//
// In a Byzantine fault-tolerant group, a change to the rules of Apply takes effect at the entry with which the last
// member votes for it; see ClusterVersion. The directory of a member that has voted has version 5.
//
// # Labels
//
// A member's zone and leader priority follow its record in the store, unless it has neither. The directory of a store
// that has had a label, or has voted for LabelsVersion, has version 6.
//
// # Snapshots
//
// Image writes a consistent, checksummed stream of the records. Stage validates each record and writes it to a second
// database. Load then moves the marker, a file whose name says which database is current. A crash leaves either the old
// state or the new one.
//
// # Sharding
//
// In a sharded cluster (package ranges), a store holds one span of keys, or none; see RangeDescriptor. Its revisions
// arrive with the entries and have gaps, and a cross-range transaction may be applied after later revisions. So only
// the leader knows up to which revision the store is complete, and says so in each Query. Its directory has version 4.
//
// # Files
//
//	command.go, encode.go, decode.go, validate.go   the commands, their encoding and their limits
//	store.go, apply.go, apply_ops.go                the Store, and how entries change it
//	authorize.go, members.go                        access control; member records and alarms
//	layout.go, record_check.go                      the keys and values of the database
//	mvcc_*.go, watch.go                             reads, writes, caches, garbage collection and events
//	lease_*.go                                      leases: commands, deadlines, and spans in a sharded cluster
//	snapshot.go, backup*.go, bootstrap.go           the whole store as a stream, and from one
//	digest.go, verify.go, hash.go                   comparing replicas, and checking the disk
//	bft_*.go, cluster_version.go                    signed commands, replay protection, attestations and votes
//	range_*.go                                      writes, two-phase commit, queries and splits of a range
//
// # Left to the server
//
// The server enforces whatever depends on its configuration: the quota (by raising NoSpace), the minimum TTL and the
// maximum number of operations in a transaction.
package kv
