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

// optionalListeners says what is missing where a member does not listen because the default address is in use.
var optionalListeners = map[string]string{
	"listen-metrics-urls": "metrics are only at the client URLs",
	"listen-redis-urls":   "clients of Redis cannot use this member",
}

// byDefault reports whether nobody has chosen the URLs of a flag, and the member can do without them.
func (p *Config) byDefault(flag string) bool {
	return flag == "listen-metrics-urls" && p.DefaultMetrics || flag == "listen-redis-urls" && p.DefaultRedis
}

// limitConnections keeps the connections of a flag's listener from exhausting the file descriptors.
func limitConnections(flag string, l net.Listener, log *slog.Logger) net.Listener {
	switch flag {
	case "listen-peer-urls": // Package link limits these, and they must get through when clients are refused.
		return l
	case "listen-metrics-urls":
		return fdlimit.Monitors(l, log)
	}
	return fdlimit.Clients(l, log)
}

// listen opens all listeners of the member; after an error none stays open.
func (p *Config) listen(c *member.Config, log *slog.Logger) (err error) {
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
		{"listen-peer-urls", p.PeerURLs, func(l net.Listener, _ *url.URL) { peers = append(peers, l) }},
		{"listen-client-urls", distinctAddresses(p.ClientURLs), func(l net.Listener, u *url.URL) {
			switch {
			case isMixed(p.ClientURLs, u):
				l = grpcserver.Mixed(l)
			case !flagutil.IsSecure(u):
				l = grpcserver.Plain(l)
			}
			c.Clients = append(c.Clients, l)
		}},
		{"listen-client-http-urls", p.HTTPURLs, http(&c.Web)}, {"listen-metrics-urls", p.MetricsURLs, http(&c.HTTP)},
		{"listen-redis-urls", p.RedisURLs, http(&c.Redis)},
	} {
		for _, u := range of.urls {
			l, err := p.Socket.Listen(of.flag, u)
			if errors.Is(err, syscall.EADDRINUSE) && p.byDefault(of.flag) {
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
	if c.Peer = listen.Merge(peers); p.WrapPeerListener != nil {
		c.Peer = p.WrapPeerListener(c.Peer)
	}
	return nil
}

// isMixed reports whether the clients that connect to the address of u have TLS or not, as they like.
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
