package kv

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"althing/internal/wire"
)

// The records of table p, which only stores of a divided cluster have, by the second byte of their keys.
const (
	partDirectory byte = 'd' //                     version, the directory
	partEnded     byte = 'e' // lease, granted      revision: the lease has ended in this range
	partPrepared  byte = 'p' // transaction         number, Prepare
	partTenancy   byte = 't' // lease               where its keys may be, whether it has ended
	partDecided   byte = 'x' // transaction         revision to forget it at, Decision
)

var keyDirectory = []byte{tablePart, partDirectory}

func txnKey(kind byte, id TxnID) []byte { return id.append([]byte{tablePart, kind}) }

func endedKey(e Expiry) []byte { return appendExpiry([]byte{tablePart, partEnded}, e) }

func tenancyKey(lease int64) []byte {
	return binary.AppendVarint([]byte{tablePart, partTenancy}, lease)
}

// eachPart calls f with the records of one kind.
func eachPart(r pebble.Reader, kind byte, f func(k, v []byte) error) error {
	return each(r, []byte{tablePart, kind}, []byte{tablePart, kind + 1}, f)
}

// append appends what the meta record has of p.
func (p *RangeDescriptor) append(b []byte) []byte {
	b = AppendSpan(wire.AppendUints(b, uint64(p.Group), p.Epoch), p.Span)
	return binary.AppendVarint(AppendIDs(b, p.Wanted), p.Forgotten)
}

func cutPart(d *wire.Decoder) *RangeDescriptor {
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
		return nil, errStored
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

func cutTenancy(b []byte) (LeaseSpans, error) {
	d := wire.Decoder{B: b}
	t := LeaseSpans{Expiry: cutExpiry(&d), Ending: d.Flags(1) != 0}
	for range d.Count(3) {
		t.Spans = append(t.Spans, CutSpan(&d).clone())
	}
	if !d.Done() {
		return t, errStored
	}
	return t, nil
}

// checkPart is checkRecord for table p.
func checkPart(k, v []byte) (err error) {
	if len(k) < 2 {
		return errStored
	}
	d := wire.Decoder{B: v}
	switch k[1] {
	case partPrepared:
		_, err = cutPrepared(v)
		return err
	case partTenancy:
		_, err = cutTenancy(v)
		return err
	case partDirectory:
		d.Uint()
		d.Bytes()
	case partEnded:
		d.Int()
	case partDecided:
		d.Int()
		cutDecision(&d)
	default:
		return errStored
	}
	if !d.Done() {
		return errStored
	}
	return nil
}

// readPart adds to an inventory what table p has.
func readPart(r pebble.Reader, in *inventory) error {
	p := in.meta.part
	if p == nil {
		return nil
	}
	in.tenancies = make(map[int64]LeaseSpans)
	// The decisions are not read: they can be many.
	err := each(r, []byte{tablePart}, []byte{tablePart, partDecided}, func(k, v []byte) error {
		if err := checkPart(k, v); err != nil {
			return err
		}
		switch k[1] {
		case partDirectory:
			d := wire.Decoder{B: bytes.Clone(v)}
			p.Version, p.Directory = d.Uint(), d.Bytes()
		case partPrepared:
			t, _ := cutPrepared(bytes.Clone(v)) // it was checked
			p.Prepared = append(p.Prepared, t)
		case partTenancy:
			t, _ := cutTenancy(v)
			in.tenancies[t.ID] = t
		}
		return nil
	})
	p.Prepared = slices.Clip(p.Prepared)
	return err
}

func directoryRecord(version uint64, directory []byte) []byte {
	return wire.AppendBytes(binary.AppendUvarint(nil, version), directory)
}
