package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"althing/internal/signing"
	"althing/internal/terminal"
)

const example = "http://10.0.0.1:2379"

// parseURLs reads a list of URLs of host and port with http or https, or of a file with unix or, with
// TLS, unixs.
func parseURLs(flag string, list []string) ([]*url.URL, error) {
	var urls []*url.URL
	for _, raw := range list {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err == nil && slices.Contains(forMembers, flag) && isKey(u.User) {
			u.User = nil // as etcdctl member add prints it; the member has its key in a file
		}
		if err == nil && isFile(u) && u.Host+u.Path != "" && u.RawQuery == "" && u.Fragment == "" {
			urls = append(urls, u)
			continue
		}
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Path != "" && u.Path != "/" ||
			u.RawQuery != "" || u.Fragment != "" || u.User != nil {
			return nil, terminal.Wrong(flag, raw,
				"expected http:// or https://, a host and a port, such as %s", example)
		}
		u.Path = ""
		if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || u.Hostname() == "" {
			return nil, terminal.Wrong(flag, raw, "expected a host and a port from 0 to 65535, such as %s", example)
		} else if u.Host != net.JoinHostPort(u.Hostname(), strconv.FormatUint(port, 10)) {
			return nil, terminal.Wrong(flag, raw, "expected the port as a plain number")
		}
		if slices.ContainsFunc(urls, func(v *url.URL) bool {
			return v.Host == u.Host && (v.Scheme == u.Scheme || !slices.Contains(forClients, flag))
		}) && u.Port() != "0" {
			return nil, terminal.Wrong(flag, strings.Join(list, ","), "%s is listed twice", u.Host)
		}
		urls = append(urls, u)
	}
	return urls, nil
}

// forClients are the flags whose URLs may have http and https at one address: a member tells the
// connections apart.
var forClients = []string{"listen-client-urls", "advertise-client-urls"}

// forMembers are the flags whose URLs may have a member's public key before the host: see package proxy.
var forMembers = []string{"initial-cluster", "initial-advertise-peer-urls", "listen-peer-urls", "peer-urls"}

func isKey(u *url.Userinfo) bool {
	var k signing.Public
	return u != nil && k.UnmarshalText([]byte(u.String())) == nil
}

// mixed reports whether the clients that connect to the address of u have TLS or not, as they like.
func mixed(urls []*url.URL, u *url.URL) bool {
	return u.Port() != "0" && !isFile(u) &&
		slices.ContainsFunc(urls, func(v *url.URL) bool { return v.Host == u.Host && v.Scheme != u.Scheme })
}

// addresses returns the first URL of each address.
func addresses(urls []*url.URL) (first []*url.URL) {
	for _, u := range urls {
		if !mixed(first, u) {
			first = append(first, u)
		}
	}
	return first
}

func texts(urls []*url.URL) []string {
	s := make([]string, len(urls))
	for i, u := range urls {
		s[i] = u.String()
	}
	return s
}

// reachable returns where others reach what listens at these URLs.
func reachable(flag string, listen []*url.URL, advertised []string) ([]*url.URL, error) {
	if len(advertised) > 0 {
		return parseURLs(flag, advertised)
	}
	for _, u := range listen {
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsUnspecified() {
			return nil, terminal.Wrong(flag, "",
				"%s is not an address that others can connect to: set this flag to the URL at which they reach this "+
					"member", u)
		}
	}
	return listen, nil
}

// onThisHost returns URLs with localhost in place of 0.0.0.0, as etcd advertises them to other members
// by default. That is enough for a member without others.
func onThisHost(urls []*url.URL) (all []string) {
	for _, u := range urls {
		one := *u
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsUnspecified() {
			one.Host = net.JoinHostPort("localhost", u.Port())
		}
		all = append(all, one.String())
	}
	return all
}

// isFile reports whether a URL names the file of a socket.
func isFile(u *url.URL) bool { return u.Scheme == "unix" || u.Scheme == "unixs" }

// isSecure reports whether a URL is for TLS.
func isSecure(u *url.URL) bool { return u.Scheme == "https" || u.Scheme == "unixs" }

// A socket says how to listen.
type socket struct{ reusePort, reuseAddress bool }

// control sets the options of a socket before it is bound.
func (s socket) control(_, _ string, c syscall.RawConn) (err error) {
	failed := c.Control(func(fd uintptr) { err = s.setReuse(int(fd)) })
	return errors.Join(failed, err)
}

// listen opens a listener, and says in plain words why it cannot.
func (s socket) listen(flag string, u *url.URL) (net.Listener, error) {
	if isFile(u) {
		return listenFile(flag, u.Host+u.Path)
	}
	c, address := net.ListenConfig{Control: s.control}, u.Host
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

// listenFile listens at the file of a socket, also if a program that was killed has left it there.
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

// several returns a listener with the connections of several ones.
func several(all []net.Listener) net.Listener {
	if len(all) == 1 {
		return all[0]
	}
	s := &listeners{all: all, accepted: make(chan accepted), closed: make(chan struct{})}
	for _, l := range all {
		go s.accept(l)
	}
	return s
}

type listeners struct {
	all      []net.Listener
	accepted chan accepted
	once     sync.Once
	closed   chan struct{}
}

type accepted struct {
	conn net.Conn
	err  error
}

// accept hands over the connections of one listener until that is closed.
func (s *listeners) accept(l net.Listener) {
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		select {
		case s.accepted <- accepted{c, err}:
		case <-s.closed:
			if err == nil {
				c.Close()
			}
			return
		}
	}
}

func (s *listeners) Accept() (net.Conn, error) {
	select {
	case a := <-s.accepted:
		return a.conn, a.err
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *listeners) Close() error {
	s.once.Do(func() { close(s.closed) })
	errs := make([]error, len(s.all))
	for i, l := range s.all {
		errs[i] = l.Close()
	}
	return errors.Join(errs...)
}

func (s *listeners) Addr() net.Addr { return s.all[0].Addr() }

// directory makes sure that a directory is there and can be written to.
func directory(flag, dir string) error {
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		var probe *os.File
		if probe, err = os.CreateTemp(dir, ".probe-*"); err == nil {
			err = errors.Join(probe.Close(), os.Remove(probe.Name()))
		}
	}
	var path *fs.PathError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("--%s=%s: no permission to write there: use a directory that the current user owns",
			flag, dir)
	case errors.Is(err, syscall.ENOTDIR) && errors.As(err, &path):
		return fmt.Errorf("--%s=%s: %s is a file: expected a directory", flag, dir, path.Path)
	}
	return fmt.Errorf("--%s=%s: %w", flag, dir, err)
}
