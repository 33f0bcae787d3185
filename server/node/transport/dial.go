package transport

import (
	"context"
	"crypto/tls"
	"encoding"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"time"

	"althing/process"
)

// A peer is the outgoing connection to one other node. Its goroutine dials and writes the queued frames.
type peer struct {
	t     *Transport
	id    process.ID
	addr  string
	count *counters
	ctx   context.Context // ends when the peer is removed or re-addressed
	end   context.CancelFunc
	done  chan struct{} // closed when the goroutine has ended
	wake  chan struct{} // holds one: something waits
	tried chan error    // has the result of the first dial: nil if it connected

	mu     sync.Mutex
	up     bool
	buf    []byte // waits to be written
	frames uint64 // in buf

	bulk      [][]byte // frames that wait behind buf
	bulkBytes int      // in bulk

	pingAt time.Time // when the ping in progress was sent; zero: none is
	ping   uint32    // its number
}

func (p *peer) send(kind uint8, group uint32, m encoding.BinaryAppender) bool {
	p.mu.Lock()
	if !p.up || len(p.buf) >= p.t.c.PendingBytes {
		p.mu.Unlock()
		p.count.dropped.Add(1)
		return false
	}
	first := len(p.buf) == 0
	b, err := appendFrame(p.buf, kind, group, m, p.t.c.FrameBytes)
	p.buf = b
	if err == nil {
		p.frames++
	}
	p.mu.Unlock()
	if err != nil {
		p.count.dropped.Add(1)
		p.t.c.Log.Error("dropped a message that cannot be sent", "to", p.id, "kind", kind, "group", group, "error", err)
		return false
	}
	if first {
		p.notify()
	}
	return true
}

func (p *peer) sendBulk(kind uint8, group uint32, m encoding.BinaryAppender) bool {
	if !p.count.connected.Load() {
		p.count.dropped.Add(1)
		return false
	}
	b, err := appendFrame(nil, kind, group, m, p.t.c.FrameBytes)
	p.mu.Lock()
	full := !p.up || p.bulkBytes+len(b) > p.t.c.PendingBytes
	if err == nil && !full {
		p.bulk = append(p.bulk, b)
		p.bulkBytes += len(b)
	}
	p.mu.Unlock()
	if err != nil || full {
		p.count.dropped.Add(1)
		return false
	}
	p.notify()
	return true
}

// take returns what is written next: all that Send brought, and some of what
// SendBulk did. The caller gives the last buffer back.
func (p *peer) take(spare []byte) (buf []byte, frames uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	buf, frames = p.buf, p.frames
	p.buf, p.frames = spare[:0], 0
	for size := 0; len(p.bulk) > 0 && size < bulkBytes; frames++ {
		b := p.bulk[0]
		buf = append(buf, b...)
		size += len(b)
		p.bulkBytes -= len(b)
		p.bulk[0], p.bulk = nil, p.bulk[1:]
	}
	if len(p.bulk) > 0 {
		p.notify()
	}
	return buf, frames
}

func (p *peer) notify() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// run dials until the peer is removed.
func (p *peer) run() {
	defer close(p.done)
	log := p.t.c.Log.With("peer", p.id, "addr", p.addr)
	said := ""
	var graceEnd time.Time // zero unless a lost connection is still to be reported
	for try := 2; ; try++ {
		overdue := !graceEnd.IsZero() && !time.Now().Before(graceEnd)
		conn, err := p.t.dial(p.ctx, p.id, p.addr, forFrames)
		if err = p.hinted(err); err == nil {
			log.Info("connected to another member")
			since := time.Now()
			p.recordFirstDial(nil)
			if err = p.serve(conn); time.Since(since) > p.t.c.Timeout/10 {
				try, said = 2, "" // it worked: begin with short pauses again
			}
			graceEnd, overdue = time.Now().Add(p.t.c.Grace), false
		}
		if p.ctx.Err() != nil {
			return
		}
		if overdue && !p.t.hasInbound(p.id) {
			graceEnd = time.Time{}
			p.t.c.Unreachable(p.id)
		}
		if text := err.Error(); text != said { // once, not once a second
			log.Warn("not connected to another member", "error", err)
			said = text
			if r := new(RefusedError); errors.As(err, &r) && r.Unwrap() != nil {
				p.t.c.Refused(p.id, err)
			}
		}
		p.recordFirstDial(err)
		delay := p.t.c.Retry.Delay(try, rand.Float64())
		if !graceEnd.IsZero() && !overdue { // The dial that decides is not left to the backoff.
			delay = min(delay, time.Until(graceEnd))
		}
		pause := time.NewTimer(delay)
		select {
		case <-pause.C:
		case <-p.ctx.Done():
			pause.Stop()
			return
		}
	}
}

