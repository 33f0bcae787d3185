package transport

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"althing/internal/fdlimit"
	"althing/process"
)

// accept takes connections until the transport is closed.
func (t *Transport) accept() {
	for try := 2; ; try++ {
		conn, err := t.ln.Accept()
		if err == nil {
			try = 1
			t.admit(conn)
			continue
		}
		if t.ctx.Err() != nil {
			return
		}
		t.c.Log.Error("could not accept connections of other members: trying again", "error", err)
		pause := time.NewTimer(t.c.Retry.Delay(try, rand.Float64()))
		select {
		case <-pause.C:
		case <-t.ctx.Done():
			pause.Stop()
			return
		}
	}
}

// admit starts the goroutine of a connection.
func (t *Transport) admit(raw net.Conn) {
	release, ok := t.admitToOverlay(raw)
	if !ok {
		raw.Close()
		return
	}
	conn := asKey(raw)
	if t.c.TLS != nil {
		conn = tls.Server(raw, t.c.TLS)
	}
	if err := t.track(conn); err != nil {
		release()
		return
	}
	most := min(maxInbound, fdlimit.Peers())
	t.mu.Lock()
	full := t.accepted >= most
	if !full {
		t.accepted++
	}
	t.mu.Unlock()
	if full {
		t.c.Log.Log(t.ctx, t.rejectionLevel(), "refused a connection to the port for members: too many are open",
			"remote", raw.RemoteAddr().String(), "most", most)
		t.untrack(conn)
		release()
		return
	}
	if c, ok := raw.(*net.TCPConn); ok {
		c.SetKeepAliveConfig(t.keepAlive()) // without it, the deadlines find a dead peer later
	}
	t.all.Go(func() {
		defer release()
		log := t.c.Log.With("remote", raw.RemoteAddr().String())
		h, err := t.acceptHandshake(conn)
		if err == nil {
			log = log.With("peer", h.from)
			err = t.receive(conn, h)
		}
		t.untrack(conn)
		t.mu.Lock()
		t.accepted--
		t.mu.Unlock()
		if err != nil && t.ctx.Err() == nil {
			level := t.rejectionLevel()
			if !t.isNewCloseReason(h.from, err) {
				level = slog.LevelDebug // once, not once a second
			}
			said := "lost the connection of another member"
			if h.from == 0 {
				said = "rejected connection on peer endpoint" // as etcd says it
			}
			log.Log(t.ctx, level, said, "error", err)
		}
	})
}

// acceptHandshake is the handshake of the side that accepts, but for its answer if
// that is good.
func (t *Transport) acceptHandshake(conn net.Conn) (hello, error) {
	if err := conn.SetDeadline(time.Now().Add(t.c.Timeout)); err != nil {
		return hello{}, err
	}
	var b [helloSize]byte
	if _, err := io.ReadFull(conn, b[:]); err != nil {
		return hello{}, fmt.Errorf("read the hello: %w", unexpectedEOF(err))
	}
	h, err := parseHello(b[:])
	if err == nil {
		err = t.checkHello(&h)
	}
	if err == nil && h.purpose < forIntroduction { // The other purposes have no IDs.
		err = t.verify(conn, h.from)
	}
	if err != nil {
		return h, t.refuse(conn, err)
	}
	return h, nil
}

// refuse tells the other side why, and returns why.
func (t *Transport) refuse(conn net.Conn, why error) error {
	if _, err := conn.Write(appendAnswer(nil, why)); err != nil {
		return errors.Join(why, fmt.Errorf("write the answer: %w", err))
	}
	return fmt.Errorf("refused: %w", why)
}

func (t *Transport) checkHello(h *hello) error {
	switch {
	case h.purpose == forIntroduction && t.c.Introduce == nil:
		return errors.New("this member does not answer questions about the cluster")
	case h.purpose == forIntroduction:
		return nil
	case h.purpose == forOverlay || t.c.Overlay != nil:
		return t.checkOverlayHello(h)
	case slices.Contains(t.c.Former, h.cluster):
		return fmt.Errorf("node %d was %w", h.from, ErrLeftBehind)
	case h.cluster != t.c.Cluster:
		return fmt.Errorf("it belongs to cluster %x, and this node to %x", h.cluster, t.c.Cluster)
	case h.to != t.c.Self:
		return fmt.Errorf("it wants node %d, and this is node %d", h.to, t.c.Self)
	case h.from == 0 || h.from == t.c.Self:
		return fmt.Errorf("it claims to be node %d", h.from)
	case t.c.CheckIncarnation != nil && !t.exchangesDiskState(h.purpose, h.wireVersion):
		return t.c.CheckIncarnation(h.from, h.incarnation)
	}
	return nil
}

