package grpcserver_test

import (
	"bytes"
	"fmt"
	"testing"

	"golang.org/x/net/http2"

	"althing/server/grpcserver"
)

// batch writes frames in one go.
func (r *raw) batch(do func(*http2.Framer)) {
	r.t.Helper()
	var all bytes.Buffer
	do(http2.NewFramer(&all, nil))
	_, err := r.Write(all.Bytes())
	r.must(err)
}

// TestShortDeadlines: calls that their client gives up, before or after they are answered, do not end the
// connection, however many they are. It may carry watches.
func TestShortDeadlines(t *testing.T) {
	s := serve(t, grpcserver.Options{})
	r := connect(t, s.address)
	r.must(r.WriteWindowUpdate(0, 1<<30))
	r.headers(1, false, opening("/test.Echo/Both")...)
	id, fields := uint32(3), opening("/test.Echo/Unary", "grpc-timeout", "1m")
	r.headers(id, true, fields...)
	block := r.block(fields...) // it is in the server's table now, and can be sent again
	call := func(to *http2.Framer, id uint32) {
		r.must(to.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: block, EndHeaders: true}))
		r.must(to.WriteData(id, true, message("x")))
	}
	const together = 500
	for range 2 * huge / together {
		first := id + 2
		r.batch(func(to *http2.Framer) { // given up before it is answered
			for range together {
				id += 2
				call(to, id)
				r.must(to.WriteRSTStream(id, http2.ErrCodeCancel))
			}
		})
		first = id + 2
		r.batch(func(to *http2.Framer) {
			for range together {
				id += 2
				call(to, id)
			}
		})
		for answered := 0; answered < together; {
			f, err := r.ReadFrame()
			r.must(err)
			if h, ok := f.(*http2.HeadersFrame); ok {
				_, err := r.dec.DecodeFull(h.HeaderBlockFragment())
				r.must(err)
				if h.StreamID >= first && h.StreamEnded() {
					answered++
				}
			}
		}
		r.batch(func(to *http2.Framer) { // given up while the answer was under way
			for i := first; i <= id; i += 2 {
				r.must(to.WriteRSTStream(i, http2.ErrCodeCancel))
			}
		})
	}
	r.must(r.WriteData(1, true, message("hello")))
	r.answered(1, "hello")
}

// TestContentLength: a request whose length is not the one that it says is malformed. RFC 9113 §8.1.1.
func TestContentLength(t *testing.T) {
	s := serve(t, grpcserver.Options{})
	r := connect(t, s.address)
	id := uint32(1)
	size := len(message("hello"))
	for _, method := range []string{"Unary", "Both"} {
		for _, v := range []struct {
			lengths []string
			fits    bool
		}{
			{[]string{fmt.Sprint(size)}, true},
			{[]string{fmt.Sprint(size), fmt.Sprint(size)}, true}, // RFC 9110 §8.6
			{[]string{fmt.Sprint(size - 1)}, false},
			{[]string{fmt.Sprint(size + 1)}, false},
			{[]string{"0"}, false},
			{[]string{"-1"}, false},
			{[]string{"+1"}, false},
			{[]string{""}, false},
			{[]string{fmt.Sprint(size), "1"}, false},
		} {
			var more []string
			for _, l := range v.lengths {
				more = append(more, "content-length", l)
			}
			r.headers(id, false, opening("/test.Echo/"+method, more...)...)
			r.must(r.WriteData(id, false, message("hello")[:3]))
			r.must(r.WriteData(id, true, message("hello")[3:]))
			if v.fits {
				r.answered(id, "hello")
			} else {
				r.resets(id, http2.ErrCodeProtocol)
			}
			id += 2
		}
	}
	r.headers(id, true, opening("/test.Echo/Unary", "content-length", "5")...)
	r.resets(id, http2.ErrCodeProtocol)
	r.echoes(id+2, "hello")
}

// TestAfterGoAway: what a client had sent on streams that are not taken on any more is ignored, and calls under
// way go on. RFC 9113 §6.8.
func TestAfterGoAway(t *testing.T) {
	s := serve(t, grpcserver.Options{})
	r := connect(t, s.address)
	r.headers(1, false, opening("/test.Echo/Both")...)
	r.must(r.WriteData(1, false, message("hello")))
	r.reads(func(f http2.Frame) bool {
		if h, ok := f.(*http2.HeadersFrame); ok {
			_, err := r.dec.DecodeFull(h.HeaderBlockFragment())
			r.must(err)
		}
		return f.Header().Type == http2.FrameData
	})
	stopped := make(chan struct{})
	go func() { s.GracefulStop(); close(stopped) }()
	var last uint32
	r.reads(func(f http2.Frame) bool {
		switch f := f.(type) {
		case *http2.PingFrame:
			r.must(r.WritePing(true, f.Data))
		case *http2.GoAwayFrame:
			last = f.LastStreamID
		}
		return last == 1
	})
	r.headers(3, false, opening("/test.Echo/Unary")...)
	r.must(r.WriteData(3, false, message("hello")))
	r.must(r.WriteWindowUpdate(3, 100))
	r.must(r.WriteWindowUpdate(3, 0))
	r.must(r.WriteData(3, false, nil))
	r.headers(3, true, "trailer", "of a request")
	r.must(r.WriteRSTStream(3, http2.ErrCodeCancel))
	r.headers(5, true, opening("/test.Echo/Unary", "content-length", "5")...)
	r.must(r.WriteData(1, true, nil))
	if got, _ := r.reply(1); got["grpc-status"] != "0" {
		t.Errorf("a call under way ended with %v", got)
	}
	<-stopped
}