// hasInbound reports whether a peer has a connection to this node.
func (t *Transport) hasInbound(id process.ID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.inbound[id] != nil
}

// recordFirstDial records the result of the first dial.
func (p *peer) recordFirstDial(err error) {
	select {
	case p.tried <- err:
	default:
	}
}

// Tried returns what became of the first try to connect with a peer that was added, once
// that is known: nil if it connected.
func (t *Transport) Tried(ctx context.Context, id process.ID) error {
	p := (*t.peers.Load())[id]
	if p == nil {
		return errors.New("the peer is unknown")
	}
	select {
	case err := <-p.tried:
		p.recordFirstDial(err) // for the next caller
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Unix precedes the name of a socket's file in an address.
const Unix = "unix:"

// A Dial is a function like the one of net.Dialer.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// connect returns a connection with the first of several addresses, separated by commas, that takes it.
func connect(ctx context.Context, dial Dial, addresses string, config *tls.Config) (net.Conn, error) {
	var failed error
	for addr := range strings.SplitSeq(addresses, ",") {
		network, at := "tcp", addr
		if file, ok := strings.CutPrefix(addr, Unix); ok {
			network, at = "unix", file
		}
		conn, err := dial(ctx, network, at) // without delay: Go's default
		switch {
		case err != nil:
			failed = errors.Join(failed, fmt.Errorf("dial: %w", err))
		case config != nil:
			return tlsClient(conn, addr, config), nil
		default:
			return asKey(conn), nil
		}
	}
	return nil, failed
}

// errHandshake marks a failure after the connection was established.
var errHandshake = errors.New("greet")

// dial makes a connection for a purpose. The caller untracks it.
func (t *Transport) dial(ctx context.Context, to process.ID, addr string, purpose byte) (
	net.Conn, error) {
	by := t.c.Dial
	if by == nil {
		by = (&net.Dialer{Timeout: t.c.Timeout, KeepAliveConfig: t.keepAlive()}).DialContext
	}
	conn, err := connect(ctx, by, addr, t.c.TLS)
	if err != nil {
		return nil, err
	}
	if err := t.track(conn); err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	err = t.dialHandshake(conn, to, purpose)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		t.untrack(conn)
		return nil, fmt.Errorf("%w: %w", errHandshake, err)
	}
	return conn, nil
}

// keepAlive finds dead hosts where nothing else does: while an answer to a
// stream is awaited.
func (t *Transport) keepAlive() net.KeepAliveConfig {
	d := t.c.Timeout
	return net.KeepAliveConfig{Enable: true, Idle: d / 2, Interval: d / 8, Count: 4}
}

// dialHandshake is the handshake of the side that dials.
func (t *Transport) dialHandshake(conn net.Conn, to process.ID, purpose byte) error {
	if err := conn.SetDeadline(time.Now().Add(t.c.Timeout)); err != nil {
		return err
	}
	h := hello{purpose: purpose, cluster: t.c.Cluster, from: t.c.Self, to: to,
		incarnation: t.c.Data.Incarnation, wireVersion: t.c.WireVersion}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return fmt.Errorf("write the hello: %w", err)
	}
	if err := t.verify(conn, to); err != nil { // the write has done TLS's handshake
		return err
	}
	wireVersion, err := readWelcome(conn)
	if err != nil {
		return err
	}
	if purpose == forFrames { // The answer to a stream has no wire version.
		t.setWireVersion(to, wireVersion)
	}
	if t.exchangesDiskState(purpose, wireVersion) {
		if err := t.sendDiskState(conn, to); err != nil {
			return err
		}
	}
	return conn.SetDeadline(time.Time{})
}