func (t *Transport) receive(conn net.Conn, h hello) error {
	switch h.purpose {
	case forStream:
		return t.receiveStream(conn, h.from)
	case forIntroduction:
		return t.introduce(conn)
	case forOverlay:
		return t.serveOverlay(conn)
	}
	in := &inbound{conn: conn, done: make(chan struct{})}
	defer close(in.done)
	t.setWireVersion(h.from, h.wireVersion)
	answer := appendWelcome(nil, t.c.WireVersion)
	if t.exchangesDiskState(h.purpose, h.wireVersion) {
		theirs, err := t.checkDiskState(conn, &h)
		if err != nil {
			return t.refuse(conn, err)
		}
		in.process, answer = theirs.Process, appendAnswer(nil, nil)
	}
	defer func() {
		t.mu.Lock()
		if t.inbound[h.from] == in {
			delete(t.inbound, h.from)
		}
		t.mu.Unlock()
	}()
	err := t.registerInbound(h.from, in)
	if e := conn.SetDeadline(time.Now().Add(t.c.Timeout)); e != nil { // entering may have taken long
		return e
	}
	if err == nil && t.c.CheckIncarnation != nil { // A Remove since the first check did not see this connection.
		err = t.c.CheckIncarnation(h.from, h.incarnation)
	}
	if err != nil {
		return t.refuse(conn, err)
	}
	if _, err := conn.Write(answer); err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	defer t.c.Unheard(h.from)
	t.c.Log.Info("accepted the connection of another member", "peer", h.from, "remote", conn.RemoteAddr().String())
	return t.readFrames(in, h.from)
}

// readFrames hands over what arrives until the connection ends.
func (t *Transport) readFrames(in *inbound, from process.ID) error {
	t.mu.Lock()
	conn, count := in.conn, t.count(from)
	t.mu.Unlock()
	s := splitter{limit: t.c.FrameBytes}
	var frames []Frame
	var pongs []byte
	for {
		// A live peer pings ten times in this time.
		if err := conn.SetDeadline(time.Now().Add(t.c.Timeout)); err != nil {
			return err
		}
		n, err := conn.Read(s.room())
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		s.advance(n)
		count.receivedBytes.Add(uint64(n))
		bad := error(nil)
		frames, pongs, bad = s.split(frames[:0], pongs[:0])
		if len(frames) > 0 {
			count.received.Add(uint64(len(frames)))
			if err := t.c.Handle(from, frames); err != nil {
				return fmt.Errorf("handle: %w", err)
			}
			clear(frames) // or an idle connection would keep payloads alive
		}
		if bad != nil {
			return fmt.Errorf("read: %w", bad)
		}
		if len(pongs) > 0 {
			in.pings.Add(uint64(len(pongs) / frameHeader))
			if err := conn.SetWriteDeadline(time.Now().Add(t.c.Timeout)); err != nil {
				return err
			}
			if _, err := conn.Write(pongs); err != nil {
				return fmt.Errorf("answer a ping: %w", err)
			}
		}
	}
}

// isNewCloseReason reports whether err is another reason than the last for which a connection of
// from was closed.
func (t *Transport) isNewCloseReason(from process.ID, err error) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.closeReasons) > 1000 { // strangers may call themselves anything
		clear(t.closeReasons)
	}
	was := t.closeReasons[from]
	t.closeReasons[from] = err.Error()
	return was != err.Error()
}

// split appends all whole frames to frames, and the answers to pings among
// them to pongs.
func (s *splitter) split(frames []Frame, pongs []byte) ([]Frame, []byte, error) {
	for {
		b, err := s.next()
		if err != nil || b == nil {
			return frames, pongs, err
		}
		if isPing(b) {
			pongs = appendPing(pongs, binary.LittleEndian.Uint32(b[4:]))
			continue
		}
		f, err := parseFrame(b, s.limit)
		if err != nil {
			return frames, pongs, err
		}
		frames = append(frames, f)
	}
}
