package backup

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strconv"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"althing/server/kv"
	"althing/server/kv/auth"
)

// sector is what the size of a database is a multiple of: 32 bytes more are a digest.
const sector = 512

// ErrFile says that a file is no backup, or not a whole one. The text says which and why.
var ErrFile = errors.New("not a backup")

// A File is a backup that was opened for reading.
type File struct {
	Revision  int64
	Compacted int64 // 0: never
	Leases    []kv.Lease
	Members   []kv.Member // of the cluster that it is of
	Alarms    []kv.Alarm
	Access    *auth.Table // its users and roles
	Version   string      // of etcd's storage, if the file says it
	Size      int64       // without a digest
	Index     uint64      // of the last log entry in it
	Protocol  string      // of the cluster; empty in files of etcd, and of releases 0.1 and 0.2
	Store     *StoreInfo  // nil: the file has only what the etcd API reaches
	Directory *Directory  // nil for a file

	file    *os.File
	lock    *os.File // keeps etcd from its data directory; nil for a file
	removed []uint64 // IDs of former members
	ofEtcd  bool     // etcd wrote it: only etcd records a cluster version
	tree    *tree    // nil: see earlier
	keys    *bucket
	chunks  *bucket // of Store; nil if it has none
	meter   meter   // reads file
	scratch string
	before  *earlier
}

// Options say how a File is opened.
type Options struct {
	// SkipDigest opens files without a digest too: copies of etcd's own database.
	SkipDigest bool
	// IgnoreWAL opens a data directory of etcd even if its database lacks writes: see Directory.Skipped.
	IgnoreWAL bool
	// Scratch is a directory for temporary files, which Close removes.
	Scratch string
	// Progress, if set, follows Open and the methods that read the whole file.
	Progress Progress
}

// Open opens a backup, and checks its digest; or the data directory of a member of etcd that has stopped. The
// error is ErrFile unless the file cannot be read at all.
func Open(name string, o Options) (f *File, err error) {
	if isDir(name) {
		return openDirectory(name, o)
	}
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	f = &File{file: file, meter: meter{from: file, report: o.Progress}, scratch: o.Scratch}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("%s: %w", name, err), f.Close())
			f = nil
		}
	}()
	info, err := file.Stat()
	switch {
	case err != nil:
		return f, err
	case !info.Mode().IsRegular():
		return f, fmt.Errorf("%w: not a regular file", ErrFile)
	case info.Size() == 0:
		return f, fmt.Errorf("%w: the file is empty", ErrFile)
	}
	f.Size = info.Size()
	body := f.Size
	sealed := f.Size%sector == sha256.Size
	if sealed {
		body -= sha256.Size
	}
	if isEarlier(file) {
		return f, f.openEarlier(body, o)
	}
	if f.tree, err = openTree(&f.meter, body); err != nil {
		return f, fmt.Errorf("%w: %w", ErrFile, err)
	}
	f.Size = int64(f.tree.pages) * f.tree.page
	if !o.SkipDigest {
		if !sealed {
			return f, fmt.Errorf("%w: the file has no hash at its end; add --skip-hash-check if it is a copy of "+
				"etcd's "+
				"member/snap/db", ErrFile)
		}
		f.meter.begin("checking the file's hash", body)
		if err := checkDigest(&f.meter, body); err != nil {
			return f, err
		}
	}
	return f, f.read()
}

// checkDigest holds the SHA-256 at the end of a file against what is before it.
func checkDigest(file io.ReaderAt, body int64) error {
	var want [sha256.Size]byte
	if _, err := file.ReadAt(want[:], body); err != nil {
		return err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, body)); err != nil {
		return err
	}
	if [sha256.Size]byte(sum.Sum(nil)) != want {
		return fmt.Errorf("%w: the file is damaged: its SHA-256 does not match the hash at its end", ErrFile)
	}
	return nil
}

// Close removes what was temporary.
func (f *File) Close() error {
	err := f.file.Close()
	if f.lock != nil {
		err = errors.Join(err, f.lock.Close())
	}
	if f.before != nil {
		err = errors.Join(err, f.before.close())
	}
	return err
}

// read reads all but the keys.
func (f *File) read() error {
	var a accessReader
	err := f.tree.buckets(func(name string, b *bucket) error {
		take := map[string]func(k, v []byte) error{
			bucketMeta: f.meta, bucketLease: f.lease, bucketMembers: f.member, bucketAlarm: f.alarm,
			bucketAuth: a.auth, bucketUsers: a.user, bucketRoles: a.role, bucketRemoved: f.removedMember,
			bucketCluster: func(_, _ []byte) error { f.ofEtcd = true; return nil },
		}[name]
		switch {
		case name == bucketKey:
			f.keys = b
			last, err := b.last()
			if err != nil || last == nil {
				return err
			}
			rev, _, err := cutRevision(last)
			f.Revision = max(f.Revision, rev)
			return err
		case name == bucketStore:
			f.chunks = b
			return nil
		case take == nil:
			return nil
		}
		if err := b.each(take); err != nil {
			return fmt.Errorf("bucket %s: %w", name, err)
		}
		return nil
	})
	if err == nil && f.keys == nil {
		err = errors.New("the database has no bucket with etcd's keys")
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrFile, err)
	}
	f.Access = a.table()
	// What was compacted may have been the last there was.
	f.Revision = max(f.Revision, f.Compacted, 1)
	return nil
}

