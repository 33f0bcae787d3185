package serve

import (
	"strings"
	"testing"

	"althing/cmd/internal/flagutil"
)

// A plain Redis port bypasses client certificates, so it opens only on request, and never without a warning.
func TestRedisPortBesideTLS(t *testing.T) {
	const (
		secure = " --listen-client-urls=https://localhost:2379 --cert-file=c --key-file=k"
		ca     = secure + " --trusted-ca-file=ca"
	)
	for _, c := range []struct{ flags, listens, warning string }{
		{"", "http://localhost:6379", ""},
		{secure, "http://localhost:6379", "no TLS, and clients need no certificate there: redis://localhost:6379"},
		{ca, "", "the default Redis port is closed"},
		{ca + " --client-cert-auth", "", "the default Redis port is closed"},
		{ca + " --listen-redis-urls=rediss://localhost:6379", "https://localhost:6379", ""},
		{ca + " --listen-redis-urls=rediss://localhost:1,redis://localhost:6379",
			"https://localhost:1,http://localhost:6379", "no certificate there: redis://localhost:6379;"},
	} {
		s, err := Parse(strings.Fields("--protocol=dynamo" + c.flags))
		if err != nil {
			t.Fatal(err)
		}
		s.origin.Set = map[string]bool{"listen-redis-urls": strings.Contains(c.flags, "--listen-redis-urls")}
		p, err := s.Config()
		if err != nil {
			t.Fatalf("%s: %v", c.flags, err)
		}
		listens, warnings := strings.Join(flagutil.URLStrings(p.RedisURLs), ","), strings.Join(p.Warnings, "\n")
		if listens != c.listens || !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
			t.Errorf("%s: listens at %q with warnings %q, want %q and %q", c.flags, listens, warnings, c.listens,
				c.warning)
		}
	}
}
