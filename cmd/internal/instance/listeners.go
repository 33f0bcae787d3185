package instance

import (
	"errors"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"syscall"

	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/listen"
	"althing/internal/fdlimit"
	"althing/server/grpcserver"
	"althing/server/member"
)

// optionalListeners says, by flag, what a member lacks if it skips a listener whose default address is in use.
var optionalListeners = map[string]string{
	"listen-metrics-urls": "metrics are only at the client URLs",
	"listen-redis-urls":   "clients of Redis cannot use this member",
}

// byDefault reports whether a flag has its default URLs, and the member can run without them.
func (c *Config) byDefault(flag string) bool {
	return flag == "listen-metrics-urls" && c.DefaultMetrics || flag == "listen-redis-urls" && c.DefaultRedis
}

// limitConnections keeps the connections of a flag's listener from exhausting the file descriptors.
func limitConnections(flag string, l net.Listener, log *slog.Logger) net.Listener {
	switch flag {
	case "listen-peer-urls": // Package transport limits these, and they must get through when clients are refused.
		return l
	case "listen-metrics-urls":
		return fdlimit.Monitors(l, log)
	}
	return fdlimit.Clients(l, log)
}

// listen opens all listeners of the member; after an error none stays open.
func (c *Config) listen(mc *member.Config, log *slog.Logger) (err error) {
	var open, peers []net.Listener
	defer func() {
		for _, l := range open {
			if err != nil {
				l.Close()
			}
		}
	}()
	http := func(to *[]net.Listener) func(net.Listener, *url.URL) {
		return func(l net.Listener, u *url.URL) {
			if flagutil.IsSecure(u) {
				l = member.Secure(l)
			}
			*to = append(*to, l)
		}
	}
	for _, of := range []struct {
		flag string
		urls []*url.URL
		add  func(net.Listener, *url.URL)
	}{
		{"listen-peer-urls", c.PeerURLs, func(l net.Listener, _ *url.URL) { peers = append(peers, l) }},
		{"listen-client-urls", distinctAddresses(c.ClientURLs), func(l net.Listener, u *url.URL) {
			switch {
			case isMixed(c.ClientURLs, u):
				l = grpcserver.Mixed(l)
			case !flagutil.IsSecure(u):
				l = grpcserver.Plain(l)
			}
			mc.Clients = append(mc.Clients, l)
		}},
		{"listen-client-http-urls", c.HTTPURLs, http(&mc.Web)}, {"listen-metrics-urls", c.MetricsURLs, http(&mc.HTTP)},
		{"listen-redis-urls", c.RedisURLs, http(&mc.Redis)},
	} {
		for _, u := range of.urls {
			l, err := c.Socket.Listen(of.flag, u)
			if errors.Is(err, syscall.EADDRINUSE) && c.byDefault(of.flag) {
				log.Warn("another program is listening at the default address: choose another one with --"+of.flag,
					"address", u.Host, "missing", optionalListeners[of.flag])
				continue
			}
			if err != nil {
				return err
			}
			open = append(open, l)
			of.add(limitConnections(of.flag, l, log), u)
		}
	}
	if mc.Peer = listen.Merge(peers); c.WrapPeerListener != nil {
		mc.Peer = c.WrapPeerListener(mc.Peer)
	}
	return nil
}

// isMixed reports whether the address of u is listed both with and without TLS.
func isMixed(urls []*url.URL, u *url.URL) bool {
	return u.Port() != "0" && !flagutil.IsUnix(u) &&
		slices.ContainsFunc(urls, func(v *url.URL) bool { return v.Host == u.Host && v.Scheme != u.Scheme })
}

// distinctAddresses returns the first URL of each address.
func distinctAddresses(urls []*url.URL) (first []*url.URL) {
	for _, u := range urls {
		if !isMixed(first, u) {
			first = append(first, u)
		}
	}
	return first
}
