package backup

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"althing/server/kv"
)

// The buckets of etcd's schema, and keys in meta.
const (
	bucketKey     = "key"
	bucketMeta    = "meta"
	bucketLease   = "lease"
	bucketMembers = "members"
	bucketRemoved = "members_removed"
	bucketCluster = "cluster"
	bucketAlarm   = "alarm"
	bucketAuth    = "auth"

	keyIndex     = "consistent_index"
	keyTerm      = "term"
	keyScheduled = "scheduledCompactRev"
	keyFinished  = "finishedCompactRev"
	keyVersion   = "storageVersion"
)

var buckets = []string{bucketKey, bucketMeta, bucketLease, bucketAlarm, bucketCluster, bucketMembers, bucketRemoved,
	bucketAuth, bucketUsers, bucketRoles}

const (
	// writeBytes is what one transaction of the file holds in memory.
	writeBytes = 8 << 20
	// spareBytes is what a backup leaves free beside the Reserve. It exceeds what is written between two checks.
	spareBytes = 32 << 20
	// smallBytes is the size up to which the Reserve refuses no backup. A disk with less room than that above the
	// Reserve is nearly full anyway, which is when a backup is needed most, so there it refuses none.
	smallBytes = 128 << 20
	// fill is how full pages are; etcd has the same for keys that only grow.
	fill = 0.9
)

// ErrNoRoom says that a disk has no room for a backup.
var ErrNoRoom = errors.New("no room for a backup")

// A Source is the cluster of which backups are written.
type Source struct {
	Protocol string
	Store    Store             // nil: the etcd API reaches all data
	Wrote    func(bytes int64) // if set, is told now and then how much of the file has been written
	// Reserve, if set, returns how many bytes a member needs free on the disk of a directory. A large backup
	// leaves them free, unless the disk is nearly full from the start.
	Reserve func(dir string) uint64
}

// room checks that a disk has room for need bytes, beside those that have to stay free.
func (s Source) room(dir string, need uint64) error {
	var reserve uint64
	if s.Reserve != nil {
		reserve = s.Reserve(dir)
	}
	err := Room(dir, need+spareBytes+reserve)
	if err != nil && reserve > 0 {
		return fmt.Errorf("%w; that includes %d MB that the member needs to accept writes: free some space, or use "+
			"--backup-dir on another disk", err, reserve>>20)
	}
	return err
}

// roomForKeys checks that there is room for the keys of the etcd API, and as much for sorting them.
func (s Source) roomForKeys(dir string, b *kv.Backup) error { return s.room(dir, 2*uint64(b.Bytes)) }

// Write is Source.Write for a cluster without a Store.
func Write(ctx context.Context, name, protocol string, b *kv.Backup) error {
	return Source{Protocol: protocol}.Write(ctx, name, b)
}

// Write writes a backup to a new file. What it needs in memory does not depend on the size of
// the store; sorting may take a temporary file beside the new one. If it fails, nothing is
// left behind.
func (s Source) Write(ctx context.Context, name string, b *kv.Backup) (err error) {
	dir := filepath.Dir(name)
	if s.Reserve != nil && s.room(dir, smallBytes) != nil {
		s.Reserve = nil
	}
	if err := s.roomForKeys(dir, b); err != nil {
		return err
	}
	db, err := bbolt.Open(name, 0o600, &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true,
		FreelistType: bbolt.FreelistMapType, NoStatistics: true})
	if err != nil {
		return fmt.Errorf("create a backup file: %w", noRoom(dir, err))
	}
	w := &writer{ctx: ctx, dir: dir, db: db, source: s}
	err = w.write(b)
	err = errors.Join(err, w.end(), db.Close())
	if err == nil {
		err = seal(name, w.size)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write a backup: %w", noRoom(dir, err)), os.Remove(name))
	}
	return nil
}

// noRoom makes a full disk known as ErrNoRoom.
func noRoom(dir string, err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w in %s: %w", ErrNoRoom, dir, err)
	}
	return err
}

// Room checks that a disk has room for need bytes.
func Room(dir string, need uint64) error {
	free, known := freeBytes(dir)
	if known && free < need {
		return fmt.Errorf("%w in %s: it takes %d MB, and %d MB are free", ErrNoRoom, dir, need>>20, free>>20)
	}
	return nil
}

// seal cuts the file behind its last page, appends its digest, and makes it durable.
func seal(name string, size int64) (err error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Truncate(size); err != nil {
		return err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return err
	}
	if _, err := f.Write(sum.Sum(nil)); err != nil {
		return err
	}
	return f.Sync()
}

// A writer fills the database of a backup.
type writer struct {
	ctx     context.Context
	dir     string
	source  Source
	written int64 // bytes in earlier transactions
	db      *bbolt.DB
	tx      *bbolt.Tx // nil: none is under way
	keys    *bbolt.Bucket
	bytes   int   // in tx
	size    int64 // of the database
}

func (w *writer) write(b *kv.Backup) error {
	if err := w.begin(); err != nil {
		return err
	}
	if w.source.Store != nil { // It comes first, because it may find that members are missing.
		if err := w.store(w.source.Store); err != nil {
			return err
		}
		if err := w.source.roomForKeys(w.dir, b); err != nil { // The size of the store was unknown at first.
			return err
		}
	}
	last := int64(1)
	err := b.Changes(w.ctx, w.dir, func(c *kv.Change) error {
		last = c.Revision
		return w.change(c)
	})
	if err == nil && last < b.Revision {
		// A restored store may be at a revision that nothing made. Readers take the last key
		// for the revision, so there is one: no key, deleted.
		err = w.put(revisionKey(b.Revision, 0, true), &mvccpb.KeyValue{})
	}
	if err == nil {
		err = w.rest(b)
	}
	return err
}

