package transport

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
)

// An Overlay takes the connections of an open network, whose peer port is public. A transport that has one refuses all
// connections in which the dialer names a replica ID, because nothing proves that ID.
type Overlay interface {
	// Admit decides whether a connection may begin its handshake. If so, release is called when it has ended.
	Admit(remote net.Addr) (release func(), ok bool)
	// Serve uses a connection after its handshake, until it fails or is closed.
	Serve(conn net.Conn) error
}

var (
	errOpenNetwork = errors.New("this node belongs to an open network, which has no member connections: join it " +
		"with --protocol=nakamoto --join=URL and an empty data directory")
	errClosedCluster = errors.New("this node belongs to a cluster with registered members, and not to an open network")
)

// checkOverlayHello returns an error unless both sides belong to the same open network.
func (t *Transport) checkOverlayHello(h *hello) error {
	switch {
	case t.c.Overlay == nil:
		return errClosedCluster
	case h.purpose != forOverlay:
		return errOpenNetwork
	case h.cluster != t.c.Cluster:
		return fmt.Errorf("it belongs to network %016x, and this node to %016x", h.cluster, t.c.Cluster)
	}
	return nil
}

// admitToOverlay asks the overlay, if there is one, whether a connection may begin.
func (t *Transport) admitToOverlay(conn net.Conn) (release func(), ok bool) {
	if t.c.Overlay == nil {
		return func() {}, true
	}
	return t.c.Overlay.Admit(conn.RemoteAddr())
}

// rejectionLevel is the level at which failed inbound connections are logged. Anybody can cause them on a public port.
func (t *Transport) rejectionLevel() slog.Level {
	if t.c.Overlay != nil {
		return slog.LevelDebug
	}
	return slog.LevelWarn
}

// serveOverlay completes the handshake, and hands the connection over.
func (t *Transport) serveOverlay(conn net.Conn) error {
	if _, err := conn.Write(appendWelcome(nil, t.c.WireVersion)); err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	return t.c.Overlay.Serve(conn)
}

// DialOverlay connects to the Overlay of the node at addr, whose Config.Cluster must be network. A refusal is a
// *RefusedError. ctx limits only the handshake.
func DialOverlay(
	ctx context.Context, dial Dial, addr string, config *tls.Config, network uint64, wireVersion uint8,
) (net.Conn, error) {
	conn, err := connect(ctx, dial, addr, config)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	h := hello{purpose: forOverlay, cluster: network, wireVersion: wireVersion}
	if _, err = conn.Write(h.append(nil)); err == nil {
		err = readAnswer(conn)
	}
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// EncodeFrame returns m as a frame for ReadFrame. It fails if the payload has more than limit bytes.
func EncodeFrame(kind uint8, m encoding.BinaryAppender, limit int) ([]byte, error) {
	return appendFrame(nil, kind, 0, m, limit)
}

// ErrFrameLength says that a frame is empty, or announces more bytes than its reader takes.
var ErrFrameLength = errLength

// ReadFrame reads one frame with a payload of at most limit bytes. The payload shares its memory with no other frame,
// so keeping a small one costs little.
func ReadFrame(r *bufio.Reader, limit int) (Frame, error) {
	head, err := r.Peek(frameHeader)
	if err != nil {
		return Frame{}, err
	}
	size, err := frameSize(head, limit)
	if err != nil || isPing(head) {
		return Frame{}, errLength
	}
	b := make([]byte, size)
	if _, err := io.ReadFull(r, b); err != nil {
		return Frame{}, err
	}
	return parseFrame(b, limit)
}
