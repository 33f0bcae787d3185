package simnet

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"althing/sim/rng"
)

var hostA, hostB = netip.MustParseAddr("127.1.0.1"), netip.MustParseAddr("127.1.0.2")

type pair struct {
	*Network
	a, b           *Process
	client, server net.Conn
}

// connected calls f in virtual time with a connection from host A to host B.
func connected(t *testing.T, f func(*testing.T, pair)) {
	synctest.Test(t, func(t *testing.T) {
		p := pair{Network: New(rng.New(1, 0), time.Millisecond)}
		p.a, p.b = p.Start(hostA), p.Start(hostB)
		l, err := p.b.Listen(80)
		if err == nil {
			p.client, err = p.a.Dial(t.Context(), "tcp", l.Addr().String())
		}
		if err == nil {
			p.server, err = l.Accept()
		}
		if err != nil {
			t.Fatal(err)
		}
		f(t, p)
	})
}

func read(c net.Conn, within time.Duration) error {
	c.SetReadDeadline(time.Now().Add(within))
	_, err := c.Read(make([]byte, 1))
	return err
}

func expect(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestStreamArrivesInOrder(t *testing.T) {
	connected(t, func(t *testing.T, p pair) {
		var sent []byte
		for i := range 3 * window {
			sent = append(sent, byte(i%251))
		}
		go func() {
			for at := 0; at < len(sent); at += 1024 {
				p.client.Write(sent[at : at+1024])
			}
			p.client.Close()
		}()
		if got, err := io.ReadAll(p.server); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("%d of %d bytes: %v", len(got), len(sent), err)
		}
	})
}

func TestWriterWaitsForTheReader(t *testing.T) {
	connected(t, func(t *testing.T, p pair) {
		p.client.SetWriteDeadline(time.Now().Add(time.Second))
		_, err := p.client.Write(make([]byte, window+1))
		expect(t, "a write beyond the window", err, os.ErrDeadlineExceeded)
	})
}

func TestCutHoldsOneDirection(t *testing.T) {
	connected(t, func(t *testing.T, p pair) {
		heal := p.Cut(hostA, hostB)
		p.client.Write([]byte{1})
		p.server.Write([]byte{2})
		expect(t, "the open direction", read(p.client, time.Second), nil)
		expect(t, "the cut direction", read(p.server, time.Second), os.ErrDeadlineExceeded)
		heal()
		expect(t, "after the cut", read(p.server, time.Second), nil)
		p.Cut(hostA, hostB)
		expect(t, "a long cut", read(p.server, time.Hour), syscall.ETIMEDOUT)
	})
}

func TestKillClosesSockets(t *testing.T) {
	connected(t, func(t *testing.T, p pair) {
		p.b.Kill()
		expect(t, "read", read(p.client, time.Second), io.EOF)
		_, err := p.a.Dial(t.Context(), "tcp", p.server.LocalAddr().String())
		expect(t, "dial", err, syscall.ECONNREFUSED)
	})
}

func TestPowerLossIsSilentUntilTheHostIsBack(t *testing.T) {
	connected(t, func(t *testing.T, p pair) {
		p.b.PowerOff()
		p.client.Write([]byte{1})
		expect(t, "while it is off", read(p.client, time.Second), os.ErrDeadlineExceeded)
		p.Start(hostB)
		p.client.Write([]byte{1})
		expect(t, "when it is back", read(p.client, time.Second), syscall.ECONNRESET)
	})
}
