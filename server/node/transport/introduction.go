package transport

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"strings"
	"time"
)

// maxIntroduction bounds what Ask reads: 4096 members with long URLs.
const maxIntroduction = 1 << 20

// Ask returns what the node at addr tells whoever asks it about its cluster: its
// Config.Introduce. The node refuses, with a *RefusedError, if it is of an earlier
// release, or cannot tell now. The configuration is that of one that calls.
func Ask(ctx context.Context, addr string, config *tls.Config) ([]byte, error) {
	return AskVia(ctx, new(net.Dialer).DialContext, addr, config)
}

// AskVia is like Ask, but connects with dial.
func AskVia(ctx context.Context, dial Dial, addr string, config *tls.Config) ([]byte, error) {
	conn, err := connect(ctx, dial, addr, config)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	b, err := ask(conn)
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return b, withHint(err, diagnose(err, false))
}

func ask(conn net.Conn) ([]byte, error) {
	h := hello{purpose: forIntroduction}
	if _, err := conn.Write(h.append(nil)); err != nil {
		return nil, fmt.Errorf("write the hello: %w", err)
	}
	if err := readAnswer(conn); err != nil {
		return nil, err
	}
	var head [8]byte // length 4, CRC-32C 4
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return nil, fmt.Errorf("read the introduction: %w", unexpectedEOF(err))
	}
	n := binary.LittleEndian.Uint32(head[:])
	if n > maxIntroduction {
		return nil, fmt.Errorf("read the introduction: %d bytes, of %d at most", n, maxIntroduction)
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(conn, b); err != nil {
		return nil, fmt.Errorf("read the introduction: %w", unexpectedEOF(err))
	}
	if crc32.Checksum(b, castagnoli) != binary.LittleEndian.Uint32(head[4:]) {
		return nil, fmt.Errorf("read the introduction: %w", errChecksum)
	}
	return b, nil
}

// tlsClient returns the side of TLS that calls addr. The certificate of a member at a socket's file has to
// be for localhost.
func tlsClient(conn net.Conn, addr string, config *tls.Config) net.Conn {
	config = config.Clone()
	if config.ServerName == "" {
		if host, _, err := net.SplitHostPort(addr); err == nil {
			config.ServerName = host
		}
		if strings.HasPrefix(addr, Unix) {
			config.ServerName = "localhost"
		}
	}
	return tls.Client(conn, config)
}

// introduce answers whoever asks about the cluster.
func (t *Transport) introduce(conn net.Conn) error {
	ctx, cancel := context.WithTimeout(t.ctx, t.c.Timeout/2)
	defer cancel()
	text, err := t.c.Introduce(ctx)
	if err != nil {
		return t.refuse(conn, err)
	}
	if err := conn.SetDeadline(time.Now().Add(t.c.Timeout)); err != nil {
		return err
	}
	b := appendAnswer(nil, nil)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(text)))
	b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(text, castagnoli))
	if _, err := conn.Write(append(b, text...)); err != nil {
		return fmt.Errorf("write the introduction: %w", err)
	}
	return nil
}
