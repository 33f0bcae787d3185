package member

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
)

func TestWhyNamesHTTPProxy(t *testing.T) {
	proxy, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer proxy.Close()
	go func() {
		for c, err := proxy.Accept(); err == nil; c, err = proxy.Accept() {
			_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n") // The member reports what it got.
			_, _ = io.Copy(io.Discard, c)
			c.Close()
		}
	}()
	a, address := newSeat(t, "a"), proxy.Addr().String()
	_, err = a.start(t, func(c *Config) {
		c.Founders = map[string][]string{"a": a.peerURLs(), "b": {"http://" + address}}
	})
	must(t, err)
	eventually(t, "why", func(context.Context) error {
		why := a.get(t, WhyPath)
		if !strings.Contains(why, "cannot reach b at "+address) || !strings.Contains(why, "HTTP proxy") {
			return errors.New(why)
		}
		return nil
	})
}