func (f *File) meta(k, v []byte) error {
	switch string(k) {
	case keyScheduled, keyFinished:
		rev, _, err := cutRevision(v)
		f.Compacted = max(f.Compacted, rev)
		return err
	case keyIndex:
		if len(v) == 8 {
			f.Index = binary.BigEndian.Uint64(v)
		}
	case keyVersion:
		f.Version = string(v)
	case keyProtocol:
		f.Protocol = string(v)
	case keyStore:
		return f.storeInfo(v)
	}
	return nil
}

func (f *File) lease(_, v []byte) error {
	l, err := cutLease(v)
	f.Leases = append(f.Leases, l)
	return err
}

func (f *File) member(k, v []byte) error {
	var m member
	id, err := strconv.ParseUint(string(k), 16, 64)
	if err == nil {
		err = json.Unmarshal(v, &m)
	}
	if err != nil {
		return err
	}
	f.Members = append(f.Members, kv.Member{ID: id, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs,
		Learner: m.Learner})
	return nil
}

func (f *File) removedMember(k, _ []byte) error {
	id, err := strconv.ParseUint(string(k), 16, 64)
	f.removed = append(f.removed, id)
	return err
}

func (f *File) alarm(k, _ []byte) error {
	var a pb.AlarmMember
	err := proto.Unmarshal(k, &a)
	f.Alarms = append(f.Alarms, kv.Alarm{Member: a.MemberID, Kind: kv.AlarmKind(a.Alarm)})
	return err
}

var errRecord = errors.New("malformed record")

// cutRevision reads what revisionKey wrote.
func cutRevision(b []byte) (rev int64, deleted bool, err error) {
	const size = 17
	if len(b) < size || len(b) > size+1 || b[8] != '_' {
		return 0, false, errRecord
	}
	rev = int64(binary.BigEndian.Uint64(b))
	if deleted = len(b) > size; rev < 1 || deleted && b[size] != 't' {
		return 0, false, errRecord
	}
	return rev, deleted, nil
}

func cutLease(b []byte) (kv.Lease, error) {
	m, err := parse(b)
	return kv.Lease{ID: int64(m.number(leaseID)), TTL: int64(m.number(leaseTTL)),
		Remaining: int64(m.number(leaseRemaining))}, err
}

// Changes calls f with what the file has of keys, in the order in which it was made.
func (f *File) Changes(do func(*kv.Change) error) error {
	if f.before != nil {
		return f.before.backup.Changes(context.Background(), f.before.dir, do)
	}
	size := f.Size
	if f.Store != nil {
		size -= f.Store.Bytes
	}
	f.meter.begin("reading the etcd API's keys", size)
	c := &kv.Change{}
	hand := func() error {
		if len(c.Events) == 0 {
			return nil
		}
		return do(c)
	}
	err := f.keys.each(func(k, v []byte) error {
		rev, deleted, err := cutRevision(k)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrFile, err)
		}
		var record mvccpb.KeyValue
		if err := proto.Unmarshal(v, &record); err != nil {
			return fmt.Errorf("%w: revision %d: %w", ErrFile, rev, err)
		}
		if rev != c.Revision {
			if err := hand(); err != nil {
				return err
			}
			c = &kv.Change{Revision: rev}
		}
		if len(record.Key) == 0 {
			return nil // it only says how high revisions were
		}
		e := kv.Event{Delete: deleted, KV: kv.KeyValue{Key: record.Key, Mod: rev}}
		if !deleted {
			e.KV.Value, e.KV.Lease = record.Value, record.Lease
			e.KV.Create, e.KV.Version = record.CreateRevision, record.Version
		}
		c.Events = append(c.Events, e)
		return nil
	})
	if errors.Is(err, errPages) {
		err = fmt.Errorf("%w: %w", ErrFile, err)
	}
	if err != nil {
		return err
	}
	return hand()
}

// Hash is what `etcdutl snapshot status` calls the hash of a file: CRC-32C of all buckets. It
// is 0 for a file that etcd cannot read.
func (f *File) Hash() (uint32, error) {
	if f.tree == nil {
		return 0, nil
	}
	f.meter.begin("computing etcd's hash", f.Size)
	sum := uint32(0)
	err := f.tree.buckets(func(name string, b *bucket) error {
		sum = crc32.Update(sum, castagnoli, []byte(name))
		return b.each(func(k, v []byte) error {
			sum = crc32.Update(crc32.Update(sum, castagnoli, k), castagnoli, v)
			return nil
		})
	})
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrFile, err)
	}
	return sum, err
}

// Raised tells whether an alarm of a kind was up.
func (f *File) Raised(kind kv.AlarmKind) bool {
	return slices.ContainsFunc(f.Alarms, func(a kv.Alarm) bool { return a.Kind == kind })
}
