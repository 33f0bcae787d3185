package grpcserver

import (
	"context"
	"encoding/binary"
	"io"
	"slices"
	"sync"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

const (
	// prefixBytes come before each message: whether it is compressed, and its
	// length. gRPC over HTTP/2, "Length-Prefixed-Message".
	prefixBytes = 5
	// keepMessage is the largest buffer of a message that is kept for later.
	keepMessage = 16 << 10
)

// Errors that clients see; the text is grpc-go's.
var (
	errNoRequest = status.Error(codes.Internal,
		"cardinality violation: received no request message from non-client-streaming RPC")
	errRequests = status.Error(codes.Internal,
		"cardinality violation: received multiple request messages for non-client-streaming RPC")
	errCutOff     = status.Error(codes.Internal, io.ErrUnexpectedEOF.Error())
	errCompressed = status.Error(codes.Internal,
		"grpc: compressed flag set with identity or empty encoding")
	errHeaders = status.Error(codes.Internal, "transport: the stream is done or WriteHeader was already called")
)

// A stream is a call. It is the grpc.ServerStream of those that are streams.
type stream struct {
	c     *conn
	id    uint32
	route *route
	ctx   *callContext

	// Of whoever runs the handler.
	decode   func(any) error     // decodeRequest, bound once
	buf      []byte              // for messages that are sent
	rest     func() (any, error) // is run in place of the handler; see Call.Continue
	finished bool
	received bool // a message

	// Under the connection's mutex.
	closed   bool          // off the connection
	ended    bool          // the client has sent all
	asked    bool          // the client has sent something
	left     int64         // bytes that the client says it will still send; less than 0: it did not say
	in       []byte        // what came and was not taken
	inWindow int           // that the client has left
	more     chan struct{} // something came, or the stream ended; nil: nobody waits
	window   int64         // that the client gives us
	pending  []byte        // of a message, that is not gone yet
	room     chan struct{} // pending is gone, or the stream ended; nil: nobody waits
	queued   bool          // in conn.queue
	torn     bool          // part of a message is gone, and the rest will never be
	begun    bool          // the reply
	ending   bool          // with status, after pending
	status   *status.Status
	header   metadata.MD
	trailer  metadata.MD
}

// streams of unary calls are used again: nobody else gets to see them.
var streams = sync.Pool{New: func() any {
	t := new(stream)
	t.decode = t.decodeRequest
	return t
}}

func newStream(c *conn, id uint32, r *route, ctx *callContext) *stream {
	var t *stream
	if m := r.method; m != nil && m.unary != nil {
		t = streams.Get().(*stream)
	} else {
		t = &stream{more: make(chan struct{}, 1), room: make(chan struct{}, 1)}
	}
	t.c, t.id, t.route, t.ctx, t.inWindow = c, id, r, ctx, streamWindow
	return t
}

// recycle gives the stream of a unary call back.
func (t *stream) recycle() {
	in, buf := t.in[:0], t.buf[:0]
	if cap(in) > keepMessage {
		in = nil
	}
	if cap(buf) > keepMessage {
		buf = nil
	}
	*t = stream{decode: t.decode, in: in, buf: buf}
	streams.Put(t)
}

// wake wakes whoever waits for something to happen to the stream.
func (t *stream) wake() {
	for _, c := range []chan struct{}{t.more, t.room} {
		select {
		case c <- struct{}{}:
		default: // nobody waits, or has been woken already
		}
	}
}

// receive takes DATA, of n bytes with its padding, and perhaps the end of the
// request. It reports whether a unary request is whole now, and is to be
// dispatched. c.mu is held.
func (t *stream) receive(data []byte, n int, ended bool) (whole bool) {
	c := t.c
	if t.ended {
		c.reset(t, http2.ErrCodeStreamClosed)
		return false
	}
	if t.inWindow -= n; t.inWindow < 0 {
		c.reset(t, http2.ErrCodeFlowControl)
		return false
	}
	t.asked = t.asked || ended || len(data) > 0
	if t.left >= 0 {
		if t.left -= int64(len(data)); t.left < 0 || ended && t.left > 0 { // RFC 9113 §8.1.1
			c.reset(t, http2.ErrCodeProtocol)
			return false
		}
	}
	t.makeRoom(len(data))
	t.in = append(t.in, data...)
	t.ended = ended
	size, known := t.awaited()
	unary := t.route.method.unary != nil
	switch {
	case known && size > c.s.o.MaxRequestBytes:
		if unary {
			c.end(t, tooLarge(size, c.s.o.MaxRequestBytes))
			return false
		}
	case !ended:
		t.grant(size)
	}
	if unary && ended {
		c.running++
		return true
	}
	t.wake()
	return false
}

// makeRoom grows in, if n more bytes need it, in a few large steps, and no further than the message
// that is awaited: yet no more than a few times what the client has really sent.
func (t *stream) makeRoom(n int) {
	const factor = 4
	need := len(t.in) + n
	if size, known := t.awaited(); known && need > cap(t.in) {
		t.in = slices.Grow(t.in, max(n, min(prefixBytes+size, factor*need)-len(t.in)))
	}
}

// awaited returns how long the next message of in is.
func (t *stream) awaited() (size int, known bool) {
	if len(t.in) < prefixBytes {
		return 0, false
	}
	return int(min(binary.BigEndian.Uint32(t.in[1:]), maxWindow)), true
}

// grant lets the client send more, if there is room for it, or a message of
// that size is awaited which would not come otherwise.
func (t *stream) grant(size int) {
	more := prefixBytes + size - len(t.in) - t.inWindow
	if free := streamWindow - len(t.in) - t.inWindow; free >= streamWindow/2 {
		more = max(more, free)
	}
	if more > 0 {
		t.inWindow += more
		t.c.control(appendWindowUpdate(t.c.out, t.id, uint32(more)))
	}
}

func tooLarge(size, most int) *status.Status {
	return status.Newf(codes.ResourceExhausted, "grpc: received message larger than max (%d vs. %d)", size, most)
}

// runUnary runs the handler of a unary call whose request is whole, and sends
// what it returns.
func (t *stream) runUnary() {
	defer t.leave()
	var reply any
	var err error
	if m := t.route.method; t.rest != nil {
		reply, err = t.rest()
	} else {
		reply, err = m.unary(m.service, t.ctx, t.decode, t.c.s.o.Unary)
	}
	var message []byte
	if long, ok := reply.(Long); ok && err == nil {
		message, err = t.sendLong(long)
	} else if err == nil {
		err = t.encode(reply)
		message = t.buf
	}
	t.finish(message, err)
}

// finish sends the reply to a unary call, or its error, and the end.
func (t *stream) finish(message []byte, err error) {
	c := t.c
	c.mu.Lock()
	defer c.mu.Unlock()
	t.finished = true
	switch {
	case t.closed:
	case err != nil:
		c.end(t, statusOf(err))
	case len(message) == 0:
		c.end(t, nil) // it is gone
	default:
		c.send(t, message)
		c.end(t, nil)
	}
}

// leave ends a call whose handler has returned, or ended its goroutine: then
// the client is not left waiting.
func (t *stream) leave() {
	c := t.c
	c.mu.Lock()
	if !t.finished && !t.closed {
		c.reset(t, http2.ErrCodeInternal)
	}
	c.running--
	ours := t.more == nil && t.closed && !t.queued
	c.mu.Unlock()
	if ours {
		t.recycle()
	}
	c.s.handlers.Done()
}

// runStream runs the handler of a call that is a stream.
func (t *stream) runStream() {
	defer t.leave()
	c, m := t.c, t.route.method
	var err error
	if c.s.o.Stream != nil {
		err = c.s.o.Stream(m.service, t, &m.info, m.stream)
	} else {
		err = m.stream(m.service, t)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	t.finished = true
	if err != nil {
		c.end(t, statusOf(err))
	} else {
		c.end(t, nil)
	}
}

// statusOf returns what a client is told of an error of a handler.
func statusOf(err error) *status.Status {
	if s, ok := status.FromError(err); ok {
		return s
	}
	return status.FromContextError(err)
}

// decodeRequest decodes the one message of a unary call.
func (t *stream) decodeRequest(m any) error {
	size, known := t.awaited()
	switch {
	case len(t.in) == 0:
		return errNoRequest
	case !known || len(t.in) < prefixBytes+size:
		return errCutOff
	case len(t.in) > prefixBytes+size:
		return errRequests
	}
	return t.decodeMessage(t.in, m)
}

// decodeMessage decodes a message with its prefix.
func (t *stream) decodeMessage(b []byte, m any) error {
	switch {
	case b[0] == plainMessage:
	case b[0] == compressedMessage && t.route.gzip:
		var err error
		if b, err = decompress(b, t.c.s.o.MaxRequestBytes); err != nil {
			return err
		}
	case b[0] == compressedMessage:
		return errCompressed
	default:
		return status.Errorf(codes.Internal, "grpc: received unexpected payload format %d", b[0])
	}
	p, ok := m.(proto.Message)
	if !ok {
		return status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %T is none", m)
	}
	if err := proto.Unmarshal(b[prefixBytes:], p); err != nil {
		return status.Errorf(codes.Internal, "grpc: failed to unmarshal the received message: %v", err)
	}
	return nil
}

// encode puts a message with its prefix into t.buf.
func (t *stream) encode(m any) (err error) {
	if e, ok := m.(*Encoded); ok {
		t.buf = e.framed(t.buf)
	} else {
		t.buf, err = appendMessage(t.buf[:0], m)
	}
	if err == nil && t.route.gzip {
		t.buf, err = compress(t.buf)
	}
	return err
}

// appendMessage appends a message with its prefix.
func appendMessage(b []byte, m any) ([]byte, error) {
	p, ok := m.(proto.Message)
	if !ok {
		return b, status.Errorf(codes.Internal, "grpc: error while marshaling: %T is no message", m)
	}
	at := len(b)
	b, err := proto.MarshalOptions{}.MarshalAppend(append(b, 0, 0, 0, 0, 0), p)
	if err != nil {
		return b[:at], status.Errorf(codes.Internal, "grpc: error while marshaling: %v", err)
	}
	n := len(b) - at - prefixBytes
	if int64(n) > maxWindow {
		return b[:at], status.Errorf(codes.ResourceExhausted, "grpc: message too large (%d bytes)", n)
	}
	binary.BigEndian.PutUint32(b[at+1:], uint32(n))
	return b, nil
}

func (t *stream) Context() context.Context { return t.ctx }

func (t *stream) SetHeader(md metadata.MD) error {
	t.c.mu.Lock()
	defer t.c.mu.Unlock()
	if t.begun || t.closed {
		return errHeaders
	}
	t.header = metadata.Join(t.header, md)
	return nil
}

func (t *stream) SendHeader(md metadata.MD) error {
	if err := t.SetHeader(md); err != nil {
		return err
	}
	t.c.mu.Lock()
	defer t.c.mu.Unlock()
	t.c.head(t)
	t.c.wakeFlusher()
	return nil
}

func (t *stream) SetTrailer(md metadata.MD) {
	t.c.mu.Lock()
	defer t.c.mu.Unlock()
	t.trailer = metadata.Join(t.trailer, md)
}

// SendMsg implements grpc.ServerStream. It returns when the message is on its
// way.
func (t *stream) SendMsg(m any) error {
	if e, ok := m.(*Encoded); ok && !t.route.gzip {
		return t.sendBytes(e.withPrefix())
	}
	if err := t.encode(m); err != nil {
		return err
	}
	if err := t.sendBytes(t.buf); err != nil {
		return err
	}
	if cap(t.buf) > keepMessage {
		t.buf = nil // it was large, and a stream that waits need not keep it
	}
	return nil
}

// sendBytes sends b, and returns when it is on its way: then b may be used again.
func (t *stream) sendBytes(b []byte) error {
	c := t.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.closed || t.torn {
		return t.over()
	}
	if c.send(t, b) {
		return nil
	}
	for len(t.pending) > 0 && !t.closed {
		c.mu.Unlock()
		select {
		case <-t.room:
			c.mu.Lock()
		case <-t.ctx.Done():
			c.mu.Lock()
			if !t.closed && len(t.pending) > 0 {
				t.torn, t.pending = true, nil
			}
		}
	}
	if t.closed || t.torn {
		t.buf = nil // the connection may still write of it
		return t.over()
	}
	return nil
}

// over returns why nothing more goes over the stream.
func (t *stream) over() error {
	if err := t.ctx.Err(); err != nil {
		return status.FromContextError(err).Err()
	}
	return status.FromContextError(context.Canceled).Err()
}

func (t *stream) RecvMsg(m any) error {
	b, err := t.next()
	if err == io.EOF && !t.route.method.info.IsClientStream && !t.received {
		err = errNoRequest
	}
	if err != nil {
		return err
	}
	t.received = true
	if err := t.decodeMessage(b, m); err != nil || t.route.method.info.IsClientStream {
		return err
	}
	switch _, err := t.next(); err {
	case io.EOF:
		return nil // there is but one
	case nil:
		return errRequests
	default:
		return err
	}
}

// next waits for a message, and returns it with its prefix; io.EOF when there
// are no more.
func (t *stream) next() ([]byte, error) {
	c := t.c
	c.mu.Lock()
	defer c.mu.Unlock()
	for {
		size, known := t.awaited()
		switch most := c.s.o.MaxRequestBytes; {
		case known && size > most:
			return nil, tooLarge(size, most).Err()
		case known && len(t.in) >= prefixBytes+size:
			b := append([]byte(nil), t.in[:prefixBytes+size]...)
			if t.in = append(t.in[:0], t.in[len(b):]...); len(t.in) == 0 && cap(t.in) > keepMessage {
				t.in = nil
			}
			if !t.ended && !t.closed {
				size, _ = t.awaited()
				t.grant(min(size, most))
			}
			return b, nil
		case t.closed:
			return nil, t.over()
		case t.ended && len(t.in) > 0:
			return nil, errCutOff
		case t.ended:
			return nil, io.EOF
		}
		c.mu.Unlock()
		select {
		case <-t.more:
		case <-t.ctx.Done():
		}
		c.mu.Lock()
		if err := t.ctx.Err(); err != nil {
			return nil, status.FromContextError(err).Err()
		}
	}
}
