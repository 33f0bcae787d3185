package overlay

import (
	"bufio"
	"context"
	"encoding"
	"errors"
	"fmt"
	"net"
	"time"

	"althing/server/node/transport"
)

// A peer is a connection to another node. The overlay's mutex guards the fields that change.
type peer struct {
	conn     net.Conn
	reader   *bufio.Reader
	host     string // the IP address of the other end
	subnet   string
	outbound bool
	picked   string // if it is outbound, the subnet of its entry in the book

	// These are set by the hello.
	nonce  uint64
	listen string // see ListenAddress

	slot   int
	since  time.Time
	dialed []string // addresses at which this node has reached it
	end    context.CancelCauseFunc

	queue  [][]byte // frames
	queued int      // the cost of those, and of the ones that are being written
	wake   chan struct{}

	framesIn, bytesIn, bytesOut, drops, checks, addresses bucket
}

func newPeer(conn net.Conn, outbound bool) *peer {
	host := hostOf(conn.RemoteAddr().String())
	return &peer{conn: conn, reader: bufio.NewReader(conn), host: host, subnet: subnetOf(host), outbound: outbound,
		wake: make(chan struct{}, 1)}
}

// name is how the log and the status call a peer.
func (p *peer) name() string {
	if p.listen != "" {
		return p.listen
	}
	return p.conn.RemoteAddr().String()
}

// A violation is an error that only a faulty peer can cause.
type violation struct{ error }

func (p *peer) readFrame(limit int, timeout time.Duration) (transport.Frame, error) {
	if err := p.conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return transport.Frame{}, err
	}
	f, err := transport.ReadFrame(p.reader, limit)
	if errors.Is(err, transport.ErrFrameLength) {
		err = violation{err}
	}
	return f, err
}

func (p *peer) write(frame []byte) error {
	if err := p.conn.SetWriteDeadline(time.Now().Add(idleTimeout)); err != nil {
		return err
	}
	_, err := p.conn.Write(frame)
	return err
}

func (p *peer) writeFrame(kind byte, m encoding.BinaryAppender) error {
	frame, err := transport.EncodeFrame(kind, m, maxHelloBytes)
	if err != nil {
		return err
	}
	return p.write(frame)
}

var (
	errSelf      = errors.New("the connection leads to this node itself")
	errBanned    = errors.New("the peer is banned")
	errDisplaced = errors.New("another connection has taken its slot")
)

func (o *Overlay) writeHello(p *peer) error {
	return p.writeFrame(frameHello, &hello{o.table.nonce, o.o.Listen, o.Addresses(p.host)})
}

// readHello reads the first frame of a peer, and learns its addresses.
func (o *Overlay) readHello(p *peer) error {
	f, err := p.readFrame(maxHelloBytes, handshakeTimeout)
	if err != nil {
		return fmt.Errorf("read the hello: %w", err)
	}
	h, err := decodeHello(f.Payload)
	if err != nil || f.Kind != frameHello {
		return violation{errMalformed}
	}
	p.nonce, p.listen = h.nonce, ListenAddress(h.listen, p.host)
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case h.nonce == o.table.nonce:
		return errSelf
	case o.gate.banned(p.host, p.listen, o.now()):
		return errBanned
	}
	o.learn(p, append(h.known, p.listen))
	return nil
}

// learn adds addresses from a peer to the book, within addressRate. The caller holds mu.
func (o *Overlay) learn(p *peer, addresses []string) {
	for _, address := range addresses {
		if p.addresses.allow(addressRate, o.now()) && address != o.o.Listen {
			o.book.add(address, p.host)
		}
	}
}

// exchange gives a peer a slot, and carries its frames until the connection ends.
func (o *Overlay) exchange(p *peer) error {
	ctx, end := context.WithCancelCause(o.ctx)
	defer end(nil)
	o.mu.Lock()
	p.end = end
	displaced, err := o.table.add(p, o.now())
	o.mu.Unlock()
	if err != nil {
		return err
	}
	if displaced != nil {
		displaced.end(errDisplaced)
	}
	o.logPeer(p, "connected to a peer", "outbound", p.outbound)
	context.AfterFunc(ctx, func() { p.conn.Close() })
	written := make(chan struct{})
	go func() {
		defer close(written)
		end(o.writeLoop(ctx, p))
	}()
	err = o.readLoop(ctx, p)
	end(err)
	<-written
	o.mu.Lock()
	o.table.remove(p)
	o.queued -= p.queued
	o.mu.Unlock()
	if o.ctx.Err() == nil {
		o.logPeer(p, "disconnected from a peer", "reason", context.Cause(ctx))
	}
	return err
}

