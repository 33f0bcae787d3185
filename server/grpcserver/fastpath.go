package grpcserver

import (
	"context"
	"encoding/binary"
)

// A FastPath is offered a unary call by the reader of its connection, and must not wait. If it returns true, it has
// taken the call: Options.Unary and the handler do not see it, and no goroutine waits for its answer. request is the
// message, and is valid until the call is ended.
type FastPath func(c Call, request []byte) (taken bool)

// maxFastPathBytes bounds the requests that are offered: other calls of the connection wait meanwhile.
const maxFastPathBytes = 8 << 10

// A Call is one that a FastPath has taken. Any goroutine ends it with one call of Answer, Fail or Continue,
// none of which waits. After that the Call belongs to another request.
type Call struct{ t *stream }

// tryFastPath reports whether the fast path of its route has taken a call.
func (t *stream) tryFastPath() bool {
	size, known := t.awaited()
	if t.route.fastPath == nil || !known || size > maxFastPathBytes || len(t.in) != prefixBytes+size ||
		t.in[0] != plainMessage {
		return false // the handler says what is wrong with it
	}
	return t.route.fastPath(Call{t}, t.in[prefixBytes:])
}

// Context returns the context that a handler would get.
func (c Call) Context() context.Context { return c.t.ctx }

// Answer sends the reply.
func (c Call) Answer(reply *Encoded) {
	c.t.buf = reply.framed(c.t.buf)
	c.t.finish(c.t.buf, nil)
	c.t.leave()
}

// Fail sends an error.
func (c Call) Fail(err error) {
	c.t.finish(nil, err)
	c.t.leave()
}

// Continue has a worker run f, which may wait, and send what it returns.
func (c Call) Continue(f func() (reply any, err error)) {
	c.t.rest = f
	c.t.c.s.assign(c.t)
}

// Encoded is a message that its sender has encoded. A pointer to it may stand for a message in SendMsg, and as the
// reply of an interceptor. Reset begins one, also after it was sent; the sender appends the fields to B.
type Encoded struct {
	B []byte // room for the prefix, and the message
}

// Reset makes e the empty message.
func (e *Encoded) Reset() { e.B = append(e.B[:0], make([]byte, prefixBytes)...) }

// withPrefix returns the message with its prefix, in the memory of e.
func (e *Encoded) withPrefix() []byte {
	binary.BigEndian.PutUint32(e.B[1:], uint32(len(e.B)-prefixBytes))
	return e.B
}

// framed returns the message with its prefix: a copy in buf if it is small, or else the memory of e, which e gives up.
func (e *Encoded) framed(buf []byte) []byte {
	if len(e.withPrefix()) <= keepMessage {
		return append(buf[:0], e.B...)
	}
	buf, e.B = e.B, nil
	return buf
}
