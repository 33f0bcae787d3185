package main

import (
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"althing/cmd/internal/flagutil"
)

// TestQuantities: flags of every command take quantities as people write them.
func TestQuantities(t *testing.T) {
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"calc", "timeouts", "--rtt", "30 ms", "--flush=2ms", "--loss=1%"}, exitOK, "round trip 30 ms"},
		{[]string{"calc", "availability", "--nodes=3", "--down", "1 %"}, exitOK, "99.9702%"},
		{[]string{"calc", "latency", "eu-central-1", "London", "us-east-1", "--flush", "1 MS"}, exitOK, "London *"},
		{[]string{"calc", "latency", "VA,", "OR,CA"}, exitOK, "OR *"},
		{[]string{"calc", "availability", "--nodes", "2, 2, 1", "-o", "JSON"}, exitOK, `"quorum": 3`},
		{[]string{"calc", "staleness", "--network", "SSD", "--trials", "100"}, exitOK, "ssd"},
		{[]string{"calc", "staleness", "--write-delay", "exp(5 ms)", "--trials", "100"}, exitOK, "visible"},
		{[]string{"calc", "quorum", "a+b", "--capacity", "5k"}, exitOK, "commands per second"},
		{[]string{"bench", "put", "--value-size=2 parsecs"}, exitUsage, "no unit of size"},
		{[]string{"calc", "timeouts", "--rtt", "30"}, exitUsage, "write 30ms"},
		{[]string{"calc", "quorum", "a+b", "--capacity", "50%"}, exitUsage, "50%"},
		{[]string{"calc", "latency", "frankfort"}, exitUsage, "did you mean frankfurt?"},
	} {
		code, out, err := command(c.args...)
		if text := strings.Join(strings.Fields(out+err), " "); code != c.code || !strings.Contains(text, c.want) {
			t.Errorf("%q: exit %d, %s lacks %q", c.args, code, text, c.want)
		}
	}
}

// TestUnknownVariables: a variable that belongs to no flag is named, but none that Kubernetes sets.
func TestUnknownVariables(t *testing.T) {
	for _, name := range []string{"ALTHING_NAM", "ALTHING_NAME", "ALTHING_SERVICE_HOST", "ALTHING_PORT_2379_TCP_ADDR",
		"ALTHING_FROM_USER", "ALTHING_PEERS_SERVICE_PORT", "ALTHING_PORT"} {
		t.Setenv(name, "x")
	}
	s, err := parseServe(t, "althing")
	noError(t, err)
	c, err := s.Config()
	noError(t, err)
	want := "environment variables that belong to no flag: ALTHING_NAM, did you mean ALTHING_NAME"
	if len(c.Warnings) != 1 || !strings.HasPrefix(c.Warnings[0], want) ||
		strings.Contains(c.Warnings[0], "PORT") {
		t.Errorf("%q", c.Warnings)
	}
}

// TestSizes: a quota may have a unit, on the command line and in a file.
func TestSizes(t *testing.T) {
	for text, want := range map[string]int64{"2GB": 2e9, "2 GiB": 2 << 30, "2147483648": 2 << 30} {
		c := new(commands)
		parser, err := kong.New(c, flagutil.Quantities())
		if err != nil {
			t.Fatal(err)
		}
		_, err = parser.Parse([]string{"serve", "--quota-backend-bytes", text})
		if got := c.Serve.QuotaBackendBytes; err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}
