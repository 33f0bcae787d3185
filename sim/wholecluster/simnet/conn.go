package simnet

import (
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"
)

// window is how many bytes may be written and not yet read. It is small, so that backpressure is reached.
const window = 128 << 10

// A segment is the data of one write, or the end of the stream if it has none.
type segment struct {
	data    []byte
	arrives time.Time
}

// A conn is one end of a connection.
type conn struct {
	net     *Network
	owner   *Process
	local   netip.AddrPort
	peer    *conn
	changed sync.Cond

	inbox    []segment
	buffered int // bytes in inbox

	readBy, writeBy time.Time
	err             error // ends all reads and writes
	closed          bool
	orphaned        bool        // the peer's host has lost power
	keepAlive       *time.Timer // runs while the peer's host is unreachable

	alarm   *time.Timer // wakes readers and writers
	alarmAt time.Time
}

func (n *Network) newConn(owner *Process, local netip.AddrPort) *conn {
	c := &conn{net: n, owner: owner, local: local}
	c.changed.L, n.conns[c] = &n.mu, true
	return c
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.local) }

func (c *conn) reachable() bool { return c.net.reachable(c.local.Addr(), c.peer.local.Addr()) }

// reconsider is called after each change of the network.
func (c *conn) reconsider() {
	c.changed.Broadcast()
	switch healthy := c.reachable() && !c.orphaned; {
	case healthy && c.keepAlive != nil:
		c.keepAlive.Stop()
		c.keepAlive = nil
	case !healthy && c.keepAlive == nil:
		c.keepAlive = time.AfterFunc(deadAfter, func() {
			c.net.mu.Lock()
			defer c.net.mu.Unlock()
			c.fail(syscall.ETIMEDOUT)
			c.peer.fail(syscall.ETIMEDOUT)
		})
	}
}

func (c *conn) fail(err error) {
	if c.err == nil {
		c.err, c.inbox, c.buffered = err, nil, 0
	}
	delete(c.net.conns, c)
	c.changed.Broadcast()
	c.peer.changed.Broadcast()
}

// wait blocks until something changes, or until the earliest of some times. It ignores those that are zero.
func (c *conn) wait(times ...time.Time) {
	for _, at := range times {
		if !at.IsZero() && (c.alarmAt.IsZero() || at.Before(c.alarmAt)) {
			c.alarmAt = at
			if c.alarm == nil {
				c.alarm = time.AfterFunc(time.Until(at), c.ring)
			}
			c.alarm.Reset(time.Until(at))
		}
	}
	c.changed.Wait()
}

func (c *conn) ring() {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.alarmAt = time.Time{}
	c.changed.Broadcast()
}

// check returns the error that ends an operation with a deadline.
func (c *conn) check(op string, deadline time.Time) error {
	switch {
	case c.err != nil:
		return opError(op, c.peer.local, c.err)
	case !deadline.IsZero() && !time.Now().Before(deadline):
		return opError(op, c.peer.local, os.ErrDeadlineExceeded)
	}
	return nil
}

func (c *conn) Read(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for {
		if err := c.check("read", c.readBy); err != nil {
			return 0, err
		}
		var next time.Time
		if len(c.inbox) > 0 && c.net.open(c.peer.local.Addr(), c.local.Addr()) {
			if next = c.inbox[0].arrives; !time.Now().Before(next) {
				return c.take(b)
			}
		}
		c.wait(c.readBy, next)
	}
}

// take copies the segments that have arrived.
func (c *conn) take(b []byte) (n int, err error) {
	if c.inbox[0].data == nil {
		return 0, io.EOF
	}
	for now := time.Now(); n < len(b) && len(c.inbox) > 0; {
		s := &c.inbox[0]
		if s.data == nil || now.Before(s.arrives) {
			break
		}
		k := copy(b[n:], s.data)
		if n, s.data = n+k, s.data[k:]; len(s.data) == 0 {
			c.inbox = c.inbox[1:]
		}
	}
	if c.buffered >= window {
		c.peer.changed.Broadcast()
	}
	c.buffered -= n
	return n, nil
}

func (c *conn) Write(b []byte) (n int, err error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for n < len(b) {
		if err := c.check("write", c.writeBy); err != nil {
			return n, err
		}
		switch room := window - c.peer.buffered; {
		case c.peer.err != nil && c.reachable(): // The other host answers with a reset.
			c.net.later(c, func() { c.fail(syscall.ECONNRESET) })
			return len(b), nil
		case room <= 0:
			c.wait(c.writeBy)
		default:
			part := slices.Clone(b[n:min(len(b), n+room)])
			c.send(part)
			n += len(part)
		}
	}
	return n, nil
}

// later calls f after a round trip on a connection, with the lock held.
func (n *Network) later(c *conn, f func()) {
	from, to := c.local.Addr(), c.peer.local.Addr()
	time.AfterFunc(n.delay(from, to)+n.delay(to, from), func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		f()
	})
}

func (c *conn) send(data []byte) {
	to := c.peer
	to.inbox = append(to.inbox, segment{data, time.Now().Add(c.net.delay(c.local.Addr(), to.local.Addr()))})
	if to.buffered += len(data); len(to.inbox) == 1 {
		to.changed.Broadcast()
	}
}

func (c *conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.closed {
		return opError("close", c.peer.local, net.ErrClosed)
	}
	c.close()
	return nil
}

func (c *conn) close() {
	if c.err == nil {
		c.send(nil)
	}
	c.closed, c.err = true, nil
	c.fail(net.ErrClosed)
}

func (c *conn) SetDeadline(t time.Time) error      { return c.setDeadlines(t, &c.readBy, &c.writeBy) }
func (c *conn) SetReadDeadline(t time.Time) error  { return c.setDeadlines(t, &c.readBy) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.setDeadlines(t, &c.writeBy) }

func (c *conn) setDeadlines(t time.Time, deadlines ...*time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for _, d := range deadlines {
		if !t.IsZero() && (d.IsZero() || t.Before(*d)) { // A waiter notices a later deadline when its alarm rings.
			c.changed.Broadcast()
		}
		*d = t
	}
	return nil
}
