package grpcserver_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"althing/server/grpcserver"
)

// zipped is a message as a client sends it that compresses.
func zipped(t *testing.T, m []byte) []byte {
	t.Helper()
	var b bytes.Buffer
	w, err := encoding.GetCompressor(gzip.Name).Compress(&b)
	if err == nil {
		_, err = w.Write(m[5:])
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return append(binary.BigEndian.AppendUint32([]byte{1}, uint32(b.Len())), b.Bytes()...)
}

// TestCompression: a client that compresses its requests gets compressed replies, also to streams.
func TestCompression(t *testing.T) {
	s := serve(t, grpcserver.Options{MaxRequestBytes: 1 << 20})
	c := dial(t, s.address, nil, grpc.WithDefaultCallOptions(grpc.UseCompressor(gzip.Name)))
	for _, text := range []string{"", "hello", strings.Repeat("hello", 10_000)} {
		answers(t, c, text, text)
	}
	if got, err := say(within(t), c, sayOf(3<<20)); err != nil || len(got) != 3<<20 {
		t.Errorf("a large reply: %d bytes, %v", len(got), err)
	}
	fails(t, c, sayPlain, codes.Unknown, "so it is")
	fails(t, c, strings.Repeat("x", 1<<20), codes.ResourceExhausted, "after decompression larger than max 1048576")
	to := open(t, within(t), c, "Both")
	for i := range 10 {
		want := strings.Repeat(fmt.Sprint(i), 1+1000*i)
		out := new(bytesValue)
		if err := to.SendMsg(wrapperspb.Bytes([]byte(want))); err != nil {
			t.Fatal(err)
		}
		if err := to.RecvMsg(out); err != nil || string(out.GetValue()) != want {
			t.Errorf("message %d comes back as %.20q, %v", i, out.GetValue(), err)
		}
	}

	r := connect(t, s.address)
	long := message(strings.Repeat("x", 5000))
	for id, v := range map[uint32]struct {
		encoding   string
		request    []byte
		reply      []byte
		code, says string
	}{
		1:  {"gzip", zipped(t, long), zipped(t, long), "0", ""},
		3:  {"gzip", long, zipped(t, long), "0", ""},
		5:  {"gzip", message("x"), message("x"), "0", ""}, // compressed it would be longer
		7:  {"identity", zipped(t, long), nil, "13", "compressed flag set with identity or empty encoding"},
		9:  {"gzip", append([]byte{1}, long[1:]...), nil, "13", "failed to decompress the message"},
		11: {"gzip", zipped(t, long)[:50], nil, "13", "unexpected EOF"},
	} {
		r := connect(t, s.address)
		r.headers(id, false, opening("/test.Echo/Unary", "grpc-encoding", v.encoding)...)
		r.must(r.WriteData(id, true, v.request))
		fields, data := r.reply(id)
		if fields["grpc-status"] != v.code || !strings.Contains(fields["grpc-message"], v.says) ||
			!bytes.Equal(data, v.reply) || v.code == "0" && fields["grpc-encoding"] != "gzip" {
			t.Errorf("%d: the reply is %v, %.20q", id, fields, data)
		}
	}
	r.echoes(1, "hello")
}

// A tale is a reply that writes itself.
type tale struct{ b []byte }

func (l *tale) Size() int64                        { return int64(len(l.b)) }
func (l *tale) WriteTo(w io.Writer) (int64, error) { return io.Copy(w, bytes.NewReader(l.b)) }
func (l *tale) Close() error                       { return nil }

// TestLongCompression: so does a reply that writes itself, unless it is too large to be held in memory.
func TestLongCompression(t *testing.T) {
	s := serve(t, grpcserver.Options{Unary: func(_ context.Context, r any, _ *grpc.UnaryServerInfo, _ grpc.UnaryHandler,
	) (any, error) {
		var n int
		if _, err := fmt.Sscan(string(r.(*bytesValue).GetValue()), &n); err != nil {
			return nil, status.Error(codes.InvalidArgument, err.Error())
		}
		b, err := proto.Marshal(wrapperspb.Bytes(make([]byte, n)))
		return &tale{b}, err
	}})
	c := dial(t, s.address, nil, grpc.WithDefaultCallOptions(
		grpc.UseCompressor(gzip.Name), grpc.MaxCallRecvMsgSize(64<<20)))
	for _, n := range []int{1000, 1 << 20, 17 << 20} {
		_, before := s.Traffic()
		got, err := say(within(t), c, fmt.Sprint(n))
		_, after := s.Traffic()
		if err != nil || len(got) != n {
			t.Errorf("%d bytes: %d, %v", n, len(got), err)
		}
		if sent, small := int(after-before), n <= 16<<20; small != (sent < n/2) {
			t.Errorf("%d bytes took %d", n, sent)
		}
	}
}
