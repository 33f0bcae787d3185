package faultinject

import (
	"context"
	"errors"
	"net"
	"sync"
)

// A Partitioner is between a member and the others, and can cut it off from them.
type Partitioner struct {
	mu    sync.Mutex
	cut   bool
	conns map[net.Conn]bool
}

func NewPartitioner() *Partitioner { return &Partitioner{conns: make(map[net.Conn]bool)} }

var errPartitioned = errors.New("cut off from the page")

// set cuts the member off, or connects it again.
func (v *Partitioner) Set(cut bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.cut = cut; cut {
		for c := range v.conns {
			c.Close()
		}
		clear(v.conns)
	}
}

// pass lets a new connection through, or closes it.
func (v *Partitioner) admit(c net.Conn) (net.Conn, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.cut {
		c.Close()
		return nil, errPartitioned
	}
	v.conns[c] = true
	return &trackedConn{c, v}, nil
}

// dial is a transport.Dial.
func (v *Partitioner) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return v.admit(c)
}

// listen returns l with the valve in front.
func (v *Partitioner) WrapListener(l net.Listener) net.Listener { return &partitionedListener{l, v} }

type partitionedListener struct {
	net.Listener
	v *Partitioner
}

// Accept returns the next connection that comes through.
func (g *partitionedListener) Accept() (net.Conn, error) {
	for {
		c, err := g.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c, err := g.v.admit(c); err == nil {
			return c, nil
		}
	}
}

// trackedConn is a connection through a valve.
type trackedConn struct {
	net.Conn
	v *Partitioner
}

// Close has the valve forget the connection.
func (p *trackedConn) Close() error {
	p.v.mu.Lock()
	delete(p.v.conns, p.Conn)
	p.v.mu.Unlock()
	return p.Conn.Close()
}
