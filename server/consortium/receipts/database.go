package receipts

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"althing/internal/wire"
	"althing/process"
	"althing/protocol/pnyx"
	"althing/server/node"
	"althing/server/node/recorddb"
)

// The keys of the database. Numbers in keys are big-endian, in 8 bytes; those in values are varints.
const (
	headKey     = "h" // format, cluster, next sequence number, bytes
	recordKeys  = "r" // transaction ID: void, decision
	arrivalKeys = "t" // sequence number: Unix time in seconds, transaction ID, bytes
	format      = 1
)

const (
	// recordOverhead is about what a record takes on disk beside its decision.
	recordOverhead = 64
	// expireBytes of arrivals are read at a time.
	expireBytes = 64 << 10
	// bufferBytes is the size of the write buffer, and of the block cache.
	bufferBytes = 2 << 20
)

var errMalformed = errors.New("a record is malformed")

// A Record is the outcome of one transaction.
type Record struct {
	ID       pnyx.ID
	Void     bool   // it was decided, but its preconditions did not hold when it was applied
	Decision []byte // an encoded pnyx.Decision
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
	cluster uint64
	next    uint64 // sequence number
	oldest  uint64 // no arrival has a lower sequence number
	bytes   int64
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

func (d *database) get(id pnyx.ID) (*Record, error) {
	b, err := d.Read(key(recordKeys, uint64(id)))
	if err != nil || b == nil {
		return nil, err
	}
	return ParseRecord(id, b)
}

// apply makes changes atomically, together with the head.
func (d *database) apply(changes []process.Record) error {
	head := wire.AppendUints(nil, format, d.cluster, d.next, uint64(d.bytes))
	return d.Apply([]node.Change{{Records: append(changes, process.Record{Key: headKey, Value: head})}})
}

// add stores the records that are new. The WAL replays some after a restart, and then knows less about them.
func (d *database) add(records []*Record, now time.Time) error {
	var changes []process.Record
	added := make(map[pnyx.ID]bool, len(records))
	for _, r := range records {
		old, err := d.get(r.ID)
		if err != nil {
			return err
		}
		if old != nil || added[r.ID] {
			continue
		}
		size := len(r.Decision) + recordOverhead
		arrival := wire.AppendUints(nil, uint64(max(now.Unix(), 0)), uint64(r.ID), uint64(size))
		changes = append(changes, process.Record{Key: key(recordKeys, uint64(r.ID)), Value: r.Append(nil)},
			process.Record{Key: key(arrivalKeys, d.next), Value: arrival})
		added[r.ID], d.next, d.bytes = true, d.next+1, d.bytes+int64(size)
	}
	if len(changes) == 0 {
		return nil
	}
	return d.apply(changes)
}

// expire deletes the oldest records, until none arrived before a time and the rest fit into limit bytes.
func (d *database) expire(before time.Time, limit int64) error {
	for d.oldest < d.next {
		arrivals, _, err := d.Scan(process.Range{From: key(arrivalKeys, d.oldest), To: key(arrivalKeys, d.next),
			Bytes: expireBytes})
		if err != nil {
			return err
		}
		var changes []process.Record
		for _, a := range arrivals {
			v := wire.Decoder{B: a.Value}
			at, id, size := v.Uint(), v.Uint(), v.Uint()
			if !v.Done() || len(a.Key) != len(key(arrivalKeys, 0)) {
				return fmt.Errorf("expire receipts: %w", errMalformed)
			}
			if d.oldest = binary.BigEndian.Uint64([]byte(a.Key[len(arrivalKeys):])); int64(at) >= before.Unix() &&
				d.bytes <= limit {
				break
			}
			changes = append(changes, process.Record{Key: a.Key}, process.Record{Key: key(recordKeys, id)})
			d.oldest, d.bytes = d.oldest+1, d.bytes-int64(size)
		}
		if len(changes) == 0 {
			return nil
		}
		if err := d.apply(changes); err != nil || len(changes) < 2*len(arrivals) {
			return err
		}
	}
	return nil
}
