package kv

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"althing/internal/wire"
)

// This file encodes the queries and results that travel between a gateway and the leader of a range.

// The tags of replies. A number is never given a second meaning.
const (
	replyNone byte = iota
	replyPut
	replyDelete
	replyRange
	replyTxn
	replyVote
	replyFinished
	replyAnswer
)

// numberedErrors are the errors of results; the number of each is its position, so new ones go to the end.
var numberedErrors = []error{nil, ErrCompacted, ErrFutureRev, ErrEmptyKey, ErrKeyNotFound, ErrValueProvided,
	ErrLeaseProvided, ErrDuplicateKey, ErrInvalidSort, ErrInvalidCompare, ErrLeaseNotFound, ErrDuplicate, ErrExpired,
	ErrStale, ErrCommand, ErrClosed, ErrMoved, ErrLocked, ErrAborted}

// otherError is the number of an error that goes as its text.
const otherError = 0xff

func appendError(b []byte, err error) []byte {
	if i := slices.IndexFunc(numberedErrors, func(e error) bool { return errors.Is(err, e) }); i >= 0 {
		return append(b, byte(i))
	}
	return wire.AppendString(append(b, otherError), err.Error())
}

func cutError(d *wire.Decoder) error {
	n := int(d.Byte())
	if n == otherError {
		text := string(d.Bytes())
		for _, err := range [...]error{ErrReplyTooLarge, ErrReplyDropped} { // Release 0.2 knows no number for these.
			if text == err.Error() {
				return err
			}
		}
		return fmt.Errorf("at the leader of the range: %s", text)
	}
	if d.Know(n < len(numberedErrors)); d.Bad {
		return nil
	}
	return numberedErrors[n]
}

// AppendResult appends the result of a Step or a Query, without its Index.
func AppendResult(b []byte, r *Result) []byte {
	return appendReply(appendError(binary.AppendVarint(b, r.Revision), r.Err), r.Reply)
}

// CutResult reads what AppendResult wrote. The result shares the bytes.
func CutResult(d *wire.Decoder) Result {
	return Result{Revision: d.Int(), Err: cutError(d), Reply: cutReply(d, 0)}
}

func appendReply(b []byte, r Reply) []byte {
	switch r := r.(type) {
	case *PutReply:
		b = append(binary.AppendVarint(append(b, replyPut), r.Revision), wire.Flag(r.Prev != nil, 1))
		if r.Prev != nil {
			b = appendKeyValue(b, r.Prev)
		}
		return b
	case *DeleteReply:
		b = binary.AppendVarint(binary.AppendVarint(append(b, replyDelete), r.Revision), r.Deleted)
		return appendKeyValues(b, r.Prev)
	case *RangeReply:
		b = binary.AppendVarint(binary.AppendVarint(append(b, replyRange), r.Revision), r.Count)
		return appendKeyValues(append(b, wire.Flag(r.More, 1)), r.KVs)
	case *TxnReply:
		b = binary.AppendVarint(append(b, replyTxn), r.Revision)
		return appendReplies(append(b, wire.Flag(r.Succeeded, 1)), r.Replies)
	case *Vote:
		b = binary.AppendUvarint(append(b, replyVote), uint64(len(r.Compares)))
		for _, o := range r.Compares {
			b = append(b, byte(o))
		}
		b = binary.AppendUvarint(b, uint64(len(r.Errors)))
		for _, err := range r.Errors {
			b = appendError(b, err)
		}
		return b
	case *Finished:
		return appendReplies(append(r.Decision.append(append(b, replyFinished)), wire.Flag(r.Lost, 1)), r.Replies)
	case *Answer:
		return r.appendTo(append(b, replyAnswer))
	}
	assert(r == nil, "every reply of a step has its bytes")
	return append(b, replyNone)
}

func cutReply(d *wire.Decoder, depth int) Reply {
	d.Require(depth <= MaxDepth)
	switch d.Byte() {
	case replyNone:
	case replyPut:
		return &PutReply{Revision: d.Int(), Prev: cutPrevious(d)}
	case replyDelete:
		return &DeleteReply{Revision: d.Int(), Deleted: d.Int(), Prev: cutKeyValues(d)}
	case replyRange:
		return &RangeReply{Revision: d.Int(), Count: d.Int(), More: d.Flags(1) != 0, KVs: cutKeyValues(d)}
	case replyTxn:
		return &TxnReply{Revision: d.Int(), Succeeded: d.Flags(1) != 0, Replies: cutReplies(d, depth)}
	case replyVote:
		r := new(Vote)
		for range d.Count(1) {
			r.Compares = append(r.Compares, cutOutcome(d))
		}
		for range d.Count(1) {
			r.Errors = append(r.Errors, cutError(d))
		}
		return r
	case replyFinished:
		return &Finished{Decision: cutDecision(d), Lost: d.Flags(1) != 0, Replies: cutReplies(d, depth)}
	case replyAnswer:
		return cutAnswer(d)
	default:
		d.Know(false)
	}
	return nil
}