// readLoop handles the frames of a peer, no faster than its rates allow.
func (o *Overlay) readLoop(ctx context.Context, p *peer) error {
	if pause := o.firstPause(p); pause > 0 {
		o.o.Sleep(ctx, pause)
	}
	for ctx.Err() == nil {
		f, err := p.readFrame(o.o.MaxMessage, idleTimeout)
		if err != nil {
			return err
		}
		began := o.now()
		deliver, err := o.handle(p, f)
		pause := o.chargeCheck(p, o.o.Since(began))
		if err != nil {
			return violation{err}
		}
		if deliver != nil {
			deliver()
		}
		if pause = max(pause, o.charge(p, len(f.Payload))); pause > 0 {
			o.o.Sleep(ctx, pause)
		}
	}
	return nil
}

func (o *Overlay) handle(p *peer, f transport.Frame) (deliver func(), err error) {
	switch f.Kind {
	case frameMessage:
		return o.receive(p.slot, f.Payload)
	case frameGossip:
		addresses, err := decodeGossip(f.Payload)
		o.mu.Lock()
		defer o.mu.Unlock()
		o.learn(p, addresses)
		return nil, err
	}
	return nil, nil
}

// firstPause returns how long the first frame of a peer must wait, so that a new connection escapes no debt.
func (o *Overlay) firstPause(p *peer) time.Duration {
	if p.outbound {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.checks.spend(allInboundCheckRate, 0, o.now())
}

// chargeCheck counts the time that a frame took to decode and verify, and returns how long the next one must wait.
// While the inbound peers are in debt together, each still has its equal share, so cheap messages hardly wait.
func (o *Overlay) chargeCheck(p *peer, took time.Duration) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	now, micros := o.now(), int(took.Microseconds())
	if p.outbound {
		return p.checks.spend(outboundCheckRate, micros, now)
	}
	atEqualShare := time.Duration(float64(micros*(Slots-maxOutbound)) / allInboundCheckRate.perSecond * 1e9)
	return max(p.checks.spend(inboundCheckRate, micros, now),
		min(o.checks.spend(allInboundCheckRate, micros, now), atEqualShare))
}

// charge counts a received frame, and returns how long the next one must wait. What was sent to the peer or dropped
// counts too, because a small request can ask for a large answer.
func (o *Overlay) charge(p *peer, bytes int) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := o.now()
	o.totals.ReceivedBytes += uint64(bytes)
	return max(p.framesIn.spend(frameRate, 1, now), p.bytesIn.spend(byteRate, bytes, now),
		p.bytesOut.spend(byteRate, 0, now), p.drops.spend(dropRate, 0, now))
}

// writeLoop writes the queue of a peer, and its pings and gossip.
func (o *Overlay) writeLoop(ctx context.Context, p *peer) (err error) {
	ticks, stop := o.o.Clock.Tick(pingEvery)
	defer stop()
	for pings := 0; err == nil; {
		select {
		case <-ctx.Done():
			return nil
		case <-p.wake:
			err = o.flush(p)
		case <-ticks:
			if pings++; pings%int(gossipEvery/pingEvery) == 1 {
				err = p.writeFrame(frameGossip, gossip(o.Addresses(p.host)))
			} else {
				err = p.writeFrame(framePing, gossip(nil))
			}
		}
	}
	return err
}

// flush writes the frames that wait.
func (o *Overlay) flush(p *peer) error {
	o.mu.Lock()
	frames := p.queue
	p.queue = nil
	o.mu.Unlock()
	for i, frame := range frames {
		if err := p.write(frame); err != nil {
			return err
		}
		frames[i] = nil
		o.mu.Lock()
		p.queued -= cost(frame)
		o.queued -= cost(frame)
		o.totals.SentBytes += uint64(len(frame))
		o.mu.Unlock()
	}
	return nil
}

// cost returns what a frame counts for in a queue.
func cost(frame []byte) int { return max(len(frame), minFrameCost) }
