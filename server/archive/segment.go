package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"

	"althing/internal/wire"
	"althing/server/kv"
	"althing/server/kv/auth"
)

// A segment is a header (version, witness) and a sequence of records. Each record starts with its kind.
const (
	recordChange = iota + 1 // the events of one revision
	recordLease             // a lease was granted, or has ended if its TTL is 0
	recordLeases            // the IDs of all leases; any others have ended
	recordAccess            // all users and roles
	recordMark              // a Position, and until when the previous one was current; it ends every segment
)

// maxSegmentBytes bounds a decompressed segment. Only a single huge revision makes one exceed segmentBytes by much.
const maxSegmentBytes = 1<<31 - 1

var errSegment = errors.New("malformed segment")

// A record is one step of the log. Its kind says which field is set.
type record struct {
	kind   byte
	change kv.Change
	lease  kv.Lease
	leases []int64
	access *auth.Table
	mark   Position
	quiet  int64 // of a mark, in Unix time
}

// A witness identifies the last archived change. A store that has another change at its revision has another history.
type witness struct {
	revision int64 // 0: unknown
	hash     uint64
}

// witnessOf ignores the order of the events, which depends on how the keys are sharded.
func witnessOf(c *kv.Change) witness {
	w := witness{revision: c.Revision}
	for i := range c.Events {
		sum := sha256.Sum256(appendEvent(nil, &c.Events[i]))
		w.hash += binary.BigEndian.Uint64(sum[:])
	}
	return w
}

func appendHeader(b []byte, w witness) []byte {
	return wire.AppendUints(append(b, formatVersion), uint64(w.revision), w.hash)
}

func appendChange(b []byte, c *kv.Change) []byte {
	b = wire.AppendUints(append(b, recordChange), uint64(c.Revision), uint64(len(c.Events)))
	for i := range c.Events {
		b = appendEvent(b, &c.Events[i])
	}
	return b
}

// appendEvent writes a deletion as version 0.
func appendEvent(b []byte, e *kv.Event) []byte {
	b = wire.AppendBytes(b, e.KV.Key)
	if e.Delete {
		return append(b, 0)
	}
	b = wire.AppendUints(b, uint64(e.KV.Version), uint64(e.KV.Mod-e.KV.Create), uint64(e.KV.Lease))
	return wire.AppendBytes(b, e.KV.Value)
}

func appendLease(b []byte, id, ttl int64) []byte {
	return wire.AppendUints(append(b, recordLease), uint64(id), uint64(ttl))
}

func appendLeases(b []byte, ids []int64) []byte {
	b = wire.AppendUints(append(b, recordLeases), uint64(len(ids)))
	for _, id := range ids {
		b = wire.AppendUints(b, uint64(id))
	}
	return b
}

// appendAccess leaves out the secret that signs tokens.
func appendAccess(b []byte, t *auth.Table) []byte {
	users, roles := t.Users(), t.Roles()
	b = wire.AppendUints(append(b, recordAccess, wire.Flag(t.On, 1)), t.Revision, uint64(len(users)))
	for _, name := range users {
		u := *t.User(name)
		u.Since = 0 // A base backup does not have it either.
		b = wire.AppendBytes(wire.AppendString(b, name), u.Record())
	}
	b = wire.AppendUints(b, uint64(len(roles)))
	for _, name := range roles {
		b = wire.AppendBytes(wire.AppendString(b, name), t.Role(name).Record())
	}
	return b
}

func appendMark(b []byte, p Position, quiet int64) []byte {
	return wire.AppendUints(append(b, recordMark), uint64(p.Revision), uint64(p.Nanos), uint64(quiet))
}

// A segment is the contents of an object in the log.
type segment struct {
	storedSegment
	path    string
	witness witness
	records []byte
}

// segment downloads a segment.
func (r *Repository) segment(ctx context.Context, generation string, s storedSegment) (*segment, error) {
	var data boundedBuffer
	path := s.path(generation)
	if err := r.read(ctx, path, s.size, &transfer{to: &data}); err != nil {
		return nil, err
	}
	d := wire.Decoder{B: data.Bytes()}
	version, w := d.Byte(), witness{int64(d.Uint()), d.Uint()}
	if d.Bad || version != formatVersion {
		return nil, &DamageError{Object: path, Cause: errSegment}
	}
	return &segment{s, path, w, d.B}, nil
}

type boundedBuffer struct{ bytes.Buffer }

func (b *boundedBuffer) Write(p []byte) (int, error) {
	if b.Len() > maxSegmentBytes-len(p) {
		return 0, fmt.Errorf("a segment has at most %d bytes", maxSegmentBytes)
	}
	return b.Buffer.Write(p)
}

// each calls f with each record, until f returns false.
func (s *segment) each(f func(*record) bool) error {
	d := &wire.Decoder{B: s.records}
	at, marked := s.from, false
	for len(d.B) > 0 && !d.Bad {
		r := cutRecord(d)
		switch marked = r.kind == recordMark; r.kind {
		case recordChange:
			d.Require(r.change.Revision > at.Revision && r.change.Revision <= s.to.Revision)
			at = Position{Revision: r.change.Revision}
		case recordMark:
			d.Require(r.mark.compare(at) > 0)
			at = r.mark
		}
		if !d.Bad && !f(r) {
			return nil
		}
	}
	if d.Bad || !marked || at != s.to {
		return &DamageError{Object: s.path, Cause: errSegment}
	}
	return nil
}

func cutRecord(d *wire.Decoder) *record {
	r := &record{kind: d.Byte()}
	switch r.kind {
	case recordChange:
		r.change.Revision = int64(d.Uint())
		r.change.Events = make([]kv.Event, d.Count(3))
		for i := range r.change.Events {
			r.change.Events[i] = cutEvent(d, r.change.Revision)
		}
	case recordLease:
		r.lease = kv.Lease{ID: int64(d.Uint()), TTL: int64(d.Uint())}
		d.Require(r.lease.ID != 0 && r.lease.TTL >= 0 && r.lease.TTL <= kv.MaxTTL)
	case recordLeases:
		r.leases = make([]int64, d.Count(1))
		for i := range r.leases {
			r.leases[i] = int64(d.Uint())
		}
	case recordAccess:
		r.access = cutAccess(d)
	case recordMark:
		r.mark, r.quiet = Position{int64(d.Uint()), int64(d.Uint())}, int64(d.Uint())
	default:
		d.Require(false)
	}
	return r
}

func cutEvent(d *wire.Decoder, revision int64) kv.Event {
	e := kv.Event{KV: kv.KeyValue{Key: d.Bytes(), Mod: revision, Version: int64(d.Uint())}}
	if e.Delete = e.KV.Version == 0; !e.Delete {
		e.KV.Create, e.KV.Lease, e.KV.Value = revision-int64(d.Uint()), int64(d.Uint()), d.Bytes()
		d.Require(e.KV.Version > 0 && e.KV.Create >= 1 && e.KV.Create <= revision)
	}
	d.Require(len(e.KV.Key) > 0)
	return e
}

func cutAccess(d *wire.Decoder) *auth.Table {
	t := auth.New()
	t.On, t.Revision = d.Flags(1) != 0, d.Uint()
	users, roles := cutNamed(d, auth.ReadUser), cutNamed(d, auth.ReadRole)
	if !d.Bad {
		t.Fill(users, roles)
	}
	return t
}

func cutNamed[T any](d *wire.Decoder, read func(name string, record []byte) (T, error)) []T {
	all := make([]T, d.Count(2))
	for i := range all {
		var err error
		all[i], err = read(string(d.Bytes()), d.Bytes())
		d.Require(err == nil)
	}
	return all
}