// begin begins a transaction.
func (w *writer) begin() (err error) {
	if err := w.ctx.Err(); err != nil {
		return err
	}
	if err := w.source.room(w.dir, 0); err != nil {
		return err
	}
	if w.tx, err = w.db.Begin(true); err != nil {
		return err
	}
	for _, name := range buckets {
		if _, err := w.tx.CreateBucketIfNotExists([]byte(name)); err != nil {
			return err
		}
	}
	w.keys, w.bytes = w.tx.Bucket([]byte(bucketKey)), 0
	w.keys.FillPercent = fill
	return nil
}

// end drops the transaction that a failure has left.
func (w *writer) end() error {
	if w.tx == nil {
		return nil
	}
	return w.tx.Rollback()
}

func (w *writer) change(c *kv.Change) error {
	for i := range c.Events {
		k := &c.Events[i].KV
		record := &mvccpb.KeyValue{Key: k.Key}
		if !c.Events[i].Delete {
			record = &mvccpb.KeyValue{Key: k.Key, Value: k.Value, CreateRevision: k.Create, ModRevision: k.Mod,
				Version: k.Version, Lease: k.Lease}
		}
		if err := w.put(revisionKey(c.Revision, int64(i), c.Events[i].Delete), record); err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) put(key []byte, record *mvccpb.KeyValue) error {
	value, err := proto.Marshal(record)
	if err != nil {
		return err
	}
	if err := w.keys.Put(key, value); err != nil {
		return err
	}
	return w.added(len(key) + len(value))
}

// added counts the bytes of a record, and begins the next transaction when this one is full.
func (w *writer) added(bytes int) error {
	if w.bytes += bytes; w.bytes < writeBytes {
		return nil
	}
	if err := w.commit(); err != nil {
		return err
	}
	if w.written += int64(w.bytes); w.source.Wrote != nil {
		w.source.Wrote(w.written)
	}
	return w.begin()
}

// commit ends a transaction. What it wrote is made durable now, in a small piece: all of it in
// the end would hold up a member's log on the same disk.
func (w *writer) commit() error {
	tx := w.tx
	w.tx = nil
	if err := tx.Commit(); err != nil {
		return err
	}
	return w.db.Sync()
}

// revisionKey is a key in the bucket of keys: server/storage/mvcc/revision.go of etcd.
func revisionKey(rev, number int64, deleted bool) []byte {
	k := append(binary.BigEndian.AppendUint64(nil, uint64(rev)), '_')
	k = binary.BigEndian.AppendUint64(k, uint64(number))
	if deleted {
		k = append(k, 't')
	}
	return k
}

// rest writes what is not keys, and finds out how large the database is.
func (w *writer) rest(b *kv.Backup) error {
	set := func(bucket, key string, value []byte) error {
		return w.tx.Bucket([]byte(bucket)).Put([]byte(key), value)
	}
	err := errors.Join(set(bucketMeta, keyIndex, binary.BigEndian.AppendUint64(nil, b.Index)),
		set(bucketMeta, keyTerm, binary.BigEndian.AppendUint64(nil, b.Epoch)),
		set(bucketMeta, keyProtocol, []byte(w.source.Protocol)))
	if b.Compacted > 0 {
		at := revisionKey(b.Compacted, 0, false)
		err = errors.Join(err, set(bucketMeta, keyScheduled, at), set(bucketMeta, keyFinished, at))
	}
	for _, l := range b.Leases {
		id := binary.BigEndian.AppendUint64(nil, uint64(l.ID))
		err = errors.Join(err, set(bucketLease, string(id), appendLease(nil, &l)))
	}
	for _, m := range b.Members {
		record, failed := json.Marshal(member{m.ID, m.PeerURLs, m.Learner, m.Name, m.ClientURLs})
		err = errors.Join(err, failed, set(bucketMembers, fmt.Sprintf("%x", m.ID), record))
	}
	for _, a := range b.Alarms {
		record, failed := proto.Marshal(&pb.AlarmMember{MemberID: a.Member, Alarm: pb.AlarmType(a.Kind)})
		err = errors.Join(err, failed, set(bucketAlarm, string(record), nil))
	}
	if b.Access.Used() {
		err = errors.Join(err, writeAccess(w.tx, b.Access))
	}
	if err != nil {
		return err
	}
	if err := w.commit(); err != nil {
		return err
	}
	return w.db.View(func(tx *bbolt.Tx) error {
		w.size = tx.Size()
		return nil
	})
}

// A member is a record in the bucket of members: server/etcdserver/api/membership of etcd.
type member struct {
	ID         uint64   `json:"id"`
	PeerURLs   []string `json:"peerURLs"`
	Learner    bool     `json:"isLearner,omitempty"`
	Name       string   `json:"name,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
}

// The fields of leasepb.Lease, which etcd's server has for itself.
const (
	leaseID        = 1
	leaseTTL       = 2
	leaseRemaining = 3
)

func appendLease(b []byte, l *kv.Lease) []byte {
	for _, f := range []struct {
		number protowire.Number
		value  int64
	}{{leaseID, l.ID}, {leaseTTL, l.TTL}, {leaseRemaining, l.Remaining}} {
		if f.value != 0 {
			b = protowire.AppendTag(b, f.number, protowire.VarintType)
			b = protowire.AppendVarint(b, uint64(f.value))
		}
	}
	return b
}
