package main

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"althing/server/node/wal"
)

// A valve is between a member and the others, and can cut it off from them.
type valve struct {
	mu    sync.Mutex
	cut   bool
	conns map[net.Conn]bool
}

func newValve() *valve { return &valve{conns: make(map[net.Conn]bool)} }

var errCut = errors.New("cut off from the page")

// set cuts the member off, or connects it again.
func (v *valve) set(cut bool) {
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
func (v *valve) pass(c net.Conn) (net.Conn, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.cut {
		c.Close()
		return nil, errCut
	}
	v.conns[c] = true
	return &passing{c, v}, nil
}

// dial is a transport.Dial.
func (v *valve) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return v.pass(c)
}

// listen returns l with the valve in front.
func (v *valve) listen(l net.Listener) net.Listener { return &guarded{l, v} }

type guarded struct {
	net.Listener
	v *valve
}

// Accept returns the next connection that comes through.
func (g *guarded) Accept() (net.Conn, error) {
	for {
		c, err := g.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c, err := g.v.pass(c); err == nil {
			return c, nil
		}
	}
}

// passing is a connection through a valve.
type passing struct {
	net.Conn
	v *valve
}

// Close has the valve forget the connection.
func (p *passing) Close() error {
	p.v.mu.Lock()
	delete(p.v.conns, p.Conn)
	p.v.mu.Unlock()
	return p.Conn.Close()
}

// slowFlush is how much longer each flush takes on a slow disk: as on a full one, or one that dies.
const slowFlush = 300 * time.Millisecond

// A slowable is the directory of a log whose disk can be slow.
type slowable struct {
	wal.FS
	slow *atomic.Bool
}

// Create returns a file on the same disk.
func (s slowable) Create(name string) (wal.File, error) { return s.file(s.FS.Create(name)) }

// Open returns a file on the same disk.
func (s slowable) Open(name string) (wal.File, error) { return s.file(s.FS.Open(name)) }

func (s slowable) file(f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	return slowFile{f, s.slow}, nil
}

type slowFile struct {
	wal.File
	slow *atomic.Bool
}

// Datasync flushes what was written, and takes its time on a slow disk.
func (f slowFile) Datasync() error {
	if f.slow.Load() {
		time.Sleep(slowFlush)
	}
	return f.File.Datasync()
}
