package faultinject

import (
	"context"
	"errors"
	"net"
	"sync"
)

// A Partitioner tracks the peer connections of one member, so that it can partition the member from the others.
type Partitioner struct {
	mu          sync.Mutex
	partitioned bool
	conns       map[net.Conn]bool
}

// NewPartitioner returns a Partitioner whose member is connected.
func NewPartitioner() *Partitioner { return &Partitioner{conns: make(map[net.Conn]bool)} }

var errPartitioned = errors.New("partitioned by fault injection")

// Set starts or ends the partition. Starting it closes all connections.
func (p *Partitioner) Set(partitioned bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.partitioned = partitioned; partitioned {
		for c := range p.conns {
			c.Close()
		}
		clear(p.conns)
	}
}

// admit tracks a new connection, or closes it during a partition.
func (p *Partitioner) admit(c net.Conn) (net.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.partitioned {
		c.Close()
		return nil, errPartitioned
	}
	p.conns[c] = true
	return &trackedConn{c, p}, nil
}

// Dial is the member's transport.Dial.
func (p *Partitioner) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return p.admit(c)
}

// WrapListener returns a listener that drops connections during a partition.
func (p *Partitioner) WrapListener(l net.Listener) net.Listener { return &partitionedListener{l, p} }

type partitionedListener struct {
	net.Listener
	p *Partitioner
}

// Accept returns the next connection that is admitted.
func (l *partitionedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c, err := l.p.admit(c); err == nil {
			return c, nil
		}
	}
}

// A trackedConn is a connection that a partition closes.
type trackedConn struct {
	net.Conn
	p *Partitioner
}

// Close closes the connection and stops tracking it.
func (c *trackedConn) Close() error {
	c.p.mu.Lock()
	delete(c.p.conns, c.Conn)
	c.p.mu.Unlock()
	return c.Conn.Close()
}
