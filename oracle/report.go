package oracle

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"time"

	"althing/internal/wire"
)

// A Report has the values on which the operators agreed in one round.
type Report struct {
	// Round is the time at which the round began, in milliseconds since 1970.
	Round      uint64
	Entries    []Entry     // the feeds that were due, ascending by name
	Signatures []Signature // of the Head, ascending by operator
}

// An Entry is the value of one feed.
type Entry struct {
	Feed  string `json:"feed"`
	Value string `json:"value"`
	Unit  string `json:"unit,omitempty"`
}

// A Signature is that of one operator; Network says how they are numbered.
type Signature struct {
	Operator int    `json:"operator"`
	Bytes    []byte `json:"signature"`
}

// Time returns when a round began.
func Time(round uint64) time.Time { return time.UnixMilli(int64(round)).UTC() }

// A Head is what operators sign for a report.
type Head struct {
	Round uint64 `json:"round"`
	Count uint64 `json:"count"` // of entries
	Root  Hash   `json:"root"`  // of their tree
}

// Head computes the head.
func (r *Report) Head() Head { return Head{r.Round, uint64(len(r.Entries)), grow(r.Entries).root()} }

// Digest returns the hash of the head.
func (h Head) Digest() Hash {
	b := binary.BigEndian.AppendUint64(appendString(nil, "report"), h.Round)
	return sha256.Sum256(append(binary.BigEndian.AppendUint64(b, h.Count), h.Root[:]...))
}

// Find returns the index of a feed's entry.
func (r *Report) Find(feed string) (int, bool) {
	return slices.BinarySearchFunc(r.Entries, feed, func(e Entry, feed string) int {
		return strings.Compare(e.Feed, feed)
	})
}

func (e *Entry) valid() bool {
	return Printable(e.Feed, MaxName) && Printable(e.Value, MaxText) && Printable(e.Unit, MaxUnit)
}

// Append appends the form in which operators send and store a report.
func (r *Report) Append(b []byte) []byte {
	b = wire.AppendUints(b, r.Round, uint64(len(r.Entries)))
	for _, e := range r.Entries {
		b = wire.AppendString(wire.AppendString(wire.AppendString(b, e.Feed), e.Value), e.Unit)
	}
	b = wire.AppendUints(b, uint64(len(r.Signatures)))
	for _, s := range r.Signatures {
		b = wire.AppendBytes(wire.AppendUints(b, uint64(s.Operator)), s.Bytes)
	}
	return b
}

// DecodeReport reads what Append wrote, and keeps no reference to b. It does not verify the signatures.
func DecodeReport(b []byte) (*Report, error) {
	d := wire.Decoder{B: b}
	r := &Report{Round: d.Uint()}
	count := d.Count(3)
	d.Require(count <= MaxOperators*MaxFeeds) // operators need not have the same feeds
	for i := 0; i < count && !d.Bad; i++ {
		e := Entry{string(d.Bytes()), string(d.Bytes()), string(d.Bytes())}
		d.Require(e.valid())
		r.Entries = append(r.Entries, e)
	}
	count = d.Count(2)
	d.Require(count <= MaxOperators)
	for i := 0; i < count && !d.Bad; i++ {
		by := d.Uint()
		d.Require(by <= MaxOperators)
		r.Signatures = append(r.Signatures, Signature{int(by), slices.Clone(d.Bytes())})
	}
	if !d.Done() {
		return nil, errors.New("oracle: the bytes are not a report")
	}
	return r, nil
}
