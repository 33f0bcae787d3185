package member

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"os"
	"sync"
	"time"

	"althing/server/member/deploy"
)

const (
	// certificatesInterval is how often certificates are checked, and warned about.
	certificatesInterval = 6 * time.Hour
	// renewWithin is how long before its expiry a certificate should be renewed. For a short-lived one, it is the
	// validity period divided by renewedPart.
	renewWithin = 30 * 24 * time.Hour
	renewedPart = 5
)

// watchCertificates warns of certificates that have expired or soon will, after which no connection succeeds.
func watchCertificates(ctx context.Context, h *deploy.Host, sides ...*TLS) {
	for now := range h.NowAndEvery(ctx, certificatesInterval) {
		seen := make(map[string]bool)
		for _, t := range sides {
			for _, name := range []string{t.Cert, t.CA} {
				if name != "" && !seen[name] {
					seen[name] = true
					if c := warnIfExpiring(h.Log, name, now); c != nil {
						h.Metrics.Expires(name, c.NotAfter, c.NotAfter.Add(-renewalTime(c)))
					}
				}
			}
		}
	}
}

// warnIfExpiring warns of each certificate in a file that has expired at a time, or soon will. It returns the
// one that expires first, nil if the file has none.
func warnIfExpiring(log *slog.Logger, name string, now time.Time) (first *x509.Certificate) {
	b, err := os.ReadFile(name)
	if err != nil {
		log.Warn("could not read a certificate: new connections will fail", "error", err)
		return nil
	}
	for block, rest := pem.Decode(b); block != nil; block, rest = pem.Decode(rest) {
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			continue // The file may also have a key.
		}
		if first == nil || c.NotAfter.Before(first.NotAfter) {
			first = c
		}
		what := "a certificate will soon expire: renew it"
		switch left := c.NotAfter.Sub(now); {
		case left <= 0:
			what = "a certificate has expired, and connections fail: renew it"
		case left > renewalTime(c):
			continue
		}
		log.Warn(what, "file", name, "subject", c.Subject.String(), "expires", c.NotAfter.UTC())
	}
	return first
}

// renewalTime returns how long before its end a certificate should be renewed.
func renewalTime(c *x509.Certificate) time.Duration {
	return min(renewWithin, c.NotAfter.Sub(c.NotBefore)/renewedPart)
}

const (
	// rejectionInterval is the shortest time between two equal warnings about the same host.
	rejectionInterval = time.Minute
	// maxRejections bounds the refusals that are remembered.
	maxRejections = 1000
)

// A rejectionLog limits the rate of warnings about rejected client connections, for each host and reason.
type rejectionLog struct {
	mu     sync.Mutex
	logged map[[2]string]time.Time
}

// shouldLog reports whether a refusal has not been logged for a while.
func (s *rejectionLog) shouldLog(host, why string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := [2]string{host, why}
	if at, ok := s.logged[key]; ok && now.Sub(at) < rejectionInterval {
		return false
	}
	if s.logged == nil || len(s.logged) >= maxRejections {
		s.logged = make(map[[2]string]time.Time)
	}
	s.logged[key] = now
	return true
}
