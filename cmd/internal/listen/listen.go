// Package listen opens the TCP and Unix sockets that flags name, with errors that say how to correct the flag.
package listen

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"syscall"

	"althing/cmd/internal/flagutil"
)

// Options are the socket options SO_REUSEPORT and SO_REUSEADDR.
type Options struct{ ReusePort, ReuseAddress bool }

// control sets the options of a socket before it is bound.
func (o Options) control(_, _ string, c syscall.RawConn) (err error) {
	failed := c.Control(func(fd uintptr) { err = o.setReuse(int(fd)) })
	return errors.Join(failed, err)
}

// Listen opens the TCP or Unix socket of a URL. Its errors name the flag that the URL came from.
func (o Options) Listen(flag string, u *url.URL) (net.Listener, error) {
	if flagutil.IsUnix(u) {
		return listenFile(flag, u.Host+u.Path)
	}
	c, address := net.ListenConfig{Control: o.control}, u.Host
	l, err := c.Listen(context.Background(), "tcp", address)
	var dns *net.DNSError
	switch {
	case err == nil:
		return l, nil
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("--%s: another program is listening at %s: stop it, or choose another port "+
			"(%w)", flag, address, syscall.EADDRINUSE)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("--%s: %s is not an address of this machine: use one that is, or 127.0.0.1", flag,
			address)
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("--%s: no permission to listen at %s: use port 1024 or above", flag, address)
	case errors.As(err, &dns):
		return nil, fmt.Errorf("--%s: host %s not found: use an IP address or a name that resolves", flag,
			dns.Name)
	}
	return nil, fmt.Errorf("--%s: listen at %s: %w", flag, address, err)
}

// listenFile listens on a Unix socket. It replaces a stale socket file that a killed program left behind.
func listenFile(flag, file string) (net.Listener, error) {
	l, err := net.Listen("unix", file)
	if errors.Is(err, syscall.EADDRINUSE) {
		c, dialErr := net.Dial("unix", file)
		if dialErr == nil {
			return nil, errors.Join(c.Close(), fmt.Errorf("--%s: another program is listening at %s: stop it, or "+
				"choose another file", flag, file))
		}
		info, statErr := os.Lstat(file)
		if statErr == nil && info.Mode().Type() != fs.ModeSocket {
			return nil, fmt.Errorf("--%s: %s is there, and is no socket: choose another file", flag, file)
		}
		if errors.Is(dialErr, syscall.ECONNREFUSED) && os.Remove(file) == nil {
			l, err = net.Listen("unix", file)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("--%s: listen at %s: %w", flag, file, err)
	}
	return l, nil
}