func cutOutcome(d *wire.Decoder) Outcome {
	o := Outcome(d.Byte())
	d.Require(o <= OneFails)
	return o
}

func appendReplies(b []byte, all []Reply) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, r := range all {
		b = appendReply(b, r)
	}
	return b
}

func cutReplies(d *wire.Decoder, depth int) (all []Reply) {
	for range d.Count(1) {
		all = append(all, cutReply(d, depth+1))
	}
	return all
}

func appendKeyValue(b []byte, kv *KeyValue) []byte {
	b = wire.AppendBytes(wire.AppendBytes(b, kv.Key), kv.Value)
	for _, v := range [...]int64{kv.Create, kv.Mod, kv.Version, kv.Lease} {
		b = binary.AppendVarint(b, v)
	}
	return b
}

func cutKeyValue(d *wire.Decoder) KeyValue {
	return KeyValue{d.Bytes(), d.Bytes(), d.Int(), d.Int(), d.Int(), d.Int()}
}

// cutPrevious reads a flag, and a version if the flag is set.
func cutPrevious(d *wire.Decoder) *KeyValue {
	if d.Flags(1) == 0 {
		return nil
	}
	kv := cutKeyValue(d)
	return &kv
}

func appendKeyValues(b []byte, all []KeyValue) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for i := range all {
		b = appendKeyValue(b, &all[i])
	}
	return b
}

func cutKeyValues(d *wire.Decoder) (all []KeyValue) {
	n := d.Count(6)
	all = slices.Grow(all, n)
	for range n {
		all = append(all, cutKeyValue(d))
	}
	return all
}

func (a *Answer) appendTo(b []byte) []byte {
	b = binary.AppendVarint(binary.AppendVarint(appendKeyValues(b, a.KVs), a.Count), a.Through)
	b = binary.AppendUvarint(append(wire.AppendBytes(b, a.Rest), byte(a.Outcome)), uint64(len(a.Changes)))
	for _, c := range a.Changes {
		b = binary.AppendUvarint(binary.AppendVarint(b, c.Revision), uint64(len(c.Events)))
		for i := range c.Events {
			e := &c.Events[i]
			b = append(appendKeyValue(append(b, wire.Flag(e.Delete, 1)), &e.KV), wire.Flag(e.Prev != nil, 1))
			if e.Prev != nil {
				b = appendKeyValue(b, e.Prev)
			}
		}
	}
	return b
}

func cutAnswer(d *wire.Decoder) *Answer {
	a := &Answer{KVs: cutKeyValues(d), Count: d.Int(), Through: d.Int(), Rest: d.Bytes(), Outcome: cutOutcome(d)}
	for range d.Count(2) {
		c := Change{Revision: d.Int()}
		for range d.Count(8) {
			c.Events = append(c.Events, Event{Delete: d.Flags(1) != 0, KV: cutKeyValue(d), Prev: cutPrevious(d)})
		}
		a.Changes = append(a.Changes, c)
	}
	return a
}

// AppendQuery appends what CutQuery reads.
func AppendQuery(b []byte, q *Query) []byte {
	b = AppendSpan(append(b, byte(q.Kind), wire.Flag(q.KeysOnly, 1), wire.Flag(q.Prev, 1)), q.Span)
	for _, v := range [...]int64{q.At, q.Limit, q.Lease, q.From} {
		b = binary.AppendVarint(b, v)
	}
	if q.Kind == QueryCompare {
		b = appendCompare(b, q.Compare)
	}
	return b
}

// CutQuery reads what AppendQuery wrote. The query shares the bytes.
func CutQuery(d *wire.Decoder) *Query {
	q := &Query{Kind: QueryKind(d.Byte()), KeysOnly: d.Flags(1) != 0, Prev: d.Flags(1) != 0, Span: CutSpan(d),
		At: d.Int(), Limit: d.Int(), Lease: d.Int(), From: d.Int()}
	d.Know(q.Kind <= QueryMiddle)
	if q.Kind == QueryCompare {
		c := cutCompare(d)
		q.Compare = &c
	}
	return q
}