func (t *Transport) verify(conn net.Conn, id process.ID) error {
	c, ok := conn.(*tls.Conn)
	if !ok || t.c.Verify == nil {
		return nil
	}
	if err := t.c.Verify(id, c.ConnectionState()); err != nil {
		return fmt.Errorf("verify that the certificate is of %d: %w", id, err)
	}
	return nil
}

// serve writes what waits until the connection breaks or the peer is removed.
func (p *peer) serve(conn net.Conn) error {
	gone := make(chan error, 1)
	go func() { gone <- p.readPongs(conn) }()
	p.mu.Lock()
	p.up, p.pingAt = true, time.Time{}
	p.mu.Unlock()
	p.count.connected.Store(true)
	p.count.connects.Add(1)
	now := time.Now()
	p.count.heard.Store(&now)
	p.t.c.Up(p.id)

	err, heard := p.write(conn, gone)

	p.mu.Lock()
	p.up = false
	p.count.dropped.Add(p.frames + uint64(len(p.bulk)))
	p.buf, p.frames, p.bulk, p.bulkBytes = nil, 0, nil, 0
	p.mu.Unlock()
	p.count.connected.Store(false)
	p.t.untrack(conn)
	if !heard {
		<-gone // ends with the connection
	}
	p.t.c.Down(p.id)
	return err
}

// write reports too whether it took the error from gone.
func (p *peer) write(conn net.Conn, gone <-chan error) (err error, heard bool) {
	tick := time.NewTicker(p.t.c.Timeout / 10)
	defer tick.Stop()
	var spare []byte
	for {
		select {
		case <-p.wake:
			// Whoever else is about to send goes first: one write then takes it
			// all. A call to the kernel costs more than all of this.
			runtime.Gosched()
		case <-tick.C:
			if err := p.addPing(); err != nil {
				return err, false
			}
		case err := <-gone:
			return err, true
		case <-p.ctx.Done():
			p.drain(conn, spare)
			return p.ctx.Err(), false
		}
		buf, frames := p.take(spare)
		if len(buf) > 0 {
			if err := p.writeBuf(conn, buf, frames); err != nil {
				return err, false
			}
		}
		if spare = buf; cap(spare) > keepBytes {
			spare = nil
		}
	}
}

func (p *peer) writeBuf(conn net.Conn, buf []byte, frames uint64) error {
	err := conn.SetWriteDeadline(time.Now().Add(p.t.c.Timeout))
	if err == nil {
		_, err = conn.Write(buf)
	}
	if err != nil {
		p.count.dropped.Add(frames)
		return fmt.Errorf("write: %w", err)
	}
	p.count.sent.Add(frames)
	p.count.sentBytes.Add(uint64(len(buf)))
	return nil
}

// drain writes what waits, if that takes no time.
func (p *peer) drain(conn net.Conn, spare []byte) {
	buf, frames := p.take(spare)
	err := conn.SetWriteDeadline(time.Now().Add(drainTimeout))
	if err == nil {
		_, err = conn.Write(buf)
	}
	if err != nil {
		p.count.dropped.Add(frames)
	}
}

// addPing adds a ping unless one is in progress, for too long perhaps.
func (p *peer) addPing() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	switch {
	case p.pingAt.IsZero():
		p.ping++
		p.pingAt = now
		p.buf = appendPing(p.buf, p.ping)
	case now.Sub(p.pingAt) > p.t.c.Timeout:
		return fmt.Errorf("no answer for %v", now.Sub(p.pingAt))
	}
	return nil
}

// readPongs reads the answers to pings, and so notices the end of the connection.
func (p *peer) readPongs(conn net.Conn) error {
	var b [frameHeader]byte
	for {
		if _, err := io.ReadFull(conn, b[:]); err != nil {
			return fmt.Errorf("read: %w", unexpectedEOF(err))
		}
		p.mu.Lock()
		at, ok := p.pingAt, !p.pingAt.IsZero() && isPing(b[:]) && pingNumber(b[:]) == p.ping
		p.pingAt = time.Time{}
		p.mu.Unlock()
		if !ok {
			return fmt.Errorf("read: %x answers no ping", b)
		}
		now := time.Now()
		p.count.rtt.Store(max(1, int64(now.Sub(at))))
		p.count.heard.Store(&now)
	}
}
