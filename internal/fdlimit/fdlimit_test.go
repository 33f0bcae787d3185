package fdlimit

import (
	"bytes"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A port is a listener whose connections stay open until the test ends.
type port struct {
	net.Listener
	accepted chan net.Conn
}

func listen(t *testing.T, limit func(net.Listener, *slog.Logger) net.Listener, log *slog.Logger) *port {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { l.Close() })
	p := &port{limit(l, log), make(chan net.Conn)}
	go func() {
		for c, err := p.Accept(); err == nil; c, err = p.Accept() {
			_, _ = c.Write([]byte{1}) // The client reports a failure.
			p.accepted <- c
		}
	}()
	return p
}

// leak connects until the listener refuses, and returns the server's ends, which stay open.
func (p *port) leak(t *testing.T) (open []net.Conn) {
	for {
		client, err := net.Dial("tcp", p.Addr().String())
		must(t, err)
		_, err = client.Read(make([]byte, 1))
		must(t, client.Close())
		if err != nil {
			return open
		}
		c := <-p.accepted
		t.Cleanup(func() { c.Close() })
		open = append(open, c)
	}
}

// Clients that leak connections at several ports leave the reserve free, and are served again when some are closed.
func TestLeakLeavesTheReserve(t *testing.T) {
	var before syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 512, Max: before.Max}))
	t.Cleanup(func() { must(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before)) })
	var warnings bytes.Buffer
	quiet := slog.New(slog.DiscardHandler)
	first := listen(t, Clients, slog.New(slog.NewTextHandler(&warnings, nil)))
	second, metrics := listen(t, Clients, quiet), listen(t, Monitors, quiet)

	leaked := first.leak(t)
	if _, isTCP := leaked[0].(*net.TCPConn); len(leaked) < 256 || !isTCP {
		t.Fatalf("clients got %d connections of type %T", len(leaked), leaked[0])
	}
	if _, borrowed := leaked[len(leaked)-3].(*borrowedConn); !borrowed {
		t.Error("no client is served once the lower descriptors are in use")
	}
	// The test's own dialling leaves a descriptor or two free.
	if n := len(first.leak(t)) + len(second.leak(t)); n > 2 {
		t.Errorf("clients got %d more connections", n)
	}
	probes := metrics.leak(t)
	if n := len(probes); n < minReserve/16 || n > minReserve/16+2 {
		t.Fatalf("probes got %d connections", n)
	}
	must(t, probes[len(probes)-1].Close())
	if len(metrics.leak(t)) == 0 {
		t.Error("a probe is refused after another has closed")
	}
	for range Tables() + Peers() + minReserve/16 {
		f, err := os.Open(os.DevNull)
		must(t, err)
		t.Cleanup(func() { f.Close() })
	}
	for _, c := range leaked[:10] {
		must(t, c.Close())
	}
	if len(second.leak(t)) == 0 {
		t.Error("clients are refused after others have closed")
	}
	if n := strings.Count(warnings.String(), "LimitNOFILE"); n != 1 {
		t.Errorf("%d warnings: %s", n, &warnings)
	}
}
