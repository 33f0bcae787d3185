package grpcserver

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc/credentials"
)

// errHandedOver ends this server's part in a connection that the server of HTTP has taken over.
var errHandedOver = errors.New("the connection speaks HTTP, and has another server")

// HTTP lets h serve other requests than gRPC on the same listeners, with the limits and the log of
// h. The server of gRPC stops it. Call HTTP before Serve.
//
// A client that knows only HTTP/2 is taken for one of gRPC. One that offers TLS both versions may want
// either, so h gets its connections, and has to pass on requests for which IsGRPC is true.
func (s *Server) HTTP(h *http.Server) {
	s.http, s.handed = h, &handoff{conns: make(chan net.Conn), over: make(chan struct{})}
	if s.tls != nil {
		s.tls.NextProtos = []string{"h2", "http/1.1"}
		s.tls.GetConfigForClient = noteOffer(s.tls.GetConfigForClient)
	}
	s.serving.Go(func() { _ = h.Serve(s.handed) }) // it ends with the listener, and never before
}

// IsGRPC reports whether a request is a call of gRPC.
func IsGRPC(r *http.Request) bool {
	return r.ProtoMajor == 2 && isGRPC(r.Header.Get("Content-Type"))
}

// A handshakeConn is a connection during its TLS handshake.
type handshakeConn struct {
	net.Conn
	http1 bool // the client would take HTTP/1.1, too
}

// noteOffer returns a tls.Config.GetConfigForClient that fills in a handshakeConn, and then does what next
// does, unless that is nil.
func noteOffer(next func(*tls.ClientHelloInfo) (*tls.Config, error)) func(*tls.ClientHelloInfo) (*tls.Config, error) {
	return func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if o, ok := hello.Conn.(*handshakeConn); ok {
			o.http1 = slices.Contains(hello.SupportedProtos, "http/1.1")
		}
		if next == nil {
			return nil, nil
		}
		return next(hello)
	}
}

// handshake does the server's part of TLS. It returns errHandedOver if the connection goes to the
// server of HTTP.
func (s *Server) handshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	o := &handshakeConn{Conn: raw}
	c := tls.Server(o, s.tls)
	if err := c.Handshake(); err != nil { // bounded by the deadline of raw
		return nil, nil, err
	}
	state := c.ConnectionState()
	onlyHTTP2 := state.NegotiatedProtocol == "h2" && !o.http1
	switch {
	case !onlyHTTP2 && s.http != nil:
		return nil, nil, s.handOver(c)
	case state.NegotiatedProtocol != "h2": // RFC 9113 §3.3
		return nil, nil, errors.New("the client did not ask for HTTP/2 (ALPN)")
	}
	info := credentials.TLSInfo{State: state}
	info.SecurityLevel = credentials.PrivacyAndIntegrity
	return c, info, nil
}

// sniff hands the connection over if it does not begin like HTTP/2.
func (s *Server) sniff(nc net.Conn, r *bufio.Reader) error {
	const start = 3 // no method of HTTP/1.1 begins like the preface of HTTP/2
	b, err := r.Peek(start)
	if err != nil || s.http == nil || strings.HasPrefix(http2.ClientPreface, string(b)) {
		return err
	}
	return s.handOver(&bufferedConn{nc, r})
}

// A bufferedConn is a connection from which some bytes were read ahead.
type bufferedConn struct {
	net.Conn
	r *bufio.Reader
}

func (b *bufferedConn) Read(p []byte) (int, error) { return b.r.Read(p) }

// handOver gives a connection to the server of HTTP, which closes it.
func (s *Server) handOver(nc net.Conn) error {
	if err := nc.SetDeadline(time.Time{}); err != nil { // that of the handshake
		return err
	}
	select {
	case s.handed.conns <- nc:
		return errHandedOver
	case <-s.handed.over:
		return errStopped
	}
}

// stopHTTP ends the server of HTTP. If it is graceful it waits for requests under way, but not
// for connections that wait for one.
func (s *Server) stopHTTP(graceful bool) {
	if s.http == nil {
		return
	}
	if graceful {
		_ = s.http.Shutdown(context.Background()) // it can only fail to close our own listener, which cannot fail
		return
	}
	_ = s.http.Close()
}

// A handoff is a listener whose connections another one has accepted.
type handoff struct {
	conns chan net.Conn
	once  sync.Once
	over  chan struct{}
}

func (h *handoff) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.over:
		return nil, net.ErrClosed
	}
}

func (h *handoff) Close() error {
	h.once.Do(func() { close(h.over) })
	return nil
}

func (h *handoff) Addr() net.Addr { return inMemory{} }

// Dial returns a connection to the server that takes no way out of the process, and has no TLS.
func (s *Server) Dial(context.Context) (net.Conn, error) {
	client, server := net.Pipe()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping {
		return nil, errStopped
	}
	s.serving.Add(1) // not from zero: somebody who is served dials
	go s.serve(&memoryConn{server})
	return client, nil
}

// A memoryConn comes from this process.
type memoryConn struct{ net.Conn }

func (*memoryConn) RemoteAddr() net.Addr { return inMemory{} }

type inMemory struct{}

func (inMemory) Network() string { return "memory" }
func (inMemory) String() string  { return "this process" }
