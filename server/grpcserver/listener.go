package grpcserver

import (
	"io"
	"net"
)

// Plain returns a listener whose connections have no TLS, for a server that has it at others.
func Plain(l net.Listener) net.Listener { return &listener{l, tlsNever} }

// Mixed returns a listener whose connections have TLS or not, as each client chooses.
func Mixed(l net.Listener) net.Listener { return &listener{l, tlsOptional} }

// A tlsPolicy says whether the connections of a listener have TLS, if the server has it.
type tlsPolicy int

const (
	tlsNever tlsPolicy = iota
	tlsOptional
)

type listener struct {
	net.Listener
	choice tlsPolicy
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &policyConn{Conn: c, choice: l.choice}, nil
}

// A policyConn is a connection of a listener with a tlsPolicy.
type policyConn struct {
	net.Conn
	choice tlsPolicy
	first  []byte // read to find out, and not yet by others
}

func (c *policyConn) Read(p []byte) (int, error) {
	if len(c.first) > 0 {
		n := copy(p, c.first)
		c.first = c.first[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// handshakeRecord is the first byte of a TLS connection: the type of the record (RFC 8446, 5.1). HTTP
// begins with a letter.
const handshakeRecord = 22

// beginsTLS reports whether a connection to a server with TLS has it. It may wait for the first byte.
func beginsTLS(nc net.Conn) (bool, error) {
	switch c := nc.(type) {
	case *memoryConn:
		return false, nil
	case *policyConn:
		if c.choice == tlsNever {
			return false, nil
		}
		c.first = make([]byte, 1)
		if _, err := io.ReadFull(c.Conn, c.first); err != nil {
			return false, err
		}
		return c.first[0] == handshakeRecord, nil
	}
	return true, nil
}
