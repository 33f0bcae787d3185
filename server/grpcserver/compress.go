package grpcserver

import (
	"bytes"
	"encoding/binary"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"
)

// What a message's prefix begins with.
const (
	plainMessage      = 0
	compressedMessage = 1
)

// maxCompressed bounds a Long that is compressed: the length of a message comes first, so all of it has to
// be in memory. A longer one is sent as it is.
const maxCompressed = 16 << 20

// coder compresses the messages of clients that compress theirs.
var coder = encoding.GetCompressor(gzip.Name)

// compress returns a message, with its prefix, compressed if that makes it shorter.
func compress(message []byte) ([]byte, error) {
	b, err := compressed(func(w io.Writer) error {
		_, err := w.Write(message[prefixBytes:])
		return err
	})
	if err != nil || len(b) >= len(message) {
		return message, err
	}
	return b, nil
}

func compressLong(l Long) ([]byte, error) {
	return compressed(func(w io.Writer) error {
		_, err := l.WriteTo(w)
		return err
	})
}

// compressed returns what write writes as a compressed message with its prefix.
func compressed(write func(io.Writer) error) ([]byte, error) {
	to := new(bytes.Buffer)
	to.Write([]byte{compressedMessage, 0, 0, 0, 0})
	w, err := coder.Compress(to)
	if err == nil {
		err = write(w)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, status.Errorf(codes.Internal, "grpc: error while compressing: %v", err)
	}
	b := to.Bytes()
	binary.BigEndian.PutUint32(b[1:], uint32(len(b)-prefixBytes))
	return b, nil
}

// decompress returns a compressed message as it was before, with a prefix. It reads no more than most bytes: a
// small message may stand for a huge one.
func decompress(message []byte, most int) ([]byte, error) {
	r, err := coder.Decompress(bytes.NewReader(message[prefixBytes:]))
	if err != nil {
		return nil, status.Errorf(codes.Internal, "grpc: failed to decompress the message: %v", err)
	}
	if c, ok := r.(io.Closer); ok {
		defer c.Close()
	}
	to := bytes.NewBuffer(make([]byte, prefixBytes, 2*len(message)))
	n, err := io.Copy(to, io.LimitReader(r, int64(most)+1))
	switch {
	case err != nil:
		return nil, status.Errorf(codes.Internal, "grpc: failed to read decompressed data: %v", err)
	case n > int64(most):
		return nil, status.Errorf(codes.ResourceExhausted,
			"grpc: received message after decompression larger than max %d", most)
	}
	return to.Bytes(), nil
}
