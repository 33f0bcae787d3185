package bftstream

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const service = "althing.Batches"

// The methods of the service.
const (
	Talk  = "/" + service + "/Talk"  // the stream of Requests and Answers
	Fetch = "/" + service + "/Fetch" // results of a command, in pieces; the request is an Ask
)

// MaxPiece bounds a piece of long results, in bytes.
const MaxPiece = 1 << 20

// A Handler is the side of the member.
type Handler interface {
	Talk(grpc.ServerStream) error
	Fetch(number uint64, to grpc.ServerStream) error
}

// talk is both directions at any time, fetch one answer in pieces.
var (
	talk  = grpc.StreamDesc{StreamName: "Talk", Handler: serveTalk, ServerStreams: true, ClientStreams: true}
	fetch = grpc.StreamDesc{StreamName: "Fetch", Handler: serveFetch, ServerStreams: true}
)

// Register adds the service to a server.
func Register(to grpc.ServiceRegistrar, h Handler) {
	to.RegisterService(&grpc.ServiceDesc{ServiceName: service, HandlerType: (*Handler)(nil),
		Streams: []grpc.StreamDesc{talk, fetch}}, h)
}

func serveTalk(h any, s grpc.ServerStream) error { return h.(Handler).Talk(s) }

func serveFetch(h any, s grpc.ServerStream) error {
	b, err := Receive(s)
	if err != nil {
		return err
	}
	r, err := ParseRequest(b)
	if err != nil {
		return err
	}
	return h.(Handler).Fetch(r.Number, s)
}

// OpenTalk opens the stream to a member.
func OpenTalk(ctx context.Context, c grpc.ClientConnInterface) (grpc.ClientStream, error) {
	return c.NewStream(ctx, &talk, Talk, grpc.MaxCallRecvMsgSize(MaxAnswer))
}

// OpenFetch asks a member for the results of a command.
func OpenFetch(ctx context.Context, c grpc.ClientConnInterface, number uint64) (grpc.ClientStream, error) {
	s, err := c.NewStream(ctx, &fetch, Fetch, grpc.MaxCallRecvMsgSize(2*MaxPiece))
	if err != nil {
		return nil, err
	}
	if err := Send(s, (&Request{Number: number}).Append(nil)); err != nil {
		return nil, err
	}
	return s, s.CloseSend()
}

// Send sends bytes over a stream of either side.
func Send(s interface{ SendMsg(any) error }, b []byte) error {
	return s.SendMsg(&wrapperspb.BytesValue{Value: b})
}

// Receive receives bytes over a stream of either side.
func Receive(s interface{ RecvMsg(any) error }) ([]byte, error) {
	var m wrapperspb.BytesValue
	err := s.RecvMsg(&m)
	return m.GetValue(), err
}
