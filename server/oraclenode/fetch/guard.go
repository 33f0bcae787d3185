package fetch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"althing/oracle/feeds"
)

// metadata is where cloud machines get their credentials: the link-local networks, and the addresses of AWS and Google
// in IPv6, of Alibaba, Azure and Oracle.
var metadata = prefixes("169.254.0.0/16", "fe80::/10", "fd00:ec2::/32", "fd20:ce::254/128", "100.100.100.200/32",
	"168.63.129.16/32", "192.0.0.192/32")

// special has the networks of RFC 6890 and its updates that netip takes for global and not private, and the tunnels
// whose addresses have one of IPv4 inside.
var special = prefixes("0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15",
	"198.51.100.0/24", "203.0.113.0/24", "240.0.0.0/4", "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20")

var (
	global6 = netip.MustParsePrefix("2000::/3")
	nat64   = netip.MustParsePrefix("64:ff9b::/96")
)

func prefixes(texts ...string) (all []netip.Prefix) {
	for _, t := range texts {
		all = append(all, netip.MustParsePrefix(t))
	}
	return all
}

func within(a netip.Addr, networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// permit returns an error unless a connection may be made to an address that a host name stands for. A metadata address
// is permitted only if the configuration has exactly that address.
func permit(allow *feeds.Allow, host string, a netip.Addr) error {
	if a = a.Unmap().WithZone(""); nat64.Contains(a) {
		a = netip.AddrFrom4([4]byte(a.AsSlice()[12:]))
	}
	public := a.IsGlobalUnicast() && !a.IsPrivate() && !within(a, special) && (a.Is4() || global6.Contains(a))
	named := slices.Contains(allow.Hosts, strings.TrimSuffix(strings.ToLower(host), "."))
	switch {
	case slices.Contains(allow.Networks, netip.PrefixFrom(a, a.BitLen())):
	case within(a, metadata):
		return fmt.Errorf("%s is a link-local or metadata address; if that is meant, add exactly it to allow", a)
	case !public && !named && !within(a, allow.Networks):
		return fmt.Errorf("%s is not a public address; if that is meant, add %s to allow in the configuration", a, host)
	}
	return nil
}

// dial checks each address after its name is resolved and before the connection is made. So neither a redirect nor a
// name that changes its address gets around the check.
func (f *Fetcher) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	d := net.Dialer{Resolver: f.resolver, Timeout: connectTimeout}
	d.Control = func(_, resolved string, _ syscall.RawConn) error {
		to, err := netip.ParseAddrPort(resolved)
		if err != nil {
			return err
		}
		return permit(&f.allow, host, to.Addr())
	}
	return d.DialContext(ctx, network, address)
}

// redirect keeps secrets from other servers: the configured headers, and the URL that Referer would have.
func redirect(next *http.Request, before []*http.Request) error {
	if len(before) > maxRedirects {
		return fmt.Errorf("more than %d redirects", maxRedirects)
	}
	if before[len(before)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return errors.New("a redirect from https to http")
	}
	next.Header.Del("Referer")
	if slices.ContainsFunc(before, func(r *http.Request) bool { return r.URL.Host != next.URL.Host }) {
		next.Header = http.Header{"User-Agent": {userAgent}}
	}
	return nil
}
