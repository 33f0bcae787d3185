// Package flagutil has the value types and checks that the flags of several commands share. Its errors name the flag,
// and say how to correct it.
package flagutil

import (
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"althing/internal/signing"
	"althing/internal/terminal"
)

const exampleURL = "http://10.0.0.1:2379"

// ParseURLs validates the URLs of a flag. Each is http or https with a host and a port, or unix or unixs (TLS) with the
// path of a socket.
func ParseURLs(flag string, list []string) ([]*url.URL, error) {
	var urls []*url.URL
	for _, raw := range list {
		u, err := url.Parse(strings.TrimSpace(raw))
		if err == nil && slices.Contains(peerURLFlags, flag) && isKey(u.User) {
			u.User = nil // as etcdctl member add prints it; the member has its key in a file
		}
		if err == nil && IsUnix(u) && u.Host+u.Path != "" && u.RawQuery == "" && u.Fragment == "" {
			urls = append(urls, u)
			continue
		}
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Path != "" && u.Path != "/" ||
			u.RawQuery != "" || u.Fragment != "" || u.User != nil {
			return nil, terminal.Wrong(flag, raw,
				"expected http:// or https://, a host and a port, such as %s", exampleURL)
		}
		u.Path = ""
		if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || u.Hostname() == "" {
			return nil, terminal.Wrong(flag, raw, "expected a host and a port from 0 to 65535, such as %s", exampleURL)
		} else if u.Host != net.JoinHostPort(u.Hostname(), strconv.FormatUint(port, 10)) {
			return nil, terminal.Wrong(flag, raw, "expected the port as a plain number")
		}
		if slices.ContainsFunc(urls, func(v *url.URL) bool {
			return v.Host == u.Host && (v.Scheme == u.Scheme || !slices.Contains(clientURLFlags, flag))
		}) && u.Port() != "0" {
			return nil, terminal.Wrong(flag, strings.Join(list, ","), "%s is listed twice", u.Host)
		}
		urls = append(urls, u)
	}
	return urls, nil
}

// clientURLFlags may list both http and https for one address, because a member detects TLS on each connection.
var clientURLFlags = []string{"listen-client-urls", "advertise-client-urls"}

// peerURLFlags may have a member's public key before the host: see package bftproxy.
var peerURLFlags = []string{"initial-cluster", "initial-advertise-peer-urls", "listen-peer-urls", "peer-urls"}

func isKey(u *url.Userinfo) bool {
	var k signing.Public
	return u != nil && k.UnmarshalText([]byte(u.String())) == nil
}

// URLStrings formats each URL.
func URLStrings(urls []*url.URL) []string {
	s := make([]string, len(urls))
	for i, u := range urls {
		s[i] = u.String()
	}
	return s
}

// IsUnix reports whether a URL names a Unix socket.
func IsUnix(u *url.URL) bool { return u.Scheme == "unix" || u.Scheme == "unixs" }

// IsSecure reports whether a URL uses TLS.
func IsSecure(u *url.URL) bool { return u.Scheme == "https" || u.Scheme == "unixs" }
