package core

import (
	"net/url"
	"slices"
	"strings"

	"althing/server/node/transport"
)

// HostOf returns the transport address of the first URL that has one: host and port, or transport.Unix followed by
// the path of a socket.
func HostOf(urls ...string) string {
	for _, raw := range urls {
		u, err := url.Parse(raw)
		if err == nil && strings.HasPrefix(u.Scheme, "unix") {
			return transport.Unix + u.Host + u.Path
		}
		if err == nil && u.Host != "" {
			return u.Host
		}
	}
	return ""
}

// SameURLs reports whether two non-empty lists have the same peer URLs, ignoring order and embedded public keys.
func SameURLs(a, b []string) bool {
	return len(a) > 0 && slices.Equal(normalize(a), normalize(b))
}

// normalize returns the URLs sorted, and without user information.
func normalize(urls []string) []string {
	clean := make([]string, len(urls))
	for i, raw := range urls {
		if clean[i] = raw; strings.Contains(raw, "@") {
			if u, err := url.Parse(raw); err == nil {
				u.User = nil
				clean[i] = u.String()
			}
		}
	}
	slices.Sort(clean)
	return clean
}
