package transport

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

// Whichever way an HTTP proxy treats the hello, the log and Peer.Hint name it.
func TestBehindHTTPProxy(t *testing.T) {
	const badRequest = "HTTP/1.1 400 Bad Request\r\n\r\n"
	for name, c := range map[string]struct {
		answer string
		change func(*Config)
		want   error
	}{
		"answers":     {badRequest, nil, errHTTPAnswer},
		"answers TLS": {badRequest, func(c *Config) { c.TLS = new(tls.Config) }, errHTTPAnswer},
		"waits":       {"", func(c *Config) { c.Timeout = 100 * time.Millisecond }, errNoAnswer},
	} {
		t.Run(name, func(t *testing.T) {
			proxy, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			defer proxy.Close()
			go func() {
				for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
					_, _ = io.WriteString(conn, c.answer) // The member reports what it got.
					_, _ = io.Copy(io.Discard, conn)
					conn.Close()
				}
			}()
			a := start(t, 1, "127.0.0.1:0", c.change)
			a.Add(2, proxy.Addr().String())
			err = a.Tried(t.Context(), 2)
			if hint := a.Peers()[0].Hint; hint != c.want.Error() || !a.log.has(hint) {
				t.Errorf("hint %q after %v", hint, err)
			}
			if c.answer != "" {
				_, err := Ask(t.Context(), proxy.Addr().String(), a.c.TLS)
				if err == nil || !strings.Contains(err.Error(), c.want.Error()) {
					t.Errorf("a joining member is told: %v", err)
				}
			}
			// The hint ends with its cause.
			proxy.Close()
			for deadline := time.Now().Add(patience); a.Peers()[0].Hint != ""; time.Sleep(time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatal("a refused connection is blamed on a proxy")
				}
			}
		})
	}
}

func TestHTTPRequestAtPeerPort(t *testing.T) {
	b := start(t, 2, "127.0.0.1:0", nil)
	conn := dialRaw(t, b)
	_, err := io.WriteString(conn, "GET /version HTTP/1.1\r\nHost: x\r\n")
	must(t, err)
	if err := readAnswer(conn); err == nil || !strings.Contains(err.Error(), errHTTPRequest.Error()) {
		t.Errorf("refused with %v", err)
	}
}
