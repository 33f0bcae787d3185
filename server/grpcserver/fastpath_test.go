package grpcserver_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"althing/server/grpcserver"
)

func encoded(text string) *grpcserver.Encoded {
	e := new(grpcserver.Encoded)
	e.Reset()
	e.B, _ = proto.MarshalOptions{}.MarshalAppend(e.B, wrapperspb.Bytes([]byte(text))) // bytes always can be
	return e
}

// withShortcut has f offered the text of each unary call.
func withShortcut(f func(c grpcserver.Call, text string) bool) grpcserver.Options {
	return grpcserver.Options{FastPath: func(string, metadata.MD) grpcserver.FastPath {
		return func(c grpcserver.Call, request []byte) bool {
			in := new(bytesValue)
			return proto.Unmarshal(request, in) == nil && f(c, string(in.GetValue()))
		}
	}}
}

func TestShortcut(t *testing.T) {
	large := strings.Repeat("x", 3<<20) // more than any window
	s := serve(t, withShortcut(func(c grpcserver.Call, text string) bool {
		switch text {
		case "decline":
			return false
		case "fail":
			c.Fail(status.Error(codes.NotFound, "not here"))
		case "continue":
			c.Continue(func() (any, error) { return wrapperspb.Bytes([]byte("continued")), nil })
		case "large":
			go c.Answer(encoded(large))
		default:
			c.Answer(encoded("short"))
		}
		return true
	}))
	c := dial(t, s.address, nil)
	for range 3 { // streams are used again
		answers(t, c, "continue", "continued")
		answers(t, c, "decline", "decline")
		answers(t, c, "any", "short")
		answers(t, c, "large", large)
		answers(t, c, large[:20<<10], large[:20<<10]) // too large to be offered
		fails(t, c, "fail", codes.NotFound, "not here")
	}
}

// A call that a fast path has taken is waited for like a handler, and its context ends when the client goes.
func TestShortcutOutlivesItsCaller(t *testing.T) {
	taken := make(chan grpcserver.Call, 1)
	s := serve(t, withShortcut(func(c grpcserver.Call, _ string) bool { taken <- c; return true }))
	conn := dial(t, s.address, nil)
	go say(within(t), conn, "wait")
	call := <-taken
	conn.Close()
	<-call.Context().Done()
	stopped := make(chan struct{})
	go func() { s.GracefulStop(); close(stopped) }()
	select {
	case <-stopped:
		t.Fatal("the server has stopped before the call ended")
	default:
	}
	call.Answer(encoded("too late"))
	<-stopped
}
