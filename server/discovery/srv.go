// Package discovery finds the founding members of a new cluster in the two ways that etcd does: by DNS SRV records, or
// by a registry in the store of another cluster (etcd's discovery protocol, version 3).
package discovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
)

// SRV finds members by the DNS records _etcd-server._tcp and _etcd-server-ssl._tcp of a domain.
type SRV struct {
	Domain string
	Suffix string // if not empty, it follows the service name after a dash
}

// Lookup returns the peer URLs of all members that the records list. The key of a member is its host:port, because
// all members must derive the same list. own is the key of the member that is at one of peerURLs, or "".
func (s SRV) Lookup(ctx context.Context, peerURLs []string) (members map[string][]string, own string, err error) {
	suffix := ""
	if s.Suffix != "" {
		suffix = "-" + s.Suffix
	}
	var failed error
	members = make(map[string][]string)
	for _, service := range []struct{ name, scheme string }{{"etcd-server-ssl", "https"}, {"etcd-server", "http"}} {
		_, records, err := net.DefaultResolver.LookupSRV(ctx, service.name+suffix, "tcp", s.Domain)
		failed = errors.Join(failed, err)
		for _, r := range records {
			address := net.JoinHostPort(strings.TrimSuffix(r.Target, "."), strconv.Itoa(int(r.Port)))
			members[address] = []string{service.scheme + "://" + address}
		}
	}
	if len(members) == 0 {
		return nil, "", fmt.Errorf("found no members: %w", failed)
	}
	for _, address := range slices.Sorted(maps.Keys(members)) {
		if slices.ContainsFunc(peerURLs, func(u string) bool { return sameHost(ctx, u, members[address][0]) }) {
			own = address
		}
	}
	return members, own, nil
}
