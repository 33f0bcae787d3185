package fetch

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// A host has the rate limit that all documents of one server share. It changes only between rounds.
//
// It is the configured host that pauses, also after a redirect. Otherwise one source could silence another.
type host struct {
	until   time.Time // no request is sent before it
	status  int       // that began the pause
	strikes int       // rounds in a row in which the host limited a request
}

func hostKey(u *url.URL) string {
	port := "80"
	if u.Scheme == "https" {
		port = "443"
	}
	return net.JoinHostPort(strings.TrimSuffix(strings.ToLower(u.Hostname()), "."), cmp.Or(u.Port(), port))
}

func (f *Fetcher) host(u *url.URL) *host {
	key := hostKey(u)
	if f.hosts[key] == nil {
		f.hosts[key] = &host{}
	}
	return f.hosts[key]
}

// Inherit takes over the pauses of the fetcher that f replaces, so that a reload does not break a rate limit. Neither
// may be fetching.
func (f *Fetcher) Inherit(old *Fetcher) {
	for key, h := range f.hosts {
		if before := old.hosts[key]; before != nil {
			*h = *before
		}
	}
}

// paused returns an error if the host must not be asked in a round.
func (h *host) paused(round time.Time) error {
	if wait := h.until.Sub(round); wait > 0 && wait <= maxPause { // or the clock was set back
		return fmt.Errorf("the host answered HTTP %d %s; the next request to it waits for %v", h.status,
			http.StatusText(h.status), wait)
	}
	return nil
}

// limited reports whether the host asked for fewer requests. Binance answers 418 to a client that ignored a 429.
func (x *exchange) limited() bool {
	return x.status == http.StatusTooManyRequests || x.status == http.StatusTeapot
}

func (x *exchange) hostPause() time.Duration {
	return retryAfter(x.header.Get("Retry-After"), x.round, backoff.Delay(x.target.host.strikes+2, 0))
}

// settle gives each host the longest pause that it asked for in a round.
func settle(exchanges []exchange, round time.Time) {
	answered := map[*host]host{}
	for i := range exchanges {
		x := &exchanges[i]
		if x.status == 0 {
			continue
		}
		h := x.target.host
		next := answered[h]
		if until := round.Add(x.hostPause()); x.limited() && until.After(next.until) {
			next = host{until: until, status: x.status, strikes: h.strikes + 1}
		}
		answered[h] = next
	}
	for h, next := range answered {
		*h = next
	}
}

// retryAfter reads seconds or a date, as RFC 9110 has them in 10.2.3.
func retryAfter(text string, now time.Time, otherwise time.Duration) time.Duration {
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return min(time.Duration(seconds)*time.Second, maxPause)
	}
	if date, err := http.ParseTime(text); err == nil && date.After(now) {
		return min(date.Sub(now), maxPause)
	}
	return otherwise
}
