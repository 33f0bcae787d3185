package grpcserver

import (
	"encoding/binary"
	"fmt"
	"io"
	"sync"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// A Long is a reply to a unary call that is too large to be held in memory. An
// interceptor returns it in place of a message. It writes itself piece by piece, no
// faster than the client takes it.
type Long interface {
	Size() int64 // of the message, in bytes
	io.WriterTo  // writes just as many
	io.Closer    // called in any case, when nothing more is written
}

// pieceBytes is how much of a Long waits for the client at a time.
const pieceBytes = 64 << 10

var pieces = sync.Pool{New: func() any { return new([pieceBytes]byte) }}

// sendLong sends a message that writes itself. One that is compressed it returns instead.
func (t *stream) sendLong(l Long) (compressed []byte, err error) {
	defer func() {
		if e := l.Close(); err == nil && e != nil {
			err = fmt.Errorf("close a reply: %w", e)
		}
	}()
	size := l.Size()
	switch {
	case size > maxWindow:
		return nil, status.Errorf(codes.ResourceExhausted, "grpc: message too large (%d bytes)", size)
	case t.route.gzip && size <= maxCompressed:
		return compressLong(l)
	}
	return nil, t.sendPieces(l, size)
}

// sendPieces sends a message of that size piece by piece.
func (t *stream) sendPieces(l Long, size int64) error {
	t.c.mu.Lock() // A reset of the stream reads it.
	t.room = make(chan struct{}, 1)
	t.c.mu.Unlock()
	piece := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(piece)
	w := &chunkWriter{t: t, left: size}
	w.buf = binary.BigEndian.AppendUint32(append(piece[:0], 0), uint32(size))
	_, err := l.WriteTo(w)
	if err == nil {
		err = w.flush()
	}
	if err == nil && w.left != 0 {
		err = fmt.Errorf("a reply of %d bytes lacks %d", size, w.left)
	}
	if err != nil { // the client has part of a message, and must not take that for more
		t.c.mu.Lock()
		t.torn, t.pending = true, nil
		t.c.mu.Unlock()
	}
	return err
}

// A chunkWriter buffers what is written until there is enough to send.
type chunkWriter struct {
	t    *stream
	buf  []byte
	left int64 // of the message
}

func (w *chunkWriter) Write(b []byte) (n int, err error) {
	if w.left -= int64(len(b)); w.left < 0 {
		return 0, fmt.Errorf("a reply is longer than it said")
	}
	for len(b) > 0 {
		if len(w.buf) == cap(w.buf) {
			if err := w.flush(); err != nil {
				return n, err
			}
			if len(b) >= pieceBytes { // It needs no copy.
				if err := w.t.sendBytes(b); err != nil {
					return n, err
				}
				return n + len(b), nil
			}
		}
		k := min(len(b), cap(w.buf)-len(w.buf))
		w.buf = append(w.buf, b[:k]...)
		n, b = n+k, b[k:]
	}
	return n, nil
}

func (w *chunkWriter) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	err := w.t.sendBytes(w.buf)
	w.buf = w.buf[:0]
	return err
}
