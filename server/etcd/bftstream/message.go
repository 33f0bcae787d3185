package bftstream

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"althing/internal/wire"
)

// MaxResults bounds the results, in bytes, that a member tells without being asked. Of longer ones it tells
// the digest, so that no member can fill the memory of a proxy.
const MaxResults = 64 << 10

// MaxAnswer bounds a message of a member, in bytes.
const MaxAnswer = MaxResults + 1<<10

const (
	tagSubmit byte = iota + 1
	tagAsk
	tagReady
	tagResults
	tagDigest
	tagRefusal
)

// A Request is what a proxy says: Submit if there is a command, or else Ask.
type Request struct {
	Signed []byte // a kv.Signed, as kv.Encode writes it
	Number uint64 // of the command asked for
}

// Append appends the bytes of a request.
func (r *Request) Append(b []byte) []byte {
	if r.Signed != nil {
		return append(append(b, tagSubmit), r.Signed...)
	}
	return binary.AppendUvarint(append(b, tagAsk), r.Number)
}

var errMessage = errors.New("not a message of this stream")

// ParseRequest reads a request. It shares the bytes.
func ParseRequest(b []byte) (Request, error) {
	d := wire.Decoder{B: b}
	switch d.Byte() {
	case tagSubmit:
		return Request{Signed: d.B}, nil
	case tagAsk:
		if r := (Request{Number: d.Uint()}); d.Done() {
			return r, nil
		}
	}
	return Request{}, errMessage
}

// An Answer is what a member says of a command: Results, or a Refusal if Why is not nil. Ready has number 0.
type Answer struct {
	Number  uint64
	Results []byte // as AppendResult writes them; nil if they are long
	Size    uint64 // of long results, in bytes
	Digest  [sha256.Size]byte

	Why   *status.Status // the member did not submit the command
	Never bool           // it would not do so later, either
}

// Told returns the answer with the results of a command.
func Told(number uint64, results []byte) Answer {
	if len(results) <= MaxResults {
		return Answer{Number: number, Results: results}
	}
	return Answer{Number: number, Size: uint64(len(results)), Digest: sha256.Sum256(results)}
}

// Append appends the bytes of an answer.
func (a *Answer) Append(b []byte) []byte {
	switch {
	case a.Number == 0:
		return append(b, tagReady)
	case a.Why != nil:
		b = wire.AppendUints(append(b, tagRefusal), a.Number, uint64(a.Why.Code()))
		return wire.AppendString(append(b, wire.Flag(a.Never, 1)), a.Why.Message())
	case a.Size > 0:
		return append(wire.AppendUints(append(b, tagDigest), a.Number, a.Size), a.Digest[:]...)
	}
	return append(wire.AppendUints(append(b, tagResults), a.Number), a.Results...)
}

// ParseAnswer reads an answer. It shares the bytes.
func ParseAnswer(b []byte) (a Answer, err error) {
	d := wire.Decoder{B: b}
	tag := d.Byte()
	if tag == tagReady && d.Done() {
		return a, nil
	}
	a.Number = d.Uint()
	d.Require(a.Number != 0)
	switch tag {
	case tagResults:
		if a.Results = d.B; !d.Bad {
			return a, nil
		}
	case tagDigest:
		a.Size = d.Uint()
		d.Require(a.Size > MaxResults && a.Size <= math.MaxInt32 && len(d.B) == len(a.Digest))
		if !d.Bad {
			copy(a.Digest[:], d.B)
			return a, nil
		}
	case tagRefusal:
		code := d.Uint()
		d.Require(code > uint64(codes.OK) && code <= uint64(codes.Unauthenticated))
		a.Never = d.Flags(1) != 0
		a.Why = status.New(codes.Code(code), string(d.Bytes()))
		if d.Done() {
			return a, nil
		}
	}
	return Answer{}, errMessage
}

// AppendResult appends the result of one command: a response, or an error.
func AppendResult(b, response []byte, err error) []byte {
	if err == nil {
		return wire.AppendBytes(append(b, byte(codes.OK)), response)
	}
	s := status.Convert(err)
	return wire.AppendString(append(b, byte(s.Code())), s.Message())
}

// A Result is that of one command: a response, or an error.
type Result struct {
	Response []byte
	Err      error
}

// ParseResults reads the results of a batch. It shares the bytes.
func ParseResults(b []byte) (all []Result, err error) {
	d := wire.Decoder{B: b}
	for len(d.B) > 0 {
		r, code := Result{}, codes.Code(d.Byte())
		if r.Response = d.Bytes(); d.Bad {
			return nil, errMessage
		}
		if code != codes.OK {
			r = Result{Err: status.Error(code, string(r.Response))}
		}
		all = append(all, r)
	}
	return all, nil
}
