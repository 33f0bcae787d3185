// Package grpcserver is a gRPC server over HTTP/2, optimized for many small calls on few connections. It implements
// grpc.ServiceRegistrar, so it takes the handlers that protoc-gen-go-grpc generates, and it works with any gRPC client.
// Package golang.org/x/net/http2 parses frames and decodes header blocks. Codes, status, metadata and the handlers'
// interfaces are those of grpc-go. This package is the part between them.
//
// # Terms
//
// A connection carries streams, and each stream is one call. A call has a header block (method, metadata, timeout),
// messages, and trailers (the status). A flow-control window is how many bytes of DATA one side may send before the
// other grants more. Each stream and the connection have one in each direction.
//
// # The path of a call
//
//  1. The connection's reader reads a frame. A header block that equals an earlier one is not parsed again, because its
//     method and metadata are cached.
//  2. When the request is complete, the reader hands the stream to a worker, which runs the handler. Workers are
//     reused, because their stacks have already grown. A streaming call has its own goroutine from the start.
//  3. The worker appends headers, message and trailers to the connection's buffer under one acquisition of the
//     connection's lock, and wakes the flusher.
//  4. The flusher lets other ready workers append too, and then writes the buffer with one system call. Meanwhile the
//     next buffer fills.
//
// A FastPath replaces the worker for the most common calls. The reader offers it the bytes of the request, and
// whichever goroutine has the answer appends it.
//
// A message that is blocked by flow control or a full buffer waits at its stream. When there is room, the flusher moves
// such messages on, one frame from each stream in turn. SendMsg returns when its message has been moved, so a slow
// reader blocks only the handler that sends to it.
//
// # Locking
//
// One mutex guards the state of a connection, except for a few fields that belong to the reader. Nothing waits, encodes
// or calls a handler while it is held. Only the flusher writes to the socket, because a reader that wrote could
// deadlock with a client that waits for the reader.
//
// # Hostile and broken clients
//
// Every violation of HTTP/2 ends the stream or the connection with the code that RFC 9113 names. Frames that request no
// work (resets, settings, empty frames) draw on a budget that refills slowly. Canceling a call that has started is
// free, because clients with short deadlines do that all the time. Options limit the rate of pings. All buffers are
// bounded: read-ahead on a stream, pending output, headers and header tables. A client that reads nothing for
// PingTimeout is disconnected. The caller must bound the streams of a connection, with Options.MaxStreams.
//
// # What is missing
//
// Requests with a compression other than gzip are Unimplemented. Unary handlers cannot send response metadata:
// grpc.SetHeader and the like return an error there. There is no server push, no priorities and no HTTP/1. A handler
// that panics ends the process, as in any goroutine; one that calls runtime.Goexit has its call reset.
package grpcserver
