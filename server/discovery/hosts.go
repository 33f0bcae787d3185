package discovery

import (
	"context"
	"net"
	"net/url"
	"slices"
	"time"
)

// lookUpTimeout bounds the DNS queries of SameHosts, which delay the start of a member.
const lookUpTimeout = 10 * time.Second

// SameHosts reports whether two lists of URLs resolve to the same addresses.
func SameHosts(a, b []string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), lookUpTimeout)
	defer cancel()
	in := func(list []string, u string) bool {
		return slices.ContainsFunc(list, func(v string) bool { return sameHost(ctx, u, v) })
	}
	for _, u := range a {
		if !in(b, u) {
			return false
		}
	}
	return !slices.ContainsFunc(b, func(u string) bool { return !in(a, u) })
}

// sameHost reports whether two URLs lead to the same address.
func sameHost(ctx context.Context, a, b string) bool {
	u, errA := url.Parse(a)
	v, errB := url.Parse(b)
	if errA != nil || errB != nil || u.Scheme != v.Scheme || u.Port() != v.Port() {
		return false
	}
	if u.Hostname() == v.Hostname() {
		return true
	}
	left, errA := net.DefaultResolver.LookupHost(ctx, u.Hostname())
	right, errB := net.DefaultResolver.LookupHost(ctx, v.Hostname())
	both := func(ip string) bool { return slices.Contains(right, ip) }
	return errA == nil && errB == nil && slices.ContainsFunc(left, both)
}
