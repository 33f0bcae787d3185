package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/wire"
	"althing/process"
	"althing/server/kv/auth"
)

// The first byte of a stored key names its table: see the package comment.
const (
	tableAttach      byte = 'a'
	tableData        byte = 'd'
	tableEvent       byte = 'e'
	tableLease       byte = 'l'
	tableMeta        byte = 'm'
	tableMember      byte = 'r'
	tableRange       byte = 'p'
	tableRole        byte = 'g'
	tableSession     byte = 's'
	tableSigner      byte = 'c'
	tableAttestation byte = 'v'
	tableUser        byte = 'u'
)

// tables lists all tables except tableMeta.
var tables = []byte{tableAttach, tableData, tableEvent, tableRole, tableLease, tableMember, tableSession,
	tableSigner, tableAttestation, tableUser, tableRange}

var (
	keyMeta    = []byte{tableMeta, 'a'}
	keyRecords = []byte{tableMeta, 'h'}
	keyRemoved = []byte{tableMeta, 'r'}
	keySwept   = []byte{tableMeta, 's'}
)

const (
	// formatVersion is that of everything in this file.
	formatVersion = 1
	// authVersion is that of the meta record of a store that has users or roles. A release that
	// does not know them, and would let everybody in, refuses such a store.
	authVersion = 2
	// digestVersion is that of the directory of a store that keeps a digest. A release that does not know the hashes
	// would leave them as they are, and put them into its snapshots.
	digestVersion = 3
	// shardedVersion is that of the directory and the meta record of a store whose cluster is sharded.
	shardedVersion = 4
	// pinnedVersion is that of the meta record of a store with a cluster version, and of the directory of a store that
	// may get one: see Store.Pin.
	pinnedVersion = 5
	// labelledVersion is that of the directory of a store that has had member labels, or may get some: see
	// Store.PinLabels.
	labelledVersion = 6
	// suffixSize is what a data key ends with: revision and tombstone flag.
	suffixSize = 9
	// versionOverhead approximates the size of a version without its key and value: the suffix, the numbers before the
	// value, and its event log entry.
	versionOverhead = 48
)

// appendKey appends user key k in an order-preserving, prefix-free encoding: a zero byte is escaped, and the bytes 0 1
// terminate it.
func appendKey(b, k []byte) []byte {
	for {
		i := bytes.IndexByte(k, 0)
		if i < 0 {
			return append(append(b, k...), 0, 1)
		}
		b = append(append(b, k[:i]...), 0, 0xff)
		k = k[i+1:]
	}
}

// cutKey reads what appendKey wrote, and appends it to k.
func cutKey(k, b []byte) (key, rest []byte, ok bool) {
	for {
		i := bytes.IndexByte(b, 0)
		if i < 0 || i+1 == len(b) {
			return nil, nil, false
		}
		k = append(k, b[:i]...)
		switch b[i+1] {
		case 1:
			return k, b[i+2:], len(k) > 0
		case 0xff:
			k = append(k, 0)
		default:
			return nil, nil, false
		}
		b = b[i+2:]
	}
}

// appendDataKey appends the key of version rev of k. Newer versions come first, so that a seek to rev finds what was in
// effect at rev.
func appendDataKey(b, k []byte, rev int64, tombstone bool) []byte {
	b = appendSuffix(appendKey(append(b, tableData), k), rev)
	b[len(b)-1] = wire.Flag(tombstone, 1)
	return b
}

// appendSuffix appends a suffix that sorts after all versions newer than rev, and before all others.
func appendSuffix(b []byte, rev int64) []byte {
	return append(binary.BigEndian.AppendUint64(b, ^uint64(rev)), 0)
}

// seekKey returns the prefix that all versions of k share.
func seekKey(k []byte) []byte { return appendKey([]byte{tableData}, k) }

// cutSuffix reads the end of a data key.
func cutSuffix(b []byte) (prefix []byte, rev int64, tombstone bool) {
	n := len(b) - suffixSize
	return b[:n], int64(^binary.BigEndian.Uint64(b[n:])), b[n+8] != 0
}

// comparer orders stored keys bytewise. It differs from Pebble's default only in splitting off the version suffix, so
// that all versions of a key share one Bloom filter entry.
var comparer = func() *pebble.Comparer {
	c := *pebble.DefaultComparer
	c.Name = "althing.kv.1"
	c.Split = splitKey
	c.ImmediateSuccessor = nextPrefix
	// Shortened keys would not have the suffix that splitKey cuts off.
	c.Separator = func(dst, a, _ []byte) []byte { return append(dst, a...) }
	c.Successor = func(dst, a []byte) []byte { return append(dst, a...) }
	return &c
}()

// splitKey tells the storage engine which part of a stored key all versions of
// a user key share.
func splitKey(b []byte) int {
	if len(b) == 0 || b[0] != tableData {
		return len(b)
	}
	for at := 1; ; {
		i := bytes.IndexByte(b[at:], 0)
		if i < 0 || at+i+1 == len(b) {
			return len(b)
		}
		if at += i + 2; b[at-1] == 1 {
			return at
		}
	}
}

