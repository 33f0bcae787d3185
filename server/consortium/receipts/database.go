package receipts

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/node"
	"althing/server/node/recorddb"
)

// The keys of the database. Numbers in keys are big-endian, in 8 bytes; those in values are varints.
//
// Records are stored in chunks, in the order of their arrival. The engine keeps such large values in files of their
// own, so its compactions rewrite little more than the index.
const (
	chunkKeys = "c" // sequence number: Unix time in seconds, and then each record after its transaction ID
	headKey   = "h" // format, cluster, next sequence number, bytes
	indexKeys = "i" // transaction ID: sequence number of its chunk
	format    = 1
)

const (
	// chunkBytes is the size at which a chunk ends. It is read for each of its records, and expires as a whole.
	chunkBytes = 32 << 10
	// indexBytes is about what a record takes on disk beside its chunk.
	indexBytes = 32
	// bufferBytes is the size of the write buffer, and of the block cache.
	bufferBytes = 2 << 20
)

var errMalformed = errors.New("a record is malformed")

// A Record is the outcome of one transaction.
type Record struct {
	ID       pnyx.ID
	Void     bool   // it was decided, but its preconditions did not hold when it was applied
	Decision []byte // an encoded pnyx.Decision
	// Unconfirmed says that Void is the word of too few other members. It is neither stored nor sent.
	Unconfirmed bool
}

// Append appends all fields but the ID.
func (r *Record) Append(b []byte) []byte {
	return append(append(b, wire.Flag(r.Void, 1)), r.Decision...)
}

// ParseRecord reads what Append wrote. The record shares b.
func ParseRecord(id pnyx.ID, b []byte) (*Record, error) {
	d := wire.Decoder{B: b}
	r := &Record{ID: id, Void: d.Flags(1) != 0}
	if r.Decision = d.B; d.Bad || len(d.B) == 0 {
		return nil, errMalformed
	}
	return r, nil
}

func key(prefix string, n uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(prefix), n))
}

// A database has the records, and the order of their arrival. One goroutine changes it, and any may call get.
type database struct {
	*recorddb.DB
	cluster  uint64
	next     uint64    // sequence number
	oldest   uint64    // no chunk has a lower sequence number
	oldestAt time.Time // nor an earlier time, unless the clock has gone back
	bytes    int64
}

func openDatabase(o *Options) (*database, error) {
	db, err := recorddb.Open(recorddb.Options{Dir: o.Dir, FS: o.FS, Log: o.Log, MemTableBytes: bufferBytes,
		CacheBytes: bufferBytes})
	if err != nil {
		return nil, err
	}
	d := &database{DB: db, cluster: o.Cluster}
	head, err := db.Read(headKey)
	if err == nil && head != nil {
		h := wire.Decoder{B: head}
		h.Require(h.Uint() == format && h.Uint() == o.Cluster)
		if d.next, d.bytes = h.Uint(), int64(h.Uint()); !h.Done() {
			err = errors.New("they are of another cluster, or of a later release")
		}
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return d, nil
}

// parseChunk returns the time of a chunk, and its records.
func parseChunk(b []byte) (at time.Time, records []*Record, err error) {
	d := wire.Decoder{B: b}
	at = time.Unix(int64(d.Uint()), 0)
	for len(d.B) > 0 && !d.Bad {
		r, err := ParseRecord(pnyx.ID(d.Uint()), d.Bytes())
		d.Require(err == nil)
		records = append(records, r)
	}
	if d.Bad {
		return at, nil, errMalformed
	}
	return at, records, nil
}

func (d *database) get(id pnyx.ID) (*Record, error) {
	number, err := d.Read(key(indexKeys, uint64(id)))
	if err != nil || number == nil {
		return nil, err
	}
	chunk, err := d.Read(key(chunkKeys, (&wire.Decoder{B: number}).Uint()))
	if err != nil || chunk == nil { // It has just expired.
		return nil, err
	}
	_, records, err := parseChunk(chunk)
	if i := slices.IndexFunc(records, func(r *Record) bool { return r.ID == id }); i >= 0 {
		return records[i], nil
	}
	return nil, cmp.Or(err, errMalformed)
}

// apply makes changes atomically, together with the head.
func (d *database) apply(changes []process.Record) error {
	head := wire.AppendUints(nil, format, d.cluster, d.next, uint64(d.bytes))
	return d.Apply([]node.Change{{Records: append(changes, process.Record{Key: headKey, Value: head})}})
}

// add stores the records that are new. The WAL replays some after a restart, and then knows less about them.
func (d *database) add(records []*Record, now time.Time) error {
	var changes []process.Record
	var chunk []byte
	endChunk := func() {
		changes = append(changes, process.Record{Key: key(chunkKeys, d.next), Value: chunk})
		d.next, d.bytes, chunk = d.next+1, d.bytes+int64(len(chunk)), nil
	}
	added := make(map[pnyx.ID]bool, len(records))
	for _, r := range records {
		index := key(indexKeys, uint64(r.ID))
		old, err := d.Read(index)
		if err != nil {
			return err
		}
		if old != nil || added[r.ID] {
			continue
		}
		if chunk == nil {
			chunk = wire.AppendUints(nil, uint64(max(now.Unix(), 0)))
		}
		chunk = wire.AppendBytes(wire.AppendUints(chunk, uint64(r.ID)), r.Append(nil))
		changes = append(changes, process.Record{Key: index, Value: wire.AppendUints(nil, d.next)})
		if added[r.ID], d.bytes = true, d.bytes+indexBytes; len(chunk) >= chunkBytes {
			endChunk()
		}
	}
	if chunk != nil {
		endChunk()
	}
	if len(changes) == 0 {
		return nil
	}
	return d.apply(changes)
}

// enforce keeps the database within its limits. It deletes in bursts, a little late and a little more than it must: a
// table that has both the oldest and the newest keys makes the engine rewrite all that lies between.
func (d *database) enforce(l Limits, now time.Time) error {
	const slack = 16 // of either limit
	before := now.Add(-l.Retention)
	switch {
	case d.bytes > l.Bytes:
		return d.expire(before, l.Bytes-l.Bytes/slack)
	case d.oldestAt.Before(before.Add(-l.Retention / slack)):
		return d.expire(before, l.Bytes)
	}
	return nil
}

// expire deletes the oldest chunks, until none was written before a time and the rest fit into limit bytes.
func (d *database) expire(before time.Time, limit int64) error {
	for d.oldest < d.next && (d.bytes > limit || d.oldestAt.Unix() < before.Unix()) {
		first, _, err := d.Scan(process.Range{From: key(chunkKeys, d.oldest), To: key(chunkKeys, d.next)})
		if err != nil {
			return err
		}
		if len(first) == 0 || len(first[0].Key) != len(key(chunkKeys, 0)) {
			d.oldest = d.next
			return nil
		}
		var records []*Record
		if d.oldestAt, records, err = parseChunk(first[0].Value); err != nil {
			return err
		}
		d.oldest = binary.BigEndian.Uint64([]byte(first[0].Key[len(chunkKeys):]))
		if d.bytes <= limit && d.oldestAt.Unix() >= before.Unix() {
			return nil
		}
		changes := []process.Record{{Key: first[0].Key}}
		for _, r := range records {
			changes = append(changes, process.Record{Key: key(indexKeys, uint64(r.ID))})
		}
		d.oldest, d.bytes = d.oldest+1, d.bytes-int64(len(first[0].Value)+len(records)*indexBytes)
		if err := d.apply(changes); err != nil {
			return err
		}
	}
	return nil
}
