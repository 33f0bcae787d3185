package serve

import (
	"net"
	"net/url"
	"strings"

	"althing/cmd/internal/flagutil"
	"althing/cmd/internal/instance"
	"althing/cmd/internal/listen"
	"althing/internal/terminal"
	"althing/process"
)

func (s *Command) configureURLs(cfg *instance.Config) (err error) {
	if cfg.ClientURLs, err = flagutil.ParseURLs("listen-client-urls", s.ListenClientURLs); err != nil {
		return err
	}
	if cfg.PeerURLs, err = flagutil.ParseURLs("listen-peer-urls", s.ListenPeerURLs); err != nil {
		return err
	}
	if cfg.MetricsURLs, err = flagutil.ParseURLs("listen-metrics-urls", s.ListenMetricsURLs); err != nil {
		return err
	}
	if cfg.HTTPURLs, err = flagutil.ParseURLs("listen-client-http-urls", s.ListenClientHTTPURLs); err != nil {
		return err
	}
	if err = s.configureRedis(cfg); err != nil {
		return err
	}
	cfg.Socket = listen.Options{ReusePort: s.SocketReusePort, ReuseAddress: s.SocketReuseAddress}
	if len(cfg.ClientURLs) == 0 {
		return terminal.Wrong("listen-client-urls", "", "expected at least one URL")
	}
	if len(cfg.PeerURLs) == 0 {
		return terminal.Wrong("listen-peer-urls", "", "expected at least one URL")
	}
	s.allowWildcards(cfg)
	client, err := advertisedURLs("advertise-client-urls", cfg.ClientURLs, s.AdvertiseClientURLs)
	if err != nil {
		return err
	}
	advertised := s.InitialAdvertisePeerURLs
	if s.origin.AsEtcd && len(advertised) == 0 {
		advertised = withLocalhost(cfg.PeerURLs)
	}
	peer, err := advertisedURLs("initial-advertise-peer-urls", cfg.PeerURLs, advertised)
	if err != nil {
		return err
	}
	cfg.Member.ClientURLs, cfg.Member.PeerURLs = flagutil.URLStrings(client), flagutil.URLStrings(peer)
	return nil
}

// configureRedis sets the Redis listeners. Only the Dynamo-style store serves the Redis protocol.
func (s *Command) configureRedis(cfg *instance.Config) error {
	const flag = "listen-redis-urls"
	cfg.DefaultRedis = !s.origin.Set[flag]
	if !process.Keeps(cfg.Member.Protocol) {
		if cfg.DefaultRedis || len(s.ListenRedisURLs) == 0 {
			return nil
		}
		return terminal.Wrong(flag, strings.Join(s.ListenRedisURLs, ","), "works only with --protocol=dynamo")
	}
	plain := make([]string, len(s.ListenRedisURLs))
	for i, raw := range s.ListenRedisURLs {
		scheme, rest, _ := strings.Cut(strings.TrimSpace(raw), "://")
		switch scheme {
		case "redis":
			plain[i] = "http://" + rest
		case "rediss":
			plain[i] = "https://" + rest
		default:
			return terminal.Wrong(flag, raw, "expected redis:// or rediss:// (with TLS), a host and a port, such as "+
				"redis://localhost:6379")
		}
	}
	var err error
	cfg.RedisURLs, err = flagutil.ParseURLs(flag, plain)
	return err
}

// advertisedURLs returns the advertised URLs of a flag. They default to the listen URLs, unless one of those is a
// wildcard address.
func advertisedURLs(flag string, listen []*url.URL, advertised []string) ([]*url.URL, error) {
	if len(advertised) > 0 {
		return flagutil.ParseURLs(flag, advertised)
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

// withLocalhost replaces a wildcard address by localhost, as etcd does for its default peer URLs. That suffices for a
// cluster of one.
func withLocalhost(urls []*url.URL) (all []string) {
	for _, u := range urls {
		one := *u
		if ip := net.ParseIP(u.Hostname()); ip != nil && ip.IsUnspecified() {
			one.Host = net.JoinHostPort("localhost", u.Port())
		}
		all = append(all, one.String())
	}
	return all
}