// nextPrefix appends the smallest prefix, in the sense of splitKey, that is greater than every version of a.
func nextPrefix(dst, a []byte) []byte {
	dst = append(dst, a...)
	if n := splitKey(a); n >= 2 && a[0] == tableData && a[n-1] == 1 {
		dst[len(dst)-1]++ // after the end of a key comes no 2
		return dst
	}
	return append(dst, 0)
}

// dataBounds returns the bounds of the stored keys in s.
func dataBounds(s Span) (lower, upper []byte) {
	if s.Open {
		return seekKey(s.First), []byte{tableData + 1}
	}
	return seekKey(s.First), seekKey(s.End)
}

// appendData appends the stored value of kv: the fields that are not part of its stored key.
func appendData(b []byte, kv *KeyValue) []byte {
	b = binary.AppendUvarint(b, uint64(kv.Mod-kv.Create))
	b = binary.AppendUvarint(b, uint64(kv.Version))
	b = binary.AppendVarint(b, kv.Lease)
	return append(b, kv.Value...)
}

// cutData reads what appendData wrote into kv, whose Mod is set. The value
// shares b.
func cutData(b []byte, kv *KeyValue) error {
	d := wire.Decoder{B: b}
	age, version := d.Uint(), d.Uint()
	kv.Lease = d.Int()
	if d.Bad || age >= uint64(kv.Mod) || version == 0 || version > math.MaxInt64 {
		return errMalformed
	}
	kv.Create, kv.Version, kv.Value = kv.Mod-int64(age), int64(version), d.B
	return nil
}

var errMalformed = fmt.Errorf("malformed data in the store: %w", ErrFormat)

func versionSize(key, value []byte) uint64 {
	return uint64(len(key) + len(value) + versionOverhead)
}

// storedSize is versionSize of a stored record of table d.
func storedSize(k, v []byte) uint64 {
	prefix, rev, tombstone := cutSuffix(k)
	key := prefix[1 : len(prefix)-2]
	kv := KeyValue{Mod: rev}
	if !tombstone && cutData(v, &kv) != nil {
		return 0
	}
	return versionSize(key, kv.Value) - uint64(bytes.Count(key, []byte{0})) // which are escaped
}

func eventKey(rev int64) []byte {
	return binary.BigEndian.AppendUint64([]byte{tableEvent}, uint64(rev))
}

// A logEvent is one change in the event log. It names the version that it replaced, so that the sweeper finds garbage
// without a search.
type logEvent struct {
	key      []byte
	delete   bool
	ended    int64  // revision of the version before; 0 if there was none
	freeable uint64 // versionSize of the version before
}

func appendLogEvent(b []byte, l *logEvent) []byte {
	b = append(b, wire.Flag(l.delete, 1))
	b = wire.AppendBytes(b, l.key)
	b = binary.AppendUvarint(b, uint64(l.ended))
	return binary.AppendUvarint(b, l.freeable)
}

// cutLogEvents reads all changes of revision rev. They share b.
func cutLogEvents(b []byte, rev int64) ([]logEvent, error) {
	var ls []logEvent
	for d := (wire.Decoder{B: b}); len(d.B) > 0; {
		l := logEvent{delete: d.Flags(1) != 0, key: d.Bytes()}
		ended := d.Uint()
		l.freeable = d.Uint()
		if d.Bad || ended >= uint64(rev) || len(l.key) == 0 {
			return nil, errMalformed
		}
		l.ended = int64(ended)
		ls = append(ls, l)
	}
	if len(ls) == 0 {
		return nil, errMalformed
	}
	return ls, nil
}

// A meta is the one record that every batch rewrites.
type meta struct {
	state       process.State
	rev         int64  // the current revision
	compacted   int64  // the compaction revision; 0: never
	written     uint64 // versionSize of all versions ever written
	leaderEpoch uint64 // Index of the last LeasePromote
	seq         uint64 // of the last LeaseCheckpoint in this leader epoch
	lastReplica uint64 // the highest ID that any replica of the group ever had
	version     uint64 // see ClusterVersion
	clock       uint64 // the latest time that the members have agreed on, in ns since 1970; 0: none
	access      *auth.Table
	alarms      []Alarm
	desc        *RangeDescriptor // nil unless the cluster is sharded
}

// setGroup puts a group in effect.
func (m *meta) setGroup(g process.Group) {
	m.state.Group = g
	for _, id := range g.Members() {
		m.lastReplica = max(m.lastReplica, uint64(id))
	}
}

