package member

import (
	"context"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"althing/internal/tlsconfig/tlstest"
	"althing/server/telemetry"
)

// TestExpiringCertificates: certificates that have expired, or soon will, are warned of by name, and no others.
func TestExpiringCertificates(t *testing.T) {
	a := tlstest.NewAuthority(t)
	day := 24 * time.Hour
	for _, c := range []struct {
		name       string
		life, left time.Duration
		want       string
	}{
		{"fresh", 365 * day, 300 * day, ""},
		{"old", 365 * day, 20 * day, "will soon expire"},
		{"gone", 365 * day, -time.Hour, "has expired"},
		{"short", day, day / 2, ""},
		{"short-old", day, day / 10, "will soon expire"},
	} {
		file, _ := a.Issue(c.name, func(x *x509.Certificate) {
			x.NotAfter = time.Now().Add(c.left)
			x.NotBefore = x.NotAfter.Add(-c.life)
		})
		log := new(lines)
		warnIfExpiring(telemetry.NewJournal("a", telemetry.Outlet{To: log}).Log(), file, time.Now())
		said := log.text.String()
		if (c.want == "") != (said == "") || !strings.Contains(said, c.want) ||
			said != "" && !strings.Contains(said, file) {
			t.Errorf("%s: it says %q, and not %q", c.name, said, c.want)
		}
	}
}

// TestRefusedClientIsInTheLog: whoever is refused for a certificate finds the reason in the log of the member.
func TestRefusedClientIsInTheLog(t *testing.T) {
	a, other := tlstest.NewAuthority(t), tlstest.NewAuthority(t)
	cert, key := a.Issue("server", tlstest.Unchanged)
	stranger, strangerKey := other.Issue("stranger", tlstest.Unchanged)
	s, log := newSeat(t, "a"), new(lines)
	s.scheme, s.tls = "https", TLS{Cert: cert, Key: key, CA: a.File}
	_, err := s.start(t, func(c *Config) {
		c.Founders = map[string][]string{"a": s.peerURLs()}
		c.Journal = telemetry.NewJournal("a", telemetry.Outlet{To: log})
	})
	must(t, err)
	for _, caller := range []TLS{{CA: a.File}, {CA: a.File, Cert: stranger, Key: strangerKey}} {
		config, err := caller.Client()
		must(t, err)
		client := s.dial(t, config)
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
			if _, err := client.Get(ctx, "k"); err == nil {
				t.Error("a client without a good certificate is served")
			}
			cancel()
		}
	}
	log.await(t, "client didn't provide a certificate")
	log.await(t, "certificate signed by unknown authority")
}

// TestRejectionLog: the same refusal of the same host is in the log once in a while, whatever others do.
func TestRejectionLog(t *testing.T) {
	var s rejectionLog
	start := time.Now()
	said := 0
	for i := range 600 { // ten minutes
		for _, host := range []string{"a", "b"} {
			if s.shouldLog(host, "expired", start.Add(time.Duration(i)*time.Second)) {
				said++
			}
		}
	}
	if said != 20 {
		t.Errorf("two hosts are complained of %d times in ten minutes", said)
	}
}
