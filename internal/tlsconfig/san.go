package tlsconfig

import (
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// verifySAN returns an error if a certificate names hosts or addresses, and the caller has none of them.
// Etcd applies the same check to its peers: client/pkg/transport/listener_tls.go, checkCertSAN.
func verifySAN(ctx context.Context, c *x509.Certificate, from net.Addr) error {
	caller, ok := from.(*net.TCPAddr)
	if !ok || len(c.IPAddresses)+len(c.DNSNames) == 0 || slices.ContainsFunc(c.IPAddresses, caller.IP.Equal) {
		return nil
	}
	if len(c.DNSNames) > 0 && hasName(ctx, caller.IP, c.DNSNames) {
		return nil
	}
	return fmt.Errorf("the certificate is for %s, but comes from %s: issue one for that address, or set "+
		"--peer-skip-client-san-verification", strings.Join(hostsOf(c), ", "), caller.IP)
}

// hostsOf returns the hosts and addresses that a certificate names.
func hostsOf(c *x509.Certificate) []string {
	all := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		all = append(all, ip.String())
	}
	return all
}

// lookupTimeout bounds how long a connection waits for DNS.
const lookupTimeout = 3 * time.Second

// hasName reports whether DNS has one of the names for an address, in either direction.
func hasName(ctx context.Context, ip net.IP, names []string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, _ := net.DefaultResolver.LookupAddr(ctx, ip.String()) // Many networks have no reverse DNS.
	for _, f := range found {
		f = strings.TrimSuffix(f, ".")
		for _, name := range names {
			domain, wild := strings.CutPrefix(name, "*")
			if f == name || wild && strings.HasSuffix(f, domain) {
				return true
			}
		}
	}
	for _, name := range names {
		if strings.HasPrefix(name, "*") {
			continue
		}
		addresses, _ := net.DefaultResolver.LookupIPAddr(ctx, name)
		if slices.ContainsFunc(addresses, func(a net.IPAddr) bool { return a.IP.Equal(ip) }) {
			return true
		}
	}
	return false
}
