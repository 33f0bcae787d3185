package kv

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/wire"
)

// The records of table p, which only stores of a sharded cluster have, by the second byte of their keys.
const (
	recordDirectory  byte = 'd' //                     version, the directory
	recordLeaseEnded byte = 'e' // lease, granted      revision: the lease has ended in this range
	recordPrepared   byte = 'p' // transaction         number, Prepare
	recordLeaseSpans byte = 't' // lease               where its keys may be, whether it has ended
	recordDecision   byte = 'x' // transaction         revision to forget it at, Decision
)

var keyDirectory = []byte{tableRange, recordDirectory}

func txnKey(kind byte, id TxnID) []byte { return id.append([]byte{tableRange, kind}) }

func endedKey(e Expiry) []byte { return appendExpiry([]byte{tableRange, recordLeaseEnded}, e) }

func leaseSpansKey(lease int64) []byte {
	return binary.AppendVarint([]byte{tableRange, recordLeaseSpans}, lease)
}

// eachRangeRecord calls f with the records of one kind.
func eachRangeRecord(r pebble.Reader, kind byte, f func(k, v []byte) error) error {
	return each(r, []byte{tableRange, kind}, []byte{tableRange, kind + 1}, f)
}

// append appends what the meta record has of p.
func (p *RangeDescriptor) append(b []byte) []byte {
	b = AppendSpan(wire.AppendUints(b, uint64(p.Group), p.Epoch), p.Span)
	return binary.AppendVarint(AppendIDs(b, p.Wanted), p.Forgotten)
}

func cutRangeDescriptor(d *wire.Decoder) *RangeDescriptor {
	return &RangeDescriptor{Group: CutGroupNumber(d), Epoch: d.Uint(), Span: CutSpan(d).clone(), Wanted: CutIDs(d),
		Forgotten: d.Int()}
}

func (p *Prepared) record() []byte { return p.Prepare.append(binary.AppendVarint(nil, p.Above)) }

// cutPrepared reads a record. The transaction shares its bytes.
func cutPrepared(b []byte) (*Prepared, error) {
	d := wire.Decoder{B: b}
	above := d.Int()
	d.Require(d.Byte() == tagPrepare)
	p := &Prepared{Prepare: *cutPrepare(&d), Above: above}
	if !d.Done() {
		return nil, errMalformed
	}
	p.locks = footprintOfPrepare(&p.Prepare)
	return p, nil
}

func (t *LeaseSpans) record() []byte {
	b := binary.AppendUvarint(append(appendExpiry(nil, t.Expiry), wire.Flag(t.Ending, 1)), uint64(len(t.Spans)))
	for _, s := range t.Spans {
		b = AppendSpan(b, s)
	}
	return b
}

func cutLeaseSpans(b []byte) (LeaseSpans, error) {
	d := wire.Decoder{B: b}
	t := LeaseSpans{Expiry: cutExpiry(&d), Ending: d.Flags(1) != 0}
	for range d.Count(3) {
		t.Spans = append(t.Spans, CutSpan(&d).clone())
	}
	if !d.Done() {
		return t, errMalformed
	}
	return t, nil
}

// checkRangeRecord is checkRecord for table p.
func checkRangeRecord(k, v []byte) (err error) {
	if len(k) < 2 {
		return errMalformed
	}
	d := wire.Decoder{B: v}
	switch k[1] {
	case recordPrepared:
		_, err = cutPrepared(v)
		return err
	case recordLeaseSpans:
		_, err = cutLeaseSpans(v)
		return err
	case recordDirectory:
		d.Uint()
		d.Bytes()
	case recordLeaseEnded:
		d.Int()
	case recordDecision:
		d.Int()
		cutDecision(&d)
	default:
		return errMalformed
	}
	if !d.Done() {
		return errMalformed
	}
	return nil
}

// readRangeRecords adds to an inventory what table p has.
func readRangeRecords(r pebble.Reader, in *loadedState) error {
	p := in.meta.desc
	if p == nil {
		return nil
	}
	in.leaseSpans = make(map[int64]LeaseSpans)
	// The decisions are not read: they can be many.
	err := each(r, []byte{tableRange}, []byte{tableRange, recordDecision}, func(k, v []byte) error {
		if err := checkRangeRecord(k, v); err != nil {
			return err
		}
		switch k[1] {
		case recordDirectory:
			d := wire.Decoder{B: bytes.Clone(v)}
			p.Version, p.Directory = d.Uint(), d.Bytes()
		case recordPrepared:
			t, _ := cutPrepared(bytes.Clone(v)) // it was checked
			p.Prepared = append(p.Prepared, t)
		case recordLeaseSpans:
			t, _ := cutLeaseSpans(v)
			in.leaseSpans[t.ID] = t
		}
		return nil
	})
	p.Prepared = slices.Clip(p.Prepared)
	return err
}

func directoryRecord(version uint64, directory []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(nil, version), directory)
}
