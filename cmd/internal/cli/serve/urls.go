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

func (s *Command) urls(p *instance.Config) (err error) {
	if p.ClientURLs, err = flagutil.ParseURLs("listen-client-urls", s.ListenClientURLs); err != nil {
		return err
	}
	if p.PeerURLs, err = flagutil.ParseURLs("listen-peer-urls", s.ListenPeerURLs); err != nil {
		return err
	}
	if p.MetricsURLs, err = flagutil.ParseURLs("listen-metrics-urls", s.ListenMetricsURLs); err != nil {
		return err
	}
	if p.HTTPURLs, err = flagutil.ParseURLs("listen-client-http-urls", s.ListenClientHTTPURLs); err != nil {
		return err
	}
	if err = s.redis(p); err != nil {
		return err
	}
	p.Socket = listen.Options{ReusePort: s.SocketReusePort, ReuseAddress: s.SocketReuseAddress}
	if len(p.ClientURLs) == 0 {
		return terminal.Wrong("listen-client-urls", "", "expected at least one URL")
	}
	if len(p.PeerURLs) == 0 {
		return terminal.Wrong("listen-peer-urls", "", "expected at least one URL")
	}
	client, err := advertisedURLs("advertise-client-urls", p.ClientURLs, s.AdvertiseClientURLs)
	if err != nil {
		return err
	}
	advertised := s.InitialAdvertisePeerURLs
	if s.origin.AsEtcd && len(advertised) == 0 {
		advertised = withLocalhost(p.PeerURLs)
	}
	peer, err := advertisedURLs("initial-advertise-peer-urls", p.PeerURLs, advertised)
	if err != nil {
		return err
	}
	p.Member.ClientURLs, p.Member.PeerURLs = flagutil.URLStrings(client), flagutil.URLStrings(peer)
	return nil
}

// redis reads where clients of Redis are served: only a store that always takes writes has an API for them.
func (s *Command) redis(p *instance.Config) error {
	const flag = "listen-redis-urls"
	p.DefaultRedis = !s.origin.Set[flag]
	if !process.Keeps(p.Member.Protocol) {
		if p.DefaultRedis || len(s.ListenRedisURLs) == 0 {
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
	p.RedisURLs, err = flagutil.ParseURLs(flag, plain)
	return err
}

// advertisedURLs returns where others reach what listens at these URLs.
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

// withLocalhost returns URLs with localhost in place of 0.0.0.0, as etcd advertises them to other members
// by default. That is enough for a member without others.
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