func (m *meta) append(b []byte) []byte {
	version := uint64(formatVersion)
	if m.access.Used() {
		version = authVersion
	}
	if m.desc != nil {
		version = shardedVersion
	}
	if m.version > 0 { // A Byzantine fault-tolerant cluster is never sharded.
		version = pinnedVersion
	}
	b = binary.AppendUvarint(b, version)
	b = binary.AppendUvarint(b, m.state.Index)
	b = binary.AppendUvarint(b, m.state.Epoch)
	b = process.AppendGroup(b, m.state.Group)
	for _, v := range [...]uint64{
		uint64(m.rev), uint64(m.compacted), m.written, m.leaderEpoch, m.seq, m.lastReplica,
	} {
		b = binary.AppendUvarint(b, v)
	}
	if version != formatVersion {
		b = binary.AppendUvarint(append(b, wire.Flag(m.access.On, 1)), m.access.Revision)
		b = wire.AppendBytes(b, m.access.Secret)
	}
	if version == shardedVersion {
		b = m.desc.append(b)
	}
	if version == pinnedVersion {
		b = wire.AppendUints(b, m.version, m.clock)
	}
	for _, a := range m.alarms {
		b = binary.AppendUvarint(append(b, byte(a.Kind)), a.Member)
	}
	return b
}

func cutMeta(b []byte) (meta, error) {
	d := wire.Decoder{B: b}
	version := d.Uint()
	if version != formatVersion && version != authVersion && version != shardedVersion && version != pinnedVersion {
		return meta{}, fmt.Errorf("store of version %d: %w", version, ErrFormat)
	}
	m := meta{access: auth.New()}
	m.state.Index, m.state.Epoch = d.Uint(), d.Uint()
	var err error
	if m.state.Group, d.B, err = process.CutGroup(d.B); err != nil {
		return meta{}, errMalformed
	}
	rev, compacted := d.Uint(), d.Uint()
	m.written, m.leaderEpoch, m.seq, m.lastReplica = d.Uint(), d.Uint(), d.Uint(), d.Uint()
	d.Require(rev >= 1 && rev < math.MaxInt64 && compacted <= rev && m.lastReplica <= math.MaxUint16)
	m.rev, m.compacted = int64(rev), int64(compacted)
	if version != formatVersion {
		m.access.On, m.access.Revision = d.Flags(1) != 0, d.Uint()
		m.access.Secret = slices.Clone(d.Bytes())
		d.Require(m.access.Used() || version != authVersion)
	}
	if version == shardedVersion {
		m.desc = cutRangeDescriptor(&d)
	}
	if version == pinnedVersion {
		if m.version, m.clock = d.Uint(), d.Uint(); m.version > LabelsVersion {
			return meta{}, fmt.Errorf("store of cluster version %d: %w", m.version, ErrFormat)
		}
		d.Require(m.version > 0)
	}
	for len(d.B) > 0 {
		m.alarms = append(m.alarms, Alarm{Kind: AlarmKind(d.Byte()), Member: d.Uint()})
	}
	if d.Bad {
		return meta{}, errMalformed
	}
	return m, nil
}

// A swept record is how far the sweeper has come.
type swept struct {
	rev   int64  // all garbage up to this revision is removed
	freed uint64 // versionSize of all versions removed
}

func (s swept) append(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(b, uint64(s.rev)), s.freed)
}

func cutSwept(b []byte) (swept, error) {
	d := wire.Decoder{B: b}
	rev, freed := d.Uint(), d.Uint()
	if !d.Done() || rev > math.MaxInt64 {
		return swept{}, errMalformed
	}
	return swept{int64(rev), freed}, nil
}

func id64(table byte, id uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{table}, id)
}

func attachKey(lease int64, key []byte) []byte {
	return append(id64(tableAttach, uint64(lease)), key...)
}

func appendLease(b []byte, l *Lease) []byte {
	b = binary.AppendUvarint(b, uint64(l.TTL))
	b = binary.AppendUvarint(b, uint64(l.Remaining))
	b = binary.AppendUvarint(b, l.Granted)
	for _, id := range l.ExpiryVotes {
		b = binary.AppendUvarint(b, uint64(id))
	}
	return b
}

func cutLease(id int64, b []byte) (Lease, error) {
	d := wire.Decoder{B: b}
	l := Lease{ID: id, TTL: int64(d.Uint()), Remaining: int64(d.Uint()), Granted: d.Uint()}
	for len(d.B) > 0 && !d.Bad {
		l.ExpiryVotes = append(l.ExpiryVotes, process.ID(d.Uint()))
	}
	if !d.Done() || id == 0 || l.TTL < 1 || l.TTL > MaxTTL || l.Remaining < 0 || l.Remaining > l.TTL {
		return Lease{}, errMalformed
	}
	return l, nil
}

func cutMember(id uint64, b []byte) (Member, error) {
	d := wire.Decoder{B: b}
	m := CutMember(&d)
	if len(d.B) > 0 {
		m.Zone, m.Priority = cutLabels(&d)
		d.Require(m.Labelled())
	}
	if !d.Done() || m.ID != id || id == 0 {
		return Member{}, errMalformed
	}
	return *m, nil
}
